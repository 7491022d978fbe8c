// Acquires a lock through a node with a lease of the client, and watches it while it is held.
internal import NIOHTTP1
internal import RastClientCore
internal import Synchronization

/// One contender for a lock or an election. The node keeps the queue, in which the lease has its place.
struct LockContender {
    private let client: RastClient
    private let keys: LockKeys
    private var key: String { keys.key }
    private let value: RastValue

    /// Longer waits have no timer, which could overflow.
    private static let waitMax = Duration.seconds(1 << 30)
    /// The length of one request's wait. Only after it can the client tell that its node hangs.
    private static let pollTime = Duration.seconds(2)
    /// A place ends 10 s after its last request, so the client must leave a silent node well before that.
    private static let patienceMax = Duration.seconds(2)

    init(_ client: RastClient, kind: String, name: String, value: RastValue) throws {
        if let refusal = LockKeys.refusal(kind: kind, name: name) { throw RastError.invalidArgument(refusal) }
        self.client = client
        self.value = value
        keys = LockKeys(kind: kind, name: name)
    }

    func hold<Value: Sendable>(
        ttl: Duration, wait: Duration?, _ body: @escaping @Sendable (RastLock) async throws -> Value
    ) async throws -> Value {
        // The body's errors pass unchanged: its `leaseLost` is about another lease.
        try await whileHeld(ttl: ttl, wait: wait) { lock -> Result<Value, any Error> in
            do { return .success(try await body(lock)) } catch { return .failure(error) }
        }.get()
    }

    private func whileHeld<Value: Sendable>(
        ttl: Duration, wait: Duration?, _ body: @escaping @Sendable (RastLock) async -> Value
    ) async throws -> Value {
        let deadline = wait.flatMap { $0 < Self.waitMax ? CallDeadline.now + max($0, .zero) : nil }
        let hasQueued = Atomic(false)
        let hasBegun = Atomic(false)
        while true {
            do {
                return try await client.withLease(ttl: ttl) { lease in
                    hasQueued.store(true, ordering: .sequentiallyConsistent)
                    let lock = try await acquire(with: lease, until: deadline)
                    try Task.checkCancellation()
                    hasBegun.store(true, ordering: .sequentiallyConsistent)
                    return try await firstResult {
                        await body(lock)
                    } orFailure: {
                        try await monitor(lock, pause: ttl / 20)
                    }
                }
            } catch RastError.leaseLost {
                if hasBegun.load(ordering: .sequentiallyConsistent) { throw RastError.lockLost }
                // A client that was only waiting joins the queue again, if it has time left.
                if let deadline, deadline <= .now { throw RastError.leaseLost }
            } catch let error as RastError where error.isOutage {
                // A standby must outlast an outage. A client gives up only at its start.
                guard hasQueued.load(ordering: .sequentiallyConsistent) else { throw error }
                try await pause(after: error, until: deadline)
            }
        }
    }

    /// Every request has the same lease, so it keeps the place in the queue, or finds the lock acquired.
    private func acquire(with lease: RastLease, until deadline: CallDeadline?) async throws -> RastLock {
        var call = ClusterCall(.POST, String(decoding: keys.path, as: UTF8.self))
        call.add("lease", lease.id)
        try call.attach(value)
        // An earlier attempt leaves no doubt about a refusal: revoking the lease undoes whatever it did.
        call.isWrite = false
        call.patienceMax = Self.patienceMax
        while true {
            let pollEnd = CallDeadline.now + Self.pollTime
            call.waitsUntil = min(pollEnd, deadline ?? pollEnd)
            do {
                let revision = try await client.transport.send(call).decoded(as: WriteDocument.self).revision
                return RastLock(key: key, fencingToken: revision, lease: lease)
            } catch RastError.refused(_, "lease_not_found", _) {
                throw RastError.leaseLost
            } catch RastError.refused(_, "lock_held", _) {
                if let deadline, deadline <= .now { throw RastError.lockHeld }
            } catch let error as RastError where error.isOutage {
                try await pause(after: error, until: deadline)
            }
        }
    }

    /// Throws the error of an outage if no time is left for another attempt.
    private func pause(after error: RastError, until deadline: CallDeadline?) async throws {
        if let deadline, deadline <= .now { throw error }
        try await Task.sleep(for: .milliseconds(Int.random(in: 100...300)))
    }

    /// Throws when the key is deleted or replaced. While the watch is refused, the lease alone decides.
    private func monitor(_ lock: RastLock, pause: Duration) async throws {
        while true {
            let isLost = try? await client.states(of: key).contains {
                $0?.createdRevision != lock.fencingToken || $0?.lease != lock.lease
            }
            if isLost == true { throw RastError.lockLost }
            try await Task.sleep(for: pause)
        }
    }
}
