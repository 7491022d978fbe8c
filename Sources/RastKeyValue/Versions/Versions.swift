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

    /// Nil until a leader of format 4 has written its clock to the log.
    public internal(set) var summary: Summary?
    /// The memory in bytes. Records that events have too are counted.
    public private(set) var bytes = 0
    var vanished = VanishedKeys()
    /// A record for each key with a list. Its version is the list's slot.
    private var slots = Tree()
    /// In chunks, so that a write after a copy of the store duplicates only one.
    private var lists: [[VersionList]] = []
    private var slotCount = 0
    private var freeSlots: [Int] = []

    private static let chunkLists = 256

    private subscript(slot: Int) -> VersionList {
        get { lists[slot / Self.chunkLists][slot % Self.chunkLists] }
        _modify { yield &lists[slot / Self.chunkLists][slot % Self.chunkLists] }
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
        return (now.milliseconds + summary.epoch) / 1_000 + 5 < summary.timeFloor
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
        vanished.prefixes.map { prefix, last in
            Record(
                key: prefix.span, value: Span(), contentType: Span(), revision: last.revision,
                createdRevision: Revision(VersionMark.expiring.rawValue), version: 0, time: last.time)
        }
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
            guard old.withKey({ list(of: $0) }).entries.last?.mark == .expiring else { return }
        }
        append(old.marked(mark, at: moment), at: moment.revision)
    }

    mutating func append(_ entry: Record, at revision: Revision) {
        let slot = entry.withKey { key in slots.record(key).map { Int($0.version) } ?? addList(for: key) }
        bytes &+= self[slot].growth { $0.append(entry, at: revision) }
    }

    private mutating func addList(for key: Span<UInt8>) -> Int {
        let slot = freeSlots.popLast() ?? slotCount
        if slot == slotCount { slotCount += 1 }
        if slot / Self.chunkLists == lists.count {
            lists.append(Array(repeating: VersionList(), count: Self.chunkLists))
        }
        let entry = Record(
            key: key, value: Span(), contentType: Span(), revision: .empty, createdRevision: .empty,
            version: UInt64(slot))
        slots.put(entry)
        bytes += entry.storedBytes + MemoryUse.versionListBytes
        return slot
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
            bytes += self[Int(slot.version)].growth { list in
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

    /// Frees a sixteenth of the budget, so that few writes need this pass over all keys. Returns its effort.
    ///
    /// The result depends only on the lists, and not on their slots, which differ after a snapshot.
    mutating func trim(beside tree: Tree) -> Int {
        let bytesMax = summary?.bytesMax ?? 0
        let used = (0..<slotCount).filter { self[$0].bytes > 0 }
        cutLargeLists(used.filter { self[$0].bytes > bytesMax / 128 }, bytesMax)
        let target = bytesMax - bytesMax / 16
        guard bytes > target else { return used.count / 16 }
        var order = used.map { (revision: self[$0].lastChange, slot: $0) }.sorted {
            $0.revision < $1.revision
        }
        // A delete that cannot be kept must not displace all other versions first.
        let newest = Array(order.reversed().prefix { $0.revision == order.last?.revision })
        if newest.reduce(0, { $0 + self[$1.slot].bytes }) > target {
            order = newest + order.dropLast(newest.count)
        }
        var last: Revision?
        for (revision, slot) in order {
            guard bytes > target || revision == last else { break }
            last = revision
            evict(slot, beside: tree)
        }
        if slots.count == 0 { (lists, freeSlots, slotCount) = ([], [], 0) }
        return used.count
    }

    /// Leaves half of the budget to the other keys, however large and busy some are.
    private mutating func cutLargeLists(_ large: [Int], _ bytesMax: Int) {
        var limit = bytesMax / 2
        func largeBytes() -> Int { large.map { self[$0].bytes }.filter { $0 > bytesMax / 128 }.reduce(0, +) }
        while limit > 0, largeBytes() > bytesMax / 2 {
            for slot in large {
                bytes += self[slot].growth { list in
                    while list.bytes > max(limit, bytesMax / 128), list.valueCount > 0 { list.dropOldest() }
                }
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
        bytes -= list.bytes + (entry?.storedBytes ?? 0) + MemoryUse.versionListBytes
        self[slot] = VersionList()
        freeSlots.append(slot)
    }
}

extension VersionList {
    /// The bytes that a change adds.
    @inline(__always)
    fileprivate mutating func growth(_ change: (inout VersionList) -> Void) -> Int {
        let before = bytes
        change(&self)
        return bytes &- before
    }
}
