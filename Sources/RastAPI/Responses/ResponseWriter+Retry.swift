// Responses after which an EventSource tries again: an error status would end it for good (WHATWG HTML
// §9.2.3, http-api.md §3).
public import RastHTTP
internal import RastJSON

extension ResponseOptions {
    /// Whether a request for a watch comes from an `EventSource`, or from another client that names
    /// `text/event-stream` and prefers it.
    ///
    /// Other clients get the same errors as for all requests: their `Accept` is absent, or `*/*`.
    public static func isEventSource(_ head: borrowing RequestHead, in bytes: Span<UInt8>) -> Bool {
        guard bytes.extracting(head.path).equals("/watch") else { return false }
        let accept = Accept(head)
        return accept.names("text/event-stream", in: bytes)
            && accept.quality(of: "text/event-stream", in: bytes)
                >= accept.quality(of: "application/x-ndjson", in: bytes)
    }
}

extension Refusal {
    /// Whether the same request may succeed a little later, at this node or at another one.
    var isTemporary: Bool { status == 429 || status == 503 || status == 504 }
}

extension ResponseWriter {
    /// `200` with a complete stream that has no event: it sets the time after which the client reconnects,
    /// and has the reason in a comment.
    func appendRetry(after refusal: Refusal, to out: inout [UInt8]) {
        begin(
            """
            HTTP/1.1 200 OK\r\nCache-Control: no-store\r\nContent-Type: text/event-stream\r\n\
            Vary: Accept\r\nX-Accel-Buffering: no\r\n
            """, to: &out)
        var body: [UInt8] = []
        body.append(literal: "retry: ")
        body.append(decimal: 1_000 * UInt64(max(refusal.retryAfterSeconds ?? 1, 1)))
        body.append(literal: "\n: ")
        body.append(text: "\(refusal.status) \(refusal.code.rawValue): ")
        // A line's end in the text would end the comment, too.
        for byte in refusal.detail.utf8 { body.append(byte == 0x0A || byte == 0x0D ? 0x20 : byte) }
        body.append(literal: "\n\n")
        end(body.span, to: &out)
    }
}
