// Reads, writes and deletions of keys (http-api.md §2).
internal import NIOHTTP1
internal import RastJSON

/// The freshness of a read.
///
/// ```swift
/// let flag = try await client.get("flags/new-ui", consistency: .local(maxStaleness: .seconds(1)))
/// let stock = try await client.get("stock", consistency: .linearizable)
/// ```
public enum RastConsistency: Hashable, Sendable {
    /// The read sees every write that was acknowledged before it.
    case linearizable
    /// The state of one node. Without `maxStaleness` it can have any age, and needs no quorum.
    case local(maxStaleness: Duration? = nil)

    func apply(to call: inout ClusterCall) {
        guard case .local(let maxStaleness) = self else { return }
        call.needsLeader = false
        call.add("consistency", "local")
        call.add("max-staleness", maxStaleness?.parameter)
    }
}

/// The condition of a single write. If it does not hold, the write throws ``RastError/conditionFailed``.
///
/// ```swift
/// let revision = try await client.put("owner", "me", if: .absent)
/// try await client.delete("owner", if: .revision(revision))
/// try await client.put("session/7", "active", ttl: .seconds(30), if: .exists)
/// ```
public enum RastPrecondition: Hashable, Sendable {
    /// The key does not exist.
    case absent
    /// The key exists.
    case exists
    /// The key's last write has this revision. 0 stands for an absent key.
    case revision(UInt64)

    func apply(to call: inout ClusterCall) {
        switch self {
        case .absent, .revision(0): call.headers.add(name: "If-None-Match", value: "*")
        case .exists: call.headers.add(name: "If-Match", value: "*")
        case .revision(let revision): call.headers.add(name: "If-Match", value: "\"\(revision)\"")
        }
    }
}

extension RastClient {
    /// Reads a key. Returns nil if it is absent.
    ///
    /// With `revision`, it reads the past. A revision before the history throws ``RastError/compacted``.
    ///
    /// ```swift
    /// let greeting = try await client.get("greeting")?.value.text
    /// let earlier = try await client.get("greeting", at: 7)
    /// ```
    public func get(
        _ key: String, at revision: UInt64? = nil, consistency: RastConsistency = .linearizable
    ) async throws -> RastEntry? {
        var call = try ClusterCall(.GET, key: key)
        call.add("at", revision)
        consistency.apply(to: &call)
        let response = try await transport.send(call)
        if response.status == 404, response.problem.code == "key_not_found" { return nil }
        return try RastEntry(key: key, response)
    }

    /// Reads a value in JSON. Returns nil if the key is absent.
    ///
    /// ```swift
    /// let limits = try await client.get("limits", as: [String: Int].self)
    /// ```
    public func get<Value: Decodable>(
        _ key: String, as type: Value.Type, at revision: UInt64? = nil,
        consistency: RastConsistency = .linearizable
    ) async throws -> Value? {
        try await get(key, at: revision, consistency: consistency)?.value.decode(type)
    }

    /// Writes a key, and returns its new revision. It expires after `ttl`, or with `lease`, or else never.
    ///
    /// ```swift
    /// try await client.put("session/7", RastValue(bytes: [1, 2, 3]), ttl: .seconds(30))
    /// ```
    @discardableResult
    public func put(
        _ key: String, _ value: RastValue, ttl: Duration? = nil, lease: RastLease? = nil,
        if condition: RastPrecondition? = nil
    ) async throws -> UInt64 {
        var call = try ClusterCall(.PUT, key: key, ttl: ttl, lease: lease, if: condition)
        try call.attach(value)
        return try await transport.send(call).decoded(as: WriteDocument.self).revision
    }

    /// Writes a text, and returns the key's new revision.
    ///
    /// ```swift
    /// try await client.put("greeting", "hello", if: .absent)
    /// ```
    @discardableResult
    public func put(
        _ key: String, _ text: String, ttl: Duration? = nil, lease: RastLease? = nil,
        if condition: RastPrecondition? = nil
    ) async throws -> UInt64 {
        try await put(key, RastValue(stringLiteral: text), ttl: ttl, lease: lease, if: condition)
    }

    /// Writes a value as JSON, and returns the key's new revision.
    ///
    /// ```swift
    /// try await client.put("limits", json: ["retries": 3])
    /// ```
    @discardableResult
    public func put(
        _ key: String, json value: some Encodable, ttl: Duration? = nil, lease: RastLease? = nil,
        if condition: RastPrecondition? = nil
    ) async throws -> UInt64 {
        try await put(key, .json(value), ttl: ttl, lease: lease, if: condition)
    }

    /// Deletes a key, and returns whether it existed.
    ///
    /// ```swift
    /// if try await client.delete("queue/17") { print("this worker got the job") }
    /// ```
    @discardableResult
    public func delete(_ key: String, if condition: RastPrecondition? = nil) async throws -> Bool {
        let call = try ClusterCall(.DELETE, key: key, if: condition)
        return try await transport.send(call).decoded(as: DeletionDocument.self).deleted > 0
    }

    /// Deletes all keys with a prefix at one revision, and returns their number.
    ///
    /// The prefix must end in a separator such as `/`, because `tenants/1` also matches `tenants/10`. The
    /// cluster refuses any other with `partial_prefix`, unless `partial` is true. It also refuses an empty
    /// prefix, and more than 10,000 keys.
    ///
    /// ```swift
    /// let count = try await client.delete(prefix: "session/")
    /// ```
    @discardableResult
    public func delete(prefix: String, partial: Bool = false) async throws -> Int {
        let call = ClusterCall(deleting: prefix, partial: partial)
        return try await transport.send(call).decoded(as: DeletionDocument.self).deleted
    }
}

extension ClusterCall {
    init(deleting prefix: String, partial: Bool) {
        self.init(.DELETE, "/kv")
        add("prefix", prefix)
        if partial { add("partial", "yes") }
    }
}
