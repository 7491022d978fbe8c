// Continues a store whose entries or history are partly lost.

extension Store {
    /// A copy at another revision, with an empty history. O(1).
    ///
    /// - Precondition: no record has a later revision.
    public func withoutHistory(at revision: Revision) -> Store {
        var store = self
        store.revision = revision
        store.history = EventHistory(after: revision, limits: historyLimits)
        if history.previousFloor != nil { store.history.previousFloor = revision }
        store.versions = Versions(rules: rules)
        return store
    }
}
