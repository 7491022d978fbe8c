// A provider for swift-configuration, whose values follow the keys below a prefix.
public import Configuration
public import Logging
public import RastClient
internal import RastClientCore
public import ServiceLifecycle
internal import Synchronization

/// Provides the keys below a prefix as settings, and follows their changes while it runs.
///
/// With the prefix `shop/`, the setting `db.port` is the key `shop/db/port`, as `rast import` writes it.
/// Reads come from memory, and each snapshot has the keys of one revision. In an outage, the provider keeps
/// its last values.
///
/// ```swift
/// let provider = try await RastProvider(client: client, prefix: "shop/")
/// let config = ConfigReader(providers: [EnvironmentVariablesProvider(), provider])
/// print(config.int(forKey: "db.port", default: 5432))
/// try await ServiceGroup(services: [provider], logger: Logger(label: "shop")).run()
/// ```
public final class RastProvider: Sendable {
    private struct Subscriptions {
        var snapshot: SettingsSnapshot
        var outage: OutageLatch
        var watchers: [UInt64: AsyncStream<SettingsSnapshot>.Continuation] = [:]
        var nextWatcher: UInt64 = 0
    }

    private let client: RastClient
    private let allowEmpty: Bool
    private let lookup: SettingLookup
    private let logger: Logger
    private let current: Mutex<Subscriptions>

    /// The pause before a new attempt, after the cluster has refused one or was unavailable at its start.
    private static let retryDelay = Duration.seconds(1)

    private static func emptyPrefixError(_ prefix: String) -> RastError {
        .invalidArgument(
            "The prefix \(quoted(Array(prefix.utf8))) contains no keys. "
                + "Check the prefix and the endpoints, or pass `allowEmpty: true` for optional settings.")
    }

    /// Loads the keys.
    ///
    /// - Parameters:
    ///   - client: its token must be able to read the prefix.
    ///   - prefix: the beginning of all keys. It must be empty, or end in a separator such as a slash.
    ///   - partial: whether to accept any other prefix. With `shop`, the setting `db` is the key `shopdb`.
    ///   - allowMissing: whether to start empty if the cluster is unavailable. ``run()`` then loads the keys.
    ///   - allowEmpty: whether a prefix without keys is valid, as it is for optional overrides. By default,
    ///     an empty prefix is an error at startup, and the provider keeps its last values if all keys are
    ///     deleted later.
    ///   - bytesDecoder: decodes values that are read as bytes, such as `.base64` or `.hex`. By default, a
    ///     value is returned exactly as stored, and the elements of an array are Base64.
    ///   - secretsSpecifier: the values that swift-configuration redacts in its logs, by their whole keys.
    ///   - logger: gets outages, and the keys of values with a wrong type. By default it is the client's.
    /// - Throws: `RastError`, if the keys cannot be loaded, or if there are none and `allowEmpty` is false.
    public init(
        client: RastClient, prefix: String, partial: Bool = false, allowMissing: Bool = false,
        allowEmpty: Bool = false, bytesDecoder: (any ConfigBytesFromStringDecoder)? = nil,
        secretsSpecifier: SecretsSpecifier<String, RastValue> = .all, logger: Logger? = nil
    ) async throws {
        if !partial, let problem = SettingsPrefix.problem(of: prefix) {
            throw RastError.invalidArgument(problem)
        }
        var logger = logger ?? client.logger
        logger[metadataKey: "prefix"] = "\(prefix)"
        var state = RastState(entries: [], revision: 0, isStale: true)
        var outage = OutageLatch()
        do {
            state = try await client.follow(prefix: prefix).first { _ in true } ?? state
        } catch let error as RastError where allowMissing && error.isTransient {
            _ = outage.begin(error.outageKind)
            logger.warning("starting without the settings from rast", metadata: ["reason": "\(error)"])
        }
        if state.entries.isEmpty, !state.isStale, !allowEmpty { throw Self.emptyPrefixError(prefix) }
        self.client = client
        self.allowEmpty = allowEmpty
        self.logger = logger
        lookup = SettingLookup(
            prefix: prefix, bytesDecoder: bytesDecoder, secrets: secretsSpecifier, logger: logger)
        current = Mutex(
            Subscriptions(snapshot: SettingsSnapshot(state: state, lookup: lookup), outage: outage))
    }

    /// Whether the values may be outdated: the cluster is unavailable or refuses the client, or the prefix
    /// is empty and `allowEmpty` is false.
    public var isStale: Bool { current.withLock { $0.snapshot.state.isStale } }

    /// Ends only by cancellation. A revoked token must not end all replicas of a service at once.
    private func follow() async throws {
        while true {
            do {
                for try await state in try await client.follow(prefix: lookup.prefix) { receive(state) }
            } catch let error as RastError {
                keepLastValues(error.outageKind, reason: error)
            }
            try await Task.sleep(for: Self.retryDelay)
        }
    }

    private func receive(_ state: RastState) {
        if state.isStale {
            // The client has logged the reason.
            keepLastValues(.unavailable, reason: nil)
        } else if state.entries.isEmpty, !allowEmpty {
            keepLastValues(.missingKeys, reason: Self.emptyPrefixError(lookup.prefix))
        } else {
            publish(state)
        }
    }

