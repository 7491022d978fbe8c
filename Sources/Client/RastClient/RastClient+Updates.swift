// Writes that return a value: counters, and replaced or deleted entries (http-api.md §2).
internal import NIOHTTP1

struct CounterDocument: Decodable { let value: Int64 }

private struct PreviousDocument<Previous: Decodable>: Decodable {
    let revision: UInt64
    let previous: Previous?
}

extension RastClient {
    /// Adds to a counter, and returns the sum. An absent key counts as 0.
    ///
    /// A new counter gets `ttl` or `lease`. An existing one keeps its expiry, and gets `ttl` if it has none.
    ///
    /// The value is in decimal digits. The cluster refuses others with `not_a_number`, and sums beyond 64
    /// bits with `counter_overflow`.
    ///
    /// ```swift
    /// let isAllowed = try await client.add(1, to: "requests/alice", ttl: .seconds(60)) <= 100
    /// ```
    @discardableResult
    public func add(
        _ amount: Int64, to key: String, ttl: Duration? = nil, lease: RastLease? = nil,
        if condition: RastPrecondition? = nil
    ) async throws -> Int64 {
        var call = try ClusterCall(.POST, key: key, ttl: ttl, lease: lease, if: condition)
        call.add("add", amount)
        return try await transport.send(call).decoded(as: CounterDocument.self).value
    }

    /// Writes a key, and returns its new revision and the replaced entry, which is nil for a new key.
    ///
    /// ```swift
    /// let oldRelease = try await client.swap("release", "v2").previous?.value.text
    /// ```
    public func swap(
        _ key: String, _ value: RastValue, ttl: Duration? = nil, lease: RastLease? = nil,
        if condition: RastPrecondition? = nil
    ) async throws -> (revision: UInt64, previous: RastEntry?) {
        var call = try ClusterCall(.PUT, key: key, ttl: ttl, lease: lease, if: condition)
        try call.attach(value)
        let document = try await send(call, previous: EntryDocument.self)
        return (document.revision, try document.previous.map(RastEntry.init))
    }

    /// Deletes a key, and returns its entry, or nil if it was absent.
    ///
    /// ```swift
    /// if let job = try await client.take("queue/17") { print("this worker got", job.value.text) }
    /// ```
    public func take(_ key: String, if condition: RastPrecondition? = nil) async throws -> RastEntry? {
        let call = try ClusterCall(.DELETE, key: key, if: condition)
        return try await send(call, previous: EntryDocument.self).previous.map(RastEntry.init)
    }

    /// Deletes all keys with a prefix as ``delete(prefix:partial:)`` does, and returns their entries.
    ///
    /// ```swift
    /// for letter in try await client.take(prefix: "inbox/alice/") { print(letter.value.text) }
    /// ```
    public func take(prefix: String, partial: Bool = false) async throws -> [RastEntry] {
        let call = ClusterCall(deleting: prefix, partial: partial)
        return try await send(call, previous: [EntryDocument].self).previous?.map(RastEntry.init) ?? []
    }

    private func send<Previous>(
        _ call: ClusterCall, previous: Previous.Type
    ) async throws -> PreviousDocument<Previous> {
        var call = call
        call.add("previous", true)
        return try await transport.send(call).decoded(as: PreviousDocument<Previous>.self)
    }
}
