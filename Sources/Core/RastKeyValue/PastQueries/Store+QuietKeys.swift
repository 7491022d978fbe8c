// Shows by the kept versions that some keys had none of the events that the history has dropped (rule 24).

extension Store {
    /// The proof runs on the event loop. These limits keep it to about a millisecond.
    private enum QuietLimits {
        static let keys = 10_000
        static let archivedVersions = 40_000
        /// Of the changes since the watcher's cursor.
        static let bufferedVersions = 4_000
        static let changedKeys = 1_000
    }

    /// The position at which a watcher can continue, although the history does not reach its cursor.
    ///
    /// For example, a watch of `config/` pauses at revision 100, and a million writes to `sessions/` then
    /// replace the whole history. The keys below `config/` and their kept versions show no change after 100,
    /// and no gap covers them. So the watch has missed nothing. This proof fails across an import, for a
    /// range of over 10,000 keys, and if over 1,000 of its keys have changed since the cursor.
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
        guard tree.count(in: range) <= QuietLimits.keys,
            versions.runs.archive.indexes(in: range).count <= QuietLimits.archivedVersions
        else { return nil }
        let bufferedCount = versions.runs.bufferedCount(in: range, after: known)
        effort += versions.runs.searchEffort
        guard bufferedCount <= QuietLimits.bufferedVersions else { return nil }
        let view = versions.view(of: range, after: known)
        effort += view.effort + bufferedCount
        guard !view.hasGap(after: known, effort: &effort) else { return nil }
        var (next, changedCount) = (revision.next, 0)
        func isQuiet(_ list: VersionList, current: Record?) -> Bool {
            changedCount += 1
            if list.repeatsEnd > known || changedCount > QuietLimits.changedKeys { next = known.next }
            next = min(next, Self.nextChange(in: list.entries + [current].compactMap(\.self), after: known))
            return next > history.floor
        }
        effort += tree.forEachNewest(in: range, kind: .all, from: known.next) { record in
            isQuiet(record.withKey { view.list(of: $0) }, current: record) ? known.next : .largest
        }
        func isLaterMark(_ version: KeptVersion) -> Bool {
            version.end != .replaced && version.moment.revision > known
        }
        if next > history.floor {
            view.forEachList(having: isLaterMark) { list in
                list.entries[0].withKey { tree.record($0) } != nil || isQuiet(list, current: nil)
            }
        }
        effort += 8 * changedCount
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
