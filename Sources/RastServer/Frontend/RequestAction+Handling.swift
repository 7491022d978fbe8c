// The kinds of requests that a frontend handles differently.
internal import RastAPI

extension RequestAction {
    /// Whether it is served though there are too many connections.
    var isServedBeyondLimit: Bool {
        switch self {
        case .live, .ready, .status, .metrics, .peer, .options(.peer): true
        case .read, .list, .put, .delete, .openapi, .dashboard, .members, .transfer, .changeMembers,
            .snapshot, .backup,
            .watch, .options, .transaction, .deleteRange, .leases, .lease, .grant, .revoke, .keepAlive,
            .token, .etcd:
            false
        }
    }

    /// Whether only the leader executes it.
    var isForLeader: Bool {
        switch self {
        case .put, .delete, .transaction, .deleteRange, .transfer, .changeMembers, .leases, .lease, .grant,
            .revoke,
            .keepAlive:
            true
        case .read, .list, .live, .ready, .status, .metrics, .openapi, .dashboard, .members, .snapshot,
            .backup, .watch, .token, .options, .peer, .etcd:
            false
        }
    }
}
