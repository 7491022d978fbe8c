// Responses after which an EventSource tries again: an error status would end it for good (WHATWG HTML
// §9.2.3, http-api.md §3).
public import RastHTTP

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
        let milliseconds = 1_000 * max(refusal.retryAfterSeconds ?? 1, 1)
        var body = Array("retry: \(milliseconds)\n: \(refusal.status) \(refusal.code.rawValue): ".utf8)
        // A line's end in the text would end the comment, too.
        body += refusal.detail.utf8.map { $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 }
        append(Self.eventStream, body + "\n\n".utf8, to: &out)
    }
}
