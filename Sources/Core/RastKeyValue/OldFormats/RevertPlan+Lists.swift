// Plans an undo by the rules of formats 6 to 10, whose stores have the sizes of revisions in a table.

extension RevertPlan {
    mutating func add(_ undo: Undo, in store: Store, beside lists: VersionLists) throws(UndoRefusal) {
        let rules = store.rules
        func isRepeat(_ change: KeyChange) -> Bool { rules.keepsSortedRuns && change.isRepeat }
        func ignores(_ change: KeyChange) -> Bool {
            rules.hasBoundedUndo && change.leavesNoVersion || isRepeat(change)
        }
        if let first = undo.revisions.first, store.isBeyondEvents(undo.revisions) {
            guard rules.evictsIncrementally, store.versionsCover(first), first > lists.sizes.floor else {
                throw rules.keepsSortedRuns ? .beforeVersions(first) : .unknown(first)
            }
            guard store.count + lists.count(in: .all) <= rules.undoScansMax else {
                throw .tooManyScans(first)
            }
        }
        var limits = UndoGuard(undo)
        let found = try store.changes(at: undo.revisions) { name throws(UndoRefusal) in
            if rules.hasBoundedUndo { try limits.check(name) }
        }
        let keys = UndoneKey.all(in: found.joined().filter { !isRepeat($0) }, ignoring: ignores)
        guard keys.allSatisfy({ undo.allowed?.contains($0.key) != false }) else { throw .forbidden }
        let undone = Set(undo.revisions)
        let written = restore(keys, in: store) { rules.hasBoundedUndo && store.expires($0, by: undone) }
        let eventsFloor = rules.hasBoundedUndo ? store.oldestReadable : store.history.floor
        try store.checkUnchanged(
            written, besides: undo.revisions, eventsFloor: eventsFloor, ignoring: ignores)
        for (revision, changes) in zip(undo.revisions, found) {
            guard let recorded = changes.lazy.map(\.name.revisionSize).max() else {
                throw rules.keepsSortedRuns ? .notFound(revision) : .unknown(revision)
            }
            let size = lists.sizes.keyCount(of: revision) ?? recorded
            guard store.areAll(changes.filter { !isRepeat($0) }, of: revision, size: size) else {
                throw .unknown(revision)
            }
        }
        if rules.hasBoundedUndo, let lost = written.last(where: { !$0.first.hasKnownPast }) {
            throw .unknown(lost.first.name.revision)
        }
        guard count <= Transaction.rangeChangesMax else { throw .tooManyKeys }
        nameRevisions(of: found, in: store)
    }
}
