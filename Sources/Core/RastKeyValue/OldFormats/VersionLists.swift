// The last versions of all keys in formats 4 to 9, as one list per key.

/// The structure of ``Versions`` before format 10. Whether a logged undo or revert succeeded depends on what
/// it had evicted, so those entries replay with it. Its gaps and sizes stay in use during format 10, and
/// format 11 converts them. Copies share memory.
///
/// **Lists.** A write appends the record that it replaces to the key's ``EvictableList``, which holds 10
/// versions or marks. A *slot* is the number of a list, and ``slots`` maps keys to it. Slots
/// differ between members, so no result may depend on them.
///
/// **Eviction.** The *budget* is ``bytesMax``. The lists that changed last are *newer*: they fill up
/// to half of the budget, and are safe, unless one revision alone exceeds the budget. Beyond that half, the
/// list that changed longest ago *ages*: it becomes *older*, and enters the ``EvictionIndex``. Over the
/// budget, that index picks an old revision in a large *folder*, which is a prefix that ends with `/`. The
/// lists of that revision are evicted, or *displaced*; a very large list loses one value at a time. An undo
/// needs all keys of a revision, so these lists are *condemned* together: they are queued for eviction before
/// all others. A write to the key makes its list newer again, and takes it out of that queue. Each log entry
/// does a bounded part of this work. *Effort* measures that work as ``Store/effort`` does: a put counts as 1.
///
/// **Gaps.** An evicted list of a deleted key leaves no trace, so the key would seem never to have existed.
/// A ``VersionGap`` records the key and the revision instead, and earlier states of it are refused. Gaps also
/// stand for keys with a TTL or lease: such a key has *vanished* when it is overwritten or removed, and has
/// *ended* when it is removed without a list. Neighbouring gaps merge, so that their memory is bounded.
///
/// **Example.** The budget is 64 MiB. `app/` has 1 MiB of versions from last month, and a job then rewrites
/// `logs/` for hours. At 32 MiB, the lists of `app/` become older, and then the first lists of `logs/`. At
/// 64 MiB, `logs/` has 31 MiB of older lists and `app/` 1 MiB. From then on, each write evicts about one
/// list of `logs/`, and `app/` keeps all its versions.
public struct VersionLists: Sendable {
    /// Unlimited until a leader has written its clock to the log.
    var bytesMax = Int.max {
        didSet { if bytesMax != oldValue { findLargeLists() } }
    }
    /// The latest removal of a key that has lost all its versions in format 4.
    var lastLostRemoval: WriteMoment?
    /// See ``Store/rules``.
    var rules = ReplayRules.first {
        didSet {
            guard rules.evictsIncrementally else { return }
            olderSizes = FolderSizes()
            large = SlotOrder()
            largeBytes = .max
        }
    }
    /// The memory in bytes. Records that events have too are counted.
    private(set) var bytes = 0
    /// How often the budget has taken versions from this copy. Not a part of the state.
    var displacedCount = 0
    /// Where keys with a TTL or a lease were overwritten or removed in format 4.
    var vanished = VanishedKeys()
    /// Where keys with a TTL or a lease were removed, and have no versions that show that they have existed.
    var ended = VanishedKeys()
    /// By the raw value of their cause.
    var gaps = GapCause.allCases.map { _ in VersionGaps() }
    public internal(set) var sizes = RevisionSizes()
    /// Set only while an entry is applied.
    var hasNewGaps = false
    /// The ``newerBytes`` before the entry that is being applied.
    var newerBytesBefore = 0
    /// A record for each key with a list. Its version is the list's slot.
    private(set) var slots = Tree()
    /// In chunks, so that a write after a copy of the store duplicates only one.
    private var lists: [[EvictableList]] = []
    private var slotCount = 0
    private var freeSlots: [Int] = []
    /// The slots of the newer lists, by their last change.
    private(set) var order = SlotOrder()
    /// The same for the lists that have left the newer half of the budget, from format 5 on.
    private(set) var olderOrder = SlotOrder()
    /// The condemned lists, by their last change and then by key. They are in one of the other orders too.
    private(set) var condemned = SlotOrder()
    /// Format 5 maintains it too, so that the activation of format 6 need not build it.
    private(set) var olderLists = EvictionIndex()
    /// The remaining lists of the revision that is becoming older. Some may have changed since. Not a part of
    /// the state.
    var ageing: (revision: Revision, slots: ArraySlice<Int>) = (.empty, [])
    /// Only in format 5.
    var olderSizes = FolderSizes()
    /// The slots of the lists above `largeBytes`, before format 6.
    private(set) var large = SlotOrder()
    private(set) var largeBytes = 0

    /// A list is large if it has more than this fraction of the budget.
    static let largeListDivisor = 128
    private static let chunkLists = 256

    private(set) subscript(slot: Int) -> EvictableList {
        get { lists[slot / Self.chunkLists][slot % Self.chunkLists] }
        _modify { yield &lists[slot / Self.chunkLists][slot % Self.chunkLists] }
    }

