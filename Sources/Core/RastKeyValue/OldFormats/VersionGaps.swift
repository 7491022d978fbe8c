// Keeps the gaps in bounded memory, by merging neighbours (rule 40).

/// The gaps of one cause. A gap begins with one key, and is later merged with its neighbours.
///
/// Neighbours merge only within their folder, and not across a key that has versions or could have some.
/// Such a gap leaves out the subfolders. So it takes nothing from other folders, unless the gaps exceed their
/// memory. That is 1/64 of the budget for each cause, at least 64 KiB, and from format 6 on at most 1 MiB.
struct VersionGaps: Sendable {
    /// The records of the gaps since the last merge, one for each key.
    private var recent = Tree()
    private var recentCharge = 0
    /// In the order of their first keys. They may overlap.
    private var merged: [VersionGap] = []
    /// The revision of the latest gap.
    private(set) var latest = Revision(0)

    private static let recentCountMin = 256
    /// From format 6 on, these bound the work of a merge: the memory of the merged gaps and of the recent
    /// ones, and the expiring keys that it reads between two gaps.
    fileprivate static let bytesMax = 1 << 20
    fileprivate static let expiringKeysMax = 32

    var mergedCount: Int { merged.count }
    /// The merged gaps, and then the recent ones.
    var all: [VersionGap] { merged + recentGaps(in: .all) }

    private func recentGaps(in range: KeyRange) -> [VersionGap] {
        recent.all(in: range).map(VersionGap.init(stored:))
    }

    func gaps(in range: KeyRange) -> [KeyGap] {
        let begun = merged.prefix { gap in range.end.map { gap.begins(before: $0) } ?? true }
        let folder = range.enclosingFolder(by: slashFolder(of:))
        let overlapping = begun.filter { gap in
            !gap.ends(before: range.start) && (gap.spansFolders || gap.firstKey.starts(with: folder))
        }
        return (overlapping + recentGaps(in: range)).map(KeyGap.init(converting:))
    }

    mutating func add(_ key: Span<UInt8>, _ cause: GapCause, at moment: WriteMoment) {
        latest = max(latest, moment.revision)
        recent.put(key) { present in
            if present == nil { recentCharge += VersionCharge.record(key.count) + VersionCharge.treeElement }
            if let present, VersionGap(stored: present).moment.revision >= moment.revision { return present }
            return VersionGap(cause, of: key, at: moment).record
        }
    }

    /// Adds the next of ``all`` gaps of another store. Returns false if it is out of order.
    mutating func restore(_ gap: VersionGap) -> Bool {
        latest = max(latest, gap.moment.revision)
        guard gap.isMerged else {
            guard recent.put(gap.record) == nil else { return false }
            recentCharge += gap.record.charge + VersionCharge.treeElement
            return true
        }
        if let last = merged.last, gap.begins(before: last) { return false }
        merged.append(gap)
        return true
    }

    /// A merge reads all gaps, and in format 5 perhaps all expiring keys. So it waits for a proportionate
    /// number of new gaps.
    func isMergeDue(keyCount: Int, isBounded: Bool) -> Bool {
        recent.count > max(Self.recentCountMin, merged.count, isBounded ? 0 : keyCount / 64)
            || isBounded && recentCharge > Self.bytesMax
    }

    /// Merges the neighbours in a folder, unless `hasVersions` is true for their keys. Returns its effort.
    mutating func merge(_ cause: GapCause, bytesMax: Int, hasVersions: (KeyRange) -> Bool) -> Int {
        let all = self.all.map { MergedKeys($0) }.sorted { $0.precedes($1) }
        var runs: [MergedKeys] = []
        // Whether the last run is known to have no keys with versions.
        var isOpen = false
        for next in all {
            if let run = runs.last {
                let isWithin = !run.last.lexicographicallyPrecedes(next.last)
                let isBeside = run.isInOneFolder(with: next)
                if isWithin, run.spansFolders || isBeside, next.moment.revision <= run.moment.revision {
                    continue
                }
                let untested = KeyRange(
                    start: isOpen ? run.last + [0] : run.first, end: (isWithin ? run : next).last + [0])
                let isFree = isBeside && !hasVersions(untested)
                if isFree || run.first == next.first && run.last == next.last {
                    runs[runs.count - 1].extend(by: next)
                    isOpen = isOpen || isFree
                    continue
                }
            }
            runs.append(next)
            isOpen = false
        }
        while runs.count > 1, runs.reduce(0, { $0 + $1.charge }) > bytesMax {
            let crowded = Self.crowdedFolder(in: runs)
            runs.replaceSubrange(crowded.indices, with: Self.halved(Array(crowded), hasVersions))
        }
        merged = runs.map {
            VersionGap(
                cause, from: $0.first.span, through: $0.last.span, spansFolders: $0.spansFolders,
                at: $0.moment)
        }
        (recent, recentCharge) = (Tree(), 0)
        return all.count
    }

    /// Descends into the subfolder with the most gaps, while that has an eighth of all. So the folder that
    /// exceeds the memory bears the loss.
    private static func crowdedFolder(in runs: [MergedKeys]) -> ArraySlice<MergedKeys> {
        var (crowded, prefixCount) = (runs[...], 0)
        while true {
            var (most, mostPrefixCount) = (crowded.prefix(0), 0)
            var rest = crowded
            while let key = rest.first?.first {
                let prefix = key.dropFirst(prefixCount).firstIndex(of: UInt8(ascii: "/")).map { key[...$0] }
                func isInside(_ run: MergedKeys) -> Bool {
                    prefix.map { commonPrefixCount(run.first.span, key.span) >= $0.count } ?? false
                }
                let folder = rest.last.map(isInside) == true ? rest : rest.prefix(while: isInside)
                if folder.count > most.count { (most, mostPrefixCount) = (folder, prefix?.count ?? 0) }
                rest = rest.dropFirst(max(1, folder.count))
            }
            guard most.count >= max(2, runs.count / 8) else { return crowded }
            (crowded, prefixCount) = (most, mostPrefixCount)
        }
    }

