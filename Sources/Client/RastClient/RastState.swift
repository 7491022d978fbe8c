// The keys of a prefix at one revision, and the sequence of such states.
internal import Synchronization

/// All keys with a prefix, at one revision.
///
/// ```swift
/// for try await state in try await client.follow(prefix: "db/") {
///     print(state["db/user"]?.value ?? "nobody", "at", state.revision, state.isStale ? "(old)" : "")
/// }
/// ```
public struct RastState: Hashable, Sendable {
    private var sorted: SortedEntries
    /// The entries in the order of their keys' bytes. Each has the `ttl` of the moment when it arrived.
    ///
    /// - Complexity: O(*n*) for the first access to each state, and then O(1).
    public var entries: [RastEntry] { sorted.all }
    /// A revision of the store at which exactly these entries existed.
    public internal(set) var revision: UInt64
    /// Whether the cluster is unavailable, so that the keys may have changed since.
    public internal(set) var isStale: Bool

    /// A state for the tests of a program. It sorts the entries.
    public init(entries: [RastEntry], revision: UInt64, isStale: Bool = false) {
        sorted = SortedEntries(entries)
        self.revision = revision
        self.isStale = isStale
    }

    /// The entry of a whole key, including the prefix.
    ///
    /// - Complexity: O(log *n*)
    public subscript(key: String) -> RastEntry? { sorted[key] }

    /// Stores an entry, or with nil removes it.
    mutating func update(_ key: String, to entry: RastEntry?) { sorted[key] = entry }

    /// Revisions of the store and remaining times may differ.
    package func hasSameWrites(as other: RastState) -> Bool {
        entries.elementsEqual(other.entries) { one, other in
            one.key.utf8.elementsEqual(other.key.utf8) && one.revision == other.revision
                && one.value == other.value
        }
    }
}

/// The states of a prefix, from ``RastClient/follow(prefix:)``.
public struct RastStates: AsyncSequence, Sendable {
    /// The reader that `follow` has started, until the first iterator takes it.
    private final class StartedReader: Sendable {
        let reader: Mutex<StateReader?>

        init(_ reader: StateReader) { self.reader = Mutex(reader) }
    }

    private let prefix: String
    private let transport: ClusterTransport
    private let started: StartedReader

    fileprivate init(prefix: String, _ transport: ClusterTransport) async throws {
        let reader = StateReader(prefix: prefix, transport)
        try await reader.start()
        self.prefix = prefix
        self.transport = transport
        started = StartedReader(reader)
    }

    /// Reads the states over one connection at a time.
    public struct AsyncIterator: AsyncIteratorProtocol {
        var reader: StateReader?

        /// Waits for the next state. It returns nil only after it has thrown.
        public nonisolated(nonsending) mutating func next() async throws -> RastState? {
            do {
                return try await reader?.next()
            } catch {
                reader = nil
                throw error
            }
        }
    }

    /// The first iterator begins with the state that `follow` has loaded. Each further one loads its own.
    public func makeAsyncIterator() -> AsyncIterator {
        AsyncIterator(reader: started.reader.withLock { $0.take() } ?? StateReader(prefix: prefix, transport))
    }
}

extension RastClient {
    /// Loads all keys with a prefix, and follows their changes.
    ///
    /// The first state is the current one. Each further one contains whole transactions, and several if they
    /// arrive together. If no node serves the keys for the client's timeout, the last state comes once more,
    /// with ``RastState/isStale``. A fresh state follows when the outage ends, however long it takes.
    ///
    /// The sequence throws if rast refuses it, for example because its token was revoked. It omits keys that
    /// are not UTF-8, which only etcd's API can create.
    ///
    /// ```swift
    /// for try await state in try await client.follow(prefix: "services/web/") {
    ///     print("instances:", state.entries.map(\.value.text))
    /// }
    /// ```
    ///
    /// - Throws: ``RastError``, if the first state cannot be loaded.
    public func follow(prefix: String) async throws -> RastStates {
        try await RastStates(prefix: prefix, transport)
    }
}
