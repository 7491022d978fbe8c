// A connection's bytes as a request: head, body, key, and the copy that the leader gets.
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastIO
internal import RastJSON
internal import RastKeyValue
internal import RastWire

extension Connection {
    mutating func receive(_ pool: inout BufferPool) -> ReceiveResult {
        transport?.receive(into: &inbound, pool: &pool) ?? .nothing
    }

    mutating func flush() -> FlushResult {
        let flush = transport?.send(&outbound, bytesMax: Self.flushedBytesMax) ?? .broken
        if flush == .sent { outbound.shrink() }
        return flush
    }
    /// The kernel copies this many bytes in a fraction of a millisecond.
    private static let flushedBytesMax = 512 << 10

    /// Continues to read a head. Answers whether it is complete.
    mutating func parseHead(_ limits: borrowing HeadLimits) throws(MessageError) -> Bool {
        // A reference of its own, for as long as the parser reads.
        let bytes = inbound.bytes
        return try incoming.parser.advance(bytes.span.extracting(inbound.unread), limits: limits)
    }

    // Body ------------------------------------------------------------------------------------------------

    /// Decodes the chunks that have arrived. Answers whether the body is complete.
    mutating func decodeBody() throws(MessageError) -> Bool {
        if try decodeChunks() { return true }
        // The buffer keeps the head and what comes next.
        guard let head, incoming.decodedBytes > head.count else { return false }
        inbound.remove(from: head.count, count: incoming.decodedBytes - head.count)
        incoming.decodedBytes = head.count
        return false
    }

    private mutating func decodeChunks() throws(MessageError) -> Bool {
        let bytes = inbound.bytes
        let start = inbound.unread.lowerBound
        let unread = bytes.span.extracting(inbound.unread)
        var offset = incoming.decodedBytes
        defer { incoming.decodedBytes = offset }
        while true {
            guard let step = try incoming.decoder?.next(unread, at: &offset) else { return true }
            switch step {
            case .data(let range):
                incoming.decodedBody.append(
                    contentsOf: bytes[start + range.lowerBound..<start + range.upperBound])
            case .needMore: return false
            case .complete: return true
            }
        }
    }

    /// The part of a request that is answered already and has not arrived.
    enum Remainder: Equatable {
        case nothing
        /// Few enough bytes to be discarded, so that the connection can be used again.
        case missing(bytes: Int)
        /// The connection ends after the response.
        case unreadable
    }
    private static let discardedBytesMax = 64 << 10

    func remainder(_ head: borrowing RequestHead) -> Remainder {
        switch head.framing {
        case .none: return .nothing
        case .length(let length):
            let missing = length - (inbound.count - head.count)
            if missing <= 0 { return .nothing }
            // A client that expects `100 Continue` and gets another response may send the body or not.
            if head.expectation != .none || missing > Self.discardedBytesMax { return .unreadable }
            return .missing(bytes: missing)
        case .chunked: return incoming.decoder?.isComplete ?? false ? .nothing : .unreadable
        }
    }

    /// Whether the client waits for `100 Continue`. One that has begun to send its body does not.
    var awaitsContinue: Bool {
        incoming.hasHead && !incoming.isContinued && incoming.parser.head.expectation == .continue
            && inbound.count <= incoming.parser.head.count
    }

    mutating func appendContinue() {
        incoming.isContinued = true
        MessageWriter.appendContinue(to: &outbound.bytes)
    }

    // Slices ----------------------------------------------------------------------------------------------

    /// A slice of the request, without a copy.
    func slice(_ range: Range<Int>) -> ByteSlice {
        let start = inbound.unread.lowerBound
        return ByteSlice(inbound.bytes, start + range.lowerBound..<start + range.upperBound)
    }

    /// The body of a complete request.
    var body: ByteSlice {
        let start = incoming.parser.head.count
        return incoming.parser.head.framing == .chunked
            ? ByteSlice(incoming.decodedBody) : slice(start..<incoming.byteCount)
    }

    /// A copy of a part of the request.
    func copy(_ range: Range<Int>) -> [UInt8] { Array(inbound.bytes[slice(range).range]) }

