// Shows by the kept versions that some keys had none of the events that the history has dropped (rule 24).

extension Store {
    /// A range with more keys, or whose versions take more visits, is not examined.
    private static let quietKeysMax = 10_000
    private static let quietScansMax = 8 * quietKeysMax

    /// The position at which a watcher can continue, although the history does not reach its cursor.
    ///
    /// For example, a watch of `config/` pauses at revision 100, and a million writes to `sessions/` then
    /// replace the whole history. The keys below `config/` and their kept versions show no change after 100,
    /// and no gap covers them. So the watch has missed nothing. This proof fails across an import, and for a
    /// range of over 10,000 keys.
    ///
    /// - Parameters:
    ///   - range: the watched keys.
    ///   - cursor: a position before the floor of the history.
    ///   - effort: grows by the number of keys and gaps that are looked at.
    /// - Returns: the position before the range's next event, or the present one. Nil if the history may have
    ///   dropped an event of the range.
    public func skipQuietRevisions(of range: KeyRange, after cursor: EventID, effort: inout Int) -> EventID? {
        let known = cursor.completeRevision
        // The revisions before an import are those of its source, which has had other keys.
        guard let summary = versions.summary,
            known >= max(summary.start.revision, summary.floor.revision, versions.lastImport)
        else { return nil }
        let keyCount = tree.count(in: range)
        guard keyCount <= Self.quietKeysMax else { return nil }
        let view = versions.view(of: range)
        effort += view.effort
        guard view.scanCount <= Self.quietScansMax, !view.hasGap(after: known, effort: &effort) else {
            return nil
        }
        effort += keyCount + view.scanCount / 8
        var next = revision.next
        func isQuiet(_ list: VersionList, current: Record?) -> Bool {
            if list.repeatsEnd > known { next = known.next }
            next = min(next, Self.nextChange(in: list.entries + [current].compactMap(\.self), after: known))
            return next > history.floor
        }
        tree.forEach(in: range) { record in
            record.revision <= known || isQuiet(record.withKey { view.list(of: $0) }, current: record)
        }
        view.forEachMarkedList { list in
            list.entries[0].withKey { tree.record($0) } != nil || isQuiet(list, current: nil)
        }
        return next > history.floor ? .end(of: Revision(next.rawValue - 1)) : nil
    }

    /// The earliest revision after `known` at which a key may have changed, by its versions, oldest first.
    private static func nextChange(in versions: [Record], after known: Revision) -> Revision {
        guard let index = versions.firstIndex(where: { $0.revision > known }) else {
            return versions.last?.mark == .lost ? known.next : .largest
        }
        let isFirstVersion = versions[index].version == 1
        // Without a value before it, only a key's first version shows that none is missing.
        let isNext =
            switch index == 0 ? VersionMark.deleted : versions[index - 1].mark {
            case nil: true
            case .deleted, .expired: isFirstVersion
            case .lost, .expiring: false
            }
        return isNext ? versions[index].revision : known.next
    }
}
