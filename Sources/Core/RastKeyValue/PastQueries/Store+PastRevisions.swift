// Reads the keys at past revisions from the watch history (rule 24).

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

    /// A copy for reading the keys of `range` as they were at a revision.
    public func rewound(
        to past: Revision, in range: KeyRange, scansMax: Int = .max
    ) throws(OperationFailure) -> Store {
        try rewound(to: past, for: PastKeys(range), scansMax: scansMax)
    }

    /// A copy for reading some keys as they were at a revision. It may lack all others.
    ///
    /// It takes a binary search for each 8,192 later events that ``indexHistory(chunks:)`` has covered, and a
    /// comparison for each other one.
    ///
    /// - Throws: also if that takes more than `scansMax` visits of records.
    public func rewound(
        to past: Revision, for keys: PastKeys, scansMax: Int = .max
    ) throws(OperationFailure) -> Store {
        try checkReadable(at: past)
        var budget = ScanBudget(limit: scansMax)
        var store = withoutPast
        store.tree =
            isUndoingFaster(keys, at: past)
            ? try tree(at: past, in: keys.range, &budget)
            : try PastView(self, at: past, for: keys, &budget).neededTree(&budget)
        store.revision = past
        return store
    }

    /// Indexes the next part of the history by key. Returns false if no complete part is left.
    ///
    /// The index changes no result. A part has `chunks` times 256 events, or the usual number if it is nil.
    public mutating func indexHistory(chunks: Int? = nil) -> Bool {
        history.index(chunks: chunks ?? EventRun.chunkCount)
    }

    /// Selects from the keys at a readable revision, for a read that no other member repeats.
    func select(
        _ query: RangeQuery, at past: Revision, _ budget: inout ScanBudget
    ) throws(OperationFailure) -> RangeSelection {
        let keys = query.pastKeys
        if isUndoingFaster(keys, at: past) {
            return try tree(at: past, in: query.range, &budget).select(query, &budget)
        }
        let view = try PastView(self, at: past, for: keys, &budget)
        var selection = try view.neededTree(&budget).select(query, &budget)
        selection.count = try view.count(&budget)
        return selection
    }

    /// Whether the read needs more keys than there are later events.
    private func isUndoingFaster(_ keys: PastKeys, at past: Revision) -> Bool {
        let chunks = history.lastChunk + 1 - history.firstChunk(after: .end(of: past))
        let events = chunks * EventHistory.chunkEvents
        return keys.limit > events && tree.count(in: keys.range) > events
    }

    /// Undoes all later events in a range. Logged transactions must use this, because its visits decide
    /// whether they fail, on all members alike.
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
}
