// Reads at past revisions, and compaction (rule 24).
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
        var store = forNewCluster()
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

    /// Drops the history before a revision. Reads and watches can still begin at that revision.
    ///
    /// etcd's clients cannot know how much the limits have dropped. So from format 4 on, only an earlier
    /// compaction refuses it.
    mutating func compact(before first: Revision, _ at: ClusterTime) -> Reply {
        advance(to: at)
        guard first <= revision else { return finish(.refused, .failed(.futureRevision, at: nil)) }
        let isRecorded = versions.summary != nil
        guard first > (isRecorded ? history.lastCompaction ?? Revision(0) : oldestReadable) else {
            return finish(.refused, .failed(.compacted, at: nil))
        }
        let count = history.count
        if first > oldestReadable { history.compact(before: first) }
        if isRecorded { history.lastCompaction = first }
        if !rules.keepsVersionsPerFolder { hideStates(before: first) }
        effort += (count - history.count) / 8
        stateHash.mix(first.rawValue)
        return finish(.compact, .none)
    }

    /// In format 4, a compaction also ends the past states that the kept versions have.
    private mutating func hideStates(before first: Revision) {
        // If the revision's event is gone, a later time stands in for its own.
        var stamp = stamp(at: clusterTime)
        history.forEach(after: .end(of: Revision(first.rawValue - 1))) { event in
            stamp = event.record.stamp
            return false
        }
        versions.hideStates(before: WriteMoment(first, stamp))
    }
}

extension Command {
    /// Appends a command that drops the history before a revision: `{"at":123456,"compact":7}`.
    public static func appendCompact(before revision: Revision, at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(",\"compact\":", revision.rawValue)
        out.append(UInt8(ascii: "}"))
    }

    /// Whether ``appendCompact(before:at:to:)`` has written the command, with any author or clock around it.
    public static func isCompaction(_ command: Span<UInt8>) -> Bool {
        var end = command.count
        while end > 0, command[end &- 1] == UInt8(ascii: "}") { end &-= 1 }
        while end > 0, command[end &- 1] &- UInt8(ascii: "0") < 10 { end &-= 1 }
        guard end > 11, command[end &- 1] == UInt8(ascii: ":") else { return false }
        return equals(command.extracting(end - 11..<end), ",\"compact\":")
    }
}
