// A node's settings and their checks: `rast serve` sets them from its flags (cli.md).
public import RaftCore
internal import RastAPI
internal import RastFrontend
internal import RastJSON
internal import RastJournal
public import RastKeyValue
public import RastProgramSupport
internal import RastReplica
internal import RastService
public import RastSystem
internal import RastWire

/// A node's settings.
public struct NodeConfiguration: Sendable {
    public var node: NodeID
    public var listen: HostPort
    /// The URL that clients get for this node.
    public var advertise: BaseURL
    /// Whether `--advertise` is given.
    let hasNamedURL: Bool
    /// The members that `--peers` names, including this node, sorted by id.
    public var peers: [Peer]
    /// Whether `--peers` is given.
    let hasNamedPeers: Bool
    public var advertisePeer: BaseURL?
    public var join: JoinSettings?
    /// `--auto-join`. If `--peers` does not name this node, ``join`` has their URLs.
    public var joinsByItself = false
    /// The members in the response to `join`, at a start without data.
    var joinedMembers: ReportedMembers?
    /// No newer format is activated.
    public var heldFormat: FormatVersion?
    public var leaderPriority = LeadershipReport.defaultPriority
    public var data: String
    /// A label for people. It is not stored, and nodes do not compare it.
    public var clusterName: String?
    public var heartbeat = Defaults.heartbeat
    public var electionTimeout = Defaults.electionTimeout
    public var valueBytesMax = Defaults.valueBytesMax
    /// The size of a log file; nil: the default, or less for a short log.
    public var segmentBytes: Int?
    /// A snapshot is taken after this many bytes or entries of the log; nil: the default, or more for a
    /// large snapshot.
    public var snapshotBytes: Int?
    public var snapshotEntries: Int?
    /// The part of the log that stays though a snapshot covers it; nil: the default, or less for a short log.
    public var logTailBytes: Int?
    /// The disk space that is kept free for the next snapshot. After a large snapshot it is more (rule 13).
    public var diskReserveBytes = Defaults.diskReserveBytes
    /// The time between two checks of all files; nil for none (rule 33).
    public var scrubInterval: Interval? = Defaults.scrubInterval
    /// The limits of the watch history that this node wants. Those of a majority apply.
    public var store = Store.HistoryLimits.standard
    /// The memory that the store may take while this node leads; nil: the rest of the process's memory.
    public var storeBytesMax: Int?
    /// The memory for the last versions of keys; nil for a part of this process's memory.
    public var versionBytesMax: Int?
    public var connectionsMax = Defaults.connectionsMax
    /// The memory that bodies and responses of all connections may take together.
    public var connectionBytesMax = Defaults.connectionBytesMax
    /// The end of the log that stays in memory, in bytes.
    var logCacheBytes = Replica.Options.defaultCacheBytesMax
    /// See ``MemoryPlan/earlierStoreBytes``.
    var earlierStoreBytesMax = Int.max
    var memory = MemorySettings()
    /// See ``MemoryPlan/pastBytes``.
    var pastMemoryBytes: Int?
    /// The memory for stored responses that does not count toward ``storeBytesMax``.
    var replyBytes = Replica.Options.defaultReplyBytes
    /// How long a request's head may take to arrive. A body may take as long, and a second more for each
    /// 16 KiB.
    public var headTime = Defaults.headTime
    public var idleTime = Defaults.idleTime
    /// Origins of web pages that may send requests, besides the node's own (`https://kv.example.com`).
    public var allowedOrigins: [String] = []
    /// Host names that requests may use; empty: any.
    public var allowedHosts: [String] = []
    /// Whether clients are redirected to the leader. Otherwise this node forwards their requests.
    public var mayRedirect = true
    var http2 = HTTP2Mode.yes
    public var etcd = EtcdSettings()
    /// Requests that take at least this long are logged.
    public var slowRequest = Defaults.slowRequest
    public var security: SecuritySettings
    /// The most TLS handshakes that may be unfinished.
    var handshakesMax = 1_024
    /// Set at the start, if the memory limits the number of connections.
    var connectionOverhead: ConnectionOverhead?
    public var process = ProcessSettings()

