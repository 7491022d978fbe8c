// Plans and applies the writes that take back some revisions (rule 40).

extension RevertPlan {
    /// The writes that give the keys of some revisions their states before these.
    ///
    /// An undo names only revisions, so it must first find their keys. The events have them, as far as the
    /// history reaches. For an older revision, it searches all keys and all versions. A dropped version
    /// leaves no trace of its revision. So the undo compares the number of keys that it has found with
    /// their ``Record/revisionSize``, and is refused if one is missing.
    ///
    /// A change leaves no version if it repeats a value, or if the key is absent or has a TTL or lease, both
    /// before and after it. The undo ignores such changes in the events too, so that its result does not
    /// depend on their age. A change that gives a permanent key a TTL does leave a version, and is undone.
    public init(_ undo: Undo, in store: Store) throws(UndoRefusal) {
        guard undo.revisions.last ?? .empty <= store.revision else { throw .futureRevision }
        self.init(at: store.revision)
        if let lists = store.versions.lists {
            try add(undo, in: store, beside: lists)
        } else {
            try add(undo, in: store)
        }
    }

    private mutating func add(_ undo: Undo, in store: Store) throws(UndoRefusal) {
        var limits = UndoGuard(undo)
        let found = try store.changes(at: undo.revisions) { name throws(UndoRefusal) in try limits.check(name)
        }
        let undone = Set(undo.revisions)
        let keys = UndoneKey.all(in: found.joined().lazy.filter { !$0.isRepeat }, ignoring: \.isIgnored)
        let written = restore(keys, in: store) { store.expires($0, by: undone) }
        // Without its previous record, the event of a deletion looks like a change that is ignored.
        try store.checkUnchanged(
            written, besides: undo.revisions, eventsFloor: store.oldestReadable, ignoring: \.isIgnored)
        for (revision, changes) in zip(undo.revisions, found) {
            guard let size = changes.lazy.map(\.name.revisionSize).max() else { throw .notFound(revision) }
            guard store.areAll(changes.filter { !$0.isRepeat }, of: revision, size: size) else {
                throw .unknown(revision)
            }
        }
        if let lost = written.last(where: { !$0.first.hasKnownPast }) {
            throw .unknown(lost.first.name.revision)
        }
        nameRevisions(of: found, in: store)
    }

    /// Gives each key the state before its first change. It skips locks and the keys for which `isSkipped`,
    /// unless it only has to take back a TTL. Returns the keys that it has not skipped.
    mutating func restore(_ keys: [UndoneKey], in store: Store, isSkipped: ([UInt8]) -> Bool) -> [UndoneKey] {
        var written: [UndoneKey] = []
        for item in keys {
            let current = store.record(item.key.span)
            let endsAsLock = store.isLock(item.last.after) || isSkipped(item.key)
            if store.isLock(item.first.before) || endsAsLock && !store.takesBackTTL(of: item, from: current) {
                skip(item.first.name)
            } else {
                give(current, item.first.before, in: store)
                written.append(item)
            }
        }
        return written
    }

    /// - Precondition: each revision has a change.
    mutating func nameRevisions(of changes: [[KeyChange]], in store: Store) {
        reply.undone = changes.prefix(RevertReply.undoneMax).map {
            ChangeStamp($0[0].name.moment, store.writers)
        }
    }
}

extension Store {
    mutating func undo(_ undo: Undo, _ at: ClusterTime) -> Reply {
        guard revision < .largest else { return malformed() }
        advance(to: at)
        effort += history.count / 8 + (isBeyondEvents(undo.revisions) ? keyAndListCount(in: .all) / 8 : 0)
        do throws(UndoRefusal) {
            return carryOut(try RevertPlan(undo, in: self))
        } catch {
            return finish(.refused, .undoRefused(error))
        }
    }

    /// Whether one of the revisions gave the key its present TTL or lease.
    func expires(_ key: [UInt8], by undone: Set<Revision>) -> Bool {
        record(key.span).map { $0.expiry != .none && undone.contains($0.revision) } ?? false
    }

    /// Whether a key was permanent before the undone changes, and no lease or lock holds it now.
    fileprivate func takesBackTTL(of key: UndoneKey, from current: Record?) -> Bool {
        guard rules.takesBackTTLs, !isHeld(current) else { return false }
        if case .record(let last) = key.last.after, isLock(last) { return false }
        if case .record = key.first.before { return true }
        return key.first.endsPermanence
    }

    fileprivate func isLock(_ state: PastState) -> Bool {
        switch state {
        case .record(let record): isLock(record)
        case .expiring: true
        case .absent, .unknown: false
        }
    }

    /// Whether these are all changes of a revision that an undo needs, with the states before them.
    func areAll(_ changes: [KeyChange], of revision: Revision, size: Int) -> Bool {
        if revision > oldestReadable { return true }
        return changes.allSatisfy { $0.hasKnownPast || isLock($0.after) }
            && changes.count { $0.isBetweenKeptStates || rules.takesBackTTLs && $0.endsPermanence } >= size
    }
}
