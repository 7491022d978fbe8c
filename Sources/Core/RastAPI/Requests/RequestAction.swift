// The actions that requests ask for, and how a node treats each.
internal import RastHTTP

/// The action that a request asks for.
public enum RequestAction: Sendable, Equatable {
    /// GET or HEAD of one key.
    case read
    /// A put is also the addition to a counter, and the change of an expiry.
    case put, delete
    /// `/txn`: conditions and operations, applied atomically.
    case transaction
    /// DELETE of a range of keys.
    case deleteRange
    /// `/revert` and `/undo`: makes keys what they were.
    case revert
    /// `/undo/check`: whether a change of some keys could be undone.
    case undoCheck
    /// `/import`: stores keys with the revisions of another store.
    case importKeys
    /// `/terraform/{key}`, except for reads: changes a state or its lock.
    case terraform
    /// GET or HEAD of a list of keys.
    case list
    /// `/usage`: the sizes of the folders below a prefix.
    case usage
    /// `/usage/clients`: this node's clients, and the leases of each token.
    case clientUsage
    /// `/quotas`: lists the quotas, or sets or removes one.
    case quotas, changeQuota
    /// `/leases`: lists all leases, or grants a new one.
    case leases, grant
    /// `/leases/{id}`: reads a lease, or revokes it.
    case lease, revoke
    /// `/leases/{id}/keepalive`
    case keepAlive
    /// `/lock/{name}` and `/election/{name}`: acquires a lock, or shows its holder and its waiters.
    case lock, lockState
    /// `/livez` and `/healthz`.
    case live
    case ready
    case status, metrics, openapi, dashboard
    /// `/token`: the name and the rights of the caller's token.
    case token
    /// `/cluster/tokens`: lists the cluster's tokens, or creates, updates or revokes one.
    case tokens, changeTokens
    /// `/cluster/members`
    case members
    /// Adds, promotes, demotes, replaces or removes a member. The route says which.
    case changeMembers
    /// `/cluster/leader`: transfers leadership to another member.
    case transfer
    /// `/cluster/snapshot`: takes a snapshot on this node.
    case snapshot
    /// `/watch`: a stream of events.
    case watch
    /// `/backup`: the whole store as a file.
    case backup
    /// A request of etcd's API. Its body says what it needs.
    case etcd
    /// OPTIONS: the methods of a route.
    case options(Route)
    case peer(PeerCall)
}

extension RequestAction {
    init(_ route: Route, _ method: Method, call: PeerCall) {
        self =
            switch route {
            case .key:
                method == .put || method == .post ? .put : method == .delete ? .delete : .read
            case .livez, .healthz: .live
            case .readyz: .ready
            case .peer: .peer(call)
            case .list: method == .delete ? .deleteRange : .list
            case .transaction: .transaction
            case .revert, .undo: .revert
            case .undoCheck: .undoCheck
            case .importKeys: .importKeys
            case .terraform: method == .get || method == .head ? .read : .terraform
            case .usage: .usage
            case .clientUsage: .clientUsage
            case .quotas: method == .put || method == .delete ? .changeQuota : .quotas
            case .metrics: .metrics
            case .openapi: .openapi
            case .dashboard: .dashboard
            case .token: .token
            case .tokens: method == .post ? .changeTokens : .tokens
            case .namedToken: .changeTokens
            case .members: method == .post ? .changeMembers : .members
            case .member, .promote, .demote, .replace: .changeMembers
            case .leader: .transfer
            case .snapshot: .snapshot
            case .backup: .backup
            case .leases: method == .post ? .grant : .leases
            case .lease: method == .delete ? .revoke : .lease
            case .keepalive: .keepAlive
            case .lock, .election: method == .post ? .lock : .lockState
            case .watch: .watch
            case .etcd, .etcdLogin, .version, .health: .etcd
            case .status, .server: .status
            }
    }

    /// Whether a request that is not `keyed` accepts an idempotency key anyway, and ignores it. Some clients
    /// send one with every request.
    var ignoresIdempotencyKey: Bool {
        switch self {
        case .changeTokens, .importKeys, .terraform, .lock, .etcd, .peer: false
        case .put, .delete, .transaction, .deleteRange, .grant, .revoke, .changeMembers, .revert: false
        case .read, .list, .usage, .tokens, .clientUsage, .leases, .lease, .keepAlive, .backup, .watch,
            .transfer, .quotas, .changeQuota, .lockState, .undoCheck,
            .members, .live, .ready, .status, .metrics, .openapi, .dashboard, .snapshot, .token, .options:
            true
        }
    }

    public var traits: ActionTraits {
        switch self {
        case .put, .delete, .transaction, .deleteRange, .grant, .revoke, .changeMembers, .revert:
            [.forLeader, .held, .timed, .keyed]
        case .read, .list, .usage, .tokens, .quotas, .backup, .undoCheck: [.read, .held, .timed]
        case .clientUsage: [.read, .servedBeyondLimit]
        case .leases, .lease, .keepAlive, .lockState: [.read, .forLeader, .held, .timed]
        case .watch: .read
        case .changeTokens, .changeQuota, .importKeys, .terraform: [.forLeader, .held, .timed]
        case .transfer: [.forLeader, .timed]
        case .lock: [.held, .timed]
        case .members: .timed
        case .etcd: .held
        case .live, .ready, .status, .metrics, .peer, .options(.peer): .servedBeyondLimit
        case .openapi, .dashboard, .snapshot, .token, .options: []
        }
    }
}

public struct ActionTraits: OptionSet, Sendable {
    public let rawValue: UInt8
    @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Its outcome cannot be unknown.
    @inlinable public static var read: Self { Self(rawValue: 1) }
    /// Only the leader executes it.
    @inlinable public static var forLeader: Self { Self(rawValue: 2) }
    /// It waits for a moment while the leader changes.
    @inlinable public static var held: Self { Self(rawValue: 4) }
    /// It is served though there are too many connections.
    @inlinable public static var servedBeyondLimit: Self { Self(rawValue: 8) }
    /// It has the parameters `timeout` and `redirect`.
    @inlinable public static var timed: Self { Self(rawValue: 16) }
    /// It may have an idempotency key. A change of the members ignores it, since it is harmless to repeat.
    @inlinable public static var keyed: Self { Self(rawValue: 32) }
}
