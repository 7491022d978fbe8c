// A request to the cluster: method, target, header fields and body (RFC 9110 §9, RFC 9112 §3).
internal import RastHTTP

/// A request that ``ClusterClient`` sends to whichever node can serve it.
public struct ClientRequest: Sendable {
    public enum RequestMethod: Sendable {
        case get, put, post, delete

        var name: StaticString {
            switch self {
            case .get: "GET"
            case .put: "PUT"
            case .post: "POST"
            case .delete: "DELETE"
            }
        }
    }

    /// A header field. Its value must not contain control characters.
    public struct Header: Sendable {
        public let name: StaticString
        public let value: [UInt8]
        public init(_ name: StaticString, _ value: [UInt8]) {
            self.name = name
            self.value = value
        }
    }

    public let method: RequestMethod
    /// Percent-encoded, with the leading slash.
    public let path: [UInt8]
    /// Percent-encoded, without the question mark.
    public var query: [UInt8] = []
    public var headers: [Header] = []
    /// Nil if the request has no body.
    public var body: [UInt8]?
    /// Whether to send the client's timeout as the query parameter `timeout`.
    public var sendsTimeout = false
    /// The query parameter `wait`, for a long poll. 0 leaves it out.
    public var waitNanoseconds: UInt64 = 0
    /// Limit for one node, if there are others: to accept a connection, and to respond to a repeatable
    /// request. It doubles with each round over all nodes.
    public var attemptNanoseconds: UInt64 = 1_000_000_000

    public init(_ method: RequestMethod, path: [UInt8]) {
        self.method = method
        self.path = path
        isRepeatable = method == .get
    }

    public init(_ method: RequestMethod, path: String) { self.init(method, path: Array(path.utf8)) }

    /// Whether the request can change the store.
    public var isWrite: Bool { method != .get }

    /// Whether a retry is safe after the request may have arrived: it is idempotent by itself or by a key.
    public var isRepeatable: Bool

    /// Adds a random `Idempotency-Key` of 128 bits.
    public mutating func addIdempotencyKey() {
        let key = [UInt64.random(in: 0 ... .max), .random(in: 0 ... .max)].map {
            let digits = String($0, radix: 16)
            return String(repeating: "0", count: 16 - digits.count) + digits
        }
        headers.append(Header("Idempotency-Key", Array(key.joined().utf8)))
        isRepeatable = true
    }

    /// The request target, with the `timeout` and `wait` parameters.
    ///
    /// The node gets nine tenths of the client's timeout, so that its response arrives before the client
    /// gives up.
    ///
    /// - Parameters:
    ///   - nanoseconds: the client's timeout.
    ///   - wait: the rest of ``waitNanoseconds``.
    ///   - isForwarded: whether a follower must forward the request instead of redirecting the client.
    /// - Returns: path and query.
    func target(timeout nanoseconds: UInt64, wait: UInt64 = 0, isForwarded: Bool = false) -> [UInt8] {
        var query = query
        if waitNanoseconds > 0 {
            appendParameter("wait", Array("\(wait / 1_000_000)ms".utf8), to: &query)
        }
        if sendsTimeout {
            let milliseconds = min(max(nanoseconds / 10 * 9 / 1_000_000, 1), 60_000)
            appendParameter("timeout", Array("\(milliseconds)ms".utf8), to: &query)
        }
        if isForwarded { appendParameter("redirect", Array("no".utf8), to: &query) }
        return query.isEmpty ? path : path + [UInt8(ascii: "?")] + query
    }

    /// Bodies from this size on are sent with `Expect: 100-continue` (RFC 9110 §10.1.1), so that a node can
    /// redirect or refuse the request first.
    static let expectContinueBytesMin = 16 << 10
    var expectsContinue: Bool { (body?.count ?? 0) >= Self.expectContinueBytesMin }

    /// The request line and header fields, for this endpoint.
    func head(target: [UInt8], at endpoint: Endpoint) -> [UInt8] {
        var head: [UInt8] = []
        MessageWriter.appendRequestLine(
            method.name, target: target.span, host: Array(endpoint.authority.utf8).span, to: &head)
        MessageWriter.appendField("Connection", "close", to: &head)
        if let token = endpoint.credentials.authorization() {
            MessageWriter.appendField("Authorization", token.span, to: &head)
        }
        for field in headers { MessageWriter.appendField(field.name, field.value.span, to: &head) }
        if let body { MessageWriter.appendField("Content-Length", body.count, to: &head) }
        if expectsContinue { MessageWriter.appendField("Expect", "100-continue", to: &head) }
        MessageWriter.appendEnd(to: &head)
        return head
    }
}