    /// Changes a list, and keeps the sums up to date.
    @inline(__always)
    private mutating func change(_ slot: Int, _ body: (inout EvictableList) -> Void) {
        let (before, after) = self[slot].bytes(around: body)
        bytes &+= after &- before
        guard (before > largeBytes) != (after > largeBytes) else { return }
        if after > largeBytes { large.append(slot) } else { large.remove(slot) }
    }

    private mutating func findLargeLists() {
        guard !rules.evictsIncrementally else { return }
        largeBytes = bytesMax / Self.largeListDivisor
        large = SlotOrder()
        for slot in 0..<slotCount where self[slot].bytes > largeBytes { large.append(slot) }
    }

    /// The entries of a key's list; nil if it has none.
    func entries(of key: Span<UInt8>) -> [Record]? { slots.record(key).map { self[Int($0.version)].entries } }

    /// The number of lists in a range.
    func count(in range: KeyRange) -> Int { slots.count(in: range) }

    /// Calls `body` with the lists of a range in byte order, until it returns false.
    public func forEachList<E: Error>(in range: KeyRange, _ body: (EvictableList) throws(E) -> Bool) throws(E)
    {
        try slots.forEach(in: range) { slot throws(E) in try body(self[Int(slot.version)]) }
    }

    /// The prefixes below which expiring keys have lost versions, as the keys of marks.
    public var vanishedMarks: [Record] {
        vanished.marks(.expiring) + ended.marks(.expired)
    }
}

// MARK: - Writing

extension VersionLists {
    /// Keeps the record that a put replaces.
    @inline(__always)
    mutating func keep(_ old: Record, replacedBy new: Record) {
        guard old.expiry == .none else { return note(.vanished, old, at: new.moment) }
        if keepsNothing { return discard(old, leavesGap: new.expiry != .none, at: new.moment) }
        append(old, at: new.revision)
        if new.expiry != .none { append(new.marked(.expiring, at: new.moment), at: new.revision) }
    }

    /// Keeps the record of a key that is removed.
    mutating func keep(_ old: Record, _ mark: VersionMark, at moment: WriteMoment) {
        if old.expiry == .none {
            if keepsNothing { return discard(old, leavesGap: true, at: moment) }
            append(old, at: moment.revision)
        } else {
            note(.vanished, old, at: moment)
            guard old.withKey({ entries(of: $0) })?.last?.mark == .expiring else {
                return note(.ended, old, at: moment)
            }
        }
        append(old.marked(mark, at: moment), at: moment.revision)
    }

    /// Whether writes create no lists. With a budget of 0, this begins only when all lists are evicted,
    /// because a remaining list would silently miss versions.
    @inline(__always)
    private var keepsNothing: Bool { bytesMax == 0 && rules.skipsListsWithoutBudget && slots.count == 0 }

    /// Has the result of keeping a record, and evicting its list at once.
    private mutating func discard(_ old: Record, leavesGap: Bool, at moment: WriteMoment) {
        if leavesGap { old.withKey { addGap(.displaced, of: $0, at: moment) } }
        displacedCount += 1
    }

    /// Records that a key with a TTL or a lease has lost a version.
    private mutating func note(_ cause: GapCause, _ old: Record, at moment: WriteMoment) {
        if rules.keepsVersionsPerFolder {
            old.withKey { addGap(cause, of: $0, at: moment) }
        } else if cause == .ended {
            ended.add(old.key, at: moment)
        } else {
            vanished.add(old.key, at: moment)
        }
    }

    /// Adds an entry to its key's list.
    mutating func append(_ entry: Record, at revision: Revision) {
        let slot = entry.withKey { key in slots.record(key).map { Int($0.version) } ?? addList(for: key) }
        let (isOlder, isCondemned, isListed) = self[slot].membership
        if isCondemned { takeBackCondemnation(slot) }
        if isOlder { dequeue(slot) } else if isListed { order.remove(slot) }
        order.append(slot)
        change(slot) { $0.append(entry, at: revision) }
    }

    private mutating func addList(for key: Span<UInt8>) -> Int {
        let slot = freeSlots.last ?? slotCount
        slots.put(
            Record(
                key: key, value: Span(), contentType: Span(), revision: .empty, createdRevision: .empty,
                version: UInt64(slot)))
        bytes += VersionCharge.list(keyCount: key.count)
        if freeSlots.popLast() == nil { slotCount += 1 }
        if slot / Self.chunkLists == lists.count {
            lists.append(Array(repeating: EvictableList(), count: Self.chunkLists))
        }
        return slot
    }

    /// Takes a list out of its order.
    @inline(never)
    private mutating func dequeue(_ slot: Int) {
        guard self[slot].isOlder else { return order.remove(slot) }
        olderSizes.moveCursors(from: slot, to: olderOrder.slot(before: slot))
        olderOrder.remove(slot)
        let storedBytes = self[slot].storedBytes
        olderLists.remove(slot, storedBytes: storedBytes)
        addOlderBytes(-storedBytes, of: slot)
        self[slot].isOlder = false
    }

