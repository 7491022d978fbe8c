// A request to the cluster and its response, independent of the node that serves it.
internal import NIOCore
internal import NIOHTTP1
internal import RastClientCore
internal import RastJSON

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

struct ClusterCall {
    var method: HTTPMethod
    var path: String
    var query: [String] = []
    var headers = HTTPHeaders()
    var body: ByteBuffer?
    /// Whether a repetition without an idempotency key could take effect twice.
    var isWrite: Bool
    /// Whether a successful response has no end.
    var isStream = false
    /// Whether the program has chosen the route, which may not know the parameters `timeout` and `redirect`.
    var isGeneral = false
    var acceptsIdempotencyKey = true
    /// Whether the write does no harm if it is applied twice. It then gets no idempotency key, so it also
    /// works while other clients have filled the nodes' table of keys.
    var isRepeatable = false
    /// The value of the Authorization field, if it must not be the current one.
    var authorization: [UInt8]?
    /// Whether a response proves that the cluster has a leader.
    var needsLeader = true
    /// Replaces the client's timeout. Such a call does not wait behind other requests.
    var deadline: CallDeadline?
    /// The end of a long poll, from which the timeout counts. Such a call does not wait behind others either.
    var waitsUntil: CallDeadline?
    /// The longest silence before a further attempt starts, if a quarter of the timeout may be too long.
    var patienceMax: Duration?

    init(_ method: HTTPMethod, _ path: String) {
        self.method = method
        self.path = path
        isWrite = ![.GET, .HEAD, .OPTIONS].contains(method)
    }

    init(
        _ method: HTTPMethod, key: String, ttl: Duration? = nil, lease: RastLease? = nil,
        if condition: RastPrecondition? = nil
    ) throws {
        if key.isEmpty { throw RastError.invalidArgument("A key must not be empty.") }
        self.init(method, "/kv/" + Self.escaped(key))
        add("ttl", ttl?.parameter)
        add("lease", lease?.id)
        condition?.apply(to: &self)
    }

    mutating func attach(_ value: RastValue) throws {
        guard value.contentType.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F }) else {
            throw RastError.invalidArgument("A content type must not contain control characters.")
        }
        headers.add(name: "Content-Type", value: value.contentType)
        body = ByteBuffer(bytes: value.bytes)
    }

    /// Adds a query parameter, unless the value is nil.
    mutating func add(_ name: String, _ value: (some CustomStringConvertible)?) {
        if let value { query.append("\(name)=\(Self.escaped(value.description))") }
    }

    /// The call with the parameters of one attempt.
    func attempted(until deadline: CallDeadline, isForwarded: Bool) -> ClusterCall {
        if isStream { return self }
        var call = self
        let now = CallDeadline.now
        let wait = max((waitsUntil ?? now) - now, .zero)
        if wait > .zero { call.add("wait", wait.parameter) }
        // The node gives up first, so that it can report the reason and the outcome.
        let time: Duration = (deadline - now - wait) * 0.9
        if !isGeneral { call.add("timeout", min(max(time, .milliseconds(1)), Self.nodeTimeoutMax).parameter) }
        if isForwarded { call.add("redirect", "no") }
        return call
    }

    /// The largest value of the parameter `timeout`.
    private static let nodeTimeoutMax = Duration.seconds(60)

    func head(for endpoint: Endpoint) -> HTTPRequestHead {
        let path = endpoint.pathPrefix + self.path
        let target = query.isEmpty ? path : "\(path)?\(query.joined(separator: "&"))"
        var head = HTTPRequestHead(version: .http1_1, method: method, uri: target, headers: headers)
        head.headers.add(name: "Host", value: endpoint.authority)
        if method == .PUT || method == .POST || body != nil {
            head.headers.add(name: "Content-Length", value: "\(body?.readableBytes ?? 0)")
        }
        if let token = authorization ?? endpoint.authentication?.authorization() {
            head.headers.add(name: "Authorization", value: String(decoding: token, as: UTF8.self))
        }
        return head
    }

    /// Slashes and dots are escaped too, unless they are among `marks`, because proxies may normalize them.
    static func escaped(_ text: String, keeping marks: String = "") -> String {
        String(decoding: percentEncoded(text.utf8, marks: "-_" + marks), as: UTF8.self)
    }
}

struct CallResponse {
    struct ProblemDocument: Decodable {
        var code: String?
        var detail: String?
        var outcome: String?
    }

    let node: NodeRoute
    let head: HTTPResponseHead
    let body: Data
    /// When the attempt began that got this response.
    let sentAt: CallDeadline
    /// The connection on which a stream continues.
    var stream: NodeConnection?

    /// The limit for a body or an event: the largest value, with each byte escaped in JSON.
    static let bytesMax = 400 << 20

    var status: Int { Int(head.status.code) }
    var isSuccess: Bool { (200..<300).contains(status) }
    /// The body with its stored type. A node may add a charset to `Content-Type`.
    var value: RastValue {
        let type = head.headers.first(name: "Rast-Content-Type") ?? head.headers.first(name: "Content-Type")
        return RastValue(bytes: body, contentType: type ?? "")
    }
    var problem: ProblemDocument {
        (try? JSONDecoder().decode(ProblemDocument.self, from: body)) ?? ProblemDocument()
    }

    var error: RastError {
        let problem = problem
        if problem.code == "condition_failed" { return .conditionFailed }
        if problem.code == "compacted" { return .compacted }
        return .refused(
            status: status, code: problem.code ?? "", detail: problem.detail ?? head.status.reasonPhrase)
    }

    /// The number in a header, which may be an entity tag.
    func number(_ name: String) throws -> UInt64 {
        guard let text = head.headers.first(name: name),
            let number = UInt64(text.split(separator: "\"").last ?? "")
        else { throw isSuccess ? RastError.invalidResponse("\(name) is not a number.") : error }
        return number
    }

    /// The document of a successful response.
    func decoded<Value: Decodable>(as type: Value.Type) throws -> Value {
        guard isSuccess else { throw error }
        return try Self.decode(type, from: body)
    }

    static func decode<Value: Decodable>(_ type: Value.Type, from bytes: Data) throws -> Value {
        do {
            return try JSONDecoder().decode(type, from: bytes)
        } catch {
            throw RastError.invalidResponse("\(error)")
        }
    }
}

extension Duration {
    /// The time as the API expects it, rounded up so that nothing expires early.
    var parameter: String {
        let (milliseconds, rest) = attoseconds.quotientAndRemainder(dividingBy: 1_000_000_000_000_000)
        return "\(milliseconds + (rest > 0 ? 1 : 0))ms"
    }
}
