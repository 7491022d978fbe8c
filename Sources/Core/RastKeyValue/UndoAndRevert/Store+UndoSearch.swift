// Finds the changes of some revisions, in the events or else in the kept versions (rule 40).

extension Store {
    func isBeyondEvents(_ revisions: [Revision]) -> Bool { revisions.first ?? revision <= oldestReadable }

    /// Whether the versions can show a revision. Imported keys have the revisions of their source, which mean
    /// other changes here.
    func versionsCover(_ revision: Revision) -> Bool {
        versions.summary.map { revision > max($0.start.revision, versions.undoFloor, versions.lastImport) }
            ?? false
    }

    /// The known changes of each of these ascending revisions. `check` can end the search at any key.
    func changes(
        at revisions: [Revision], check: (Record) throws(UndoRefusal) -> Void
    ) throws(UndoRefusal) -> [[KeyChange]] {
        var found = [[KeyChange]](repeating: [], count: revisions.count)
        func add(_ place: Int, _ change: KeyChange) throws(UndoRefusal) {
            try check(change.name)
            found[place].append(change)
        }
        let older = revisions.prefix { $0 <= oldestReadable }
        if !older.isEmpty { try forEachKeptChange(at: Array(older), add) }
        for index in older.count..<revisions.count {
            var refusal: UndoRefusal?
            history.forEach(after: .end(of: Revision(revisions[index].rawValue - 1))) { event in
                guard event.revision == revisions[index] else { return false }
                do throws(UndoRefusal) { try add(index, KeyChange(event)) } catch { refusal = error }
                return refusal == nil
            }
            if let refusal { throw refusal }
        }
        return found
    }

    /// Calls `body` with each kept change of these ascending revisions, and the index of its revision.
    private func forEachKeptChange(
        at revisions: [Revision], _ body: (Int, KeyChange) throws(UndoRefusal) -> Void
    ) throws(UndoRefusal) {
        let (first, last) = (revisions[0], revisions[revisions.count - 1])
        guard versionsCover(first) else { throw .beforeVersions(first) }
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
        let view = versions.view(of: .all)
        func isWanted(_ version: KeptVersion) -> Bool {
            version.moment.revision >= first
                && (version.moment.revision <= last || (first...last).contains(version.record.revision))
        }
        try view.forEachList(having: isWanted) { list throws(UndoRefusal) in
            for (index, entry) in list.entries.enumerated() {
                guard let place = place(of: entry) else { continue }
                try add(entry, after: index > 0 ? list.entries[index - 1] : nil, at: place)
            }
            return true
        }
        try tree.forEach(in: .all) { record throws(UndoRefusal) in
            if let place = place(of: record) {
                try add(record, after: record.withKey { view.list(of: $0) }.entries.last, at: place)
            }
            return true
        }
    }
}