    /// The defaults of `rast serve`.
    public enum Defaults {
        public static let heartbeat = Raft.Settings.defaultHeartbeat
        public static let electionTimeout = Raft.Settings.defaultElectionTimeout
        public static let valueBytesMax: Int = RequestLimits.defaultValueBytesMax
        public static let segmentBytes = Int(JournalSettings().segmentBytes)
        public static let snapshotBytes: Int = Replica.Options.defaultSnapshotBytes
        public static let snapshotEntries: Int = Replica.Options.defaultSnapshotEntries
        public static let logTailBytes = 64 << 20
        public static let diskReserveBytes = 64 << 20
        public static let scrubInterval = Interval.milliseconds(24 * 3_600_000)
        public static let connectionsMax: Int = frontend.connectionsMax
        public static let connectionBytesMax: Int = frontend.connectionBytesMax
        public static let headTime: Interval = frontend.headTime
        public static let idleTime: Interval = frontend.idleTime
        public static let slowRequest: Interval = frontend.slowRequest
        private static let frontend = FrontendSettings(node: NodeID(1))
    }

    public struct Peer: Hashable, Sendable {
        public let id: NodeID
        public let url: BaseURL
    }

    /// - Throws: ``UsageError`` if the parts do not fit together.
    public init(
        node: NodeID, listen: HostPort, advertise: BaseURL?, peers: [Peer], data: String,
        security: SecuritySettings = SecuritySettings()
    ) throws(UsageError) {
        self.node = node
        self.listen = listen
        self.data = data
        hasNamedPeers = !peers.isEmpty
        hasNamedURL = advertise != nil
        let own = peers.first { $0.id == node }
        self.security = security
        var url = own?.url ?? BaseURL(listen.locallyReachable)
        if security.peerListen != nil {
            // `--peers` names the address for peers then.
            url = BaseURL(
                listen == listen.locallyReachable
                    ? listen : HostPort(host: url.place.host, port: listen.port), isSecure: url.isSecure)
        }
        self.advertise = advertise ?? security.clientURL(from: url)
        if !peers.isEmpty && own == nil {
            let ids = peers.map(\.id.description).joined(separator: ", ")
            throw UsageError(
                "--peers lists \(ids) but not this node, \(node): it expects all members. An additional "
                    + "node needs --join or --auto-join."
            )
        }
        self.peers = (peers.isEmpty ? [Peer(id: node, url: self.advertise)] : peers).sorted { $0.id < $1.id }
    }

    /// Reads `1=http://…,2=http://…`.
    public static func peers(_ text: String) throws(UsageError) -> [Peer] {
        var peers: [Peer] = []
        for part in Notation.list(text) {
            let sides = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard sides.count == 2 else {
                throw UsageError("--peers expects ID=URL,ID=URL,…, not \"\(part)\".")
            }
            let id = try nodeID(String(sides[0]), for: "--peers")
            if peers.contains(where: { $0.id == id }) { throw UsageError("--peers lists node \(id) twice.") }
            let url = try BaseURL(String(sides[1]), for: "--peers")
            if let other = peers.first(where: { $0.url.isSameAddress(as: url) }) {
                throw UsageError(
                    "--peers lists \(url) for node \(other.id) and node \(id): each node needs its own URL.")
            }
            peers.append(Peer(id: id, url: url))
        }
        return peers
    }

    /// Reads a node's id: a positive integer, at most 2^53−1.
    public static func nodeID(_ text: String, for option: String) throws(UsageError) -> NodeID {
        guard let number = UInt64(text), number > 0, number <= maxSafeInteger else {
            throw UsageError("\(option) expects a node id, an integer from 1, not \"\(text)\".")
        }
        return NodeID(number)
    }

