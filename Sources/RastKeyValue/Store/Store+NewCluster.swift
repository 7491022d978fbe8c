// Prepares a store for a new cluster, or for a backup.

extension Store {
    /// A copy with the same keys, leases, tokens and quotas, but without events, versions and stored replies.
    ///
    /// A new cluster has no knowledge of the old cluster's events and requests.
    ///
    /// - Parameter revision: The revision of the copy. A lower one than the store's has no effect.
    /// - Returns: A copy that shares its keys with this store. O(1).
    public func forNewCluster(at revision: Revision = .empty) -> Store {
        var store = self
        store.revision = max(revision, self.revision)
        store.history = EventHistory(after: store.revision, limits: historyLimits)
        (store.versions, store.writers) = (Versions(), WriterNames())
        store.storedReplies = IdempotencyTable()
        return store
    }
}
