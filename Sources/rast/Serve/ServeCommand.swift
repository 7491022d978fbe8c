// `rast serve`: runs a node.
internal import ArgumentParser
internal import CRastLinux
internal import Glibc
internal import Logging
internal import RaftCore
internal import RastCommands
internal import RastJSON
internal import RastKeyValue
internal import RastServer
internal import RastStartup
internal import RastSystem

struct ServeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run one node.",
        discussion: """
            Without --peers and --join, a new node is a cluster of one. \
            On SIGTERM it transfers leadership, serves \
            requests for --drain-time, finishes the last ones for at most 5 s, and exits with 0. A further \
            SIGTERM, at least 1 s later, skips the rest. On SIGHUP it reads the options again, and takes \
            over those that can change while it runs.

            Options can also be set in the environment (--election-timeout as RAST_ELECTION_TIMEOUT) and in \
            --config FILE, a JSON object ({"election-timeout":"500ms"}). The command line overrides the \
            environment, which overrides the file.

            EXAMPLES:
              rast serve --id 1 --listen 127.0.0.1:8001 --data data/1 \\
                --peers 1=http://127.0.0.1:8001,2=http://127.0.0.1:8002
              rast serve --join http://127.0.0.1:8001 --role voter \\
                --listen 127.0.0.1:8003 --data data/3
            """)

    @Option(
        help: """
            The node's id, a positive integer. "hostname" takes the number that ends the host name, plus 1. \
            Without it: 1, or with --join the id that the cluster assigns.
            """)
    var id: String?
    @Option(
        help: .value(
            "host:port", "The listen address: all addresses of a name, or of this machine with \"*:8001\"."))
    var listen = "127.0.0.1:8001"
    @Option(
        help: .value(
            "url",
            "The node's URL for clients. Without it: the node's URL in --peers, or else the listen address."))
    var advertise: String?
    @Option(help: .value("list", "All members with their URLs, including this node: 1=http://…,2=http://…"))
    var peers: String?
    @Option(help: .value("dir", "The data directory. It is created if it does not exist."))
    var data: String
    @Option(
        help: .value("name", "A name for people, such as production. The dashboard and commands show it."))
    var clusterName: String?
    @Option(help: .time("The interval between a leader's heartbeats."))
    var heartbeat = Self.text(NodeConfiguration.Defaults.heartbeat)
    @Option(help: .time("A node campaigns after one to two times this time without a leader."))
    var electionTimeout = Self.text(NodeConfiguration.Defaults.electionTimeout)
    @Option(help: .bytes("The maximum size of a value."))
    var maxValueSize = ByteCount(NodeConfiguration.Defaults.valueBytesMax)
    @Option(help: .bytes("The size of each log file."))
    var segmentSize = ByteCount(NodeConfiguration.Defaults.segmentBytes)
    @Option(
        help: .bytes(
            "Take a snapshot after this much new log on disk. The default grows with the snapshot. "
                + "(default: \(NodeConfiguration.Defaults.snapshotBytes))"))
    var snapshotBytes: ByteCount?
    @Option(
        help: .count(
            "Take a snapshot after this many new entries. The default grows with the snapshot. "
                + "(default: \(NodeConfiguration.Defaults.snapshotEntries))"))
    var snapshotEntries: Int?
    @Option(help: .bytes("How much log to retain after a snapshot, for followers that are slightly behind."))
    var logTail = ByteCount(NodeConfiguration.Defaults.logTailBytes)
    @Option(
        help: .bytes(
            "Free disk space to reserve for deletes and the next snapshot; more if that one is large."))
    var diskReserve = ByteCount(NodeConfiguration.Defaults.diskReserveBytes)
    @Option(
        help: .time("How often to reread snapshot and log, and to replace bad files; off or 0 for never."))
    var scrubInterval = "\(NodeConfiguration.Defaults.scrubInterval.milliseconds / 3_600_000)h"
    @Option(help: .count("The number of events to retain for watches. A majority's value applies."))
    var historyEvents = Store.HistoryLimits.standard.historyEvents
    @Option(help: .bytes("The size of the keys and values in retained events. A majority's value applies."))
    var historyBytes = ByteCount(Store.HistoryLimits.standard.historyBytes)
    @Option(
        help: .bytes(
            "The memory for the last versions of keys. A majority's value applies. Without it: 64 MiB, "
                + "or a 32nd of the memory."))
    var versionsBytes: ByteCount?
    @Option(
        help: .bytes(
            "The memory limit for keys, leases and stored responses. Without it: the machine's limit."))
    var maxStoreBytes: ByteCount?
    @Option(help: .count("The maximum number of client connections. A small node lowers the default."))
    var maxConnections = NodeConfiguration.Defaults.connectionsMax
    @Option(help: .bytes("The memory limit for the request and response bodies of all connections."))
    var maxConnectionMemory = ByteCount(NodeConfiguration.Defaults.connectionBytesMax)
    @Option(help: .time("The time limit for receiving a request."))
    var headTime = Self.text(NodeConfiguration.Defaults.headTime)
    @Option(help: .time("The time limit for an idle connection."))
    var idleTime = Self.text(NodeConfiguration.Defaults.idleTime)
    @Option(
        help: .value(
            "list", "Origins of other web pages that may send requests, such as https://kv.example.com."))
    var allowOrigin: String?
    @Option(
        help: .value(
            "list", "Names to accept as Host. Without it: any. Addresses and localhost are always accepted."))
    var allowHost: String?
    @Option(
        help: .value(
            "yes|no",
            "Whether a follower redirects clients to the leader (yes), or forwards their requests (no)."))
    var redirect = "yes"
    @Option(
        help: .value(
            "yes|prefer|no", "Whether clients may use HTTP/2. With prefer, TLS selects it if it is offered."))
    var http2 = "yes"
    @Option(help: .time("Log requests that take at least this long."))
    var slowRequest = Self.text(NodeConfiguration.Defaults.slowRequest)
    @Option(
        help: .time("How long to serve requests after SIGTERM, while /readyz sends load balancers elsewhere.")
    )
    var drainTime = Self.text(ProcessSettings().drainTime)
    @Option(
        help: .time(
            "How long to wait at most after SIGTERM, until the other members have a quorum without this node."
        ))
    var waitForQuorum = Self.text(ProcessSettings().quorumWait)
    @Option(
        help: .value(
            "n|auto", "The number of threads that serve clients; auto: two fewer than cores, at most 8."))
    var ioThreads = "auto"
    @OptionGroup(title: "Members") var members: ServeMemberOptions
    @OptionGroup(title: "Clients of etcd") var etcd: ServeEtcdOptions
    @OptionGroup(title: "Security") var security: ServeSecurityOptions
    @Option(help: .value("level", "The log level: trace, debug, info, notice, warning or error."))
    var logLevel = "info"
    @Option(help: .value("form", "The format of log lines: text or json."))
    var logFormat = "text"
    @Option(help: .file("A JSON file with options."))
    var config: String?
    @Flag(help: "Only check the options, certificates, secrets and tokens, and exit.")
    var check = false
    @Option(help: .hidden)
    var parent: Int32?

    /// The interval as an option has it.
    private static func text(_ interval: Interval) -> String {
        let milliseconds = interval.milliseconds
        return milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000)s" : "\(milliseconds)ms"
    }

    func run() throws {
        if let parent { try die(with: parent) }
        let configuration = try checked()
        guard let form = LogFormat(rawValue: logFormat) else {
            throw UsageError("--log-format expects text or json, not \"\(logFormat)\".")
        }
        if check { return try checkCredentials(of: configuration) }
        try serve(configuration, logFormat: form, reloadingFrom: Self.reread)
    }

    /// Reads the options of this process again: its command line, the environment and `--config FILE`.
    @Sendable
    private static func reread() throws(UsageError) -> RastServer.NodeConfiguration {
        let arguments = try ServeOptions.completed(Array(CommandLine.arguments.dropFirst()))
        let command: ServeCommand
        do {
            command = try ServeCommand.parse(Array(arguments.dropFirst()))
        } catch {
            throw UsageError(message(for: error))
        }
        return try command.checked()
    }

    static func listenAddress(_ listen: String, for option: String) throws(UsageError) -> HostPort {
        // As in other programs, `:8001` means all addresses.
        guard let address = HostPort(listen.hasPrefix(":") ? "*\(listen)" : listen) else {
            throw UsageError("\(option) expects HOST:PORT such as 127.0.0.1:8001, not \"\(listen)\".")
        }
        return address
    }

    private func checked() throws(UsageError) -> RastServer.NodeConfiguration {
        let address = try Self.listenAddress(listen, for: "--listen")
        var url: BaseURL?
        if let advertise { url = try BaseURL(advertise, for: "--advertise") }
        let node = try RastServer.NodeConfiguration.nodeID(
            id == "hostname" ? try hostNumber() : id ?? "1", for: "--id")
        var peers = try peers.map(RastServer.NodeConfiguration.peers) ?? []
        let isJoining = members.autoJoin && !peers.contains { $0.id == node }
        let peersToJoin = isJoining ? exchange(&peers, with: []).map(\.url) : []
        var peerURL = peers.first { $0.id == node }?.url
        if let text = members.advertisePeer { peerURL = try BaseURL(text, for: "--advertise-peer") }
        // With its own certificate for clients, the node needs that of --certs only for its peers.
        let urls = [peerURL, security.tlsCert == nil || peerURL == nil ? url : nil].compactMap { $0 }
        let hosts = urls.isEmpty ? [address.locallyReachable.host] : Set(urls.map(\.place.host)).sorted()
        var configuration = try RastServer.NodeConfiguration(
            node: node, listen: address, advertise: url, peers: peers, data: data,
            security: try security.settings(hosts: hosts, id: "\(node)"))
        configuration.clusterName = clusterName
        configuration.heartbeat = try time(heartbeat, for: "--heartbeat")
        configuration.electionTimeout = try time(electionTimeout, for: "--election-timeout")
        // etcd's flags of these names count milliseconds.
        for (flag, text) in [("--heartbeat", heartbeat), ("--election-timeout", electionTimeout)]
        where UInt64(text) ?? 0 >= 30 {
            configuration.process.warnings.append(
                "\(flag) \(text) means \(text) seconds, which delays elections: perhaps write \(text)ms"
            )
        }
        configuration.headTime = try time(headTime, for: "--head-time")
        configuration.idleTime = try time(idleTime, for: "--idle-time")
        configuration.valueBytesMax = maxValueSize.bytes
        configuration.segmentBytes = segmentSize.bytes
        configuration.snapshotBytes = snapshotBytes?.bytes
        configuration.snapshotEntries = snapshotEntries
        configuration.logTailBytes = logTail.bytes
        configuration.diskReserveBytes = diskReserve.bytes
        configuration.scrubInterval = try checkedScrubInterval()
        configuration.store.historyEvents = historyEvents
        configuration.store.historyBytes = historyBytes.bytes
        configuration.versionBytesMax = versionsBytes?.bytes
        configuration.storeBytesMax = maxStoreBytes?.bytes
        configuration.connectionsMax = maxConnections
        configuration.connectionBytesMax = maxConnectionMemory.bytes
        configuration.allowedOrigins = allowOrigin.map { Notation.list($0) } ?? []
        configuration.allowedHosts = allowHost.map { Notation.list($0) } ?? []
        configuration.mayRedirect = try isOn(redirect, for: "--redirect")
        configuration.slowRequest = try time(slowRequest, for: "--slow-request")
        guard let level = Logger.Level(rawValue: logLevel) else {
            throw UsageError(
                "--log-level expects trace, debug, info, notice, warning or error, not \"\(logLevel)\".")
        }
        configuration.process.logLevel = level
        configuration.process.drainTime = try time(drainTime, for: "--drain-time", min: 0)
        configuration.process.quorumWait = try time(waitForQuorum, for: "--wait-for-quorum", min: 0)
        configuration.process.ioThreads = Int(ioThreads)
        if Int(ioThreads) == nil, ioThreads != "auto" {
            throw UsageError("--io-threads expects auto or a number, not \"\(ioThreads)\".")
        }
        try configuration.setHTTP2(http2)
        try etcd.apply(to: &configuration.etcd)
        try members.apply(to: &configuration, hasID: id != nil, peersToJoin: peersToJoin)
        try configuration.check()
        return configuration
    }

    /// The number at the end of the host name, plus 1: `rast-0` of a StatefulSet is node 1.
    private func hostNumber() throws(UsageError) -> String {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        let text = name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        let digits = text.reversed().prefix { (0x30...0x39).contains($0) }.reversed()
        guard let number = UInt64(String(decoding: digits, as: UTF8.self)), number < 1 << 53 else {
            let host = String(decoding: text, as: UTF8.self)
            throw UsageError("--id hostname expects a host name that ends in a number, not \"\(host)\".")
        }
        return "\(number + 1)"
    }

    private func checkedScrubInterval() throws(UsageError) -> Interval? {
        let time = interval(scrubInterval)
        if Notation.isOn(scrubInterval) == false || time?.nanoseconds == 0 { return nil }
        guard let time, time.milliseconds >= 100 else {
            throw UsageError(
                "--scrub-interval expects off, or a time from 100ms on such as 24h, not \"\(scrubInterval)\"."
            )
        }
        return time
    }

    private func time(
        _ text: String, for option: String, min nanosecondsMin: UInt64 = 1
    ) throws(UsageError) -> Interval {
        guard let time = interval(text), time.nanoseconds >= nanosecondsMin,
            time.nanoseconds <= 3_600_000_000_000
        else {
            throw UsageError("\(option) expects a time of at most 1h, such as 500ms or 2s, not \"\(text)\".")
        }
        return time
    }

    /// Makes the kernel kill this node when its parent ends. `rast dev` and tests use it.
    private func die(with parent: Int32) throws {
        rast_set_parent_death_signal(SIGKILL)
        // The parent may have ended before the line above.
        if getppid() != parent { throw StartFailure("The parent, process \(parent), has ended.") }
    }
}
