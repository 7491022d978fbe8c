// The start of a watch: after the last event that the client knows, on any node (rule 24).
internal import RaftCore
public import RastKeyValue

extension Replica {
    /// The position from which a client that knows all events up to `id` continues. Nil if later events are
    /// already trimmed. A node that has not reached `id` yet sends nothing before it.
    public func watchPosition(after id: EventID) -> EventID? {
        return store.history.holds(after: id) ? id : nil
    }
}