    private func keepLastValues(_ kind: OutageKind, reason: RastError?) {
        let (revision, isNew) = current.withLock { current in
            let last = current.snapshot.state
            let stale = RastState(entries: last.entries, revision: last.revision, isStale: true)
            current.snapshot = SettingsSnapshot(state: stale, lookup: lookup)
            return (last.revision, current.outage.begin(kind))
        }
        guard isNew else { return }
        var metadata: Logger.Metadata = ["revision": "\(revision)"]
        metadata["reason"] = reason.map { "\($0)" }
        logger.warning("keeping the last settings from rast", metadata: metadata)
    }

    private func publish(_ state: RastState) {
        let hasRecovered = current.withLock { current in
            let hasChanged = !state.hasSameWrites(as: current.snapshot.state)
            current.snapshot = SettingsSnapshot(state: state, lookup: lookup)
            if hasChanged {
                for watcher in current.watchers.values { watcher.yield(current.snapshot) }
            }
            return current.outage.end()
        }
        let metadata: Logger.Metadata = ["revision": "\(state.revision)"]
        if hasRecovered { logger.notice("the settings from rast are current again", metadata: metadata) }
    }

    /// Passes the current snapshot, and each later one. A slow consumer gets only the newest.
    private func withSnapshots<Return: ~Copyable>(
        _ body: (AsyncStream<SettingsSnapshot>) async throws -> Return
    ) async throws -> Return {
        let (snapshots, watcher) = AsyncStream<SettingsSnapshot>.makeStream(
            bufferingPolicy: .bufferingNewest(1))
        let id = current.withLock { current in
            watcher.yield(current.snapshot)
            current.nextWatcher += 1
            current.watchers[current.nextWatcher] = watcher
            return current.nextWatcher
        }
        defer { current.withLock { $0.watchers.removeValue(forKey: id) }?.finish() }
        return try await body(snapshots)
    }
}

extension RastProvider: Service {
    /// Follows the keys until a graceful shutdown, or until the task is cancelled. No failure ends it.
    public func run() async throws {
        do {
            try await cancelWhenGracefulShutdown { try await self.follow() }
        } catch is CancellationError {
            return
        }
    }
}

extension RastProvider: ConfigProvider {
    /// The name in the logs of swift-configuration: `RastProvider`.
    public var providerName: String { SettingsSnapshot.providerName }

    /// Reads a value from memory. It throws if the value does not have this type.
    public func value(forKey key: AbsoluteConfigKey, type: ConfigType) throws -> LookupResult {
        try snapshot().value(forKey: key, type: type)
    }

    /// Reads a value from the cluster. Unlike the other reads, it throws `RastError` in an outage.
    ///
    /// If the prefix is empty and `allowEmpty` is false, it returns the last value, as the other reads do.
    public func fetchValue(forKey key: AbsoluteConfigKey, type: ConfigType) async throws -> LookupResult {
        let name = lookup.name(of: key)
        let entry = try await client.get(name)
        if entry == nil, !allowEmpty, try await client.count(prefix: lookup.prefix) == 0 {
            return try value(forKey: key, type: type)
        }
        return try lookup.result(for: entry, named: name, as: type)
    }

    /// Passes the current value, and then each change of this key.
    public func watchValue<Return: ~Copyable>(
        forKey key: AbsoluteConfigKey, type: ConfigType,
        updatesHandler: (ConfigUpdatesAsyncSequence<Result<LookupResult, any Error>, Never>) async throws ->
            Return
    ) async throws -> Return {
        let changes = ValueChanges(of: lookup.name(of: key))
        return try await withSnapshots { snapshots in
            let results = snapshots.filter { changes.isChanged(in: $0.state) }.map { snapshot in
                Result { try snapshot.value(forKey: key, type: type) }
            }
            return try await updatesHandler(ConfigUpdatesAsyncSequence(results))
        }
    }

    /// The values of one revision.
    public func snapshot() -> any ConfigSnapshot { current.withLock { $0.snapshot } }

    /// Passes the current snapshot, and a new one after each change.
    public func watchSnapshot<Return: ~Copyable>(
        updatesHandler: (ConfigUpdatesAsyncSequence<any ConfigSnapshot, Never>) async throws -> Return
    ) async throws -> Return {
        try await withSnapshots { snapshots in
            try await updatesHandler(ConfigUpdatesAsyncSequence(snapshots.map { $0 as any ConfigSnapshot }))
        }
    }
}

extension RastProvider: CustomStringConvertible {
    /// The prefix and the number of keys, without any value.
    public var description: String {
        "\(providerName)[\(lookup.prefix), \(current.withLock { $0.snapshot.state.entries.count }) keys]"
    }
}

/// Remembers the last value of one key, for one watcher.
private final class ValueChanges: Sendable {
    private let key: String
    /// The outer nil stands for the time before the first state.
    private let last = Mutex<RastValue??>(nil)

    init(of key: String) { self.key = key }

    func isChanged(in state: RastState) -> Bool {
        let value = RastValue??.some(state[key]?.value)
        return last.withLock { exchange(&$0, with: value) } != value
    }
}
