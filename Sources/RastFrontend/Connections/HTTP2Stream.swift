// One stream of an HTTP/2 connection, as the transport of a call (decision 30).
internal import RastAPI
internal import RastHTTP
internal import RastHTTP2
internal import RastIO

/// Collects the request's body, and frames the response. Its call uses it again for a later stream.
///
/// No access to its fields overlaps another, and checks would cost each request 1,500 instructions.
final class HTTP2Stream: Transport {
    let connection: HTTP2Connection
    let slot: Int
    var call = CallID(rawValue: 0)
    @safe @exclusivity(unchecked) var framer = ResponseFramer(0)
    /// The head, in the syntax of HTTP/1.1.
    @safe @exclusivity(unchecked) var head: [UInt8] = []
    /// The part of the body that has arrived, and that the call has not taken.
    @safe @exclusivity(unchecked) var body: [UInt8] = []
    /// When the oldest part of a duplex call's ``body`` arrived, or when the call last took one.
    @safe @exclusivity(unchecked) var pendingSince: UInt64 = 0
    /// Whether the request is complete.
    @safe @exclusivity(unchecked) var hasEnded = false
    @safe @exclusivity(unchecked) var requiresLeader = false
    /// A stream of messages with ``requiresLeader``. It stays set while a slow client reads the last ones.
    @safe @exclusivity(unchecked) var endsWithoutLeader = false
    /// A client of gRPC gets it if the call is closed.
    @safe @exclusivity(unchecked) var endStatus: EtcdError?
    /// It is in ``HTTP2Connection/blocked``.
    var isBlocked = false

    /// An estimate of the memory of a stream and its call, with buffers up to ``smallBytesMax``.
    static let overheadBytes = 4 << 10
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
        head.removeAll(keepingCapacity: head.capacity <= Self.smallBytesMax)
        body.removeAll(keepingCapacity: body.capacity <= Self.smallBytesMax)
    }

    /// Removes the first bytes of the body.
    func take(_ count: Int) -> [UInt8] {
        if count == body.count { return exchange(&body, with: []) }
        defer { body.removeFirst(count) }
        return Array(body[..<count])
    }

    /// Its call is closed. `isBetweenMessages`: the client has only whole messages of gRPC.
    func cutOff(isBetweenMessages: Bool) {
        let status = isBetweenMessages && !framer.isComplete ? (endStatus ?? .interrupted).grpcFields : nil
        framer.cutOff(status: status, on: connection.session)
        connection.flushLater()
    }

    // Transport -------------------------------------------------------------------------------------------

    func send(_ buffer: inout SendBuffer, bytesMax: Int) -> FlushResult {
        if buffer.isEmpty { return .sent }
        let session = connection.session
        connection.flushLater()
        let result = buffer.flush(bytesMax: min(bytesMax, Self.turnBytes)) { buffer, left in
            guard let (bytes, range) = buffer.part(0),
                let count = framer.send(bytes.span.extracting(range), bytesMax: left, on: session)
            else { return .broken }
            return count == 0 ? .blocked : .sent(bytes: count)
        }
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
    var localPort: UInt16? { connection.localPort }
    var unacknowledgedBytes: Int { connection.transport.unacknowledgedBytes }
}
