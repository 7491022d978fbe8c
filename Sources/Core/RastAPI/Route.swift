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

/// The route of a request, by its path. The order of the cases is that of the metrics.
public enum Route: UInt8, CaseIterable, Sendable {
    case key, list, transaction, watch, leases, lease, keepalive
    case livez, healthz, readyz, status, metrics, openapi, dashboard
    case members, member, promote, demote, leader, snapshot, backup, peer
    /// `OPTIONS *`.
    case server
    case token, replace
    /// The paths of etcd's API. Its clients call those of `etcdLogin` before they have a token.
    case etcd, etcdLogin, version, health
    case tokens, namedToken, revert, importKeys, terraform, undo, usage, clientUsage, quotas
    case lock, election, undoCheck

    private enum PathPattern {
        case exact(StaticString)
        /// The rest of the path is one parameter, which may be empty or contain slashes.
        case prefix(StaticString, _ parameter: StaticString)
        /// One segment that is not empty, between two fixed parts.
        case id(StaticString, StaticString)
        /// Only a name: other code recognises the route.
        case special(StaticString)
    }

    /// The methods that a route has besides OPTIONS. `get` includes HEAD.
    private enum MethodSet {
        case get, post, delete, getDelete, getPost, getPutDelete, patchDelete, locking, all
    }

    /// One row for each route.
    @inline(__always)
    private var definition: (path: PathPattern, methods: MethodSet) {
        switch self {
        case .key: (.prefix("/kv/", "key"), .getPutDelete)
        case .list: (.exact("/kv"), .getDelete)
        case .transaction: (.exact("/txn"), .post)
        case .watch: (.exact("/watch"), .get)
        case .leases: (.exact("/leases"), .getPost)
        case .lease: (.id("/leases/", ""), .getDelete)
        case .keepalive: (.id("/leases/", "/keepalive"), .post)
        case .livez: (.exact("/livez"), .get)
        case .healthz: (.exact("/healthz"), .get)
        case .readyz: (.exact("/readyz"), .get)
        case .status: (.exact("/status"), .get)
        case .metrics: (.exact("/metrics"), .get)
        case .openapi: (.exact("/openapi.yaml"), .get)
        case .dashboard: (.exact("/"), .get)
        case .members: (.exact("/cluster/members"), .getPost)
        case .member: (.id("/cluster/members/", ""), .delete)
        case .promote: (.id("/cluster/members/", "/promote"), .post)
        case .demote: (.id("/cluster/members/", "/demote"), .post)
        case .leader: (.exact("/cluster/leader"), .post)
        case .snapshot: (.exact("/cluster/snapshot"), .post)
        case .backup: (.exact("/backup"), .get)
        case .peer: (.prefix("/raft/", "call"), .post)
        case .server: (.special("*"), .all)
        case .token: (.exact("/token"), .get)
        case .replace: (.id("/cluster/members/", "/replace"), .post)
        case .etcd, .etcdLogin: (.special("/v3/{call}"), .post)
        case .version: (.exact("/version"), .get)
        case .health: (.exact("/health"), .get)
        case .tokens: (.exact("/cluster/tokens"), .getPost)
        case .namedToken: (.prefix("/cluster/tokens/", "name"), .patchDelete)
        case .revert: (.exact("/revert"), .post)
        case .importKeys: (.exact("/import"), .post)
        case .terraform: (.prefix("/terraform/", "key"), .locking)
        case .undo: (.exact("/undo"), .post)
        case .undoCheck: (.exact("/undo/check"), .post)
        case .usage: (.exact("/usage"), .get)
        case .clientUsage: (.exact("/usage/clients"), .get)
        case .quotas: (.exact("/quotas"), .getPutDelete)
        case .lock: (.prefix("/lock/", "name"), .getPost)
        case .election: (.prefix("/election/", "name"), .getPost)
        }
    }

    /// The route's name in `openapi.yaml` and in metrics. It never contains a key.
    public var name: String {
        switch definition.path {
        case .exact(let name), .special(let name): "\(name)"
        case .prefix(let start, let parameter): "\(start){\(parameter)}"
        case .id(let start, let end): "\(start){id}\(end)"
        }
    }

    /// The index of the route's name in metrics, from 1.
    var number: Int { Int((self == .etcdLogin ? .etcd : self).rawValue) + 1 }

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
        var call = PeerCall.hello
        return find(path, call: &call)
    }

    /// The same. For ``peer``, it also sets `call`.
    static func find(_ path: Span<UInt8>, call: inout PeerCall) -> Route? {
        // An absolute target without a path asks for the root (RFC 9110 §4.2.3).
        guard path.count > 1 else { return .dashboard }
        // The frequent routes skip the lookup: the compiler turns their rows into constants.
        if Route.key.matches(path) { return .key }
        if Route.peer.matches(path) {
            guard let named = PeerCall.named(path.extracting(droppingFirst: 6)) else { return nil }
            call = named
            return .peer
        }
        if path.count > 2, path[1] == UInt8(ascii: "v"), path[2] &- 0x30 < 10 {
            return EtcdCall.find(path)?.route ?? .etcd
        }
        if Route.list.matches(path) { return .list }
        if Route.transaction.matches(path) { return .transaction }
        if Route.watch.matches(path) { return .watch }
        if Route.leases.matches(path) { return .leases }
        if Route.keepalive.matches(path) { return .keepalive }
        return lookUp(path)
    }

    /// The routes by the byte after their first slash.
    private static let byInitial: [[Route]] = allCases.reduce(into: Array(repeating: [], count: 256)) {
        $0[Int($1.name.utf8.dropFirst().first ?? 0)].append($1)
    }

    @inline(never)
    private static func lookUp(_ path: Span<UInt8>) -> Route? {
        for route in byInitial[Int(path[1])] where route.matches(path) { return route }
        return Probe.route(ofCheckAt: path)
    }

    @inline(__always)
    private func matches(_ path: Span<UInt8>) -> Bool {
        switch definition.path {
        case .exact(let whole): return path.equals(whole)
        case .prefix(let start, _): return path.begins(with: start)
        case .id(let start, let end):
            let (first, last) = (start.utf8CodeUnitCount, path.count - end.utf8CodeUnitCount)
            guard first < last, path.begins(with: start), path.extracting(last..<path.count).equals(end)
            else { return false }
            return path.extracting(first..<path.count).prefixWithoutSlash == last - first
        case .special: return false
        }
    }
}

extension PeerCall {
    @inline(__always)
    fileprivate static func named(_ call: Span<UInt8>) -> PeerCall? {
        if call.equals("append") { return .append }
        if call.equals("heartbeat") { return .heartbeat }
        if call.equals("hello") { return .hello }
        if call.equals("announce") { return .announce }
        if call.equals("join") { return .join }
        if call.equals("vote") { return .vote }
        if call.equals("pre-vote") { return .preVote }
        if call.equals("timeout-now") { return .timeoutNow }
        if call.equals("read-index") { return .readIndex }
        if call.equals("snapshot") { return .snapshot }
        return call.equals("propose") ? .propose : nil
    }
}

extension Span<UInt8> {
    /// The number of bytes before the first slash, or of all bytes.
    var prefixWithoutSlash: Int { firstOffset(of: UInt8(ascii: "/")) }
}
