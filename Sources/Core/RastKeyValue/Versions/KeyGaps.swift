// The gaps of the archive, in bounded memory (rule 40).

/// A range of keys in which the states before ``moment`` are unknown for at least one key.
struct KeyGap: Sendable, RecordHolder {
    /// Records that contain the first and the last key of the range.
    private(set) var first: Record
    private(set) var last: Record
    private(set) var moment: WriteMoment
    /// Whether the gap covers multiple folders. If not, it covers only keys directly in its first key's
    /// folder.
    private(set) var spansFolders = false
    /// Whether a format before 10 has recorded the gap. Only `/` then ends its folder. It is never joined,
    /// and does not count towards the limit, so that an upgrade makes no known state unknown. That format has
    /// bounded its memory.
    private(set) var isConverted = false

    /// Creates the gap of a single key, whose history is unknown until the given version was replaced.
    init(_ version: KeptVersion) { (first, last, moment) = (version.record, version.record, version.moment) }

    init(stored gap: VersionGap) {
        first = gap.record.withKey { Record(name: $0) }
        last = gap.isMerged ? gap.record.withValue { Record(name: $0) } : first
        (moment, spansFolders, isConverted) = (gap.moment, gap.spansFolders, gap.isConverted)
    }

    init(converting gap: VersionGap) {
        self.init(stored: gap)
        isConverted = true
    }

    /// The keys from the first to the last one.
    var keys: KeyRange { KeyRange(start: first.key, end: last.key + [0]) }

    /// Returns the representation that is stored in snapshots.
    func stored(as cause: GapCause) -> VersionGap {
        let lastKey = isOfOneKey ? [] : last.key
        return first.withKey {
            VersionGap(
                cause, from: $0, through: lastKey.span, spansFolders: spansFolders, isConverted: isConverted,
                at: moment)
        }
    }

    fileprivate var isOfOneKey: Bool { first.storage === last.storage || first.hasKey(of: last) }

    fileprivate var bytes: Int {
        if isConverted { return 0 }
        let lastBytes = isOfOneKey ? 0 : VersionCharge.record(last.keyCount)
        return VersionCharge.gap + VersionCharge.record(first.keyCount) + lastBytes
    }

    /// The length of the common prefix of all covered keys, if this gap were joined with `next`.
    fileprivate func closeness(to next: KeyGap) -> Int {
        let end = last.precedes(next.last) ? next.last : last
        return unsafe first.keyBytes.commonPrefix(end.keyBytes, limit: .max)
    }

    /// - Precondition: `next` does not begin before this gap.
    fileprivate mutating func extend(by next: KeyGap) {
        spansFolders = spansFolders || next.spansFolders || !first.isInFolder(of: next.first)
        if last.precedes(next.last) { last = next.last }
        if next.moment.revision > moment.revision { moment = next.moment }
    }

    /// Replaces the records by copies without values, so that the gap does not keep these values in memory.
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
/// A new gap covers a single key. When the gaps exceed their memory limit, the gaps with the most similar
/// keys are joined, but only in folders that exceed their ``FolderShares``. A joined gap also covers the keys
/// between the original gaps, so reads of their history are refused too. Gaps are therefore joined across the
/// older versions of a quiet folder only as a last resort.
///
/// The choice of the joined gaps is frozen, like all of ``VersionMerge``.
struct KeyGaps: Sendable {
    private(set) var all: [KeyGap] = []
    private(set) var bytes = 0
    /// Whether gaps were inserted since ``fit(into:sparing:)``.
    private var hasChanged = false
    /// For each group of consecutive gaps, the index of the gap with the highest last key. A search skips the
    /// groups that end before its range.
    private var furthest: [Int] = []

    private static let groupCount = 128

    /// The memory limit per cause. With the default budget, it is enough for about 15,000 gaps.
    static func bytesMax(beside budget: Int) -> Int { min(max(budget / 32, 64 << 10), 2 << 20) }

    /// Calls `body` with the gaps that may cover a key of the range.
    func forEach(in range: KeyRange, _ body: (KeyGap) -> Void) {
        let folder = range.enclosingFolder { key in
            key.lastIndex(where: isFolderSeparator).map { Array(key[...$0]) } ?? []
        }
        let slashFolder = range.enclosingFolder(by: slashFolder(of:))
        func reachesRange(_ index: Int) -> Bool {
            all[index].last.withKey { compareBytes($0, range.start.span) >= 0 }
        }
        for (group, index) in furthest.enumerated() where reachesRange(index) {
            for index in group * Self.groupCount..<min((group + 1) * Self.groupCount, all.count) {
                let gap = all[index]
                if let end = range.end, gap.first.withKey({ compareBytes($0, end.span) >= 0 }) { return }
                guard reachesRange(index) else { continue }
                let folder = gap.isConverted ? slashFolder : folder
                if gap.spansFolders
                    || gap.first.withKey({ commonPrefixCount($0, folder.span) }) == folder.count
                {
                    body(gap)
                }
            }
        }
    }

    /// Adds the gap at an index to its group. All earlier gaps must have been added.
    private mutating func addToGroup(_ index: Int) {
        let group = index / Self.groupCount
        if group == furthest.count { furthest.append(index) }
        if all[furthest[group]].last.precedes(all[index].last) { furthest[group] = index }
    }

    /// Appends a gap from a snapshot. Returns false if the gap is out of order.
    mutating func restore(_ gap: KeyGap) -> Bool {
        if let last = all.last, gap.first.precedes(last.first) { return false }
        all.append(gap)
        addToGroup(all.count - 1)
        bytes += gap.bytes
        return true
    }

