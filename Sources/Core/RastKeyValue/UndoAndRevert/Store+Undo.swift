// Finds the writes that take back some revisions, in the events or else in the kept versions (rule 40).

/// The change of one key at one revision.
private struct KeyChange {
    /// The record that was put, or any record of the key with the moment of its removal.
    let name: Record
    let before: PastState
    let after: PastState

    var isBetweenKeptStates: Bool { before.isKept && after.isKept }
    /// Only the events know a change in which the key has a TTL or lease whenever it exists.
    var leavesNoVersion: Bool { before.isUnversioned && after.isUnversioned }

    var isRepeat: Bool {
        guard case .record(let old) = before, case .record(let new) = after else { return false }
        return new.repeats(old)
    }
}

extension KeyChange {
    init(_ event: Event) {
        self.init(
            name: event.record, before: PastState(event.previous),
            after: PastState(event.kind == .put ? event.record : nil))
    }
}

extension PastState {
    fileprivate init(_ record: Record?) {
        guard let record else {
            self = .absent
            return
        }
        switch record.mark {
        case nil where record.expiry == .none: self = .record(record)
        case nil, .expiring: self = .expiring(since: record.revision)
        case .deleted, .expired: self = .absent
        case .lost: self = .unknown
        }
    }

    fileprivate var isKept: Bool { if case .record = self { true } else { isAbsent } }
    fileprivate var isUnversioned: Bool { if case .expiring = self { true } else { isAbsent } }
}

extension RevertPlan {
    private static let namedWritesMax = 10

    /// The plan that an undo would have now, unless its leader refuses it.
    public init(dryRunOf undo: Undo, in store: Store) throws(UndoRefusal) {
        var check = UndoCheck(undo)
        while !store.rules.hasBoundedUndo, !check.isComplete { check.advance(in: store) }
        if let refusal = check.refusal { throw refusal }
        try self.init(undo, in: store.afterEviction)
    }

    /// The writes that give the keys of some revisions their states before these.
    ///
    /// An undo names only revisions, so it must first find their keys. The events have them, as far as the
    /// history reaches. For an older revision, it searches all keys and all versions. A dropped version
    /// leaves no trace of its revision. So the undo compares the number of keys that it has found with
    /// their ``Record/revisionSize``, and is refused if one is missing.
    ///
    /// A change leaves no version if it repeats a value, or if the key is absent or has a TTL or lease, both
    /// before and after it. The undo ignores such changes in the events too, so that its result does not
    /// depend on their age.
    public init(_ undo: Undo, in store: Store) throws(UndoRefusal) {
        guard undo.revisions.last ?? .empty <= store.revision else { throw .futureRevision }
        let found = try store.changes(for: undo)
        var keys: [(key: [UInt8], first: KeyChange, last: KeyChange)] = []
        var positions: [[UInt8]: Int] = [:]
        for change in found.joined() where !store.ignoresAsRepeat(change) {
            let key = change.name.key
            if let position = positions[key] {
                if store.ignores(change) { continue }
                if store.ignores(keys[position].first) { keys[position].first = change }
                keys[position].last = change
            } else {
                positions[key] = keys.count
                keys.append((key, change, change))
            }
        }
        keys.sort { $0.first.name.precedes($1.first.name) }
        guard keys.allSatisfy({ undo.allowed?.contains($0.key) != false }) else { throw .forbidden }
        self.init(at: store.revision)
        let undone = Set(undo.revisions)
        var lost: Revision?
        var since: [(key: [UInt8], revision: Revision)] = []
        for (key, first, last) in keys {
            if store.isLock(first.before) || store.isLock(last.after) || store.expires(key, by: undone) {
                skip(first.name)
                continue
            }
            if case .unknown = first.before { lost = first.name.revision }
            since.append((key, first.name.revision))
            give(store.record(key.span), first.before)
        }
        let later = store.lastWrites(after: since, besides: undo.revisions)
        guard later.isEmpty else {
            let first = since.lazy.compactMap { key, _ in
                later[key].map { UndoRefusal.LaterWrite(key: key, origin: ChangeStamp($0, store.writers)) }
            }
            throw .changed(Array(first.prefix(Self.namedWritesMax)), count: later.count)
        }
        for (revision, changes) in zip(undo.revisions, found) where !store.areAll(changes, of: revision) {
            throw changes.isEmpty && store.rules.keepsSortedRuns ? .notFound(revision) : .unknown(revision)
        }
        if let lost, store.rules.hasBoundedUndo { throw .unknown(lost) }
        guard count <= Transaction.rangeChangesMax else { throw .tooManyKeys }
        reply.undone = found.prefix(RevertReply.undoneMax).map {
            ChangeStamp($0[0].name.moment, store.writers)
        }
    }
}

