// A client that watches keys, and the events in transit to it.
internal import RaftCore
internal import RastKeyValue
internal import RastWire

/// A client that watches keys, and reconnects after each lost connection.
final class SimulatedWatcher {
    /// An item of the event stream.
    enum StreamItem {
        case event(RastKeyValue.Event, isLast: Bool)
        /// All events up to this id were sent.
        case progress(EventID)
    }

    let index: Int
    let keys: WatchedKeys
    var random: Random
    /// The node that it connects to.
    var node: Int
    /// The last event id that it received.
    var id = EventID.end(of: .empty)
    /// The keys of the events that it received at the revision of `id`, if more events of that revision may
    /// follow.
    var seen: [[UInt8]] = []
    /// The generation of the node's process that it is connected to; nil without a connection.
    var generation: Int?
    /// The last event that the node has sent.
    var cursor = EventID.end(of: .empty)
    /// Items in transit.
    var inTransit: [StreamItem] = []

    init(index: Int, keys: WatchedKeys, node: Int, random: Random) {
        self.index = index
        self.keys = keys
        self.node = node
        self.random = random
    }
}