    /// Inserts sorted single-key gaps. Call ``fit(into:sparing:)`` afterwards.
    mutating func insert(_ new: consuming [KeyGap]) {
        if new.isEmpty { return }
        var (merged, older) = ([KeyGap](), all[...])
        merged.reserveCapacity(all.count + new.count)
        for index in new.indices {
            new.prefetch(index + 16)
            let gap = new[index]
            while let next = older.first, !gap.first.precedes(next.first) {
                merged.append(older.removeFirst())
            }
            if let last = merged.last, last.isOfOneKey, !last.isConverted, last.first.hasKey(of: gap.first) {
                merged[merged.count - 1].extend(by: gap)
            } else {
                merged.append(gap)
            }
        }
        merged += older
        (all, hasChanged) = (merged, true)
        new.removeInBatches(from: 0)
    }

    /// Inserts converted gaps. They precede other gaps with the same first key.
    mutating func insert(converted: [KeyGap]) {
        if !converted.isEmpty { all = (converted + all).sorted { $0.first.precedes($1.first) } }
        furthest = []
        for index in all.indices { addToGroup(index) }
    }

    /// Joins gaps until they fit the limit, or until each share has only one gap left.
    /// It avoids covering the versions in `archive`.
    mutating func fit(into bytesMax: Int, sparing archive: VersionArchive) {
        guard exchange(&hasChanged, with: false) || bytes > bytesMax else { return }
        let isConverted = all.indices.map { all[$0].isConverted }
        let converted = all.indices.filter { isConverted[$0] }.map { all[$0] }
        all.remove(marked: isConverted)
        defer { insert(converted: converted) }
        while joinClosest(toFit: bytesMax, sparing: archive) {}
        // Release unused capacity, because the gaps may be kept for a long time.
        if all.count < all.capacity / 2 { all = all.map(\.self) }
        for index in all.indices { all[index].keepOnlyKeys() }
        bytes = all.reduce(0) { $0 + $1.bytes }
    }

    /// Returns false if no gaps were joined.
    private mutating func joinClosest(toFit bytesMax: Int, sparing archive: VersionArchive) -> Bool {
        var outline = FolderShares()
        var sizes: [Int] = []
        for index in all.indices {
            all.prefetch(index + 16)
            sizes.append(all[index].bytes)
            let previous = unsafe index > 0 ? all[index - 1].first.keyBytes : nil
            unsafe outline.append(all[index].first.keyBytes, after: previous, bytes: sizes[index])
        }
        var isJoined = [Bool](repeating: false, count: all.count)
        for share in outline.exceededShares(of: bytesMax, dividingFrom: max(bytesMax / 1_024, 1 << 10)) {
            let indexes = Array(share.indexes.joined())
            let bytes = indexes.reduce(0) { $0 + sizes[$1] }
            // A joined gap stores both its first and last key, so it can use up to twice as much memory.
            let keptCount = max(1, indexes.count * (bytes - share.excess) / bytes / 2)
            let scores = joinScores(of: indexes, sparing: archive)
            var owner = indexes[0]
            for (index, joins) in zip(
                indexes.dropFirst(), Self.highest(indexes.count - keptCount, of: scores))
            {
                all.prefetch(index + 16)
                if joins { all[owner].extend(by: all[index]) } else { owner = index }
                isJoined[index] = joins
            }
        }
        guard isJoined.contains(true) else { return false }
        all.remove(marked: isJoined)
        return true
    }

    /// Rates each pair of adjacent gaps. The pairs with the highest scores are joined first.
    ///
    /// A join is harmful if it newly covers a folder that has lost nothing, but has a version from before the
    /// latest gap: the revert that restores this version would be refused.
    private func joinScores(of indexes: [Int], sparing archive: VersionArchive) -> [Int] {
        let latest = indexes.lazy.map { all[$0].moment.revision }.max() ?? .empty
        var furthest = indexes[0]
        for index in indexes {
            all.prefetch(index + 16)
            if all[furthest].last.precedes(all[index].last) { furthest = index }
        }
        let keys = KeyRange(start: all[indexes[0]].first.key, end: all[furthest].last.key + [0])
        let covered = archive.indexes(in: keys)
        var older = covered.filter { archive.versions[$0].moment.revision <= latest }[...]
        var reach = all[indexes[0]].last
        return zip(indexes, indexes.dropFirst()).map { one, next in
            all.prefetch(next + 16)
            if reach.precedes(all[one].last) { reach = all[one].last }
            let passed = older.prefix { archive.versions[$0].record.precedes(all[next].first) }
            older = older.dropFirst(passed.count)
            let isHarmless = passed.lazy.map { archive.versions[$0].record }.allSatisfy { name in
                !reach.precedes(name) || name.isInFolder(of: reach) || name.isInFolder(of: all[next].first)
            }
            return all[one].closeness(to: all[next]) + (isHarmless ? Command.keyBytesMax + 1 : 0)
        }
    }

    /// Selects the `count` highest scores. Ties are spread evenly, so that no joined gap becomes much wider
    /// than the others.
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

extension Record {
    /// Whether both keys are directly in the same folder.
    fileprivate func isInFolder(of other: Record) -> Bool {
        let shared = unsafe keyBytes.commonPrefix(other.keyBytes, limit: .max)
        func hasSeparator(_ name: Record) -> Bool {
            name.withKey { key in (shared..<key.count).contains { isFolderSeparator(key[$0]) } }
        }
        return !hasSeparator(self) && !hasSeparator(other)
    }
}