extension Store {
    mutating func undo(_ undo: Undo, _ at: ClusterTime) -> Reply {
        guard revision < .largest else { return malformed() }
        advance(to: at)
        effort += history.count / 8 + searchEffort(for: undo)
        do throws(UndoRefusal) {
            return carryOut(try RevertPlan(undo, in: self))
        } catch {
            return finish(.refused, .undoRefused(error))
        }
    }

    func isBeyondEvents(_ revisions: [Revision]) -> Bool { revisions.first ?? revision <= oldestReadable }

    private func searchEffort(for undo: Undo) -> Int {
        isBeyondEvents(undo.revisions) ? keyAndListCount(in: .all) / 8 : 0
    }

    func forEachChangedKey(
        at revisions: [Revision], in range: KeyRange, _ body: (Record) throws(UndoRefusal) -> Void
    ) throws(UndoRefusal) {
        try forEachChange(at: revisions, in: range) { _, change throws(UndoRefusal) in try body(change.name) }
    }

    /// The result of an undo must not depend on whether the events still reach its revisions.
    fileprivate func ignores(_ change: KeyChange) -> Bool {
        rules.hasBoundedUndo && change.leavesNoVersion || ignoresAsRepeat(change)
    }

    fileprivate func ignoresAsRepeat(_ change: KeyChange) -> Bool { rules.keepsSortedRuns && change.isRepeat }

    /// Whether one of the revisions gave the key its present TTL or lease.
    fileprivate func expires(_ key: [UInt8], by undone: Set<Revision>) -> Bool {
        guard rules.hasBoundedUndo, let current = record(key.span) else { return false }
        return current.expiry != .none && undone.contains(current.revision)
    }

    fileprivate func isLock(_ state: PastState) -> Bool {
        switch state {
        case .record(let record): isLock(record)
        case .expiring: true
        case .absent, .unknown: false
        }
    }

    /// The known changes of each of the undo's revisions.
    fileprivate func changes(for undo: Undo) throws(UndoRefusal) -> [[KeyChange]] {
        var found = [[KeyChange]](repeating: [], count: undo.revisions.count)
        var limits = UndoGuard(undo)
        try forEachChange(at: undo.revisions, in: .all) { place, change throws(UndoRefusal) in
            if rules.hasBoundedUndo { try limits.check(change.name) }
            found[place].append(change)
        }
        return found
    }

    /// Calls `body` with each known change of these ascending revisions, and the index of its revision.
    ///
    /// A search for keys may take the store range by range. All versions come with the first range, and all
    /// events with the last one.
    private func forEachChange(
        at revisions: [Revision], in range: KeyRange, _ body: (Int, KeyChange) throws(UndoRefusal) -> Void
    ) throws(UndoRefusal) {
        let older = revisions.prefix { $0 <= oldestReadable }
        if !older.isEmpty { try forEachKeptChange(at: Array(older), in: range, body) }
        guard range.end == nil else { return }
        for index in older.count..<revisions.count {
            var refusal: UndoRefusal?
            history.forEach(after: .end(of: Revision(revisions[index].rawValue - 1))) { event in
                guard event.revision == revisions[index] else { return false }
                do throws(UndoRefusal) { try body(index, KeyChange(event)) } catch { refusal = error }
                return refusal == nil
            }
            if let refusal { throw refusal }
        }
    }

    /// Refuses a revision that the kept versions cannot show.
    private func checkSearch(from first: Revision) throws(UndoRefusal) {
        // Imported keys have the revisions of their source, which mean other changes here.
        guard rules.evictsIncrementally, let start = versions.summary?.start.revision,
            first > max(start, versions.lists.sizes.floor, versions.lastImport)
        else { throw rules.keepsSortedRuns ? .beforeVersions(first) : .unknown(first) }
        guard tree.count + versions.lists.slots.count <= rules.undoScansMax else {
            throw .tooManyScans(first)
        }
    }

