// One request and its response, independent of the connection that carries them (decision 27).
internal import RaftCore
internal import RastAPI
internal import RastEtcdAPI
internal import RastHTTP
internal import RastIO
internal import RastJSON
internal import RastKeyValue
internal import RastService
internal import RastWire

/// The key of a call in its ``CallTable``, and its ticket at the service.
typealias CallID = SlotToken

/// A request in progress, from its head to the last byte of its response.
///
/// An HTTP/1.1 connection uses one call for all its requests. A forwarded request has a call of its own, and
/// so has each open stream of HTTP/2.
struct Call: ~Copyable {
    enum CallPhase {
        /// There is no request. Earlier responses may still be unsent.
        case idle
        /// The head is checked. The request is dispatched once its body is complete.
        case receiving
        /// The service or an owner has the call, and continues it.
        case waiting
        /// The service is about to take a peer's request.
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
        /// Another thread makes the response.
        case encoding(BackgroundResponse)
        /// A call of gRPC waits for its client's next message.
        case listening
        /// The connection speaks HTTP/2. Its requests are those of other calls.
        case multiplexing(HTTP2Connection)
    }

    /// The state of the other end, which outlasts a request.
    struct Sender {
        /// It has sent a request of a peer, so it may be idle for longer.
        var isPeer = false
        /// It is beyond the limit of connections: only peers and probes are served.
        var isReserved = false
        /// It sends no more; its earlier bytes may still be unread.
        var isEnding = false
        var usesHTTP2 = false
    }

    /// Nil for a request that a peer has forwarded, and for a stream.
    var connection: SlotToken?
    var stream: HTTP2Stream?
    /// The peer's request that has forwarded this one, and gets its response.
    var origin: PeerRequestID?
    var sender = Sender()
    var caller: Caller?
    var phase = CallPhase.idle
    var message = RequestMessage()
    var sink: ResponseSink
    var memory = CallMemory()
    /// When it times out, and the soonest moment for which a timer is set.
    var timer = (deadline: UInt64.max, firesAt: UInt64.max)
    /// The deadline that a client of gRPC has set. No timer is later.
    var expiresAt = UInt64.max
    /// It is in ``Schedule/runnable``, or ``ResponseScheduler`` has paused it.
    var isRunnable = false

    /// Valid while `hasRequest`. Resetting it for each request would cost more than the flag.
    var request = Request.nothing
    var hasRequest = false
    /// When the head was complete.
    var startedAt: UInt64 = 0
    /// When it first had to wait for the next leader; 0 if it did not.
    var heldAt: UInt64 = 0
    /// The long poll is over, and the key is read now.
    var hasPolled = false
    /// ``ResponseScheduler`` counts its response among the long ones.
    var isLong = false
    var tokenCheck = TokenCheck()
    /// The token that the request creates, until the cluster has it.
    var newToken: NewToken?
    var etcd: EtcdExchange?
    /// Its response is made from an old state of the store.
    var pin: StorePin?
    var watcher: Watcher?

    /// Forgets the request.
    mutating func clear() {
        phase = .idle
        message.clear()
        stream?.clear()
        (hasRequest, heldAt, hasPolled, expiresAt) = (false, 0, false, .max)
        (memory.inputBytes, memory.parsedBytes) = (0, 0)
        newToken = nil
        etcd = nil
        pin = nil
    }

    // State -----------------------------------------------------------------------------------------------

    /// Whether a peer has checked and forwarded it.
    var isFromPeer: Bool { origin != nil }
    var isIdle: Bool { if case .idle = phase { true } else { false } }
    var isReceiving: Bool { if case .receiving = phase { true } else { false } }
    var isWaiting: Bool { if case .waiting = phase { true } else { false } }
    var isForwarded: Bool { if case .forwarded = phase { true } else { false } }
    var isPolling: Bool { if case .polling = phase { true } else { false } }
    var isListening: Bool { if case .listening = phase { true } else { false } }
    /// Whether its client sends messages while it gets responses.
    var isDuplex: Bool { stream != nil && message.isGRPC && request.etcdCall?.isDuplex == true }
    var coding: EtcdCoding { message.isGRPC ? .protobuf : .json }
    var http2: HTTP2Connection? { if case .multiplexing(let http2) = phase { http2 } else { nil } }
    var background: BackgroundResponse? { if case .encoding(let response) = phase { response } else { nil } }

    /// Whether chunks of a response are still to be made.
    var isStreaming: Bool { if case .streaming = phase { true } else { background != nil } }

    /// A client of HTTP/2 answers frames. If that met a closed socket, the reset would drop the responses
    /// that it has not read. So after the last frame, it has until the connection's deadline to close first.
    var mayHaveUnreadFrames: Bool {
        sender.usesHTTP2 && (http2 == nil || sink.transport?.unacknowledgedBytes ?? 0 > 0)
    }

    /// Whether a response is owed, or not sent completely. Incomplete requests do not count.
    var isInFlight: Bool {
        switch phase {
        case .waiting, .submitting, .forwarded, .following: true
        // The kernel does not take everything, or there are further requests. Peers always have further ones,
        // and repeat them.
        case .idle, .receiving, .polling, .watching, .streaming, .encoding, .listening, .multiplexing:
            sink.blockedSince != nil || sink.isSending || isRunnable && !sender.isPeer
                || http2?.awaitsFarewell == true
        }
    }

    /// Since when its client does not read, or a body or a message is incomplete; nil if neither holds.
    var stalledSince: UInt64? {
        if let since = sink.blockedSince { return since }
        if isReceiving, !isFromPeer { return startedAt }
        return isDuplex && stream?.body.isEmpty == false ? stream?.pendingSince : nil
    }

    /// The memory that it holds: a large request, and responses that the client does not read.
    var bytesHeld: Int {
        let unsent = sink.buffer.bytesHeld
        return memory.requestBytes + sink.peerRequests.bytesHeld
            + (stream == nil ? BufferPool.excess(unsent) : HTTP2Stream.excess(unsent))
            + (background?.bytesHeld(besideUnsent: unsent) ?? 0)
    }

    // The request -----------------------------------------------------------------------------------------

    var route: Route? { hasRequest ? request.route : uncheckedRoute }
    /// Inlined, it would copy the message for every response.
    @inline(never) private var uncheckedRoute: Route? { message.route }

    /// The key that the path names: without a copy, unless it has escapes.
    var key: ByteSlice {
        guard request.isKeyEscaped else { return message.slice(request.rawKey) }
        var key: [UInt8] = []
        // The escapes were checked with the head.
        message.bytes.withSpan {
            _ = try? appendDecoded(request.rawKey, in: $0, plusIsSpace: false, to: &key)
        }
        return ByteSlice(key)
    }

    // The client's timeout --------------------------------------------------------------------------------

    mutating func restartTimeout(at now: UInt64) { (startedAt, heldAt) = (now, 0) }

    /// The rest of the timeout. The time until a first refusal hardly counts.
    func remainingMilliseconds(at now: UInt64) -> UInt64 {
        let timeout = request.timeoutMilliseconds
        let waited = heldAt == 0 ? 0 : (now - min(now, heldAt)) / 1_000_000
        return max(timeout - min(timeout, waited), 1)
    }

    /// The timeout of a transaction does not cover its response, whether it writes or not. A client of gRPC
    /// has a deadline of its own.
    func isTimedOut(at now: UInt64) -> Bool {
        request.action != .transaction && !message.isGRPC
            && startedAt + request.timeoutMilliseconds * 1_000_000 <= now
    }
}