    /// Checks that the settings are valid: times that allow elections, sizes within limits, trusted peers.
    ///
    /// - Throws: ``UsageError`` that says what to change.
    public func check() throws(UsageError) {
        if heartbeat.milliseconds < 1 { throw UsageError("--heartbeat expects at least 1ms.") }
        if electionTimeout.nanoseconds < 2 * heartbeat.nanoseconds {
            throw UsageError(
                "--election-timeout (\(electionTimeout.milliseconds)ms) expects at least twice --heartbeat "
                    + "(\(heartbeat.milliseconds)ms).")
        }
        try checkSizes()
        if let clusterName { try checkClusterName(clusterName, for: "--cluster-name") }
        if !ProcessSettings.ioThreadsRange.contains(process.ioThreads ?? 0) {
            throw UsageError(
                "--io-threads expects auto, or 0 to \(ProcessSettings.ioThreadsRange.upperBound).")
        }
        for origin in allowedOrigins where !OriginPolicy.isOrigin(origin) {
            throw UsageError(
                "--allow-origin expects origins such as https://kv.example.com, not \"\(origin)\".")
        }
        for host in allowedHosts where !OriginPolicy.isHost(host) {
            throw UsageError("--allow-host expects names such as kv.example.com, not \"\(host)\".")
        }
        try security.check()
        if let join { try check(join) }
        if let port = security.peerListen?.port, port == 0 || port == listen.port {
            throw UsageError("--peer-listen expects a port of its own, neither 0 nor that of --listen.")
        }
        if let port = etcd.listen?.port, [0, listen.port, security.peerListen?.port].contains(port) {
            throw UsageError("--etcd-listen expects a port of its own, neither 0 nor that of another flag.")
        }
        for peer in peers where peer.id != node { try security.check(peer: "Node \(peer.id)", at: peer.url) }
        if security.authenticatesClients, let problem = peerProofProblem() { throw UsageError(problem) }
    }

    /// Why this node must not start if it authenticates clients. `members` are those in its data directory.
    func peerProofProblem(members: [NodeID] = []) -> String? {
        let hasPeers = peers.count > 1 || join != nil || members.contains { $0 != node }
        guard hasPeers, security.lacksPeerProof else { return nil }
        return "This node authenticates its clients but not its peers, so any local process could join the "
            + "cluster and read all keys. \(Refusal.peerProofAdvice)"
    }

    private func checkSizes() throws(UsageError) {
        let limits: [(flag: String, value: Int?, range: ClosedRange<Int>, unit: String)] = [
            ("--max-value-size", valueBytesMax, 1...RequestLimits.valueBytesLimit, " bytes"),
            ("--segment-size", segmentBytes, (1 << 20)...(1 << 30), " bytes"),
            ("--snapshot-bytes", snapshotBytes, (64 << 10)...(1 << 40), " bytes"),
            ("--snapshot-entries", snapshotEntries, 100...1_000_000_000, ""),
            ("--log-tail", logTailBytes, 0...(1 << 40), " bytes"),
            ("--disk-reserve", diskReserveBytes, 0...(1 << 40), " bytes"),
            ("--max-store-bytes", storeBytesMax, 1...(1 << 50), " bytes"),
            ("--history-events", store.historyEvents, Store.HistoryLimits.historyEventsRange, ""),
            ("--history-bytes", store.historyBytes, Store.HistoryLimits.historyBytesRange, " bytes"),
            ("--versions-bytes", versionBytesMax, Versions.bytesRange, " bytes"),
            ("--etcd-max-txn-ops", etcd.operationsMax, 1...Transaction.operationsMax, ""),
        ]
        for case (let flag, let value?, let range, let unit) in limits where !range.contains(value) {
            throw UsageError("\(flag) expects \(range.lowerBound) to \(range.upperBound)\(unit).")
        }
        if connectionBytesMax < Self.connectionBytesMin(values: valueBytesMax) {
            throw UsageError(
                "--max-connection-memory expects at least 1 MiB, and four times --max-value-size.")
        }
    }

    /// The origins that requests may name.
    var originPolicy: OriginPolicy? {
        if allowedOrigins.isEmpty && !security.acceptsTLS { return nil }
        return OriginPolicy(
            origins: allowedOrigins,
            schemes: security.requiresTLS ? .https : security.acceptsTLS ? .both : .http)
    }

    /// Whether a command on this machine can connect to a loopback address. A certificate may not name one.
    var hasPlainLoopback: Bool {
        !security.requiresTLS && (listen.isEveryAddress || BaseURL(listen).isLoopback)
    }

    /// The least memory that all connections need if values have at most `valueBytesMax` bytes.
    static func connectionBytesMin(values valueBytesMax: Int) -> Int { Swift.max(1 << 20, 4 * valueBytesMax) }

    func peer(_ id: NodeID) -> Peer? { peers.first { $0.id == id } }
}

extension NodeConfiguration {
    /// Takes the value of `--http2`.
    public mutating func setHTTP2(_ text: String) throws(UsageError) {
        guard let mode = Notation.isOn(text).map({ $0 ? .yes : .no }) ?? HTTP2Mode(rawValue: text) else {
            throw UsageError("--http2 expects yes, prefer or no, not \"\(text)\".")
        }
        http2 = mode
    }
}
