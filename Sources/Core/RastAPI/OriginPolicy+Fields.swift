// Lets pages of accepted origins read responses: the CORS protocol of the Fetch standard (http-api.md §9).
public import RastHTTP
internal import RastJSON

extension OriginPolicy {
    /// The common fields of the response to a request. They include the permission for the page that has sent
    /// it, if its origin is accepted.
    ///
    /// Without that permission, a browser hides every response from the page, errors too. A request without
    /// `Origin` gets exactly `fields`.
    public func fields(
        _ fields: CommonFields, for head: borrowing RequestHead, in bytes: Span<UInt8>
    ) -> CommonFields {
        guard let origin = head[.origin], accepts(origin: bytes.extracting(origin)) else { return fields }
        var fields = fields
        var isPreflight = head.method == .options
        if isPreflight {
            let method = head.fields.next(named: "access-control-request-method", after: 0, in: bytes)
            isPreflight = method != nil
        }
        fields.lines.appendPermission(for: bytes.extracting(origin), isPreflight: isPreflight)
        if isPreflight { fields.lines.appendPreflight(head, in: bytes) }
        return fields
    }

    /// As ``fields(_:for:in:)`` for a request that cannot be parsed: its `Origin` counts if it has arrived.
    public func fields(_ fields: CommonFields, forIncomplete bytes: Span<UInt8>) -> CommonFields {
        guard let origin = Fields.value(of: .origin, inIncomplete: bytes),
            accepts(origin: bytes.extracting(origin))
        else { return fields }
        var fields = fields
        fields.lines.appendPermission(for: bytes.extracting(origin), isPreflight: false)
        return fields
    }

    /// The fields that a page may send: those that requests of this API have, and some that libraries add
    /// unasked. The names are in lower case, for comparisons.
    fileprivate static let requestFields: [StaticString] = [
        "accept", "authorization", "cache-control", "content-encoding", "content-range", "content-type",
        "idempotency-key", "if-match", "if-none-match", "last-event-id", "pragma", "rast-progress",
        "x-requested-with",
    ]
}

extension [UInt8] {
    /// Appends the fields with which a page of this origin may read the response. `origin` is an accepted
    /// one, so it has no special characters.
    fileprivate mutating func appendPermission(for origin: Span<UInt8>, isPreflight: Bool) {
        append(literal: "Access-Control-Allow-Origin: ")
        append(bytes: origin)
        append(literal: "\r\nVary: Origin\r\n")
        if isPreflight { return }
        append(
            literal: """
                Access-Control-Expose-Headers: Accept-Encoding, Allow, Content-Disposition, Date, ETag, \
                Idempotency-Replayed, Location, Rast-Applied-Index, Rast-Content-Type, \
                Rast-Created-Revision, Rast-File-Tokens, Rast-Leader, Rast-Leader-Contact, Rast-Lease, \
                Rast-Node, Rast-Revision, Rast-TTL, Rast-Version, Retry-After, WWW-Authenticate\r\n
                """)
    }

    /// Appends the permission for the request that a page wants to send.
    fileprivate mutating func appendPreflight(_ head: borrowing RequestHead, in bytes: Span<UInt8>) {
        let route = head.form == .asterisk ? .server : Route.find(bytes.extracting(head.path))
        append(literal: "Access-Control-Allow-Methods: ")
        append(literal: (route ?? .server).allow)
        append(literal: "\r\nAccess-Control-Max-Age: 7200\r\n")
        // Browsers ask so before a page of the internet uses a node in a private network.
        if head.fields.next(named: "access-control-request-private-network", after: 0, in: bytes) != nil {
            append(literal: "Access-Control-Allow-Private-Network: true\r\n")
        }
        guard let asked = head.fields.next(named: "access-control-request-headers", after: 0, in: bytes)
        else { return }
        var isFirst = true
        for name in OriginPolicy.requestFields where hasMember(name, asked, in: bytes) {
            append(literal: isFirst ? "Access-Control-Allow-Headers: " : ", ")
            append(literal: name)
            isFirst = false
        }
        if !isFirst { append(literal: "\r\n") }
    }
}