    /// A copy of the value of a rare field. The name must be lowercase.
    func field(named name: StaticString) -> [UInt8]? {
        let bytes = inbound.bytes
        return head?.fields.value(named: name, in: bytes.span.extracting(inbound.unread))
    }

    /// The key that the path names: without a copy, unless it has escapes.
    var key: ByteSlice {
        guard call.request.isKeyEscaped else { return slice(call.request.rawKey) }
        return ByteSlice(decodedKey)
    }

    /// A copy of the key.
    var decodedKey: [UInt8] {
        var scratch: [UInt8] = []
        let bytes = inbound.bytes
        return call.request.withKey(in: bytes.span.extracting(inbound.unread), scratch: &scratch) { key in
            var copy: [UInt8] = []
            copy.append(bytes: key)
            return copy
        }
    }

    /// The client's idempotency key with the fingerprint of this request; nil if it has none.
    func idempotencyKey(_ body: ByteSlice) -> IdempotencyKey? {
        guard call.hasRequest, call.request.idempotencyKey != nil, let head else { return nil }
        let (bytes, bodyBytes) = (inbound.bytes, body.bytes)
        return call.request.idempotencyKey(
            head, in: bytes.span.extracting(inbound.unread), body: bodyBytes.span.extracting(body.range))
    }

    // Forwarding ------------------------------------------------------------------------------------------

    /// The request as the leader gets it: without the fields that concern this connection only.
    func forwardedRequest(_ body: ByteSlice) -> [UInt8] {
        var out: [UInt8] = []
        guard let head else { return out }
        let (bytes, bodyBytes) = (inbound.bytes, body.bytes)
        let request = bytes.span.extracting(inbound.unread)
        out.append(bytes: request.extracting(head.methodName.lowerBound..<head.target.upperBound))
        out.append(literal: " HTTP/1.1\r\nHost: leader\r\n")
        append("Content-Type: ", .contentType, of: head, in: request, to: &out)
        append("If-Match: ", .ifMatch, of: head, in: request, to: &out)
        append("If-None-Match: ", .ifNoneMatch, of: head, in: request, to: &out)
        append("Idempotency-Key: ", .idempotencyKey, of: head, in: request, to: &out)
        if let token = caller?.token {
            out.append(literal: "Rast-Token: ")
            out += token.forwardedField(withGrants: caller?.permission == .leases)
            out.append(literal: "\r\n")
        }
        if head.framing != .none {
            out.append(literal: "Content-Length: ")
            out.append(decimal: UInt64(body.count))
            out.append(literal: "\r\n")
        }
        out.append(literal: "\r\n")
        out.append(bytes: bodyBytes.span.extracting(body.range))
        return out
    }

    /// Appends all lines of a field.
    private func append(
        _ name: StaticString, _ field: Field, of head: borrowing RequestHead, in bytes: Span<UInt8>,
        to out: inout [UInt8]
    ) {
        var line = head.fields[field]
        while let value = line {
            out.append(literal: name)
            out.append(bytes: bytes.extracting(value))
            out.append(literal: "\r\n")
            line =
                head.fields.isRepeated(field)
                ? head.fields.next(field, after: value.upperBound, in: bytes) : nil
        }
    }

    // Response --------------------------------------------------------------------------------------------

    /// The status of the response that begins at `start` of the output: the digits after `HTTP/1.1 `.
    func status(at start: Int) -> Int { Self.status(of: outbound.bytes, at: start) }

    public static func status(of response: [UInt8], at start: Int = 0) -> Int {
        guard response.count >= start + 12 else { return 0 }
        let hundreds = Int(response[start + 9] &- 0x30)
        let tens = Int(response[start + 10] &- 0x30)
        return hundreds * 100 + tens * 10 + Int(response[start + 11] &- 0x30)
    }

    /// Takes the response to a peer's request. Answers false if there is no such request.
    mutating func answerPeerRequest(_ number: UInt8, _ response: consuming [UInt8]) -> Bool {
        caller?.session?.sign(response: &response, to: number)
        return peerRequests.answer(number, response, to: &outbound)
    }
}
