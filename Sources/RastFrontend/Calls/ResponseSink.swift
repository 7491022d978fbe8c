// The output of a call: unsent bytes, the framing of streams, and backpressure (RFC 9112 §6.3, §7.1).
internal import RastHTTP
internal import RastIO

/// Takes the bytes of a call's responses, and reports whether the client takes them.
struct ResponseSink: ~Copyable {
    /// Nil for a forwarded request, whose response becomes the body of a response to the peer.
    let transport: (any Transport)?
    var buffer = SendBuffer()
    /// The responses to a peer's pipelined requests.
    var peerRequests = PeerRequestQueue()
    /// Whether streams are sent in chunks. In HTTP/1.0, the end of the connection ends a stream.
    var hasChunks = true
    /// The connection ends when everything is sent.
    var closesWhenSent = false
    /// It is in ``Schedule/unflushed``.
    var isUnflushed = false
    /// It is in ``Schedule/sending``.
    var isSending = false
    /// Since when the kernel takes no more bytes; nil: it does.
    private(set) var blockedSince: UInt64?
    /// When the kernel last took a part of the output, and how much was unsent then.
    private(set) var progress: (at: UInt64, unsent: Int) = (0, 0)
    /// The large events in the unsent output.
    private(set) var largeEvents: [LargeEvent] = []

    /// The most bytes that may wait to be sent before further requests are read.
    static let unsentBytesMax = 256 << 10
    /// The kernel copies this many bytes in a fraction of a millisecond.
    private static let sentBytesMax = 512 << 10

    init(_ transport: (any Transport)?) { self.transport = transport }

    var isEmpty: Bool { buffer.isEmpty }

    /// The status for metrics and logs: the digits after `HTTP/1.1 ` of the response that begins at `start`.
    static func status(of response: [UInt8], at start: Int = 0) -> Int {
        guard response.count >= start + 12 else { return 0 }
        let hundreds = Int(response[start + 9] &- 0x30)
        let tens = Int(response[start + 10] &- 0x30)
        return hundreds * 100 + tens * 10 + Int(response[start + 11] &- 0x30)
    }

    // Writing ---------------------------------------------------------------------------------------------

    /// Appends bytes that another thread has made. Large ones are not copied.
    mutating func append(_ part: [UInt8]) {
        if transport == nil { buffer.append(whole: part) } else { buffer.append(part, 0..<part.count) }
    }

    /// Appends a part of a stream, with its framing.
    mutating func appendChunk(_ part: [UInt8]) {
        if hasChunks { MessageWriter.appendChunk(part.span, to: &buffer.bytes) } else { buffer.bytes += part }
    }

    mutating func appendLastChunk() { if hasChunks { MessageWriter.appendLastChunk(to: &buffer.bytes) } }

    /// Appends a chunk with its framing, which other watchers send too.
    mutating func append(framed chunk: [UInt8]) {
        if hasChunks {
            buffer.append(whole: chunk)
        } else {
            buffer.append(chunk, MessageWriter.data(ofChunk: chunk))
        }
    }

    mutating func append(_ large: LargeEvent) {
        if hasChunks {
            buffer.append(reference: large.chunk ?? [])
        } else {
            append(framed: large.chunk ?? [])
        }
        largeEvents.append(large)
    }

    /// Takes the response to a peer's request. Returns false if there is no such request.
    mutating func answerPeer(_ number: UInt8, _ response: consuming [UInt8]) -> Bool {
        peerRequests.answer(number, response, to: &buffer)
    }

    /// Has a stream without chunks end with an error, so that it cannot look complete when it is cut off.
    func resetWhenClosed(_ resets: Bool) { if !hasChunks { transport?.resetWhenClosed(resets) } }

    // Sending ---------------------------------------------------------------------------------------------

    mutating func send() -> FlushResult {
        let result = transport?.send(&buffer, bytesMax: Self.sentBytesMax) ?? .paused
        if result == .sent { buffer.shrink() }
        return result
    }

    mutating func noteBlocked(at now: UInt64) {
        if blockedSince == nil { (blockedSince, progress.unsent) = (now, 0) }
        if buffer.count != progress.unsent { progress = (now, buffer.count) }
    }

    /// The kernel has everything. Returns whether the sink was blocked.
    mutating func noteSent() -> Bool {
        if !largeEvents.isEmpty { largeEvents = [] }
        return blockedSince.take() != nil
    }
}
