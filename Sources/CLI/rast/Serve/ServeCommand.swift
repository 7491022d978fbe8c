// `rast serve`: runs a node.
internal import ArgumentParser
internal import CRastLinux
internal import Glibc
internal import Logging
internal import RaftCore
internal import RastCommands
internal import RastJSON
internal import RastProgramSupport
internal import RastServer
internal import RastSystem

struct ServeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run a node.",
        discussion: """
            Without --peers or --join, a new node forms a single-node cluster. SIGTERM shuts the node down \
            gracefully, and SIGHUP reloads the options that can change at run time.

            You can also set options as environment variables, such as RAST_ELECTION_TIMEOUT, or in a JSON \
            file passed to --config, such as {"election-timeout":"500ms"}. The command line overrides the \
            environment, which overrides the file.

            Manual: docs/operations/configuration.md

            EXAMPLES:
              rast serve --data data
              rast serve --id 1 --listen 127.0.0.1:8001 --data data/1 \\
                --peers 1=http://127.0.0.1:8001,2=http://127.0.0.1:8002
              rast serve --join http://127.0.0.1:8001 --role voter \\
                --listen 127.0.0.1:8003 --data data/3
            """)

    @Option(
        help: """
            The node's id, a positive integer. "hostname" uses the number at the end of the host name, plus \
            1. Default: 1, or with --join the id that the cluster assigns.
            """)
    var id: String?
    @Option(
        help: .value(
            "host:port",
            """
            The address to listen on. A host name binds all of its addresses, and \"*:8001\" binds all \
            interfaces.
            """))
    var listen = "127.0.0.1:8001"
    @Option(
        help: .value(
            "url",
            "The node's URL for clients. Default: the node's URL in --peers, or the listen address."))
    var advertise: String?
    @Option(help: .value("list", "All members with their URLs, including this node: 1=http://…,2=http://…"))
    var peers: ListArgument?
    @Option(help: .value("dir", "The data directory. It is created if it does not exist."))
    var data: NewPathArgument
    @Option(
        help: .value("name", "A display name, such as production, for the dashboard and commands."))
    var clusterName: String?
    @Option(help: .bytes("The maximum size of a value."))
    var maxValueSize = ByteCount(NodeConfiguration.Defaults.valueBytesMax)
    @Option(
        help: .bytes(
            """
            The memory limit for old key versions. Set it on a majority of voters. Default: 64 MiB, or \
            1/32 of the memory.
            """))
    var versionsBytes: ByteCount?
    @Option(
        help: .bytes(
            """
            The memory limit for keys and leases. Default: up to 60% of the available memory, as logged \
            at startup.
            """))
    var maxStoreBytes: ByteCount?
    @Option(
        help: .value(
            "list", "Origins of other web pages that may send requests, such as https://kv.example.com."))
    var allowOrigin: ListArgument?
    @Option(
        help: .value(
            "list",
            """
            Additional public names that a node without authentication accepts in the Host header, besides \
            those in its own URLs.
            """))
    var allowHost: ListArgument?
    @Option(
        help: .value(
            "yes|no",
            "Whether a follower redirects clients to the leader (yes), or forwards their requests (no)."))
    var redirect = "yes"
    @Option(
        help: .value(
            "yes|prefer|no", "Whether clients may use HTTP/2. With prefer, TLS selects it if it is offered."))
    var http2 = "yes"
    @Option(
        help: .time(
            "How long to keep serving after SIGTERM while /readyz fails, so that load balancers can react.")
    )
    var drainTime = Self.text(ProcessSettings().drainTime)
    @Option(
        help: .time(
            "How long to delay shutdown until the other members have a quorum without this node."
        ))
    var waitForQuorum = Self.text(ProcessSettings().quorumWait)
    @OptionGroup(title: "Members") var members: ServeMemberOptions
    @OptionGroup(title: "etcd API") var etcd: ServeEtcdOptions
    @OptionGroup(title: "Security") var security: ServeSecurityOptions
    @OptionGroup(title: "Tuning") var tuning: ServeTuningOptions
    @Option(help: .value("level", "The log level: trace, debug, info, notice, warning or error."))
    var logLevel = "info"
    @Option(help: .value("form", "The format of log lines: text or json."))
    var logFormat = "text"
    @Option(help: .file("A JSON file with options."))
    var config: String?
    @Flag(help: "Validate the options, certificates, secrets and tokens, print any warnings, and exit.")
    var check = false
    @Option(help: .hidden)
    var parent: Int32?

    /// The options after ``ServeOptions/completed(_:)``, by which a reload finds the changed ones.
    var givenValues: [String: [String]] = [:]

    func run() throws {
        if let parent { try die(with: parent) }
        let configuration = try checked()
        let form = try checkedLogFormat()
        try configuration.checkListenName()
        try configuration.checkVersionBudget()
        if check {
            for warning in try checkCredentials(of: configuration) { printError("warning: \(warning)") }
            return
        }
        try serve(configuration, logFormat: form, reloadingFrom: Self.reread)
    }

    /// Reads the options of this process again: its command line, the environment and `--config FILE`.
    @Sendable
    private static func reread() throws(UsageError) -> RastServer.NodeConfiguration {
        let arguments = try ServeOptions.completed(Array(CommandLine.arguments.dropFirst()))
        var command: ServeCommand
        do {
            command = try ServeCommand.parse(Array(arguments.dropFirst()))
        } catch {
            throw UsageError(message(for: error))
        }
        command.givenValues = ServeOptions.values(in: arguments)
        return try command.checked()
    }

    static func listenAddress(_ listen: String, for option: String) throws(UsageError) -> HostPort {
        // As in other programs, `:8001` means all addresses.
        guard let address = HostPort(listen.hasPrefix(":") ? "*\(listen)" : listen) else {
            throw UsageError("\(option) expects HOST:PORT such as 127.0.0.1:8001, not \"\(listen)\".")
        }
        return address
    }

    func checkedLogFormat() throws(UsageError) -> LogFormat {
        guard let form = LogFormat(rawValue: logFormat) else {
            throw UsageError("--log-format expects text or json, not \"\(logFormat)\".")
        }
        return form
    }

    func checked() throws(UsageError) -> RastServer.NodeConfiguration {
        let address = try Self.listenAddress(listen, for: "--listen")
        var url: BaseURL?
        if let advertise { url = try BaseURL(advertise, for: "--advertise") }
        let node = try RastServer.NodeConfiguration.nodeID(
            id == "hostname" ? try hostNumber() : id ?? "1", for: "--id")
        var peers = try (peers?.argument).map(RastServer.NodeConfiguration.peers) ?? []
        let isJoining = members.autoJoin && !peers.contains { $0.id == node }
        let peersToJoin = isJoining ? exchange(&peers, with: []).map(\.url) : []
        var peerURL = peers.first { $0.id == node }?.url
        if let text = members.advertisePeer { peerURL = try BaseURL(text, for: "--advertise-peer") }
        // With its own certificate for clients, the node needs that of --certs only for its peers.
        let urls = [peerURL, security.tlsCert == nil || peerURL == nil ? url : nil].compactMap { $0 }
        let hosts = urls.isEmpty ? [address.locallyReachable.host] : Set(urls.map(\.place.host)).sorted()
        var configuration = try RastServer.NodeConfiguration(
            node: node, listen: address, advertise: url, peers: peers, data: data.argument,
            security: try security.settings(hosts: hosts, id: "\(node)"))
        configuration.process.givenValues = givenValues
        configuration.clusterName = clusterName
        configuration.valueBytesMax = maxValueSize.bytes
        configuration.versionBytesMax = versionsBytes?.bytes
        configuration.storeBytesMax = maxStoreBytes?.bytes
        configuration.allowedOrigins = allowOrigin.map { Notation.list($0.argument) } ?? []
        configuration.allowedHosts = allowHost.map { Notation.list($0.argument) } ?? []
        configuration.mayRedirect = try isOn(redirect, for: "--redirect")
        guard let level = Logger.Level(rawValue: logLevel) else {
            throw UsageError(
                "--log-level expects trace, debug, info, notice, warning or error, not \"\(logLevel)\".")
        }
        configuration.process.logLevel = level
        configuration.process.drainTime = try time(drainTime, for: "--drain-time", min: 0)
        configuration.process.quorumWait = try time(waitForQuorum, for: "--wait-for-quorum", min: 0)
        try tuning.apply(to: &configuration)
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

    /// Makes the kernel kill this node when its parent ends. `rast dev` and tests use it.
    private func die(with parent: Int32) throws {
        rast_set_parent_death_signal(SIGKILL)
        // The parent may have ended before the line above.
        if getppid() != parent { throw StartFailure("The parent process \(parent) has exited.") }
    }
}
