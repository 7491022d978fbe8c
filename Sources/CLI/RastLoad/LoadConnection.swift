// A connection to a node, with its requests that have no response yet.
internal import RastSystem
internal import RastTLS

/// A request that has been sent, or waits for its connection.
struct PendingRequest {
    /// Its intended start, in nanoseconds of the monotonic clock. Latencies count from here.
    var start: UInt64 = 0
    var key: UInt32 = 0
    var isRead = false
}

/// A connection that is reopened when it is lost.
struct LoadConnection: ~Copyable {
    enum ConnectionState {
        /// Not connected. The next attempt follows at ``resumeAt``.
        case closed
        /// Includes the TLS handshake.
        case connecting
        case open
    }

    var descriptor = Descriptor.none
    var tls: TLSSession?
    var state = ConnectionState.closed
    /// Distinguishes events of this socket from late events of an earlier one.
    var generation: UInt32 = 0
    /// The index of its destination.
    var destination: Int
    /// The version of the destination that it is connected to.
    var destinationVersion = 0
    var responses = ResponseSplitter()

    /// The index of the oldest request in the ring.
    var head = 0
    /// The number of requests in the ring.
    var count = 0
    /// The number of these that were written, oldest first. Invariant: written ≤ count.
    var written = 0
    /// Bytes of written requests that the kernel has not accepted yet.
    var unsent: [UInt8] = []
    var unsentStart = 0
    /// Whether it is in the list of connections with requests to write.
    var isDirty = false
    /// Whether it was open once, or has failed once.
    var hasBeenTried = false

    /// When it began to wait: for the connection, or for the oldest response.
    var since: UInt64 = 0
    /// Neither connects nor sends before this time.
    var resumeAt: UInt64 = 0
    var backoff = LoadConnection.backoffMin

    static let backoffMin: UInt64 = 20_000_000
    static let backoffMax: UInt64 = 500_000_000

    /// Backoff after a timeout of the leader. It ends early when the leader is known again.
    static let silentLeaderBackoff: UInt64 = 2_000_000_000

    /// Starts the backoff, and doubles the next one.
    mutating func backOff(from now: UInt64) {
        resumeAt = now + backoff
        backoff = min(backoff * 2, Self.backoffMax)
    }
}
