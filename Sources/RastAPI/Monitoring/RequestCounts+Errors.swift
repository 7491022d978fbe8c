// The errors that metrics report from the start, before any has happened.
internal import RastHTTP

extension RequestCounts.Series {
    /// The series of errors that alerts are about: those of an overloaded cluster, or one without a leader.
    static let expectedErrors: [RequestCounts.Series] = {
        let routes: [Route] = [
            .key, .list, .transaction, .watch, .leases, .lease, .keepalive, .leader, .snapshot, .backup,
        ]
        return routes.flatMap { route in
            [Method.get, .put, .post, .delete].filter(route.takes).flatMap { method in
                let isWrite = method != .get && route != .keepalive && route != .leader
                return [503, 504, 507].filter { $0 != 507 || isWrite }.map {
                    RequestCounts.Series(route: route, method: method, status: $0)
                }
            }
        }
    }()
}
