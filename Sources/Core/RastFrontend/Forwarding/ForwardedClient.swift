// The field `Rast-Client`, by which the leader tells the senders of forwarded requests apart (rule 50).
internal import RastCollections
internal import RastService

/// The sender of a forwarded request.
struct ForwardedClient {
    let host: ClientID
    /// A hash of the connection to the follower, or 0. The leader keeps the order of the writes that share
    /// it, so a collision only makes a write wait for another connection's.
    let connection: UInt16

    /// `source` is nil for a request that waits in no queue.
    init(_ host: ClientID, _ source: WriteSource?, frontend: Int) {
        self.host = host
        if case .client(let slot) = source {
            connection = UInt16(truncatingIfNeeded: Int(slot) + frontend << 10)
        } else {
            connection = 0
        }
    }

    init(number: UInt64) {
        host = ClientID(rawValue: UInt32(truncatingIfNeeded: number))
        connection = UInt16(truncatingIfNeeded: number >> 32)
    }

    /// The value of the field.
    var number: Int { Int(connection) << 32 | Int(host.rawValue) }
}
