// The settings of an embedded node, and their translation to those of the server.
public import Logging
internal import RaftCore
internal import RastProgramSupport
internal import RastServer
internal import RastSystem

extension RastNode {
    /// The settings of a node. Each names the flag of `rast serve` with the same meaning.
    ///
    /// ```swift
    /// var member = RastNode.Configuration()
    /// (member.id, member.dataDirectory) = (2, "data")
    /// (member.host, member.port, member.advertisedURL) = ("10.0.0.2", 8001, "https://b:8001")
    /// member.peers = [1: "https://a:8001", 2: "https://b:8001", 3: "https://c:8001"]
    /// member.tls = .init(certificate: "node.pem", key: "node-key.pem")
    /// member.peerTLS = .init(certificate: "node.pem", key: "node-key.pem", ca: "ca.pem")
    /// (member.tokensFile, member.auditLogFile) = ("tokens.json", "audit.ndjson")
    /// (member.maxStoreBytes, member.maxValueBytes) = (256 << 20, 4 << 20)
    /// (member.maxConnections, member.ioThreads) = (10_000, 2)
    ///
    /// var replica = RastNode.Configuration(dataDirectory: "replica", port: 8002)
    /// (replica.join, replica.joinsAsLearner, replica.peerSecretFile) = ([node.url], true, "peer-secret")
    ///
    /// var forTests = RastNode.Configuration()
    /// (forTests.heartbeat, forTests.electionTimeout) = (.milliseconds(10), .milliseconds(50))
    /// (forTests.isInsecure, forTests.allowsInsecurePeers) = (true, true)
    /// forTests.allowedHosts = ["kv.test"]
    /// forTests.logger.logLevel = .error
    /// ```
    public struct Configuration: Sendable {
        /// `--data`, such as `"data/1"`. Nil means a temporary directory, which is deleted at the stop.
        public var dataDirectory: String?
        /// The address of `--listen`, such as `"10.0.0.1"`, or `"*"` for all.
        public var host: String
        /// The port of `--listen`, such as `8001`. With 0, the system chooses a free one.
        public var port: UInt16
        /// `--id`, such as `2`. Nil means 1, or with ``join`` the id that the cluster assigns.
        public var id: UInt64?
        /// `--advertise`: the URL for clients if it is not the listen address, such as `"http://a:8001"`.
        public var advertisedURL: String?
        /// `--peers`: all members of a new cluster, such as `[1: "http://a:8001", 2: "http://b:8001"]`.
        public var peers: [UInt64: String] = [:]
        /// `--join`: members of a running cluster, such as `[first.url]`.
        public var join: [String] = []
        /// `--role`: with `true`, a node that joins stays a read replica instead of becoming a voter.
        public var joinsAsLearner = false
        /// `--heartbeat`, such as `.milliseconds(10)`.
        public var heartbeat = Duration.nanoseconds(NodeConfiguration.Defaults.heartbeat.nanoseconds)
        /// `--election-timeout`, at least twice the heartbeat. `.milliseconds(50)` speeds up a test's start.
        public var electionTimeout = Duration.nanoseconds(
            NodeConfiguration.Defaults.electionTimeout.nanoseconds)
        /// `--max-value-size`, such as `4 << 20`.
        public var maxValueBytes = NodeConfiguration.Defaults.valueBytesMax
        /// `--max-store-bytes`, such as `256 << 20`. With nil, the node plans with all memory of the process.
        public var maxStoreBytes: Int?
        /// `--max-connections`, such as `10_000`. The default fits the common limit of 1,024 open files.
        public var maxConnections = 512
        /// `--io-threads`, such as `2`. The default leaves the other cores to the program.
        public var ioThreads = 0
        /// `--tls-cert`, `--tls-key` and `--tls-client-ca`, such as `.init(certificate: "a", key: "b")`.
        public var tls: CertificateFiles?
        /// `--peer-tls-cert`, `--peer-tls-key` and `--peer-tls-ca`, in the same form as ``tls``.
        public var peerTLS: CertificateFiles?
        /// `--peer-secret-file`, such as `"/etc/app/peer-secret"`.
        public var peerSecretFile: String?
        /// `--insecure`: with `true`, clients on other machines are served even without tokens.
        public var isInsecure = false
        /// `--allow-host`: additional DNS names of the node, such as `["kv.example.com"]`.
        public var allowedHosts: [String] = []
        /// `--insecure-peers`: with `true`, peers on other machines need neither certificate nor secret.
        public var allowsInsecurePeers = false
        /// `--tokens`, such as `"/etc/app/tokens.json"`.
        public var tokensFile: String?
        /// `--audit-log`, such as `"/var/log/app/audit.ndjson"`.
        public var auditLogFile: String?
        /// Receives the node's messages, such as `Logger(label: "store")`. A slow one delays no request.
        public var logger = Logger(label: "rast")

