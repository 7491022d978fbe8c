// One request and its response, independent of the connection that carries them (decision 27).
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastHTTP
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
///
/// A call takes almost 1 KiB, and the compiler copies all of it for a method that is neither inlined nor
/// `mutating`. So some methods that every request uses are `mutating`, although they change nothing.
struct Call: ~Copyable {
    /// The state of the other end, which outlasts a request.
    struct Sender {
        /// It has sent a request of a peer, so it may be idle for longer.
        var isPeer = false
        /// It arrived in the reserve of connections, or beyond their limit, and has no ``claim`` yet.
        var isReserved = false
        /// It sends no more; its earlier bytes may still be unread.
        var isEnding = false
        /// It reads no more either. Only a call that outlives its client is still open then.
        var hasLeft = false
        var host = ClientID.node
        var claim: ShareClaim?

        var needsShare: Bool { isReserved || claim != nil }
    }

    /// Nil for a request that a peer has forwarded, and for a stream.
    var connection: SlotToken?
    var stream: HTTP2Stream?
    /// The peer's request that has forwarded this one, and gets its response.
    var origin: PeerRequestID?
    var sender = Sender()
    var caller: Caller?
    /// Nil for a peer's connection, and for a call without a connection of its own.
    var client: ClientConnection?
    var phase = CallPhase()
    var message = RequestMessage()
    var sink: ResponseSink
    var memory = CallMemory()
    var deadline = Deadline()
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
    /// The start of its first attempt that failed or was held; 0 if none. Retries count the timeout from it.
    var timedFrom: UInt64 = 0
    /// Set while ``ResponseScheduler`` counts it among the calls that do long work.
    var turn: Turn?
    var tokenCheck = TokenCheck()
    /// Its response is made from an old state of the store.
    var pin: StorePin?
    /// Its write waits in the service's queue.
    var delayed: DelayedWrite?
    /// The state of its API; nil for a request that needs none.
    var handler: (any CallHandler)?
    /// Its subscriptions, while it waits for changes.
    var waiter: Waiter?
    /// Its handler is to get ``CallChange/woken``.
    var isWoken = false

    /// Forgets the request's head and body.
    mutating func releaseRequest() {
        message.clear()
        stream?.clear()
        delayed = nil
        (hasRequest, heldAt, timedFrom) = (false, 0, 0)
        (memory.inputBytes, memory.parsedBytes) = (0, 0)
    }

    /// Forgets the request.
    mutating func clear() {
        phase.finish()
        releaseRequest()
        (expiresAt, isWoken, memory.hasWaited) = (.max, false, false)
        handler = nil
        pin = nil
    }

    // State -----------------------------------------------------------------------------------------------

    var clientID: ClientID { sender.host.with(token: caller?.token?.fingerprint) }
    /// Whether a peer has checked and forwarded it.
    var isFromPeer: Bool { origin != nil }
    /// Whether it has sent the head of a stream that has no end of its own.
    var hasOpenStream: Bool { waiter?.terms != nil }

    /// Whether a response is owed, or not sent completely. Incomplete requests do not count. Peers always
    /// have further requests, and repeat them.
    var isInFlight: Bool {
        phase.awaitsReply || sink.blockedSince != nil || sink.isSending || isRunnable && !sender.isPeer
    }

    /// Since when its client does not read, or a body or a message is incomplete; nil if neither holds.
    var stalledSince: UInt64? {
        if let since = sink.blockedSince { return since }
        if phase.isReceiving, !isFromPeer { return startedAt }
        return isDuplex && stream?.body.isEmpty == false ? stream?.pendingSince : nil
    }

    /// A backup is not closed for its memory, however slow its client is. There are few, with one chunk each.
    var isSendingBackup: Bool { phase.background?.isBackup == true }

    /// The memory that it holds: a large request, and responses that the client does not read.
    var bytesHeld: Int {
        let unsent = sink.buffer.bytesHeld
        return memory.requestBytes + sink.peerRequests.bytesHeld
            + (stream == nil ? BufferPool.excess(unsent) : HTTP2Stream.excess(unsent))
            + (phase.background?.bytesHeld(besideUnsent: unsent) ?? 0)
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

    mutating func restartTimeout(at now: UInt64) { (startedAt, heldAt, timedFrom) = (now, 0, 0) }

    /// Its forwarded request has ended with this failure, and without an effect. That time counts.
    mutating func noteUnappliedForwarding(_ failure: ServiceFailure) {
        if timedFrom == 0 { timedFrom = phase.forwardedAt ?? 0 }
        phase.noteRefusal(failure)
    }

    /// Whether its attempts have used up the timeout.
    func hasWaitedTooLong(at now: UInt64) -> Bool {
        timedFrom != 0 && now >= timedFrom + request.timeoutMilliseconds * 1_000_000
    }

    /// The rest of the timeout. It is the whole timeout until ``timedFrom`` is set.
    func remainingMilliseconds(at now: UInt64) -> UInt64 {
        let timeout = request.timeoutMilliseconds
        let waited = timedFrom == 0 ? 0 : (now - min(now, timedFrom)) / 1_000_000
        return max(timeout - min(timeout, waited), 1)
    }

    /// The timeout of a transaction does not cover its response, whether it writes or not.
    func isTimedOut(at now: UInt64) -> Bool {
        request.action != .transaction && !hasOwnDeadline
            && startedAt + request.timeoutMilliseconds * 1_000_000 <= now
    }
}
