// The routes of the API, with their paths and methods, as in openapi.yaml.
public import RastHTTP

/// The requests between peers. The raw value is the last part of the path (Interface §9).
public enum PeerCall: String, CaseIterable, Sendable, Equatable {
    case hello, append, vote
    case preVote = "pre-vote"
    case heartbeat
    case timeoutNow = "timeout-now"
    case readIndex = "read-index"
    case snapshot, propose, announce, join
}

/// The route of a request, by its path.
public enum Route: Sendable, Equatable {
    case key, list, transaction, watch, leases, lease, keepalive
    case livez, healthz, readyz, status, metrics, openapi, dashboard, token
    case members, member, promote, demote, replace, leader, snapshot, backup
    /// The paths of etcd's API. Its clients call those of `etcdLogin` before they have a token.
    case etcd, etcdLogin, version, health
    case peer(PeerCall)
    /// `OPTIONS *`.
    case server

    /// The route's name in `openapi.yaml` and in metrics. It never contains a key.
    public var name: StaticString {
        switch self {
        case .key: "/kv/{key}"
        case .list: "/kv"
        case .transaction: "/txn"
        case .watch: "/watch"
        case .leases: "/leases"
        case .lease: "/leases/{id}"
        case .keepalive: "/leases/{id}/keepalive"
        case .livez: "/livez"
        case .healthz: "/healthz"
        case .readyz: "/readyz"
        case .status: "/status"
        case .metrics: "/metrics"
        case .openapi: "/openapi.yaml"
        case .dashboard: "/"
        case .token: "/token"
        case .members: "/cluster/members"
        case .member: "/cluster/members/{id}"
        case .promote: "/cluster/members/{id}/promote"
        case .demote: "/cluster/members/{id}/demote"
        case .replace: "/cluster/members/{id}/replace"
        case .leader: "/cluster/leader"
        case .snapshot: "/cluster/snapshot"
        case .backup: "/backup"
        case .etcd, .etcdLogin: "/v3/{call}"
        case .version: "/version"
        case .health: "/health"
        case .peer: "/raft/{call}"
        case .server: "*"
        }
    }

    /// Whether its errors have etcd's form.
    public var isEtcd: Bool {
        switch self {
        case .etcd, .etcdLogin, .version, .health: true
        default: false
        }
    }

    /// The value of the Allow field.
    public var allow: StaticString {
        switch self {
        case .key: "GET, HEAD, PUT, DELETE, OPTIONS"
        case .list, .lease: "GET, HEAD, DELETE, OPTIONS"
        case .leases, .members: "GET, HEAD, POST, OPTIONS"
        case .transaction, .keepalive, .leader, .snapshot, .peer: "POST, OPTIONS"
        case .promote, .demote, .replace, .etcd, .etcdLogin: "POST, OPTIONS"
        case .member: "DELETE, OPTIONS"
        case .watch, .livez, .healthz, .readyz, .status, .metrics, .openapi, .dashboard, .backup,
            .token, .version, .health:
            "GET, HEAD, OPTIONS"
        case .server: "GET, HEAD, PUT, POST, DELETE, OPTIONS"
        }
    }

    /// Whether the route has this method.
    public func takes(_ method: Method) -> Bool {
        switch method {
        case .options: return true
        case .patch, .other: return false
        case .get, .head, .put, .post, .delete: break
        }
        switch self {
        case .key: return method != .post
        case .list, .lease: return method != .post && method != .put
        case .leases, .members: return method != .put && method != .delete
        case .transaction, .keepalive, .promote, .demote, .replace, .leader, .snapshot, .peer, .etcd,
            .etcdLogin:
            return method == .post
        case .member: return method == .delete
        case .watch, .livez, .healthz, .readyz, .status, .metrics, .openapi, .dashboard, .backup, .token,
            .version, .health:
            return method == .get || method == .head
        case .server: return false
        }
    }
}

