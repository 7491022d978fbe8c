// Keeps a long-running command informed of the members, so that it outlasts the nodes that it was given.
internal import RastBlockingClient
internal import RastNetwork

struct MemberRefresh {
    private var dueAt: UInt64 = 0

    private static let interval: UInt64 = 15_000_000_000

    /// A node that hangs delays the next keepalive of this lease only briefly.
    mutating func runIfDue(_ client: inout ClusterClient, beside term: LeaseTerm) {
        guard bootNanoseconds() >= dueAt else { return }
        dueAt = bootNanoseconds() + Self.interval
        let usual = exchange(&client.timeoutNanoseconds, with: min(term.ttl / 12, 1_000_000_000))
        _ = try? client.learnMembers()
        client.timeoutNanoseconds = usual
    }
}
