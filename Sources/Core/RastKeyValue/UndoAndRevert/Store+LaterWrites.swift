// Refuses an undo if its keys have been written since (rule 40).

extension Store {
    private static let namedWritesMax = 10

    /// - Parameters:
    ///   - keys: the keys that the undo would write.
    ///   - revisions: the revisions of the undo.
    ///   - eventsFloor: the versions are searched for the writes up to this revision.
    ///   - ignores: whether a write does not count, unless it is the current one.
    /// - Throws: if a key has a later write than its first undone one, which is not undone too.
    func checkUnchanged(
        _ keys: [UndoneKey], besides revisions: [Revision], eventsFloor: Revision,
        ignoring ignores: (KeyChange) -> Bool
    ) throws(UndoRefusal) {
        let since = keys.map { ($0.key, $0.first.name.revision) }
        let later = lastWrites(after: since, besides: revisions, eventsFloor: eventsFloor, ignoring: ignores)
        guard !later.isEmpty else { return }
        let first = keys.lazy.map(\.key).compactMap { key in
            later[key].map { UndoRefusal.LaterWrite(key: key, origin: ChangeStamp($0, writers)) }
        }
        throw .changed(Array(first.prefix(Self.namedWritesMax)), count: later.count)
    }

    /// The last write of each key after its revision in `since`, without those of the `revisions`. Both
    /// lists are in ascending order.
    private func lastWrites(
        after since: [(key: [UInt8], revision: Revision)], besides revisions: [Revision],
        eventsFloor: Revision,
        ignoring ignores: (KeyChange) -> Bool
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
