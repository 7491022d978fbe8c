// Work with copies of the store: queries at a later time, and the memory that old copies keep alive.

extension Store {
    /// A copy with the same keys, leases, tokens and quotas, but without events, versions and stored replies.
    /// A slow reader that holds it keeps none of those in memory. O(1).
    public var withoutPast: Store {
        var store = self
        store.history = EventHistory(after: revision, limits: historyLimits)
        (store.versions, store.writers) = (Versions(rules: rules), WriterNames())
        store.storedReplies = IdempotencyTable()
        return store
    }

    /// A stand-in for a store whose memory is needed for its successor. It still has the tokens. O(1).
    public var withoutData: Store {
        var store = withoutPast
        (store.tree, store.leases, store.bytes) = (Tree(), Leases(), 0)
        return store
    }

    /// The most memory that the watch history and the versions add to ``memoryBytes``.
    @inline(__always)
    public var pastMemoryBytes: Int { history.memoryBytes + versions.bytes }

    /// A copy whose remaining TTLs count from a later cluster time, as they would for a new entry.
    public func advanced(to time: ClusterTime) -> Store {
        var store = self
        store.advance(to: time)
        return store
    }
}

extension Tree {
    /// A write to a tree that has a copy duplicates one leaf of this size, and seldom more.
    @inlinable public static var leafBytes: Int { 1_088 }
}

extension Record {
    /// Its part of ``Store/memoryBytes``, without the index of expiring keys.
    public var storedBytes: Int { memoryBytes + MemoryUse.nodeBytesPerRecord }
}

extension EventHistory {
    /// The bytes of the most recently replaced or removed records, which the events keep alive.
    public var replacedBytes: Int { previousBytes }
}
