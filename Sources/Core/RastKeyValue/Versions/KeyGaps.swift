// The gaps of the archive, in bounded memory (rule 40).

/// A range of keys in which the states before ``moment`` are unknown for at least one key.
struct KeyGap: Sendable {
    /// Records with the first key and the last one.
    private(set) var first: Record
    private(set) var last: Record
    private(set) var moment: WriteMoment
    /// Whether it covers other folders than that of its first key. Otherwise it leaves out even subfolders.
    private(set) var spansFolders = false

    /// The gap of a key up to the end of one of its versions.
    init(_ version: KeptVersion) { (first, last, moment) = (version.record, version.record, version.moment) }

    init(stored gap: VersionGap) {
        first = gap.record.withKey { Record(name: $0) }
        last = gap.isMerged ? gap.record.withValue { Record(name: $0) } : first
        (moment, spansFolders) = (gap.moment, gap.spansFolders)
    }

    /// The form that snapshots have.
    func stored(as cause: GapCause) -> VersionGap {
        let lastKey = isOfOneKey ? [] : last.key
        return first.withKey {
            VersionGap(cause, from: $0, through: lastKey.span, spansFolders: spansFolders, at: moment)
        }
    }

    fileprivate var isOfOneKey: Bool { first.hasKey(of: last) }

    fileprivate var bytes: Int {
        let lastBytes = isOfOneKey ? 0 : MemoryUse.record(last.keyCount)
        return MemoryUse.keyGapBytes + MemoryUse.record(first.keyCount) + lastBytes
    }

    /// The length of the prefix that all its keys would have after ``extend(by:)``.
    fileprivate func closeness(to next: KeyGap) -> Int {
        let end = last.precedes(next.last) ? next.last : last
        return unsafe first.keyBytes.commonPrefix(end.keyBytes, limit: .max)
    }

    /// - Precondition: `next` does not begin before it.
    fileprivate mutating func extend(by next: KeyGap) {
        let shared = unsafe first.keyBytes.commonPrefix(next.first.keyBytes, limit: .max)
        func hasSeparator(_ name: Record) -> Bool {
            name.withKey { key in (shared..<key.count).contains { isFolderSeparator(key[$0]) } }
        }
        spansFolders = spansFolders || next.spansFolders || hasSeparator(first) || hasSeparator(next.first)
        if last.precedes(next.last) { last = next.last }
        if next.moment.revision > moment.revision { moment = next.moment }
    }

    /// Releases the values of the records that have supplied its keys.
    fileprivate mutating func keepOnlyKeys() {
        func name(_ record: Record) -> Record {
            record.byteCount == record.keyCount ? record : record.withKey { Record(name: $0) }
        }
        first = name(first)
        last = isOfOneKey ? first : name(last)
    }
}

/// The gaps of one cause, in the order of their first keys. They may overlap.
///
/// A gap begins with one key. When the gaps exceed their memory, the folders that exceed their
/// ``FolderShares`` join their closest neighbours. A joined gap also refuses the past of the keys between
/// them, so only the folder with too many gaps loses precision.
struct KeyGaps: Sendable {
    private(set) var all: [KeyGap] = []
    private(set) var bytes = 0
    /// Whether gaps were inserted since ``fit(into:)``.
    private var hasChanged = false

    /// With the default budget, that is enough for about 15,000 keys.
    static func bytesMax(beside budget: Int) -> Int { min(max(budget / 32, 64 << 10), 2 << 20) }

    /// Calls `body` with the gaps that may cover a key of the range.
    func forEach(in range: KeyRange, _ body: (KeyGap) -> Void) {
        let folder = range.enclosingFolder { key in
            key.lastIndex(where: isFolderSeparator).map { Array(key[...$0]) } ?? []
        }
        for gap in all {
            if let end = range.end, gap.first.withKey({ compareBytes($0, end.span) >= 0 }) { return }
            guard gap.last.withKey({ compareBytes($0, range.start.span) >= 0 }) else { continue }
            if gap.spansFolders || gap.first.withKey({ commonPrefixCount($0, folder.span) }) == folder.count {
                body(gap)
            }
        }
    }

    /// Adds the next gap of another store. Returns false if it is out of order.
    mutating func restore(_ gap: KeyGap) -> Bool {
        if let last = all.last, gap.first.precedes(last.first) { return false }
        all.append(gap)
        bytes += gap.bytes
        return true
    }

    /// Adds sorted gaps of single keys. ``fit(into:)`` must follow.
    mutating func insert(_ new: some Sequence<KeyGap>) {
        var (merged, older) = ([KeyGap](), all[...])
        for gap in new {
            while let next = older.first, !gap.first.precedes(next.first) {
                merged.append(older.removeFirst())
            }
            if let last = merged.last, last.isOfOneKey, last.first.hasKey(of: gap.first) {
                merged[merged.count - 1].extend(by: gap)
            } else {
                merged.append(gap)
            }
        }
        if !merged.isEmpty { (all, hasChanged) = (merged + older, true) }
    }

    /// Joins gaps until they fit, or until each share has only one.
    mutating func fit(into bytesMax: Int) {
        guard exchange(&hasChanged, with: false) || bytes > bytesMax else { return }
        while joinClosest(toFit: bytesMax) {}
        for index in all.indices { all[index].keepOnlyKeys() }
        bytes = all.reduce(0) { $0 + $1.bytes }
    }

    /// Returns whether it has joined any.
    private mutating func joinClosest(toFit bytesMax: Int) -> Bool {
        var outline = FolderShares()
        for (index, gap) in all.enumerated() {
            let previous = unsafe index > 0 ? all[index - 1].first.keyBytes : nil
            unsafe outline.append(gap.first.keyBytes, after: previous, bytes: gap.bytes)
        }
        var isJoined = [Bool](repeating: false, count: all.count)
        for share in outline.exceededShares(of: bytesMax, dividingFrom: max(bytesMax / 1_024, 1 << 10)) {
            let indexes = Array(share.indexes.joined())
            let bytes = indexes.reduce(0) { $0 + all[$1].bytes }
            // A joined gap has a second key, so it takes up to twice the memory.
            let keptCount = max(1, indexes.count * (bytes - share.excess) / bytes / 2)
            let scores = zip(indexes, indexes.dropFirst()).map { all[$0].closeness(to: all[$1]) }
            var owner = indexes[0]
            for (index, joins) in zip(
                indexes.dropFirst(), Self.highest(indexes.count - keptCount, of: scores))
            {
                if joins { all[owner].extend(by: all[index]) } else { owner = index }
                isJoined[index] = joins
            }
        }
        guard isJoined.contains(true) else { return false }
        all = all.indices.filter { !isJoined[$0] }.map { all[$0] }
        return true
    }

    /// Chooses `count` of the highest scores. Among equal ones, its choices are evenly spread.
    private static func highest(_ count: Int, of scores: [Int]) -> [Bool] {
        var counts = [Int](repeating: 0, count: (scores.max() ?? 0) + 1)
        for score in scores { counts[score] += 1 }
        var (lowest, wanted) = (counts.count - 1, count)
        while wanted > counts[lowest] {
            wanted -= counts[lowest]
            lowest -= 1
        }
        var credit = 0
        return scores.map { score in
            guard score == lowest else { return score > lowest }
            credit += wanted
            defer { credit %= counts[lowest] }
            return credit >= counts[lowest]
        }
    }
}
