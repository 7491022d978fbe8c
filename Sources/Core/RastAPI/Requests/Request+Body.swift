// Checks the header fields that describe a request's body (http-api.md §2, rule 3).
internal import RastHTTP
internal import RastKeyValue

extension Request {
    /// Checks the fields of a PUT.
    mutating func readContentFields(_ head: borrowing RequestHead, in bytes: Span<UInt8>) throws(Refusal) {
        guard head.framing != .none || action == .lock else {
            var detail =
                "A \(head.method.name) needs a body, with Content-Length or chunked; it may be empty."
            if route == .key, Request.hasParameter(among: ["ttl", "lease"], head, in: bytes) {
                detail += " To change only the expiry, and keep the value, use POST."
            }
            throw Refusal(411, .lengthRequired, detail)
        }
        guard head[.contentEncoding] == nil else {
            throw Refusal(
                415, .unsupportedEncoding,
                "Compressed request bodies are not supported: omit Content-Encoding.")
        }
        guard head[.contentRange] == nil else {
            throw Refusal.badRequest("Partial writes are not supported: omit Content-Range.")
        }
        guard let range = head[.contentType] else { return }
        let type = bytes.extracting(range)
        guard isMediaType(type) else {
            throw Refusal.badRequest(
                "Content-Type is not a media type of at most \(Command.contentTypeBytesMax) ASCII characters."
            )
        }
        // curl sends this type by default. It does not describe the value.
        if !type.equalsIgnoringCase("application/x-www-form-urlencoded") { contentType = range }
    }

    /// Checks the fields of a request about several keys, leases or members.
    ///
    /// Conditions of writes are refused instead of ignored. `If-None-Match` of a read only saves a transfer:
    /// without a tag that matches, the response is the usual one.
    func readManyFields(_ head: borrowing RequestHead) throws(Refusal) {
        let method = head.method
        let isRead = method == .get || method == .head
        let hasNoneMatch = head[.ifNoneMatch] != nil
        guard head[.ifMatch] == nil, isRead || !hasNoneMatch else {
            throw Refusal.badRequest(
                "If-Match and If-None-Match need a single key; use the conditions of POST /txn.")
        }
        guard action == .transaction || action == .grant else { return }
        let what = action == .grant ? "A lease" : "A transaction"
        guard head.framing != .none else {
            throw Refusal(411, .lengthRequired, "\(what) needs a body, with Content-Length or chunked.")
        }
        guard head[.contentEncoding] == nil else {
            throw Refusal(
                415, .unsupportedEncoding, "\(what) must be uncompressed JSON: omit Content-Encoding.")
        }
    }

    /// A web page cannot send these types to another origin, so it cannot pose as a peer.
    func checkPeerContent(_ head: borrowing RequestHead, in bytes: Span<UInt8>) throws(Refusal) {
        guard let range = head[.contentType],
            bytes.extracting(range).equalsIgnoringCase("application/x-ndjson")
                || bytes.extracting(range).equalsIgnoringCase("application/json")
        else {
            throw Refusal.badRequest(
                "A peer's message must have the Content-Type application/x-ndjson or application/json.")
        }
    }
}

/// Whether all bytes are visible ASCII or spaces.
func isPrintable(_ text: Span<UInt8>) -> Bool {
    // A loop without an early exit is vectorised.
    var highest: UInt8 = 0
    for index in text.indices { highest = max(highest, text[index] &- 0x20) }
    return highest <= 0x7E - 0x20
}

/// Whether the bytes are a valid media type (RFC 9110 §8.3.1): type, slash, subtype, and visible ASCII after
/// an optional semicolon.
func isMediaType(_ text: Span<UInt8>) -> Bool {
    guard text.count <= Command.contentTypeBytesMax else { return false }
    let slash = tokenEnd(text, from: 0)
    guard slash > 0, slash < text.count, text[slash] == UInt8(ascii: "/") else { return false }
    var end = tokenEnd(text, from: slash + 1)
    guard end > slash + 1 else { return false }
    guard isPrintable(text.extracting(end..<text.count)) else { return false }
    while end < text.count, text[end] == 0x20 { end += 1 }
    return end == text.count || text[end] == UInt8(ascii: ";")
}
