// Converts the gaps and sizes of formats 4 to 9 when format 11 is activated.

extension Store {
    /// Whether the activation of a format may have to copy more than `keysMax` records.
    func mayConvertLong(to format: UInt64, keysMax: Int) -> Bool {
        guard ReplayRules(format: format).hasConvertedLists, let sizes = versions.lists?.sizes else {
            return false
        }
        return sizes.last > sizes.floor && tree.count + versions.runs.count > keysMax
    }

    /// Removes the ``VersionLists``. No known state becomes unknown, and no unknown one becomes known.
    mutating func convertGapsAndSizes() {
        guard let lists = exchange(&versions.lists, with: nil) else { return }
        versions.runs.displacedCount += lists.displacedCount
        // Every key that has ended has vanished too, and only older formats tell these causes apart.
        for cause in GapCause.allCases where cause != .ended {
            versions.runs.add(converted: lists.gaps(cause, in: .all), of: cause)
        }
        versions.undoFloor = lists.sizes.floor
        let sizes = lists.sizes.all.map { ($0.revision, min($0.keyCount, Transaction.rangeChangesMax)) }
        if !sizes.isEmpty { setSizes(Dictionary(uniqueKeysWithValues: sizes)) }
        addNewTTLsToSizes()
    }

    /// An undo now counts the keys to which a revision has given a TTL, so the size must include them too.
    /// Otherwise such a key would stand in for another one that has lost its version. An undo uses the
    /// largest size that it finds, so only the versions of these keys need the new size.
    private mutating func addNewTTLsToSizes() {
        func isCounted(_ version: KeptVersion) -> Bool {
            version.end == .expiring && version.revisionSize > 0
        }
        var counts: [Revision: Int] = [:]
        for index in 0..<versions.runs.count {
            let version = versions.runs[index].version
            if isCounted(version) { counts[version.moment.revision, default: 0] += 1 }
        }
        func sized(_ version: KeptVersion) -> KeptVersion? {
            guard isCounted(version), let count = counts[version.moment.revision] else { return nil }
            return KeptVersion(
                version.record, version.end, at: version.moment,
                revisionSize: min(version.revisionSize + count, Transaction.rangeChangesMax),
                hasRepeats: version.hasRepeats)
        }
        var chunk = 0
        while !counts.isEmpty, versions.runs.replace(inChunk: chunk, sized) { chunk += 1 }
    }

    /// Stores the size of each of these revisions in its records and versions.
    private mutating func setSizes(_ sizes: [Revision: Int]) {
        func sized(_ record: Record) -> Record? {
            sizes[record.revision].map { record.copy(revisionSize: $0) }
        }
        var rest: KeyRange? = .all
        while let range = rest {
            rest = tree.replaceFirst(in: range) { record in
                guard let copy = sized(record) else { return nil }
                leases.updateIndexes(from: record, to: copy)
                return copy
            }
        }
        var chunk = 0
        func sized(_ version: KeptVersion) -> KeptVersion? {
            KeptVersion(
                sized(version.record) ?? version.record, version.end, at: version.moment,
                revisionSize: sizes[version.moment.revision] ?? version.revisionSize,
                hasRepeats: version.hasRepeats)
        }
        while versions.runs.replace(inChunk: chunk, sized) { chunk += 1 }
        effort += tree.count + versions.runs.count
    }
}
