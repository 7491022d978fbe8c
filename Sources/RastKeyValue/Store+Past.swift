// Reads at past revisions, by undoing the events of the history, and compaction (rule 24).
internal import RastJSON

extension Store {
    /// The oldest revision at which keys can be read.
    public var oldestReadable: Revision {
        min(max(history.previousFloor ?? revision, history.floor), revision)
    }

    /// - Throws: if the keys cannot be read at this revision.
    public func checkReadable(at past: Revision) throws(OperationFailure) {
        guard past <= revision else { throw .futureRevision }
        guard past >= oldestReadable else { throw .compacted }
    }

    /// A copy for reading the keys of `range` as they were at a revision. O(events after that revision).
    ///
    /// - Throws: also if that takes more than `scansMax` visits of records.
    public func rewound(
        to past: Revision, in range: KeyRange, scansMax: Int = .max
    ) throws(OperationFailure) -> Store {
        var budget = ScanBudget(limit: scansMax)
        var store = forNewCluster()
        store.tree = try tree(at: past, in: range, &budget)
        store.revision = past
        return store
    }

    func tree(
        at past: Revision, in range: KeyRange, _ budget: inout ScanBudget
    ) throws(OperationFailure) -> Tree {
        try checkReadable(at: past)
        var tree = tree
        // The first event of a key after that revision has the record of that time.
        try history.forEach(after: .end(of: past)) { event throws(OperationFailure) in
            try budget.spend(1)
            guard event.record.withKey({ range.contains($0) }), event.previous?.revision ?? past <= past
            else { return true }
            // A change copies a node of the shared tree.
            try budget.spend(40)
            if let previous = event.previous {
                tree.put(previous)
            } else {
                event.record.withKey { if tree.record($0)?.revision ?? past > past { tree.remove($0) } }
            }
            return true
        }
        return tree
    }

    /// Drops the history before a revision. Reads and watches can still begin at that revision.
    mutating func compact(before first: Revision, _ at: ClusterTime) -> Reply {
        advance(to: at)
        guard first <= revision else { return finish(.refused, .failed(.futureRevision, at: nil)) }
        guard first > oldestReadable else { return finish(.refused, .failed(.compacted, at: nil)) }
        let count = history.count
        history.compact(before: first)
        effort += (count - history.count) / 8
        stateHash.mix(first.rawValue)
        return finish(.compact, .none)
    }
}

extension Command {
    /// Appends a command of format 3 that drops the history before a revision: `{"at":123456,"compact":7}`.
    public static func appendCompact(before revision: Revision, at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(literal: ",\"compact\":")
        out.append(decimal: revision.rawValue)
        out.append(UInt8(ascii: "}"))
    }
}
