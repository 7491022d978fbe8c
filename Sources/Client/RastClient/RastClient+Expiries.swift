// Writes that change only the value of a key, or only its expiry (http-api.md §2).
internal import NIOHTTP1

extension RastClient {
    /// Writes a key, which keeps its TTL or lease, and returns its new revision.
    ///
    /// The cluster refuses an absent key with `key_not_found`, so an expired key cannot return as a permanent
    /// one. With `if: .absent`, the call creates a key without an expiry.
    ///
    /// ```swift
    /// try await client.putKeepingTTL("session/7", "cart=3")
    /// ```
    @discardableResult
    public func putKeepingTTL(
        _ key: String, _ value: RastValue, if condition: RastPrecondition? = nil
    ) async throws -> UInt64 {
        var call = try ClusterCall(.PUT, key: key, if: condition)
        call.add("ttl", "keep")
        try call.attach(value)
        return try await revision(after: call)
    }

    /// Writes a text to a key, which keeps its TTL or lease, and returns its new revision.
    @discardableResult
    public func putKeepingTTL(
        _ key: String, _ text: String, if condition: RastPrecondition? = nil
    ) async throws -> UInt64 {
        try await putKeepingTTL(key, RastValue(stringLiteral: text), if: condition)
    }

    /// Gives a key a new TTL, and returns its new revision. The key keeps its value.
    ///
    /// This is an ordinary write, with an event. The cluster refuses an absent key with `key_not_found`.
    ///
    /// ```swift
    /// try await client.expire("session/7", after: .seconds(1_800))
    /// ```
    @discardableResult
    public func expire(
        _ key: String, after ttl: Duration, if condition: RastPrecondition? = nil
    ) async throws -> UInt64 {
        try await revision(after: ClusterCall(.POST, key: key, ttl: ttl, if: condition))
    }

    /// Lets a key end with a lease. Otherwise it works as ``expire(_:after:if:)`` does.
    @discardableResult
    public func expire(
        _ key: String, with lease: RastLease, if condition: RastPrecondition? = nil
    ) async throws -> UInt64 {
        try await revision(after: ClusterCall(.POST, key: key, lease: lease, if: condition))
    }

    /// Removes the TTL or lease of a key. Otherwise it works as ``expire(_:after:if:)`` does.
    @discardableResult
    public func persist(_ key: String, if condition: RastPrecondition? = nil) async throws -> UInt64 {
        var call = try ClusterCall(.POST, key: key, if: condition)
        call.add("ttl", "none")
        return try await revision(after: call)
    }

    private func revision(after call: ClusterCall) async throws -> UInt64 {
        try await transport.send(call).decoded(as: WriteDocument.self).revision
    }
}

extension RastOperation {
    /// Writes a key, which keeps its TTL or lease. An absent key fails the transaction with `key_not_found`.
    public static func putKeepingTTL(_ key: String, _ value: RastValue) -> RastOperation {
        .put(key, value.marked(as: .keepingExpiry))
    }

    /// Gives a key a new TTL, and keeps its value. An absent key fails the transaction with `key_not_found`.
    ///
    /// Its result is ``RastOperationResult/put(revision:)``.
    ///
    /// ```swift
    /// try await client.transaction(then: [.expire("session/7", after: .seconds(1_800)), .persist("cart/7")])
    /// ```
    public static func expire(_ key: String, after ttl: Duration) -> RastOperation {
        .put(key, .stored, ttl: ttl)
    }

    /// Lets a key end with a lease. Otherwise it works as ``expire(_:after:)`` does.
    public static func expire(_ key: String, with lease: RastLease) -> RastOperation {
        .put(key, .stored, lease: lease)
    }

    /// Removes the TTL or lease of a key. Otherwise it works as ``expire(_:after:)`` does.
    public static func persist(_ key: String) -> RastOperation { .put(key, .stored) }
}
