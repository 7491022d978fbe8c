// Leases, and their renewal while a task works (http-api.md §4).
internal import NIOCore
internal import NIOHTTP1

/// A lease. Its keys are deleted together when it ends.
///
/// ```swift
/// let lease = try await client.grantLease(ttl: .seconds(30))
/// try await client.put("sessions/a", "10.0.0.7", lease: lease)
/// print("see /leases/\(lease.id)")
/// ```
public struct RastLease: Hashable, Sendable {
    /// The number by which other clients know the lease, as in `/leases/7`.
    public let id: UInt64

    /// Refers to a lease that was granted elsewhere.
    ///
    /// ```swift
    /// try await client.keepAlive(RastLease(id: 7))
    /// ```
    public init(id: UInt64) { self.id = id }
}

private struct LeaseDocument: Decodable { let id: String }

extension RastClient {
    /// Runs `body` with a lease that stays alive, and revokes the lease afterwards.
    ///
    /// If no renewal succeeds for four fifths of `ttl`, `body` is cancelled, and the call throws
    /// ``RastError/leaseLost``. So `body` has a fifth of `ttl` to end before the keys can expire. For a key
    /// that must come back after an outage, use ``register(_:_:ttl:)-(_,RastValue,_)``.
    ///
    /// ```swift
    /// try await client.withLease(ttl: .seconds(10)) { lease in
    ///     try await client.put("imports/7/owner", "worker-a", lease: lease)
    ///     try await client.put("imports/7/progress", "0", lease: lease)
    /// }
    /// ```
    @discardableResult
    public func withLease<Value: Sendable>(
        ttl: Duration, _ body: @escaping @Sendable (RastLease) async throws -> Value
    ) async throws -> Value {
        let requestedAt = CallDeadline.now
        let lease = try await grantLease(ttl: ttl)
        let result: Result<Value, any Error>
        do {
            // After a slow grant, as during an election, too little of the time is certain.
            let renewedAt = .now < requestedAt + ttl / 5 ? requestedAt : try await renew(lease).sentAt
            let value = try await firstResult {
                try await body(lease)
            } orFailure: {
                try await keepRenewing(lease, ttl: ttl, after: renewedAt)
            }
            result = .success(value)
        } catch {
            result = .failure(error)
        }
        await release(lease, ttl: ttl)
        return try result.get()
    }

    /// Creates a lease that ends after `ttl` (1 s to one day) without a keepalive.
    ///
    /// ```swift
    /// let lease = try await client.grantLease(ttl: .seconds(30))
    /// ```
    public func grantLease(ttl: Duration) async throws -> RastLease {
        var call = ClusterCall(.POST, "/leases")
        // A duplicate lease has no keys, and expires.
        call.isRepeatable = true
        call.body = ByteBuffer(bytes: try RastValue.json(["ttl": ttl.parameter]).bytes)
        guard let id = UInt64(try await transport.send(call).decoded(as: LeaseDocument.self).id) else {
            throw RastError.invalidResponse("The lease id is not a number.")
        }
        return RastLease(id: id)
    }

    /// Restarts the time of a lease, or throws ``RastError/leaseLost`` if it has ended.
    ///
    /// ```swift
    /// try await client.keepAlive(lease)
    /// ```
    public func keepAlive(_ lease: RastLease) async throws { _ = try await renew(lease) }

    /// Ends a lease and deletes its keys. It does nothing if the lease has ended.
    ///
    /// ```swift
    /// try await client.revoke(lease)
    /// ```
    public func revoke(_ lease: RastLease) async throws { try await revoke(lease, until: nil) }

    /// Revokes a lease, also in a cancelled task. Returns false if that fails, and the lease has to expire.
    ///
    /// A cancellation usually means that the process is shutting down, and Docker kills it after 10 s.
    /// Services shut down one after another, so each may use only a fifth of the timeout: 2 s by default.
    @discardableResult
    func release(_ lease: RastLease, ttl: Duration) async -> Bool {
        do {
            try await revoke(lease, until: .now + min(ttl, transport.timeout))
            return true
        } catch {
            guard Task.isCancelled else { return false }
            let revocation = Task { try await revoke(lease, until: .now + min(ttl, transport.timeout / 5)) }
            return (try? await revocation.value) != nil
        }
    }

    private func revoke(_ lease: RastLease, until deadline: CallDeadline?) async throws {
        var call = ClusterCall(.DELETE, "/leases/\(lease.id)")
        (call.deadline, call.isRepeatable) = (deadline, true)
        let response = try await transport.send(call)
        guard response.isSuccess || response.problem.code == "lease_not_found" else { throw response.error }
    }

    /// Stores the key of a registration, and returns the revision of that write. Unless it
    /// `replaces`, it returns nil if another client has the key.
    func store(
        _ key: String, _ value: RastValue, ownedBy lease: RastLease, replaces: Bool
    ) async throws -> UInt64? {
        // Each write has a condition, so that a delayed copy cannot overwrite a later client's value.
        var condition = RastPrecondition.absent
        while true {
            var call = try ClusterCall(.PUT, key: key, lease: lease, if: condition)
            try call.attach(value)
            call.isRepeatable = true
            do {
                return try await transport.send(call).decoded(as: WriteDocument.self).revision
            } catch RastError.conditionFailed {
                let entry = try await get(key)
                // An earlier attempt may have succeeded.
                if let entry, entry.lease == lease { return entry.revision }
                guard replaces else { return nil }
                condition = entry.map { .revision($0.revision) } ?? .absent
            }
        }
    }

    /// From the response's `sentAt` on, the lease certainly has its full time.
    func renew(_ lease: RastLease, until deadline: CallDeadline? = nil) async throws -> CallResponse {
        var call = ClusterCall(.POST, "/leases/\(lease.id)/keepalive")
        call.isWrite = false
        call.deadline = deadline ?? .now + transport.timeout
        let response = try await transport.send(call)
        if response.isSuccess { return response }
        throw response.problem.code == "lease_not_found" ? RastError.leaseLost : response.error
    }

    private func keepRenewing(_ lease: RastLease, ttl: Duration, after start: CallDeadline) async throws {
        var (renewedAt, next) = (start, start + ttl / 5)
        while true {
            let deadline = renewedAt + ttl * 0.8
            try await Task.sleep(until: min(next, deadline))
            guard .now < deadline else { throw RastError.leaseLost }
            do {
                renewedAt = try await renew(lease, until: deadline).sentAt
                next = renewedAt + ttl / 5
            } catch let error as RastError where error != .leaseLost {
                // A refused token or certificate may be about to be replaced.
                next = .now + ttl / 20
            }
        }
    }
}

/// Runs `work`, and cancels it if `monitor` fails first.
///
/// The monitor outlasts a cancellation of the caller, because work that cleans up still needs its lease.
func firstResult<Value: Sendable>(
    of work: @escaping @Sendable () async throws -> Value,
    orFailure monitor: @escaping @Sendable () async throws -> Void
) async throws -> Value {
    let monitoring = Task(operation: monitor)
    return try await withThrowingTaskGroup(of: Value.self) { group in
        defer { monitoring.cancel() }
        group.addTask(operation: work)
        group.addTask {
            try await monitoring.value
            throw CancellationError()
        }
        guard let value = try await group.next() else { throw CancellationError() }
        return value
    }
}