        /// By default, a cluster of one with temporary data, at a free port of the loopback address.
        ///
        /// ```swift
        /// let durable = RastNode.Configuration(dataDirectory: "/var/lib/app/rast", port: 8001)
        /// ```
        public init(dataDirectory: String? = nil, host: String = "127.0.0.1", port: UInt16 = 0) {
            self.dataDirectory = dataDirectory
            self.host = host
            self.port = port
        }
    }

    /// The paths of PEM files. The node reads them again when they change.
    ///
    /// ```swift
    /// var configuration = RastNode.Configuration()
    /// configuration.tls = .init(certificate: "node.pem", key: "node-key.pem")
    /// ```
    public struct CertificateFiles: Sendable {
        let paths: SecuritySettings.TLSFiles

        /// With `ca`, the other side needs a certificate from an authority in that file.
        ///
        /// ```swift
        /// let mutual = RastNode.CertificateFiles(certificate: "node.pem", key: "node-key.pem", ca: "ca.pem")
        /// ```
        public init(certificate: String, key: String, ca: String? = nil) {
            paths = SecuritySettings.TLSFiles(certificate: certificate, key: key, authority: ca)
        }
    }
}

extension RastNode.Configuration {
    func checked(dataDirectory: String) throws -> NodeConfiguration {
        if port == 0, advertisedURL != nil || !peers.isEmpty {
            throw UsageError("A node with advertisedURL or peers needs a fixed port, not 0.")
        }
        if !(1...1_000_000).contains(maxConnections) {
            throw UsageError("maxConnections expects 1 to 1000000.")
        }
        if joinsAsLearner, join.isEmpty {
            throw UsageError("joinsAsLearner needs join: peers lists only voters.")
        }
        let members = peers.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        var checked = try NodeConfiguration(
            node: NodeConfiguration.nodeID("\(id ?? 1)", for: "id"), listen: HostPort(host: host, port: port),
            advertise: advertisedURL.map { try BaseURL($0, for: "advertisedURL") },
            peers: members.isEmpty ? [] : NodeConfiguration.peers(members.joined(separator: ",")),
            data: dataDirectory, security: security)
        if !join.isEmpty {
            checked.join = JoinSettings(
                urls: try join.map { try BaseURL($0, for: "join") }, isVoter: !joinsAsLearner,
                hasID: id != nil)
        }
        checked.heartbeat = try Self.interval(heartbeat, for: "heartbeat")
        checked.electionTimeout = try Self.interval(electionTimeout, for: "electionTimeout")
        checked.allowedHosts = allowedHosts
        checked.valueBytesMax = maxValueBytes
        checked.storeBytesMax = maxStoreBytes
        checked.connectionsMax = maxConnections
        checked.process.ioThreads = ioThreads
        try checked.check()
        return checked
    }

    private var security: SecuritySettings {
        var security = SecuritySettings()
        if let tls { security.clientTLS = tls.paths }
        if let peerTLS { security.peerTLS = peerTLS.paths }
        security.peerSecretFile = peerSecretFile
        security.isInsecure = isInsecure
        security.allowsInsecurePeers = allowsInsecurePeers
        security.tokensFile = tokensFile
        security.auditFile = auditLogFile
        return security
    }

    private static func interval(_ duration: Duration, for name: String) throws -> Interval {
        guard duration >= .milliseconds(1), duration <= .seconds(3_600) else {
            throw UsageError("\(name) expects 1 ms to 1 hour, not \(duration).")
        }
        return Interval(nanoseconds: UInt64(duration / .nanoseconds(1)))
    }
}
