// Parses one response from arriving bytes: interim responses, final head, body (RFC 9112 §4, §6).
internal import RastHTTP

/// An incremental parser for one response.
struct ResponseReader {
    enum ResponseProgress {
        case needMore
        /// `100 Continue` arrived: send the body.
        case continueReceived
        /// ``status``, ``head`` and ``body`` hold the complete response.
        case complete
        /// The sink cancelled the transfer.
        case cancelled
    }

    /// Receives the body of a success. Without a sink, ``body`` collects it.
    let sink: (any BodySink)?

    private var parser = ResponseParser()
    private var unread: [UInt8] = []
    private var decoder: BodyDecoder?
    private(set) var status = 0
    private(set) var head: [UInt8] = []
    private(set) var body: [UInt8] = []
    /// Whether the body goes to the sink.
    private(set) var isStreaming = false
    /// Whether the body has neither a length nor chunks, so it ends with the connection (RFC 9112 §6.3).
    private(set) var endsWithConnection = false

    init(to sink: (any BodySink)? = nil) { self.sink = sink }

    /// More than any response of rast. It limits memory if another server responds.
    private static let bodyBytesMax = 1 << 30
    /// The limit of ``BodyDecoder`` for a streamed body.
    private static let streamBytesMax = 1 << 53

    mutating func received(_ bytes: ArraySlice<UInt8>) throws(MessageError) -> ResponseProgress {
        unread += bytes
        var step = ResponseProgress.needMore
        while decoder == nil {
            guard let found = try nextHead() else { return step }
            if found.status >= 200 {
                status = found.status
                head = Array(unread[..<found.count])
                isStreaming = sink != nil && (200..<300).contains(found.status)
                let bytesMax = isStreaming ? Self.streamBytesMax : Self.bodyBytesMax
                endsWithConnection = found.framing == nil
                decoder = BodyDecoder(found.framing ?? .length(bytesMax), bodyBytesMax: bytesMax)
            } else if found.status == 100 {
                step = .continueReceived
            }
            unread.removeFirst(found.count)
        }
        return try decodeBody() ?? step
    }

    private struct ReceivedHead {
        let status: Int
        let count: Int
        /// Nil if the body ends with the connection.
        let framing: Framing?
    }

    /// The next complete head; nil if more must follow.
    private mutating func nextHead() throws(MessageError) -> ReceivedHead? {
        let bytes = unread
        do throws(MessageError) {
            guard case .head(let found) = try parser.parse(bytes.span, limits: HeadLimits()) else {
                return nil
            }
            return ReceivedHead(status: found.status, count: found.count, framing: found.framing)
        } catch  where error.flaw == .unknownLength {
            // The parser has accepted the whole head, and the error is at its end. The status line is
            // `HTTP/1.x NNN`.
            let status = bytes[9..<12].reduce(0) { $0 * 10 + Int($1 - 0x30) }
            return ReceivedHead(status: status, count: error.offset, framing: nil)
        }
    }

    /// Decodes the received part of the body; nil if more must follow.
    private mutating func decodeBody() throws(MessageError) -> ResponseProgress? {
        guard var decoder else { return nil }
        var offset = 0
        while true {
            switch try decoder.next(unread.span, at: &offset) {
            case .data(let range):
                if isStreaming, let sink {
                    guard sink.received(unread[range]) else { return .cancelled }
                } else {
                    body += unread[range]
                }
            case .needMore:
                unread.removeAll(keepingCapacity: true)
                self.decoder = decoder
                return nil
            case .complete: return .complete
            }
        }
    }
}

/// A receiver for the body of one successful response.
public protocol BodySink: AnyObject {
    /// Receives the next chunk. Returns false to cancel the transfer.
    func received(_ bytes: ArraySlice<UInt8>) -> Bool
    /// The longest pause before the next chunk; nil to use the client's limit.
    var idleTimeoutNanoseconds: UInt64? { get }
}

extension BodySink {
    public var idleTimeoutNanoseconds: UInt64? { nil }
}
