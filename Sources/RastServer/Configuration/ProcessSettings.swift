// Settings of the process, and the flags that a running node takes over from a changed configuration.
public import Logging
public import RaftCore
internal import RastKeyValue

/// Settings that concern the process, not the member of the cluster.
public struct ProcessSettings: Sendable {
    public var logLevel = Logger.Level.info
    /// How long a node that was asked to stop still accepts requests, while `/readyz` answers 503.
    public var drainTime = Interval.milliseconds(0)
    /// How long it then waits at most until the other members have a quorum without it.
    public var quorumWait = Interval.milliseconds(0)
    /// The number of threads that serve clients. With 0, the main thread does. Nil: automatic.
    public var ioThreads: Int?
    /// Remarks about the options, which the node logs at its start.
    package var warnings: [String] = []

    public init() {}

    /// The allowed values of ``ioThreads``.
    public static let ioThreadsRange = 0...64

    /// The default number of I/O threads. Two cores are left to the main thread, the disk and the kernel.
    package static func ioThreads(forCores cores: Int) -> Int { min(max(cores - 2, 0), 8) }
}

extension NodeConfiguration {
    /// The start fixes it, because the usable cores can change.
    var ioThreadCount: Int {
        // Under `ulimit -v`, the stacks of threads would lower the limit of the store.
        process.ioThreads
            ?? (MemoryLimit.ofAddresses() != nil
                ? 0 : automaticIOThreads(cores: usableCores(), memory: MemoryLimit.ofMemory()?.bytes ?? .max))
    }

    /// Each thread encodes large events for its own watchers, so each needs memory for 16 largest values.
    package func automaticIOThreads(cores: Int, memory: UInt64) -> Int {
        let affordable = MemoryPlan(memory: memory, for: self).connectionBytes / 16 / max(1, valueBytesMax)
        return min(ProcessSettings.ioThreads(forCores: cores), max(1, affordable))
    }

    /// A flag whose value can differ when the configuration is read again.
    private struct Flag: Sendable {
        let name: String
        /// Whether a running node can take the new value over.
        let isReloadable: Bool
        let differs: @Sendable (NodeConfiguration, NodeConfiguration) -> Bool
        let copy: @Sendable (NodeConfiguration, inout NodeConfiguration) -> Void

        init<Value: Equatable & Sendable>(
            _ name: String, _ path: any WritableKeyPath<NodeConfiguration, Value> & Sendable,
            isReloadable: Bool = false
        ) {
            self.name = name
            self.isReloadable = isReloadable
            differs = { $0[keyPath: path] != $1[keyPath: path] }
            copy = { $1[keyPath: path] = $0[keyPath: path] }
        }
    }

    private static let flags: [Flag] = [
        Flag("--log-level", \.process.logLevel, isReloadable: true),
        Flag("--drain-time", \.process.drainTime, isReloadable: true),
        Flag("--wait-for-quorum", \.process.quorumWait, isReloadable: true),
        Flag("--slow-request", \.slowRequest, isReloadable: true),
        Flag("--head-time", \.headTime, isReloadable: true),
        Flag("--idle-time", \.idleTime, isReloadable: true),
        Flag("--allow-origin", \.allowedOrigins, isReloadable: true),
        Flag("--allow-host", \.allowedHosts, isReloadable: true),
        Flag("--redirect", \.mayRedirect, isReloadable: true),
        Flag("--log-tail", \.logTailBytes, isReloadable: true),
        Flag("--disk-reserve", \.diskReserveBytes, isReloadable: true),
        Flag("--io-threads", \.process.ioThreads),
        Flag("--id", \.node),
        Flag("--listen", \.listen),
        Flag("--http2", \.http2),
        Flag("--etcd-api", \.etcd.isOnNormalPort),
        Flag("--etcd-version", \.etcd.version),
        Flag("--etcd-listen", \.etcd.listen),
        Flag("--advertise", \.advertise),
        Flag("--peers", \.peers),
        Flag("--advertise-peer", \.advertisePeer),
        Flag("--join", \.join),
        Flag("--auto-join", \.joinsByItself),
        Flag("--hold-format", \.heldFormat),
        Flag("--leader-priority", \.leaderPriority),
        Flag("--data", \.data),
        Flag("--cluster-name", \.clusterName),
        Flag("--heartbeat", \.heartbeat),
        Flag("--election-timeout", \.electionTimeout),
        Flag("--max-value-size", \.valueBytesMax),
        Flag("--segment-size", \.segmentBytes),
        Flag("--snapshot-bytes", \.snapshotBytes),
        Flag("--snapshot-entries", \.snapshotEntries),
        Flag("--scrub-interval", \.scrubInterval),
        Flag("--history-events", \.store.historyEvents),
        Flag("--history-bytes", \.store.historyBytes),
        Flag("--versions-bytes", \.versionBytesMax),
        Flag("--max-store-bytes", \.storeBytesMax),
        Flag("--max-connections", \.connectionsMax),
        Flag("--max-connection-memory", \.connectionBytesMax),
        Flag("--tls-cert", \.security.clientTLS.certificate),
        Flag("--tls-key", \.security.clientTLS.key),
        Flag("--tls-client-ca", \.security.clientTLS.authority),
        Flag("--allow-plain-http", \.security.allowsPlainHTTP),
        Flag("--tokens", \.security.tokensFile),
        Flag("--open-metrics", \.security.areMetricsOpen),
        Flag("--audit-log", \.security.auditFile),
        Flag("--peer-tls-cert", \.security.peerTLS.certificate),
        Flag("--peer-tls-key", \.security.peerTLS.key),
        Flag("--peer-tls-ca", \.security.peerTLS.authority),
        Flag("--peer-allow-name", \.security.peerNames),
        Flag("--peer-secret-file", \.security.peerSecretFile),
        Flag("--peer-listen", \.security.peerListen),
        Flag("--insecure-peers", \.security.allowsInsecurePeers),
    ]

    /// The flags with another value in `new`: those that a running node takes over, and those that need a
    /// restart.
    package func changes(to new: NodeConfiguration) -> (reloaded: [String], restart: [String]) {
        let changed = Self.flags.filter { $0.differs(self, new) }
        return (
            changed.filter(\.isReloadable).map(\.name), changed.filter { !$0.isReloadable }.map(\.name)
        )
    }

    /// Takes over the settings that a running node can change.
    mutating func reload(from new: NodeConfiguration) {
        for flag in Self.flags where flag.isReloadable { flag.copy(new, &self) }
    }
}