extension Route {
    /// The route of a path, as it was received; nil if there is none.
    public static func find(_ path: Span<UInt8>) -> Route? {
        // An absolute target without a path asks for the root (RFC 9110 §4.2.3).
        guard path.count > 1 else { return .dashboard }
        if path.begins(with: "/kv/") { return .key }
        if path.begins(with: "/raft/") { return peer(path.extracting(6..<path.count)) }
        if path.count > 2, path[1] == UInt8(ascii: "v"), path[2] &- 0x30 < 10 {
            let call = EtcdCall.find(path)
            return call == .members || call == .authenticate ? .etcdLogin : .etcd
        }
        if path.begins(with: "/cluster/") { return cluster(path.extracting(8..<path.count)) }
        if path.begins(with: "/leases/") { return lease(path.extracting(8..<path.count)) }
        if path.equals("/kv") { return .list }
        if path.equals("/livez") { return .livez }
        if path.equals("/healthz") { return .healthz }
        if path.equals("/readyz") { return .readyz }
        if path.equals("/status") { return .status }
        if path.equals("/metrics") { return .metrics }
        if path.equals("/txn") { return .transaction }
        if path.equals("/watch") { return .watch }
        if path.equals("/leases") { return .leases }
        if path.equals("/backup") { return .backup }
        if path.equals("/version") { return .version }
        if path.equals("/health") { return .health }
        if path.equals("/token") { return .token }
        if path.equals("/openapi.yaml") { return .openapi }
        return nil
    }

    private static func peer(_ call: Span<UInt8>) -> Route? {
        if call.equals("append") { return .peer(.append) }
        if call.equals("heartbeat") { return .peer(.heartbeat) }
        if call.equals("hello") { return .peer(.hello) }
        if call.equals("announce") { return .peer(.announce) }
        if call.equals("join") { return .peer(.join) }
        if call.equals("vote") { return .peer(.vote) }
        if call.equals("pre-vote") { return .peer(.preVote) }
        if call.equals("timeout-now") { return .peer(.timeoutNow) }
        if call.equals("read-index") { return .peer(.readIndex) }
        if call.equals("snapshot") { return .peer(.snapshot) }
        return call.equals("propose") ? .peer(.propose) : nil
    }

    private static func cluster(_ path: Span<UInt8>) -> Route? {
        if path.equals("/leader") { return .leader }
        if path.equals("/snapshot") { return .snapshot }
        if path.equals("/members") { return .members }
        guard path.begins(with: "/members/") else { return nil }
        let rest = path.extracting(9..<path.count)
        let id = rest.prefixWithoutSlash
        if id == 0 { return nil }
        if id == rest.count { return .member }
        let action = rest.extracting(id..<rest.count)
        if action.equals("/replace") { return .replace }
        if action.equals("/promote") { return .promote }
        return action.equals("/demote") ? .demote : nil
    }

    private static func lease(_ rest: Span<UInt8>) -> Route? {
        let id = rest.prefixWithoutSlash
        if id == 0 { return nil }
        if id == rest.count { return .lease }
        return rest.extracting(id..<rest.count).equals("/keepalive") ? .keepalive : nil
    }
}

extension Span<UInt8> {
    /// Whether the bytes are equal to `literal`.
    func equals(_ literal: StaticString) -> Bool {
        count == literal.utf8CodeUnitCount && begins(with: literal)
    }

    /// Whether the bytes begin with `literal`.
    func begins(with literal: StaticString) -> Bool {
        guard count >= literal.utf8CodeUnitCount else { return false }
        for index in 0..<literal.utf8CodeUnitCount {
            guard unsafe self[index] == literal.utf8Start[index] else { return false }
        }
        return true
    }

    /// Whether the bytes are equal to `literal`, ignoring the case of ASCII letters. `literal` must be
    /// lowercase.
    func equalsIgnoringCase(_ literal: StaticString) -> Bool { matches(literal, 0..<count, in: self) }

    /// The number of bytes before the first slash, or of all bytes.
    var prefixWithoutSlash: Int {
        var index = 0
        while index < count, self[index] != UInt8(ascii: "/") { index += 1 }
        return index
    }
}
