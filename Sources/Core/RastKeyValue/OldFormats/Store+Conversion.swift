// Converts the gaps and sizes of formats 4 to 9 when format 11 is activated.

extension Store {
    /// Whether the activation of a format may have to copy more than `keysMax` records.
    func mayConvertLong(to format: UInt64, keysMax: Int) -> Bool {
        guard ReplayRules(format: format).hasConvertedLists, let sizes = versions.lists?.sizes else {
            return false
        }
        return sizes.last > .empty && tree.count + versions.runs.count > keysMax
    }

    /// Removes the ``VersionLists``. Every query of the past keeps its result, and so does every undo that
    /// would succeed. Later merges drop the same versions and join the same gaps as they would have before.
    mutating func convertGapsAndSizes() {
        guard let lists = exchange(&versions.lists, with: nil) else { return }
        versions.runs.displacedCount += lists.displacedCount
        // Every key that has ended has vanished too, and only older formats tell these causes apart.
        for cause in GapCause.allCases where cause != .ended {
            versions.runs.add(converted: lists.gaps(cause, in: .all), of: cause)
        }
        guard let start = versions.summary?.start.revision, lists.sizes.last > start else { return }
        let known = Dictionary(uniqueKeysWithValues: lists.sizes.all.map { ($0.revision, $0.keyCount) })
        setSizes { revision in
            guard revision > start else { return nil }
            // Where the size is not known, the largest one makes an undo refuse the revision.
            let size = revision > lists.sizes.floor ? known[revision] : .max
            return size.map { min($0, Transaction.rangeChangesMax) }
        }
    }

    /// Stores the size of each revision in its records and versions, for which `size` has a result.
    private mutating func setSizes(_ size: (Revision) -> Int?) {
        func sized(_ record: Record) -> Record? {
            size(record.revision).map { record.copy(revisionSize: $0) }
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
                revisionSize: size(version.moment.revision) ?? version.revisionSize,
                hasRepeats: version.hasRepeats)
        }
        while versions.runs.replace(inChunk: chunk, sized) { chunk += 1 }
        effort += tree.count + versions.runs.count
    }
}
