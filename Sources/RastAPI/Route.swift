// The routes of the API, with their paths and methods, as in openapi.yaml.
public import RastHTTP

/// The requests between peers. The raw value is the last part of the path (http-api.md §9).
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
    case key, list, transaction, watch, leases, lease, keepalive, revert, undo, importKeys, terraform
    case livez, healthz, readyz, status, metrics, openapi, dashboard, token
    case members, member, promote, demote, replace, leader, snapshot, backup, tokens, namedToken
    case usage, clientUsage, quotas
    /// The paths of etcd's API. Its clients call those of `etcdLogin` before they have a token.
    case etcd, etcdLogin, version, health
    case peer(PeerCall)
    /// `OPTIONS *`.
    case server

    /// The methods that a route has besides OPTIONS. `get` includes HEAD.
    private enum MethodSet {
        case get, post, delete, getDelete, getPost, getPutDelete, patchDelete, locking, all
    }

    /// One row for each route. The number orders the metrics; 0 is for requests without a route.
    @inline(__always)
    private var definition: (name: StaticString, methods: MethodSet, number: Int) {
        switch self {
        case .key: ("/kv/{key}", .getPutDelete, 1)
        case .list: ("/kv", .getDelete, 2)
        case .transaction: ("/txn", .post, 3)
        case .watch: ("/watch", .get, 4)
        case .leases: ("/leases", .getPost, 5)
        case .lease: ("/leases/{id}", .getDelete, 6)
        case .keepalive: ("/leases/{id}/keepalive", .post, 7)
        case .livez: ("/livez", .get, 8)
        case .healthz: ("/healthz", .get, 9)
        case .readyz: ("/readyz", .get, 10)
        case .status: ("/status", .get, 11)
        case .metrics: ("/metrics", .get, 12)
        case .openapi: ("/openapi.yaml", .get, 13)
        case .dashboard: ("/", .get, 14)
        case .members: ("/cluster/members", .getPost, 15)
        case .member: ("/cluster/members/{id}", .delete, 16)
        case .promote: ("/cluster/members/{id}/promote", .post, 17)
        case .demote: ("/cluster/members/{id}/demote", .post, 18)
        case .leader: ("/cluster/leader", .post, 19)
        case .snapshot: ("/cluster/snapshot", .post, 20)
        case .backup: ("/backup", .get, 21)
        case .peer: ("/raft/{call}", .post, 22)
        case .server: ("*", .all, 23)
        case .token: ("/token", .get, 24)
        case .replace: ("/cluster/members/{id}/replace", .post, 25)
        case .etcd, .etcdLogin: ("/v3/{call}", .post, 26)
        case .version: ("/version", .get, 27)
        case .health: ("/health", .get, 28)
        case .tokens: ("/cluster/tokens", .getPost, 29)
        case .namedToken: ("/cluster/tokens/{name}", .patchDelete, 30)
        case .revert: ("/revert", .post, 31)
        case .importKeys: ("/import", .post, 32)
        case .terraform: ("/terraform/{key}", .locking, 33)
        case .undo: ("/undo", .post, 34)
        case .usage: ("/usage", .get, 35)
        case .clientUsage: ("/usage/clients", .get, 36)
        case .quotas: ("/quotas", .getPutDelete, 37)
        }
    }

    /// The route's name in `openapi.yaml` and in metrics. It never contains a key.
    public var name: StaticString { definition.name }
    var number: Int { definition.number }
    /// Above the numbers of all routes.
    static let numberLimit = 38

    /// Whether its errors have etcd's form.
    public var isEtcd: Bool {
        switch self {
        case .etcd, .etcdLogin, .version, .health: true
        default: false
        }
    }

    /// The value of the Allow field.
    public var allow: StaticString {
        switch definition.methods {
        case .get: "GET, HEAD, OPTIONS"
        case .post: "POST, OPTIONS"
        case .delete: "DELETE, OPTIONS"
        case .getDelete: "GET, HEAD, DELETE, OPTIONS"
        case .getPost: "GET, HEAD, POST, OPTIONS"
        case .getPutDelete: "GET, HEAD, PUT, DELETE, OPTIONS"
        case .patchDelete: "PATCH, DELETE, OPTIONS"
        case .locking: "GET, HEAD, PUT, POST, DELETE, LOCK, UNLOCK, OPTIONS"
        case .all: "GET, HEAD, PUT, POST, DELETE, OPTIONS"
        }
    }

    /// Whether the route has this method. `OPTIONS *` names all methods, but takes no other.
    public func takes(_ method: Method) -> Bool {
        switch (method, definition.methods) {
        case (.options, _), (.put, .getPutDelete), (.post, .post), (.post, .getPost): true
        case (.delete, .delete), (.delete, .getDelete), (.delete, .getPutDelete): true
        case (.put, .locking), (.post, .locking), (.delete, .locking): true
        case (.patch, .patchDelete), (.delete, .patchDelete): true
        case (.lock, .locking), (.unlock, .locking): true
        case (.get, let set), (.head, let set):
            set != .post && set != .delete && set != .patchDelete && set != .all
        default: false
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
            return EtcdCall.find(path)?.route ?? .etcd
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
        if path.begins(with: "/terraform/") { return .terraform }
        if path.equals("/revert") { return .revert }
        if path.equals("/undo") { return .undo }
        if path.equals("/import") { return .importKeys }
        if path.equals("/usage") { return .usage }
        if path.equals("/usage/clients") { return .clientUsage }
        if path.equals("/quotas") { return .quotas }
        if path.equals("/backup") { return .backup }
        if path.equals("/version") { return .version }
        if path.equals("/health") { return .health }
        if path.equals("/token") { return .token }
        if path.equals("/openapi.yaml") { return .openapi }
        return Probe.route(ofCheckAt: path)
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
        if path.equals("/tokens") { return .tokens }
        if path.begins(with: "/tokens/") { return .namedToken }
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
    /// The number of bytes before the first slash, or of all bytes.
    var prefixWithoutSlash: Int { firstOffset(of: UInt8(ascii: "/")) }
}
