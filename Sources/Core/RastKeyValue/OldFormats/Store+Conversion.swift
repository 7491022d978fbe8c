// Converts the gaps and sizes of formats 4 to 9 when format 11 is activated.

extension Store {
    /// Whether the activation of a format may have to copy more than `keysMax` records.
    func mayConvertLong(to format: UInt64, keysMax: Int) -> Bool {
        guard ReplayRules(format: format).hasConvertedLists, let sizes = versions.lists?.sizes else {
            return false
        }
        return sizes.last > sizes.floor && tree.count + versions.runs.count > keysMax
    }

    /// Removes the ``VersionLists``. Every query of the past, every undo and every revert keeps its result.
    /// Later merges drop the same versions and join the same gaps as they would have before.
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
