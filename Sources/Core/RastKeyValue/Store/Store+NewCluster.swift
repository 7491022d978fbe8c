// Prepares a store for a new cluster, or for a backup.

extension Store {
    /// The state with which a new cluster begins, which knows nothing of the old one's events and requests.
    ///
    /// - Parameter revision: The revision of the copy. A lower one than the store's has no effect.
    /// - Returns: A copy that shares its keys with this store. O(1).
    public func forNewCluster(at revision: Revision = .empty) -> Store {
        var store = self
        store.revision = max(revision, self.revision)
        return store.withoutPast
    }

    /// Whether an event or a version shows that a client has changed a key since ``forNewCluster(at:)``.
    ///
    /// An expiry does not count, because it needs no client. It leaves an event and a gap, but no version.
    /// O(1), plus the expiries at the beginning of the history.
    public var recallsClientWrite: Bool {
        if versions.hasLists { return true }
        var isFound = false
        history.forEach(after: .end(of: history.floor)) { event in
            isFound = event.kind != .expire
            return !isFound
        }
        return isFound
    }
}
