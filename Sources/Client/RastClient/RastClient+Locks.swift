// Locks and elections, with fencing tokens.

/// A lock or a leadership that this client holds.
///
/// A paused process does not notice that it has lost its lock. So guard writes to rast with ``isHeld``, and
/// pass ``fencingToken`` to other resources.
///
/// ```swift
/// try await client.withLock("migration") { lock in
///     try await client.put("status", "working under \(lock.key)", lease: lock.lease)
///     try await client.transaction(if: [lock.isHeld], then: [.put("report", "by \(lock.fencingToken)")])
/// }
/// ```
public struct RastLock: Hashable, Sendable {
    /// The key that exists while the lock is held, such as `lock/migration`.
    public let key: String
    /// A number that grows with each holder. A resource that has seen `12` must refuse `9`.
    public let fencingToken: UInt64
    /// The lease of the key. Keys that are written with `lease: lock.lease` end with the lock.
    public let lease: RastLease
    /// Holds until the lock ends, as in `transaction(if: [lock.isHeld], then: …)`.
    public var isHeld: RastCondition { .createdRevision(key, .equal, fencingToken) }
}

extension RastClient {
    /// Waits for a lock, runs `body`, and releases the lock. It excludes `rast lock NAME` too.
    ///
    /// The lock's key is `lock/NAME`. A name that starts with `lock/` or `election/` is an invalid argument.
    ///
    /// Clients get the lock in order of arrival. It is not reentrant. After `wait`, the call throws
    /// ``RastError/lockHeld``. If the lock is lost, `body` is cancelled, and the call throws
    /// ``RastError/lockLost``. The lock of a crashed client ends after `ttl`.
    ///
    /// Each caller runs `body` in its turn. For a job that only one of several replicas may run, write a key
    /// for its period with `if: .absent`.
    ///
    /// ```swift
    /// try await client.withLock("deploy", wait: .zero) { lock in print(lock.fencingToken) }
    /// ```
    @discardableResult
    public func withLock<Value: Sendable>(
        _ name: String, ttl: Duration = .seconds(10), wait: Duration? = nil,
        _ body: @escaping @Sendable (RastLock) async throws -> Value
    ) async throws -> Value {
        try await LockContender(self, kind: "lock", name: name, value: "").hold(ttl: ttl, wait: wait, body)
    }

    /// Waits until this client leads, runs `body`, and resigns. It ends as ``withLock(_:ttl:wait:_:)`` does.
    ///
    /// Meanwhile, the key `election/NAME` has `value`.
    ///
    /// ```swift
    /// try await client.withLeadership(of: "reports", value: "http://10.0.0.7") { leadership in
    ///     print("leading with token \(leadership.fencingToken)")
    /// }
    /// ```
    @discardableResult
    public func withLeadership<Value: Sendable>(
        of name: String, value: RastValue, ttl: Duration = .seconds(10),
        _ body: @escaping @Sendable (RastLock) async throws -> Value
    ) async throws -> Value {
        try await LockContender(self, kind: "election", name: name, value: value)
            .hold(ttl: ttl, wait: nil, body)
    }

    /// The entry of an election's leader, or nil. Its `createdRevision` is the leader's fencing token.
    ///
    /// ```swift
    /// let address = try await client.leader(of: "reports")?.value.text
    /// ```
    public func leader(of name: String) async throws -> RastEntry? { try await get("election/\(name)") }

    /// The current leader of an election and each later one, with nil while there is none.
    ///
    /// ```swift
    /// for try await leader in try await client.leaders(of: "reports") { print(leader?.value.text ?? "-") }
    /// ```
    public func leaders(of name: String) async throws -> some AsyncSequence<RastEntry?, any Error> & Sendable
    {
        try await states(of: "election/\(name)")
    }

    /// The current entry of a key, and the entry after each change.
    func states(of key: String) async throws -> AsyncMapSequence<RastWatch, RastEntry?> {
        try await watch(key: key, from: .snapshot).map { event in
            switch event {
            case .snapshot(let entries, _): entries.first
            case .put(let entry): entry
            case .delete, .expire: nil
            }
        }
    }
}