    private func forEachKeptChange(
        at revisions: [Revision], in range: KeyRange, _ body: (Int, KeyChange) throws(UndoRefusal) -> Void
    ) throws(UndoRefusal) {
        let (first, last) = (revisions[0], revisions[revisions.count - 1])
        try checkSearch(from: first)
        let places = Dictionary(uniqueKeysWithValues: zip(revisions, revisions.indices))
        func place(of record: Record) -> Int? {
            record.revision < first || record.revision > last ? nil : places[record.revision]
        }
        func add(_ record: Record, after previous: Record?, at place: Int) throws(UndoRefusal) {
            // The mark of a key that has got a TTL stands for the same write.
            guard record.mark != .lost, previous?.mark != .expiring || previous?.revision != record.revision
            else { return }
            let known = previous.map(PastState.init).flatMap { $0.isAbsent ? nil : $0 }
            let before = record.version == 1 ? .absent : known ?? .unknown
            try body(place, KeyChange(name: record, before: before, after: PastState(record)))
        }
        let view = range.start.isEmpty ? versions.view(of: .all) : nil
        func isWanted(_ version: KeptVersion) -> Bool {
            version.moment.revision >= first
                && (version.moment.revision <= last || (first...last).contains(version.record.revision))
        }
        try view?.forEachList(having: isWanted) { list throws(UndoRefusal) in
            for (index, entry) in list.entries.enumerated() {
                guard let place = place(of: entry) else { continue }
                try add(entry, after: index > 0 ? list.entries[index - 1] : nil, at: place)
            }
            return true
        }
        try tree.forEach(in: range) { record throws(UndoRefusal) in
            if let place = place(of: record) {
                try add(record, after: record.withKey { view?.list(of: $0) }?.entries.last, at: place)
            }
            return true
        }
    }

    /// Whether these are all changes of a revision that an undo needs, with the states before them.
    fileprivate func areAll(_ changes: [KeyChange], of revision: Revision) -> Bool {
        if revision > oldestReadable { return !changes.isEmpty }
        let isEachKnown = changes.allSatisfy {
            if case .unknown = $0.before { isLock($0.after) } else { true }
        }
        let size = versions.lists.sizes.keyCount(of: revision) ?? changes.lazy.map(\.name.revisionSize).max()
        return !changes.isEmpty && isEachKnown
            && changes.count { $0.isBetweenKeptStates && !ignoresAsRepeat($0) } >= size ?? 0
    }

    /// The last write of each key after its revision in `since`, without those of the `revisions`. Both
    /// lists are in ascending order.
    fileprivate func lastWrites(
        after since: [(key: [UInt8], revision: Revision)], besides revisions: [Revision]
    ) -> [[UInt8]: WriteMoment] {
        guard let first = revisions.first, let lowest = since.first?.key, let highest = since.last?.key else {
            return [:]
        }
        let undone = Set(revisions)
        let starts = Dictionary(uniqueKeysWithValues: since.map { ($0.key, $0.revision) })
        var writes: [[UInt8]: WriteMoment] = [:]
        func note(_ record: Record, of key: [UInt8]) {
            guard let known = writes[key]?.revision ?? starts[key], record.revision > known,
                !undone.contains(record.revision)
            else { return }
            writes[key] = record.moment
        }
        // Without its previous record, the event of a deletion looks like a change that is ignored.
        let eventsFloor = rules.hasBoundedUndo ? oldestReadable : history.floor
        // A key loses its oldest versions first, so a list that has a revision has all later ones.
        let range = KeyRange(start: lowest, end: highest + [0])
        let view = first < eventsFloor ? versions.view(of: range) : nil
        for (key, revision) in since where revision < eventsFloor {
            var before = PastState.unknown
            for entry in view?.list(of: key.span).entries ?? [] where entry.mark != .lost {
                let change = KeyChange(name: entry, before: before, after: PastState(entry))
                if !ignores(change) { note(entry, of: key) }
                before = change.after
            }
            if let current = record(key.span) { note(current, of: key) }
        }
        history.forEach(after: .end(of: first), in: range) { event in
            let key = event.record.key
            if !ignores(KeyChange(event)) || record(key.span)?.revision == event.revision {
                note(event.record, of: key)
            }
            return true
        }
        return writes
    }
}
