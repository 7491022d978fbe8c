// Selects the few buffered versions of a key that a reader needs (rule 40).

/// Selects the versions of one key that determine its list and its gaps.
///
/// A frequently written key, such as a counter, can have hundreds of thousands of versions in the buffers.
/// Passing all of them to ``Swift/Array/extendList(at:with:)`` would take a tenth of a second. The selected
/// versions give the same list: the first value, whose creation the mark of lost versions records, and the
/// last different values.
///
/// The *candidates* are found by their ``VersionTag``, so they may include other keys with the same hash. A
/// candidate's record is loaded only when the selection reaches it.
struct DecisiveVersions {
    /// The positions of the candidates of each ``VersionTag/Kind``, in ascending order.
    private var values: [Int] = []
    private var rewrites: [Int] = []
    private var removals: [Int] = []
    private var pastEnds: [Int] = []

    /// The kept values, the one that becomes the mark of lost versions, and one that shows where it begins.
    private static let valuesMax = VersionList.countMax + 2

    /// - Precondition: `position` is higher than those of the earlier candidates.
    @inline(__always)
    mutating func addCandidate(_ tag: VersionTag, at position: Int) {
        switch tag.kind {
        case .value: values.append(position)
        case .rewrite: rewrites.append(position)
        case .removal: removals.append(position)
        case .pastEnd: pastEnds.append(position)
        }
    }

    /// Returns the selected versions, oldest first. `version` returns nil for a candidate of another key.
    func select(_ version: (Int) -> KeptVersion?) -> [KeptVersion] {
        func hasKey(_ position: Int) -> Bool { version(position) != nil }
        let ends = pastEnds.filter(hasKey)
        let start = ends.last ?? -1
        var listed = lastValues(after: start, version)
        if let first = values.first(where: { $0 > start && hasKey($0) }) { listed.append(first) }
        // A removal is listed if the key had a value without a TTL before, which may be in the archive.
        let expiringSince = [start] + listed.filter { version($0)?.end == .expiring }
        let marks = expiringSince.map { since in removals.first { $0 > since && hasKey($0) } }
        let latestGaps = [rewrites.last(where: hasKey), removals.last(where: hasKey)]
        return Set(ends + listed + (marks + latestGaps).compactMap(\.self)).sorted().compactMap(version)
    }

    /// The last different values. Of a repeated value, it returns only the first and the last write.
    private func lastValues(after start: Int, _ version: (Int) -> KeptVersion?) -> [Int] {
        var (positions, valueCount, repeatCount) = ([Int](), 0, 0)
        var newer: KeptVersion?
        for position in values.reversed() {
            guard position > start, valueCount < Self.valuesMax else { break }
            guard let older = version(position) else { continue }
            repeatCount = newer.map(older.isContinued(by:)) == true ? repeatCount + 1 : 0
            if repeatCount == 0 { valueCount += 1 }
            if repeatCount > 1 { positions.removeLast() }
            positions.append(position)
            newer = older
        }
        return positions
    }
}
