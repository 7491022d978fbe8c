// Asks each node for its cluster before it gets requests, so that a client never uses two clusters.
internal import NIOHTTP1
internal import RastClientCore
internal import Synchronization

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

extension ClusterTransport {
    /// A connection to a node of the client's cluster. A node can change its cluster only by a restart, so an
    /// open connection needs no further check.
    ///
    /// - Throws: `ClusterAgreement.Objection`, or the failure of the connection.
    func connection(
        to node: NodeRoute, from pool: ConnectionPool, until deadline: CallDeadline
    ) async throws -> NodeConnection {
        let endpoint = node.endpoint
        var isConfirmed: Bool { agreement.withLock { $0.isConfirmed(endpoint) } }
        if endpoints.count > 1, !pool.hasConnection(to: node) || !isConfirmed {
            let start = CallDeadline.now
            try await identify(node, in: pool, until: deadline)
            if !isConfirmed {
                let elapsed = UInt64((CallDeadline.now - start) / .nanoseconds(1))
                let grace = Duration.nanoseconds(ClusterAgreement.graceNanoseconds(after: elapsed))
                try await identify(
                    all: endpoints.filter { $0 != endpoint }, in: pool, until: min(deadline, .now + grace))
                agreement.withLock { $0.settle() }
            }
            if let objection = agreement.withLock({ $0.objection(to: endpoint) }) { throw objection }
        }
        return try await pool.connection(to: node, until: deadline)
    }

    /// Records the report of a node. Its connection stays in the pool.
    private func identify(
        _ node: NodeRoute, in pool: ConnectionPool, until deadline: CallDeadline
    ) async throws {
        let connection = try await pool.connection(to: node, until: deadline)
        let response = try await perform(
            ClusterCall(.GET, "/status"), on: connection, of: pool, patience: attemptTime, until: deadline)
        let report = ClusterAgreement.Report(status: response.status, body: Array(response.body))
        agreement.withLock { $0.record(report, of: node.endpoint) }
    }

    /// Waits for the reports of these nodes until the deadline. Later ones are recorded too.
    private func identify(
        all endpoints: [Endpoint], in pool: ConnectionPool, until deadline: CallDeadline
    ) async throws {
        let (ends, continuation) = AsyncStream<Void>.makeStream()
        for endpoint in endpoints {
            Task {
                try? await identify(route(to: endpoint), in: pool, until: .now + attemptTime)
                continuation.yield()
            }
        }
        let timer = Task {
            try? await Task.sleep(until: deadline)
            continuation.finish()
        }
        for await _ in ends.prefix(endpoints.count) {}
        timer.cancel()
        try Task.checkCancellation()
    }
}
