// The last versions of all keys within a memory budget, a part of the replicated state (rule 40).

/// The replaced records of keys without a TTL or a lease. Copies share memory.
public struct Versions: Sendable {
    /// The state besides the versions themselves.
    public struct Summary: Hashable, Sendable {
        public var bytesMax: Int
        /// The wall-clock time at cluster time 0, in milliseconds since 1970.
        public var epoch: UInt64
        /// No later write has an earlier time.
        public var timeFloor: UInt32
        /// Past states begin here.
        public var start: WriteMoment
        /// The latest removal of a key that has lost all its versions, or else ``start``.
        public var floor: WriteMoment

        public init(bytesMax: Int, epoch: UInt64, timeFloor: UInt32, start: WriteMoment, floor: WriteMoment) {
            (self.bytesMax, self.epoch, self.timeFloor) = (bytesMax, epoch, timeFloor)
            (self.start, self.floor) = (start, floor)
        }
    }

    public static let defaultBytesMax = 64 << 20
    public static let bytesRange = 0...(1 << 30)
    /// Clocks that differ by less count as equal.
    static let clockToleranceSeconds = 5

    /// Nil until a leader of format 4 has written its clock to the log.
    public internal(set) var summary: Summary? {
        didSet { if summary?.bytesMax != oldValue?.bytesMax { findLargeLists() } }
    }
    /// The memory in bytes. Records that events have too are counted.
    public private(set) var bytes = 0
    /// Where keys with a TTL or a lease were overwritten or removed.
    var vanished = VanishedKeys()
    /// Where such keys were removed, and no list tells that they have existed.
    var ended = VanishedKeys()
    /// A record for each key with a list. Its version is the list's slot.
    private var slots = Tree()
    /// In chunks, so that a write after a copy of the store duplicates only one.
    private var lists: [[VersionList]] = []
    private var slotCount = 0
    private var freeSlots: [Int] = []
    /// The slots in use, by the last change of their lists.
    private var order = SlotOrder()
    /// The slots of the lists above `largeBytes`, which is 1/128 of the budget.
    private var large = SlotOrder()
    private var largeBytes = 0

    private static let chunkLists = 256

    private subscript(slot: Int) -> VersionList {
        get { lists[slot / Self.chunkLists][slot % Self.chunkLists] }
        _modify { yield &lists[slot / Self.chunkLists][slot % Self.chunkLists] }
    }

    /// Changes a list, and keeps the sums up to date.
    @inline(__always)
    private mutating func change(_ slot: Int, _ body: (inout VersionList) -> Void) {
        let (before, after) = self[slot].bytes(around: body)
        bytes &+= after &- before
        guard (before > largeBytes) != (after > largeBytes) else { return }
        if after > largeBytes { large.append(slot) } else { large.remove(slot) }
    }

    /// The time of a write in seconds since 1970; 0 if it is not known.
    @inline(__always)
    func time(at now: ClusterTime) -> UInt32 {
        guard let summary else { return 0 }
        return max(summary.timeFloor, UInt32(clamping: (now.milliseconds &+ summary.epoch) / 1_000))
    }

    /// Whether writes before a time may have a later one, because an earlier leader's clock was far ahead.
    func isClockBehind(_ seconds: Int, at now: ClusterTime) -> Bool {
        guard let summary, seconds < summary.timeFloor else { return false }
        return (now.milliseconds + summary.epoch) / 1_000 + UInt64(Self.clockToleranceSeconds)
            < summary.timeFloor
    }

    func list(of key: Span<UInt8>) -> VersionList {
        slots.record(key).map { self[Int($0.version)] } ?? VersionList()
    }

    /// Calls `body` with the lists of a range in byte order, until it returns false.
    func forEachList<E: Error>(in range: KeyRange, _ body: (VersionList) throws(E) -> Bool) throws(E) {
        try slots.forEach(in: range) { slot throws(E) in try body(self[Int(slot.version)]) }
    }

    /// Calls `body` with the entries of each key in a range, until it returns false.
    public func forEachKey(in range: KeyRange, _ body: ([Record]) -> Bool) {
        forEachList(in: range) { body($0.entries) }
    }

    /// The prefixes below which expiring keys have lost versions, as the keys of marks.
    public var vanishedMarks: [Record] {
        vanished.marks(.expiring) + ended.marks(.expired)
    }
}

// MARK: - Writing

extension Versions {
    /// Keeps the record that a put replaces.
    @inline(__always)
    mutating func keep(_ old: Record, replacedBy new: Record) {
        guard summary != nil else { return }
        guard old.expiry == .none else { return vanished.add(old.key, at: new.moment) }
        append(old, at: new.revision)
        if new.expiry != .none { append(new.marked(.expiring, at: new.moment), at: new.revision) }
    }

    /// Keeps the record of a key that is removed.
    mutating func keep(_ old: Record, _ mark: VersionMark, at moment: WriteMoment) {
        guard summary != nil else { return }
        if old.expiry == .none {
            append(old, at: moment.revision)
        } else {
            vanished.add(old.key, at: moment)
            guard old.withKey({ list(of: $0) }).entries.last?.mark == .expiring else {
                return ended.add(old.key, at: moment)
            }
        }
        append(old.marked(mark, at: moment), at: moment.revision)
    }

