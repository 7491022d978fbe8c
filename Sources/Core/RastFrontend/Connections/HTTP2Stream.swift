// One stream of an HTTP/2 connection, as the transport of a call (decision 30).
internal import RastAPI
internal import RastCollections
internal import RastEtcdAPI
internal import RastHTTP
internal import RastHTTP2

/// Collects the request's body, and frames the response. Its call uses it again for a later stream.
///
/// No access to its fields overlaps another, and checks would cost each request 2,000 instructions.
final class HTTP2Stream: Transport {
    /// The end of a response without a length.
    enum End: Sendable {
        case success
        case failure(EtcdError, cause: ErrorCode?)
    }

    let connection: HTTP2Connection
    let slot: Int
    @safe @exclusivity(unchecked) var call = CallID(rawValue: 0)
    @safe @exclusivity(unchecked) var framer = ResponseFramer(0)
    /// The head, in the syntax of HTTP/1.1. A small one stays until the next request, which may repeat it.
    @safe @exclusivity(unchecked) var head: [UInt8] = []
    /// The part of the body that has arrived, and that the call has not taken.
    @safe @exclusivity(unchecked) var body: [UInt8] = []
    @safe @exclusivity(unchecked) var intake = GRPCIntake()
    /// When the oldest part of a duplex call's ``body`` arrived, or when the call last took one.
    @safe @exclusivity(unchecked) var pendingSince: UInt64 = 0
    /// Whether the request is complete.
    @safe @exclusivity(unchecked) var hasEnded = false
    /// `hasleader`, from etcd's clients.
    @safe @exclusivity(unchecked) var needsLeader = false
    /// The head of a gRPC stream is due, though no message may follow for long.
    @safe @exclusivity(unchecked) var owesHead = false
    /// It follows the bytes in the call's sink.
    @safe @exclusivity(unchecked) var end: End?
    /// Its connection or its client had its share of streams already. So it serves only a probe or an admin.
    @safe @exclusivity(unchecked) var isBeyondShare = false
    /// It is beyond its connection's share, or in the node's reserve. Its call serves no further stream.
    @safe @exclusivity(unchecked) var needsShare = false
    var claim: ShareClaim?
    /// It is in ``HTTP2Connection/blocked``.
    var isBlocked = false
    let unaryHandler = EtcdUnaryCall()

    /// An estimate of the memory of a stream and its call, with buffers up to ``smallBytesMax``.
    static let overheadBytes = 4 << 10
    /// The part of the overhead that its connection may keep for reuse: once for the library's allocations,
    /// and once for unsent frames.
    static let spareBytes = 512
    static let smallBytesMax = 1 << 10
    /// Large responses take turns after this many bytes.
    private static let turnBytes = 64 << 10

    init(of connection: HTTP2Connection, slot: Int) {
        self.connection = connection
        self.slot = slot
    }

    /// The memory of the request beyond the overhead.
    var bytesHeld: Int { Self.excess(head.capacity) + Self.excess(body.capacity) }

    static func excess(_ bytes: Int) -> Int { bytes > smallBytesMax ? bytes : 0 }

    /// Drops the request.
    func clear() {
        if head.capacity > Self.smallBytesMax { head = [] }
        intake = GRPCIntake()
        // Its request refers to the body.
        unaryHandler.clear()
        body.removeAll(keepingCapacity: body.capacity <= Self.smallBytesMax)
    }

    /// At the end of the request, an incomplete message counts too. Its reader refuses it.
    private func messageBytes(batchBytes: Int) -> Int {
        let count = EtcdCoding.completeMessages(in: body.span, batchBytes: batchBytes)
        return count == 0 && hasEnded ? body.count : count
    }

    var hasMessages: Bool { !body.isEmpty && messageBytes(batchBytes: 1) > 0 }

    /// Removes the first messages of gRPC from the body. The last one begins within `batchBytes`.
    func takeMessages(batchBytes: Int) -> [UInt8]? {
        let count = messageBytes(batchBytes: batchBytes)
        if count == 0 { return nil }
        intake.removeFirst(count)
        if count == body.count { return exchange(&body, with: []) }
        defer { body.removeFirst(count) }
        return Array(body[..<count])
    }

    /// Its call is closed. `isBetweenMessages`: the client has only whole messages of gRPC.
    func cutOff(isBetweenMessages: Bool) {
        let failure = end?.failure ?? End.interrupted.failure
        framer.cutOff(isBetweenMessages ? failure : nil, on: connection.session)
        connection.flushLater()
    }

    // Transport -------------------------------------------------------------------------------------------

    func send(_ buffer: inout SendBuffer, bytesMax: Int) -> FlushResult {
        if buffer.isEmpty, end == nil, !owesHead { return .sent }
        let session = connection.session
        connection.flushLater()
        if exchange(&owesHead, with: false) { framer.beginMessages(on: session) }
        let result = buffer.flush(bytesMax: min(bytesMax, Self.turnBytes)) { buffer, left in
            guard let (bytes, range) = buffer.part(0),
                let count = framer.send(bytes.span.extracting(range), bytesMax: left, on: session)
            else { return .broken }
            return count == 0 ? .blocked : .sent(bytes: count)
        }
        if result == .sent, let end = end.take() { framer.finish(end.failure, on: session) }
        // Otherwise an event reports the stream's own window.
        if result == .blocked, session.window(of: framer.id) != 0, !exchange(&isBlocked, with: true) {
            connection.blocked.append(call)
        }
        return result
    }

    /// The connection reads for all its streams.
    func receive(into buffer: inout ReceiveBuffer, pool: inout BufferPool) -> ReceiveResult { .nothing }
    func announceEnd() {}
    func shutDownWriting() {}
    func resetWhenClosed(_ resets: Bool) {}
    var remote: (address: String, isLoopback: Bool) { connection.transport.remote }
    var localAddress: String? { connection.transport.localAddress }
    var localPort: UInt16? { connection.localPort }
    var unacknowledgedBytes: Int { connection.transport.unacknowledgedBytes }
}

extension HTTP2Stream.End {
    fileprivate var failure: GRPCFailure? {
        guard case .failure(let error, let cause) = self else { return nil }
        return GRPCFailure(code: error.code.rawValue, message: error.grpcMessage, cause: cause?.rawValue)
    }
}
