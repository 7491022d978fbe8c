// One accepted connection: its buffers, the request under way, and the state of its response.
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastService
internal import RastWire

/// An accepted connection.
///
/// One request at a time is under way, and later ones wait in the buffer. Requests of peers are the
/// exception: several of them may wait for the disk, and are answered in order.
public struct Connection: ~Copyable {
    enum ConnectionPhase {
        /// Between two requests, or within a head.
        case head
        /// The head is complete, and the body is arriving.
        case body
        /// The request is answered, and this part of its body is still to come. It is discarded.
        case discarding(bytes: Int)
        /// The service has the request. Its bytes stay in `inbound` until the reply.
        case waiting
        /// The service is about to take a peer's request, whose bytes are in `inbound`.
        case submitting
        /// The leader has the request.
        case forwarded(to: NodeID)
        /// A long poll: the read waits for its key to change.
        case polling
        /// Events are sent as they come.
        case watching
        /// A request of etcd's API reads the store again, once the kernel has its last messages.
        case following
        /// A list is sent in chunks.
        case streaming(ListStream)
        /// Another thread compresses the response.
        case compressing(BackgroundResponse)
        /// The last response is sent. Further input is discarded, since the kernel's reset could overtake the
        /// response.
        case closing
    }

    /// Nil for a request that a peer has forwarded.
    public let transport: (any Transport)?
    /// The frontend that serves it.
    public internal(set) var frontend = 0
    var caller: Caller?
    var inbound = ReceiveBuffer()
    var outbound = SendBuffer()
    var state = ConnectionPhase.head
    var incoming = IncomingRequest()
    var call = Call()
    /// The position of a watch or a long poll.
    var watcher: WatchPosition?
    /// For a request that a peer has forwarded. Its response goes to the peer.
    var origin: PeerRequestID?
    /// Requests of a peer that are under way.
    var peerRequests = PeerRequestQueue()
    /// The kernel may have more bytes. (Events come once for each change.)
    var mayRead = true
    /// How often it may still be read from in this iteration.
    var readsLeft = 0
    /// The other end sends no more; its earlier bytes may still be unread.
    var isEnding = false
    /// It is in ``Schedule/unflushed``.
    var isUnflushed = false
    /// It is in ``Schedule/runnable``.
    var isRunnable = false
    /// The connection ends when everything is sent.
    var closesWhenSent = false
    /// The connection ends when the peer's requests are answered.
    var closesAfterPeerRequests = false
    /// It is beyond the limit of connections: only peers and probes are served.
    var isReserved: Bool
    /// A peer has used it, so it may be idle for longer.
    var isPeer = false
    var timer: ConnectionTimer
    var load = ConnectionLoad()

    /// The most bytes that may wait to be sent before further requests are read.
    static let unsentBytesMax = 256 << 10

    init(transport: (any Transport)?, isReserved: Bool, deadline: UInt64) {
        self.transport = transport
        self.isReserved = isReserved
        timer = ConnectionTimer(deadline: deadline, firesAt: deadline)
    }

    /// A request that a peer has forwarded, as a connection that has received exactly these bytes.
    init(executing request: [UInt8], for origin: PeerRequestID) {
        self.init(transport: nil, isReserved: false, deadline: .max)
        self.origin = origin
        mayRead = false
        inbound = ReceiveBuffer(holding: request)
    }

    /// The request is answered.
    mutating func endCall() {
        incoming.clear()
        call.clear()
    }

    /// A copy of the head, if there is one. It is large: frequent requests read `incoming.parser.head`.
    var head: RequestHead? { incoming.hasHead ? incoming.parser.head : nil }
    /// A copy of the request, if there is one.
    var request: Request? { call.hasRequest ? call.request : nil }
    /// Whether the request under way is a HEAD.
    var isHead: Bool { incoming.hasHead && incoming.parser.head.method == .head }

    var isWaiting: Bool { if case .waiting = state { true } else { false } }

    /// Whether chunks of a response are still to be made.
    var isStreaming: Bool {
        switch state {
        case .streaming, .compressing: true
        case .head, .body, .discarding, .waiting, .submitting, .forwarded, .polling, .watching, .following,
            .closing:
            false
        }
    }

    /// Whether a response is owed, or not sent completely. Incomplete requests and idle connections do not
    /// count.
    var isInFlight: Bool {
        switch state {
        case .waiting, .submitting, .forwarded, .following: true
        // The kernel does not take everything, or there are further requests. Peers always have further ones,
        // and repeat them.
        case .head, .body, .discarding, .polling, .watching, .streaming, .compressing, .closing:
            load.blockedSince != nil || load.isSending || isRunnable && !isPeer
        }
    }

    /// Whether there is more to be read, or to be sent in chunks.
    var hasMore: Bool {
        // A watcher is not read from: nothing can follow a stream without an end.
        if let watcher { return watcher.isBehind }
        return !inbound.isEmpty || mayRead || isStreaming
    }

    /// The memory of a large request, as it has arrived and as it is parsed.
    var requestBytesHeld: Int {
        let decoded = incoming.decodedBody.capacity
        return inbound.bytesHeld + call.parsedBytes + (decoded > BufferPool.bufferBytes ? decoded : 0)
    }

    /// The memory that it holds: a large body, and responses that the client does not read.
    var bytesHeld: Int {
        var bytes = requestBytesHeld + peerRequests.bytesHeld
        if case .compressing(let response) = state {
            bytes += response.bytesHeld + max(0, response.reservedBytes - outbound.bytesHeld)
        }
        if outbound.bytesHeld > BufferPool.bufferBytes { bytes += outbound.bytesHeld }
        return bytes
    }
}

/// When a connection is closed for being silent or slow.
struct ConnectionTimer {
    var deadline: UInt64
    /// The soonest moment for which a timer is set.
    var firesAt: UInt64
}

/// A connection's share of the memory of all connections.
struct ConnectionLoad {
    /// The bytes that are in the frontend's sum.
    var bytesCounted = 0
    /// The part of them that belongs to a request which waits for changes.
    var lastingBytes = 0
    /// It is in ``ConnectionMemory/starved``, and waits for this much memory; nil: it does not.
    var bytesAwaited: Int?
    /// Since when the kernel takes no more bytes; nil: it does.
    var blockedSince: UInt64?
    /// When the kernel last took a part of the output, and how much was unsent then.
    var progress: (at: UInt64, unsent: Int) = (0, 0)
    /// It is in ``Schedule/sending``.
    var isSending = false
    /// The large events in its unsent output.
    var largeEvents: [LargeEvent] = []
}

/// The framing of the request that a connection receives, or waits for (RFC 9112).
struct IncomingRequest {
    var parser = RequestParser()
    /// The head is complete and is in `parser`. Its ranges count from the first unread byte.
    var hasHead = false
    /// A chunked body, decoded. A body with a length stays in `inbound`.
    var decodedBody: [UInt8] = []
    var decoder: BodyDecoder?
    /// The number of unread bytes that the decoder has used.
    var decodedBytes = 0
    /// `100 Continue` was sent.
    var isContinued = false

    mutating func clear() {
        hasHead = false
        decoder = nil
        decodedBytes = 0
        decodedBody = []
        isContinued = false
    }

    /// How many unread bytes are the request's own.
    var byteCount: Int {
        switch parser.head.framing {
        case .none: parser.head.count
        case .length(let length): parser.head.count + length
        case .chunked: decodedBytes
        }
    }
}
