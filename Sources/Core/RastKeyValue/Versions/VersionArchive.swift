// The result of a merge: versions and gaps in the order of their keys (rule 40).

/// The versions that merges have kept. Only a merge adds or drops versions.
public struct VersionArchive: Sendable {
    /// Sorted by key, and then by revision.
    public private(set) var versions: [KeptVersion] = []
    /// The memory of the versions.
    public private(set) var bytes = 0
    /// Indexed by the raw value of their cause.
    var gaps = GapCause.allCases.map { _ in KeyGaps() }

    init() {}

    init(_ versions: [KeptVersion]) {
        self.versions = versions
        for index in versions.indices { bytes += versions[index].bytes }
    }

    /// The memory of the gaps, which has its own limit.
    public var gapBytes: Int { gaps.reduce(0) { $0 + $1.bytes } }

    /// All gaps, for a snapshot.
    public var gapRecords: [Record] {
        zip(GapCause.allCases, gaps).flatMap { cause, gaps in gaps.all.map { $0.stored(as: cause).record } }
    }

    /// - Precondition: the version sorts after all versions in the archive.
    mutating func append(_ version: KeptVersion) {
        versions.append(version)
        bytes += version.bytes
    }

    mutating func removeVersions() {
        versions.removeInBatches(from: 0)
        bytes = 0
    }

    /// Replaces each version for which `replacement` returns a result. The key must not change.
    mutating func replace(at indexes: Range<Int>, _ replacement: (KeptVersion) -> KeptVersion?) {
        bytes += versions.replace(at: indexes, replacement)
    }

    /// The positions of the versions in a range. O(log n).
    func indexes(in range: KeyRange) -> Range<Int> {
        let first = firstIndex(from: range.start.span, among: versions.indices)
        return
            first..<(range.end.map { firstIndex(from: $0.span, among: first..<versions.count) }
            ?? versions.count)
    }

    /// The positions of a key's versions.
    func indexes(of key: Span<UInt8>, among candidates: Range<Int>) -> Range<Int> {
        let first = firstIndex(from: key, among: candidates)
        var end = first
        while end < candidates.upperBound, versions[end].record.withKey({ compareBytes($0, key) == 0 }) {
            end += 1
        }
        return first..<end
    }

    /// The positions of all versions with the same key as the version at `index`.
    func indexes(around index: Int) -> Range<Int> {
        let name = versions[index].record
        var (first, end) = (index, index + 1)
        while first > 0, versions[first - 1].record.hasKey(of: name) { first -= 1 }
        while end < versions.count, versions[end].record.hasKey(of: name) { end += 1 }
        return first..<end
    }

    private func firstIndex(from key: Span<UInt8>, among candidates: Range<Int>) -> Int {
        var (low, high) = (candidates.lowerBound, candidates.upperBound)
        while low < high {
            let middle = (low + high) / 2
            let isBefore = versions[middle].record.withKey { compareBytes($0, key) < 0 }
            if isBefore { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
