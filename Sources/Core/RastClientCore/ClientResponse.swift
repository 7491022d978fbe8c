// A complete response: status, header fields, body and problem details (RFC 9110 §15, RFC 9457).

/// The response to a ``ClientRequest``.
public struct ClientResponse: Sendable {
    public let status: Int
    /// The body, without transfer coding.
    public let body: [UInt8]
    /// The endpoint that responded, after redirects.
    public let endpoint: Endpoint
    /// The status line and header fields, as received.
    let head: [UInt8]

    package init(status: Int, body: [UInt8], endpoint: Endpoint, head: [UInt8]) {
        self.status = status
        self.body = body
        self.endpoint = endpoint
        self.head = head
    }

    public var isSuccess: Bool { (200..<300).contains(status) }

    /// The value of the first header field with this name (case-insensitive), without surrounding whitespace.
    public func field(_ name: String) -> [UInt8]? {
        let wanted = Array(name.lowercased().utf8)
        for line in head.split(separator: 0x0A).dropFirst() {
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")), colon - line.startIndex == wanted.count,
                zip(line, wanted).allSatisfy({ ($0 &- 0x41 < 26 ? $0 | 0x20 : $0) == $1 })
            else { continue }
            let value = line[(colon + 1)...].drop { $0 == 0x20 || $0 == 0x09 }
            let end = value.lastIndex { $0 > 0x20 }
            return end.map { Array(value[...$0]) } ?? []
        }
        return nil
    }

    /// A header field as a number, such as `Rast-Revision`.
    public func number(_ name: String) -> UInt64? {
        field(name).flatMap { UInt64(String(decoding: $0, as: UTF8.self)) }
    }

    /// The key's revision, from an `ETag` of the form `"7"` or `W/"7"`.
    public var keyRevision: UInt64? {
        guard let tag = field("ETag") else { return nil }
        var digits = tag[...]
        if digits.starts(with: "W/".utf8) { digits = digits.dropFirst(2) }
        guard digits.count > 2, digits.first == UInt8(ascii: "\""), digits.last == UInt8(ascii: "\"") else {
            return nil
        }
        return UInt64(String(decoding: digits.dropFirst().dropLast(), as: UTF8.self))
    }

    /// The problem details, if this is an error response of rast.
    public var problem: ProblemDetails? {
        guard !isSuccess, let document = JSONValue(body), let code = document["code"]?.string else {
            return nil
        }
        return ProblemDetails(
            code: code, detail: document["detail"]?.string ?? document["title"]?.string ?? code,
            outcome: document["outcome"]?.string, reason: document["reason"]?.string,
            missing: (document["missing"]?.elements ?? []).compactMap(\.number))
    }

    /// The text of an error response of etcd's API, safe to print.
    public var etcdMessage: String? {
        guard !isSuccess, let document = JSONValue(body) else { return nil }
        // A stream wraps its error.
        return (document["message"] ?? document["error"]?["message"])?.bytes.map { printable($0) }
    }

    /// Whether the key in this response belongs to the lease.
    ///
    /// A registration creates its key without an idempotency key. If an attempt succeeds but its
    /// response is lost, the retry fails with `412`, and the client recognises its key by the lease.
    package func hasLease(_ lease: String) -> Bool { isSuccess && field("Rast-Lease") == Array(lease.utf8) }

    /// Whether the token or the client certificate is missing, invalid or insufficient.
    public var isDenied: Bool { status == 401 || status == 403 }

    /// The error as a sentence: the node's detail, or else the status.
    public var errorText: String {
        // A node cannot know the options of this program.
        if status == 401, endpoint.authentication?.hasToken != true {
            let text = "A token is required (401 unauthorized): pass it with --token-file or RAST_TOKEN."
            guard endpoint.authentication?.hasCertificate == true else { return text }
            return text + " The client certificate has no valid grants."
        }
        guard let problem else { return etcdMessage ?? "HTTP status \(status), without details" }
        if problem.code == "client_certificate_required", endpoint.authentication?.hasCertificate != true {
            return "A client certificate is required (403): pass it with --cert and --key."
        }
        let detail = printable(Array(problem.detail.utf8))
        if problem.code == "idempotency_full" { return "429 idempotency_full: \(detail)" }
        if status == 403 { return detail.replacing("GET /token shows", with: "`rast whoami` shows") }
        return status == 401 ? "\(detail) Check --token-file or RAST_TOKEN (401 unauthorized)." : detail
    }
}

/// The body of an error response (http-api.md §5).
public struct ProblemDetails: Sendable {
    /// Identifies the error for programs.
    public let code: String
    /// Explains the error to people.
    public let detail: String
    /// For a write that timed out: `unknown` or `not_applied`.
    public let outcome: String?
    /// Why there is no leader.
    public let reason: String?
    /// The members that the node cannot reach.
    public let missing: [UInt64]
}