    /// Makes a list the newest of the older ones.
    mutating func makeOlder(_ slot: Int) {
        makeOlderWithoutIndex(slot)
        addToIndex(slot, before: order.oldest)
    }

    /// For a complete list of a snapshot. ``sortLists()`` builds the index afterwards.
    @inline(__always)
    mutating func makeOlderWithoutIndex(_ slot: Int) {
        dequeue(slot)
        olderOrder.append(slot)
        addOlderBytes(self[slot].storedBytes, of: slot)
        self[slot].isOlder = true
    }

    /// `next` is the list with the next change, if there is one.
    private mutating func addToIndex(_ slot: Int, before next: Int?) {
        let list = self[slot]
        let endsRevision = next.map { self[$0].lastChange } != list.lastChange
        olderLists.insert(list, at: slot, endsRevision: endsRevision) { [lists] in
            lists[$0 / Self.chunkLists][$0 % Self.chunkLists].entries[0]
        }
    }

    /// Queues a list for eviction, after the lists that are condemned already.
    mutating func condemn(_ slot: Int) {
        guard !self[slot].isCondemned else { return }
        self[slot].isCondemned = true
        condemned.append(slot)
    }

    @inline(never)
    private mutating func takeBackCondemnation(_ slot: Int) {
        self[slot].isCondemned = false
        condemned.remove(slot)
    }

    private mutating func addOlderBytes(_ bytes: Int, of slot: Int) {
        guard !rules.evictsIncrementally else { return }
        let name = self[slot].entries[0]
        name.withKey { olderSizes.add(bytes, of: $0) }
    }

    /// Drops the oldest versions of a list while the condition holds. The list keeps its place.
    mutating func shorten(_ slot: Int, while isLong: (EvictableList) -> Bool) {
        let before = bytes
        change(slot) { while $0.valueCount > 0, isLong($0) { $0.dropOldest() } }
        guard self[slot].isOlder, bytes != before else { return }
        olderLists.add(bytes - before, to: slot)
        addOlderBytes(bytes - before, of: slot)
    }

    mutating func removeList(_ slot: Int) {
        if self[slot].isCondemned { takeBackCondemnation(slot) }
        dequeue(slot)
        bytes -= self[slot].storedBytes - self[slot].bytes
        slots.removePresentKey(of: self[slot].entries[0])
        change(slot) { $0 = EvictableList() }
        freeSlots.append(slot)
        guard slots.count == 0 else { return }
        lists = []
        freeSlots = []
        slotCount = 0
        order = SlotOrder()
        olderOrder = SlotOrder()
        condemned = SlotOrder()
        olderLists = EvictionIndex()
        ageing.slots = []
    }

    /// The gaps and sizes, without any list.
    var withoutLists: VersionLists {
        var rest = VersionLists()
        (rest.rules, rest.bytesMax, rest.displacedCount) = (rules, bytesMax, displacedCount)
        (rest.vanished, rest.ended, rest.gaps, rest.sizes) = (vanished, ended, gaps, sizes)
        return rest
    }

    /// An import has replaced the key.
    mutating func endPast(of key: Span<UInt8>, at moment: WriteMoment) {
        if let slot = slots.record(key) { removeList(Int(slot.version)) }
        addGap(.imported, of: key, at: moment)
    }

    /// Orders the lists by their last change, after they were added in the order of their keys.
    mutating func sortLists() {
        func sorted(_ slots: SlotOrder) -> SlotOrder {
            let changes = slots.newestFirst.map { (revision: self[$0].lastChange, slot: $0) }
            return changes.sorted(by: <).reduce(into: SlotOrder()) { $0.append($1.slot) }
        }
        order = sorted(order)
        olderOrder = sorted(olderOrder)
        condemned = sorted(condemned)
        // Lists can share the leaves of the index only if they enter it in the order of their changes.
        var next = olderOrder.oldest
        while let slot = next {
            next = olderOrder.slot(after: slot)
            addToIndex(slot, before: next ?? order.oldest)
        }
    }

    /// Drops all values of a range, and returns their number. The marks still tell what is not known.
    mutating func forget(_ range: KeyRange) -> Int {
        var count = 0
        let all = slots
        all.forEach(in: range) { slot in
            count += self[Int(slot.version)].valueCount
            shorten(Int(slot.version)) { _ in true }
            return true
        }
        return count
    }
}

extension EvictableList {
    /// The orders that have the list. An empty list is in none.
    @inline(__always)
    fileprivate var membership: (isOlder: Bool, isCondemned: Bool, isListed: Bool) {
        (isOlder, isCondemned, bytes > 0)
    }

    /// The list's bytes before and after a change.
    @inline(__always)
    fileprivate mutating func bytes(around change: (inout EvictableList) -> Void) -> (Int, Int) {
        let before = bytes
        change(&self)
        return (before, bytes)
    }
}
