// Keeps a key for service discovery, by the rules of `rast register`.
internal import Logging
internal import RastClientCore

extension RastClient {
    /// Keeps a key until the task is cancelled, and then deletes it and returns.
    ///
    /// The key has a lease, so it expires after `ttl` (1 s to one day) if the process dies. The call outlasts
    /// any outage. It stores the key again if that has expired or was deleted, and leaves alone a value that
    /// another client has written later. The client's logger reports these events.
    ///
    /// ```swift
    /// let registration = Task { try await client.register("services/web/a", "10.0.0.7:8080") }
    /// registration.cancel()
    /// try await registration.value
    /// ```
    ///
    /// - Throws: ``RastError``, only at the start: if no node serves the first write, or if the token cannot
    ///   read and write the key.
    public func register(_ key: String, _ value: RastValue, ttl: Duration = .seconds(10)) async throws {
        var registration = LeasedKey(self, key: key, value: value, ttl: ttl)
        let result: Result<Void, any Error>
        do {
            try await registration.begin()
            while true {
                try await Task.sleep(for: ttl / 3)
                await registration.refresh()
            }
        } catch {
            result = error is CancellationError ? .success(()) : .failure(error)
        }
        await registration.end()
        try result.get()
    }

    /// Keeps a key with a text until the task is cancelled, and then deletes it and returns.
    public func register(_ key: String, _ text: String, ttl: Duration = .seconds(10)) async throws {
        try await register(key, RastValue(stringLiteral: text), ttl: ttl)
    }
}

/// Carries out the steps of a `RegistrationPlan`.
private struct LeasedKey {
    private struct LeaseKeysDocument: Decodable { let keys: [String] }

    private let client: RastClient
    private let key: String
    private let value: RastValue
    private let ttl: Duration
    private var plan: RegistrationPlan<RastLease>

    init(_ client: RastClient, key: String, value: RastValue, ttl: Duration) {
        self.client = client
        self.key = key
        self.value = value
        self.ttl = ttl
        plan = RegistrationPlan(key: Array(key.utf8)) { text, isProblem in
            client.logger.log(level: isProblem ? .warning : .notice, "\(text)")
        }
    }

    mutating func begin() async throws {
        // A token that may only write would never see whether the key still exists.
        _ = try await client.get(key)
        try await runRound()
    }

    mutating func refresh() async {
        do {
            try await runRound()
        } catch {
            // The transport logs an outage, once for all tasks.
            if let error = error as? RastError, !error.isOutage { plan.noteFailure(error) }
        }
    }

    mutating func end() async {
        guard let lease = plan.takeLease(), await !client.release(lease, ttl: ttl) else { return }
        plan.noteUndeletedKey()
    }

    private mutating func runRound() async throws {
        var next = plan.firstStep
        while let step = next { next = plan.next(after: try await perform(step)) }
    }

    private func perform(
        _ step: RegistrationPlan<RastLease>.Step
    ) async throws -> RegistrationPlan<RastLease>.Outcome {
        switch step {
        case .grantLease: return .granted(try await client.grantLease(ttl: ttl))
        case .store(let lease, let replaces):
            guard try await client.store(key, value, ownedBy: lease, replaces: replaces) != nil else {
                throw RastError.conditionFailed
            }
            return .stored
        case .renew(let lease): return .renewed(hasKey: try await renew(lease))
        case .read: return .read(isPresent: try await client.get(key) != nil)
        case .revoke(let lease):
            try await client.revoke(lease)
            return .revoked
        }
    }

    /// Returns whether the lease exists and has the key.
    private func renew(_ lease: RastLease) async throws -> Bool {
        // With a short `ttl`, a node that hangs must be left sooner than the client's timeout would do it.
        let deadline = CallDeadline.now + min(ttl, client.transport.timeout)
        do {
            let keys = try await client.renew(lease, until: deadline).decoded(as: LeaseKeysDocument.self).keys
            return keys.contains { $0.utf8.elementsEqual(key.utf8) }
        } catch RastError.leaseLost {
            return false
        }
    }
}
