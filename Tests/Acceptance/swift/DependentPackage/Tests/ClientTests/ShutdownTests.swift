// Graceful shutdowns of services that are written as the guide recommends.
import RastClient
import ServiceLifecycle
import Testing

private struct BackgroundWork: Service {
    let work: @Sendable () async throws -> Void

    func run() async throws {
        do {
            try await cancelWhenGracefulShutdown(work)
        } catch is CancellationError {
            return
        }
    }
}

@Suite("Shutdown", .timeLimit(.minutes(5)))
struct ShutdownTests {
    @Test("during an outage, a registration, a lock holder and a standby stop well before the timeout")
    func outage() async throws {
        try await RestartingNode.with(host: "127.0.0.39") { node in
            let client = try client(of: node.url, timeout: failoverTimeout)
            let registration = BackgroundWork { try await client.register("a", "", ttl: lastingTTL) }
            let worker = BackgroundWork {
                try await client.withLock("job", ttl: lastingTTL) { _ in try await untilCancelled() }
            }
            // One group would stop its services in sequence, and triple the duration of the test.
            let groups = [registration, worker, worker].map {
                ServiceGroup(services: [$0], logger: logger(recording: Recorded()))
            }
            let runs = groups.map { group in Task { try await group.run() } }
            defer { for run in runs { run.cancel() } }
            // The registered key, the lock, and the standby's place in its queue.
            try await eventually { try await client.count() == 3 }
            try await node.stop()
            let start = ContinuousClock.now
            for group in groups { await group.triggerGracefulShutdown() }
            for run in runs { try await run.value }
            let elapsed = ContinuousClock.now - start
            #expect(elapsed < failoverTimeout * 0.75)
        }
    }
}