    mutating func append(_ entry: Record, at revision: Revision) {
        let slot = entry.withKey { key in
            // A search costs less than a put, but a key's first version rarely has a list.
            let known = entry.version == 1 ? nil : slots.record(key)
            return known.map { Int($0.version) } ?? findOrAddList(for: key)
        }
        if self[slot].bytes > 0 { order.remove(slot) }
        order.append(slot)
        change(slot) { $0.append(entry, at: revision) }
    }

    private mutating func findOrAddList(for key: Span<UInt8>) -> Int {
        let free = freeSlots.last ?? slotCount
        var (slot, addedBytes) = (free, 0)
        slots.put(key) { present in
            if let present {
                slot = Int(present.version)
                return present
            }
            let entry = Record(
                key: key, value: Span(), contentType: Span(), revision: .empty, createdRevision: .empty,
                version: UInt64(free))
            addedBytes = entry.storedBytes + MemoryUse.versionListBytes
            return entry
        }
        guard slot == free else { return slot }
        bytes += addedBytes
        if freeSlots.popLast() == nil { slotCount += 1 }
        if slot / Self.chunkLists == lists.count {
            lists.append(Array(repeating: VersionList(), count: Self.chunkLists))
        }
        return slot
    }

    /// Orders the lists by their last change, after they were added in the order of their keys.
    mutating func sortLists() {
        let changes = order.newestFirst.map { (revision: self[$0].lastChange, slot: $0) }
        order = SlotOrder()
        for (_, slot) in changes.sorted(by: { $0.revision < $1.revision }) { order.append(slot) }
    }

    /// After a compaction, earlier states can be neither read nor restored. Versions are still listed.
    mutating func hideStates(before moment: WriteMoment) {
        guard var summary, moment.revision > summary.start.revision else { return }
        summary.start = moment
        if moment.revision > summary.floor.revision { summary.floor = moment }
        self.summary = summary
    }

    /// Drops all values of a range, and returns their number. The marks still tell what is not known.
    mutating func forget(_ range: KeyRange) -> Int {
        var count = 0
        let all = slots
        all.forEach(in: range) { slot in
            change(Int(slot.version)) { list in
                count += list.valueCount
                while list.valueCount > 0 { list.dropOldest() }
            }
            return true
        }
        return count
    }

    /// Moves the entries of one chunk to new allocations. Returns false if there is no such chunk.
    mutating func relocate(chunk: Int) -> Bool {
        guard chunk < lists.count else { return false }
        lists[chunk] = lists[chunk].map { list in
            list.entries.reduce(into: VersionList()) { $0.append($1.relocated, at: list.lastChange) }
        }
        return true
    }
}

// MARK: - Budget

extension Versions {
    @inline(__always)
    var isOverBudget: Bool { bytes > summary?.bytesMax ?? .max }

    private mutating func findLargeLists() {
        largeBytes = (summary?.bytesMax ?? 0) / 128
        large = SlotOrder()
        for slot in 0..<slotCount where self[slot].bytes > largeBytes { large.append(slot) }
    }

    /// Frees a little more than necessary, so that few writes need this. Returns its effort.
    ///
    /// The result depends only on the lists, and not on their slots, which differ after a snapshot. So the
    /// lists of one revision are dropped together.
    mutating func trim(beside tree: Tree) -> Int {
        let (bytesMax, count) = (summary?.bytesMax ?? 0, slots.count)
        cutLargeLists(to: bytesMax / 2)
        let target = bytesMax - min(bytesMax / 16, 64 << 10)
        guard bytes > target else { return 0 }
        // A delete that cannot be kept must not displace all other versions first.
        let newest = newestSlots
        if newest.reduce(0, { $0 + self[$1].bytes }) > target {
            for slot in newest { evict(slot, beside: tree) }
        }
        var last: Revision?
        while let slot = order.oldest, bytes > target || self[slot].lastChange == last {
            last = self[slot].lastChange
            evict(slot, beside: tree)
        }
        if slots.count == 0 { (lists, freeSlots, slotCount, order) = ([], [], 0, SlotOrder()) }
        return count - slots.count
    }

    /// The lists that the latest revision has changed.
    private var newestSlots: [Int] {
        let revision = order.newestFirst.first { _ in true }.map { self[$0].lastChange }
        return order.newestFirst.prefix { self[$0].lastChange == revision }
    }

    /// Leaves half of the budget to the other keys, however large and busy some are.
    private mutating func cutLargeLists(to share: Int) {
        var limit = share
        while limit > 0, large.newestFirst.reduce(0, { $0 + self[$1].bytes }) > share {
            let bytesMax = max(limit, largeBytes)
            for slot in Array(large.newestFirst) {
                change(slot) { while $0.bytes > bytesMax, $0.valueCount > 0 { $0.dropOldest() } }
            }
            limit /= 2
        }
    }

    private mutating func evict(_ slot: Int, beside tree: Tree) {
        let list = self[slot]
        let (entry, current) = list.entries[0].withKey { (slots.remove($0), tree.record($0)) }
        if var summary, let removal = list.lastRemoval(current: current),
            removal.revision > summary.floor.revision
        {
            summary.floor = removal
            self.summary = summary
        }
        bytes -= (entry?.storedBytes ?? 0) + MemoryUse.versionListBytes
        change(slot) { $0 = VersionList() }
        order.remove(slot)
        freeSlots.append(slot)
    }
}

extension VersionList {
    /// The list's bytes before and after a change.
    @inline(__always)
    fileprivate mutating func bytes(around change: (inout VersionList) -> Void) -> (Int, Int) {
        let before = bytes
        change(&self)
        return (before, bytes)
    }
}
