// Watches as asynchronous sequences (http-api.md §3).

/// An element of a watch. The changes of one transaction have the same revision, but come one by one. For
/// settings, use ``RastClient/follow(prefix:)``, which never shows a part of a transaction.
///
/// ```swift
/// for try await event in try await client.watch(prefix: "jobs/", from: .snapshot) {
///     switch event {
///     case .snapshot(let entries, _): print(entries.count, "jobs are waiting")
///     case .put(let entry): print("new:", entry.key)
///     case .delete(let key, _), .expire(let key, _): print("gone:", key)
///     }
/// }
/// ```
public enum RastEvent: Hashable, Sendable {
    /// All watched keys at one revision. They replace everything that came before.
    case snapshot([RastEntry], revision: UInt64)
    /// A key was written.
    case put(RastEntry)
    /// A key was deleted.
    case delete(key: String, revision: UInt64)
    /// A key's TTL or lease has expired.
    case expire(key: String, revision: UInt64)
}

/// The beginning of a watch.
///
/// ```swift
/// let revision = try await client.put("job", "queued")
/// let changes = try await client.watch(key: "job", from: .after(revision: revision))
/// let newJobs = try await client.watch(prefix: "jobs/", from: .now)
/// let allJobs = try await client.watch(prefix: "jobs/", from: .snapshot)
/// ```
public enum RastWatchStart: Hashable, Sendable {
    /// The changes after the call of `watch`, however late the iteration begins.
    case now
    /// The changes after this revision. A consumer that may have stopped amid the events of a transaction
    /// continues after the revision before it.
    case after(revision: UInt64)
    /// The current keys, and then their changes. If events are no longer in the history, another snapshot
    /// comes instead of ``RastError/compacted``.
    case snapshot
}

/// The changes of some keys, in order. No event is lost or repeated when the watch moves to another node.
///
/// It waits for an unreachable cluster without a limit, and the client logs the outage. Leaving the loop
/// closes its connection, and a cancelled task throws `CancellationError`.
///
/// ```swift
/// let watch = try await client.watch(prefix: "jobs/")
/// for try await case .put(let job) in watch { print(job.key) }
/// ```
public struct RastWatch: AsyncSequence, Sendable {
    let transport: ClusterTransport
    var call: ClusterCall
    /// Nil begins with a snapshot.
    let revision: UInt64?
    /// Whether the cluster is known to have reached the revision.
    var isReached = false

    /// Reads the events of a watch over one connection at a time.
    public struct AsyncIterator: AsyncIteratorProtocol {
        var changes: DetailedWatch<RastEvent>.AsyncIterator

        /// Waits for the next event. It returns nil only after it has thrown.
        public nonisolated(nonsending) mutating func next() async throws -> RastEvent? {
            try await changes.next()
        }
    }

    /// Each iterator begins at the start of the watch.
    public func makeAsyncIterator() -> AsyncIterator {
        AsyncIterator(changes: DetailedWatch(watch: self) { $0.event }.makeAsyncIterator())
    }
}

extension RastClient {
    /// Watches one key.
    ///
    /// ```swift
    /// for try await event in try await client.watch(key: "flags/new-ui") { print(event) }
    /// ```
    public func watch(key: String, from start: RastWatchStart = .now) async throws -> RastWatch {
        try await watch("key", key, from: start)
    }

    /// Watches all keys with a prefix.
    ///
    /// ```swift
    /// for try await event in try await client.watch(prefix: "services/", from: .snapshot) { print(event) }
    /// ```
    public func watch(prefix: String, from start: RastWatchStart = .now) async throws -> RastWatch {
        try await watch("prefix", prefix, from: start)
    }

    private func watch(_ name: String, _ value: String, from start: RastWatchStart) async throws -> RastWatch
    {
        let call = ClusterCall(watching: name, value)
        switch start {
        case .now:
            let response = try await transport.send(call)
            guard response.isSuccess else { throw response.error }
            return RastWatch(
                transport: transport, call: call, revision: try response.number("Rast-Revision"),
                isReached: true)
        case .after(let revision): return RastWatch(transport: transport, call: call, revision: revision)
        case .snapshot: return RastWatch(transport: transport, call: call, revision: nil)
        }
    }
}