    /// Merges half of the neighbours: first those without versions among their keys, and of these first those
    /// with the longest common prefixes.
    private static func halved(_ runs: [MergedKeys], _ hasVersions: (KeyRange) -> Bool) -> [MergedKeys] {
        let scores = zip(runs, runs.dropFirst()).map { one, next in
            let isFree = !hasVersions(KeyRange(start: one.first, end: next.last + [0]))
            return commonPrefixCount(one.first.span, next.last.span) + (isFree ? Command.keyBytesMax : 0)
        }
        let joints = Set(
            scores.indices.sorted { (scores[$0], $1) > (scores[$1], $0) }.prefix(runs.count / 2))
        var result = [runs[0]]
        for (index, next) in runs.dropFirst().enumerated() {
            if joints.contains(index) {
                result[result.count - 1].extend(by: next)
            } else {
                result.append(next)
            }
        }
        return result
    }
}

/// A gap during a merge, while its last key and its moment still change.
private struct MergedKeys {
    let first: [UInt8]
    var last: [UInt8]
    var moment: WriteMoment
    var spansFolders: Bool

    init(_ gap: VersionGap) {
        first = gap.firstKey
        last = gap.lastKey
        moment = gap.moment
        spansFolders = gap.spansFolders
    }

    var charge: Int { VersionCharge.record(first.count + last.count) }

    func precedes(_ other: MergedKeys) -> Bool {
        let order = compareBytes(first.span, other.first.span)
        return order == 0 ? compareBytes(last.span, other.last.span) < 0 : order < 0
    }

    func isInOneFolder(with other: MergedKeys) -> Bool {
        let ends = (first.lastIndex(of: UInt8(ascii: "/")), other.first.lastIndex(of: UInt8(ascii: "/")))
        return !spansFolders && !other.spansFolders && ends.0 == ends.1
            && other.first.starts(with: first.prefix(ends.0 ?? 0))
    }

    mutating func extend(by next: MergedKeys) {
        spansFolders = !isInOneFolder(with: next)
        if last.lexicographicallyPrecedes(next.last) { last = next.last }
        if next.moment.revision > moment.revision { moment = next.moment }
    }
}

extension VersionLists {
    /// The gaps of a cause that overlap a range, with those of format 4.
    func gaps(_ cause: GapCause, in range: KeyRange) -> [KeyGap] {
        let prefixes = cause == .vanished ? vanished : cause == .ended ? ended : VanishedKeys()
        return prefixes.gaps(cause, in: range) + gaps[Int(cause.rawValue)].gaps(in: range)
    }

    /// Whether a key of a range may have changed after a revision without a trace in its versions.
    func hasGap(in range: KeyRange, after revision: Revision, effort: inout Int) -> Bool {
        var found = vanished.gaps(.vanished, in: range)
        for (cause, ofCause) in zip(GapCause.allCases, gaps)
        where cause != .ended && ofCause.latest > revision {
            found += ofCause.gaps(in: range)
            effort += ofCause.mergedCount / 4
        }
        effort += found.count
        return found.contains { $0.moment.revision > revision }
    }

    /// The revision of the last import from format 5 on; 0 without one.
    var lastImport: Revision { gaps[Int(GapCause.imported.rawValue)].latest }

    /// All gaps of format 5, for a snapshot.
    public var gapRecords: [Record] { gaps.flatMap(\.all).map(\.record) }

    mutating func addGap(_ cause: GapCause, of key: Span<UInt8>, at moment: WriteMoment) {
        gaps[Int(cause.rawValue)].add(key, cause, at: moment)
        hasNewGaps = true
    }

    /// Returns its effort.
    mutating func mergeGaps(beside tree: Tree) -> Int {
        hasNewGaps = false
        var effort = 0
        for index in gaps.indices {
            guard gaps[index].isMergeDue(keyCount: tree.count, isBounded: rules.evictsIncrementally),
                let cause = GapCause(rawValue: UInt64(index))
            else { continue }
            let (listed, share) = (slots, max(64 << 10, self.bytesMax / 64))
            let bytesMax = rules.evictsIncrementally ? min(share, VersionGaps.bytesMax) : share
            let expiringMax = rules.evictsIncrementally ? VersionGaps.expiringKeysMax : .max
            var visits = 0
            effort += gaps[index].merge(cause, bytesMax: bytesMax) { range in
                var isFound = false
                listed.forEach(in: range) { _ in
                    isFound = true
                    return false
                }
                if isFound { return true }
                tree.forEach(in: range, limit: expiringMax) {
                    visits += 1
                    isFound = $0.expiry == .none
                    return !isFound
                }
                return isFound
            }
            effort += visits / 16
        }
        return effort
    }
}

extension VersionGap {
    /// The gap of one key, before any merge.
    fileprivate init(_ cause: GapCause, of key: Span<UInt8>, at moment: WriteMoment) {
        self.init(cause, from: key, through: Span(), spansFolders: false, at: moment)
    }

    fileprivate func begins(before other: VersionGap) -> Bool { record.precedes(other.record) }

    fileprivate func begins(before key: [UInt8]) -> Bool { record.withKey { compareBytes($0, key.span) < 0 } }

    fileprivate func ends(before key: [UInt8]) -> Bool {
        isMerged ? record.withValue { compareBytes($0, key.span) < 0 } : begins(before: key)
    }
}
