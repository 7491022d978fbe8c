// The head and body of a call's request.
internal import RastAPI
internal import RastCollections
internal import RastHTTP
internal import RastWire

/// A request as it has arrived. Its slices share the connection's buffer until ``detach()``.
struct RequestMessage {
    private(set) var head = RequestHead()
    private(set) var hasHead = false
    /// The bytes that the ranges of the head refer to, or the beginning of a head that is refused.
    var bytes = ByteSlice([])
    /// Nil until it is complete.
    var body: ByteSlice?
    /// The number of bytes that have arrived after the request. Negative: this many are missing.
    var surplus = 0
    /// The client waits for `100 Continue`. One that has begun to send its body does not.
    var awaitsContinue = false
    /// Whether it is a call of gRPC: on a stream of HTTP/2, or forwarded from one.
    var isGRPC = false

    /// The surplus while chunks are missing.
    static let unknownLength = Int.min
    private static let discardedBytesMax = 64 << 10

    mutating func begin(_ head: borrowing RequestHead, _ bytes: consuming ByteSlice) {
        self.head = copy head
        beginAgain(bytes)
    }

    /// Begins a request whose head has the same bytes as the previous one.
    mutating func beginAgain(_ bytes: consuming ByteSlice) {
        self.bytes = bytes
        hasHead = true
    }

    mutating func clear() {
        (hasHead, surplus, awaitsContinue) = (false, 0, false)
        bytes = ByteSlice([])
        body = nil
    }

    /// Copies the slices, so that the connection can change or release its buffer.
    mutating func detach() {
        if bytes.count < bytes.bytes.count { bytes = ByteSlice(bytes.copied) }
        if let shared = body, shared.count < shared.bytes.count { body = ByteSlice(shared.copied) }
    }

    /// Whether a peer has forwarded it from a client of gRPC. No route of HTTP has such a path.
    var isForwardedGRPC: Bool {
        head.method == .post && head.form == .origin
            && slice(head.path).withSpan { Route.find(method: $0) != nil }
    }

    var isHead: Bool { hasHead && head.method == .head }

    /// The route of a request that may not have been checked.
    var route: Route? {
        guard hasHead, head.form == .origin || head.form == .absolute else { return nil }
        return slice(head.path).withSpan { isGRPC ? Route.find(method: $0) : Route.find($0) }
    }

    /// Whether the rest of the body cannot be discarded, so that a refusal must end the connection.
    ///
    /// A client that expects `100 Continue` and gets another response may send the body or not. After an
    /// early response, HAProxy drops the body and reuses the connection, so discarding the missing bytes
    /// would cut off the start of another client's request.
    var isUnreadable: Bool {
        !hasHead || surplus < -Self.discardedBytesMax
            || surplus < 0 && (head.expectation != .none || head.isRelayed)
    }

    /// A part of the head, without a copy.
    func slice(_ range: Range<Int>) -> ByteSlice {
        let start = bytes.range.lowerBound
        return ByteSlice(bytes.bytes, start + range.lowerBound..<start + range.upperBound)
    }

    /// A copy of the value of a rare field. The name must be lowercase.
    func field(named name: StaticString) -> [UInt8]? {
        hasHead ? bytes.withSpan { head.fields.value(named: name, in: $0) } : nil
    }
}

extension ByteSlice {
    var copied: [UInt8] { Array(bytes[range]) }

    @inline(__always)
    func withSpan<Value, Failure>(_ body: (Span<UInt8>) throws(Failure) -> Value) throws(Failure) -> Value {
        let all = bytes
        return try body(all.span.extracting(range))
    }
}
