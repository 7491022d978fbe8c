// Shows by the kept versions that some keys had none of the events that the history has dropped (rule 24).

extension Store {
    /// A range with more keys, or with the versions of more keys, is not examined.
    private static let quietKeysMax = 10_000

    /// Whether a range has certainly had no event after `cursor` that the history lacks. Its watcher can then
    /// continue at the history's floor.
    ///
    /// - Parameters:
    ///   - range: the watched keys.
    ///   - cursor: a position before the floor of the history.
    ///   - effort: grows by the number of keys and gaps that are looked at.
    /// - Returns: false also if that is not known.
    public func hasNoDroppedEvent(in range: KeyRange, after cursor: EventID, effort: inout Int) -> Bool {
        let (known, floor) = (cursor.completeRevision, history.floor)
        effort += versions.gaps.reduce(0) { $0 + $1.count }
        // The revisions before an import are those of its source, which has had other keys.
        guard let summary = versions.summary, known >= max(summary.start.revision, summary.floor.revision),
            known >= versions.lastImport, !versions.hasGap(in: range, after: known)
        else { return false }
        let (keyCount, listCount) = (tree.count(in: range), versions.slots.count(in: range))
        guard max(keyCount, listCount) <= Self.quietKeysMax else { return false }
        effort += keyCount + listCount
        var isQuiet = true
        tree.forEach(in: range) { record in
            guard record.revision > known else { return true }
            let earlier = record.withKey { versions.list(of: $0) }.entries
            isQuiet = Self.isUnchanged(earlier + [record], from: known, through: floor)
            return isQuiet
        }
        guard isQuiet else { return false }
        versions.forEachList(in: range) { list in
            if list.entries[0].withKey({ tree.record($0) }) != nil { return true }
            isQuiet = Self.isUnchanged(list.entries, from: known, through: floor)
            return isQuiet
        }
        return isQuiet
    }

    /// Whether the versions of one key, oldest first, show that it has not changed between two revisions.
    private static func isUnchanged(
        _ versions: [Record], from known: Revision, through floor: Revision
    ) -> Bool {
        guard let index = versions.firstIndex(where: { $0.revision > known }) else {
            return versions.last?.mark != .lost
        }
        let next = versions[index]
        guard next.revision > floor else { return false }
        // Without a version before it, only a key's first version shows that none is missing.
        guard index > 0 else { return next.version == 1 }
        switch versions[index - 1].mark {
        case nil: return true
        case .deleted, .expired: return next.version == 1
        case .lost, .expiring: return false
        }
    }
}
