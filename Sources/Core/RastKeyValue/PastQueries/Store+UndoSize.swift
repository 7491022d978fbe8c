// Tells small dry runs of an undo from large ones (rule 40).

extension Store {
    /// The number of events that an undo reads, or else of the keys and versions that it searches.
    public func recordCount(toPlan undo: Undo) -> Int {
        guard undo.revisions.allSatisfy({ $0 > oldestReadable }) else { return keyAndListCount(in: .all) }
        return undo.revisions.reduce(0) { $0 + history.eventCount(at: $1) }
    }
}
