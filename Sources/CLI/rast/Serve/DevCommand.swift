// `rast dev`: runs a local cluster for development, with one process for each node.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastCommands
internal import RastProgramSupport
internal import RastServer
internal import RastSystem

struct DevCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dev",
        abstract: "Run a local cluster for development.",
        discussion: """
            Starts one `rast serve` process per node, waits until the cluster is ready, and prints example \
            commands and any environment variables that you need. Press Ctrl-C to stop the cluster. Its data \
            is deleted unless you specify --data.

            EXAMPLES:
              rast dev
              rast dev --secure
              rast dev --nodes 5 --port 9001 --data ./data
            """)

    @Option(help: .count("The number of nodes, 1 to 9."))
    var nodes = 3
    @Option(
        help: .value(
            "port", "The first node's port. The other nodes use the following ports. 0 chooses free ports."))
    var port: UInt16 = 8001
    @Option(help: .value("dir", "Keep the data in this directory (default: temporary)."))
    var data: String?
    @Option(help: .value("level", "The log level of the nodes."))
    var logLevel = "warning"
    @Flag(help: "Enable TLS and authentication, generating the certificates and an admin token.")
    var secure = false

    func run() throws {
        guard (1...9).contains(nodes) else { throw UsageError("--nodes expects 1 to 9, not \(nodes).") }
        let signals = try SignalInbox(withHangUp: true)
        // The reservations keep concurrent test runs from choosing the same ports before the nodes listen.
        let reserved = port == 0 ? try reservePorts() : []
        defer { withExtendedLifetime(reserved) {} }
        let ports = port == 0 ? reserved.map(\.number) : try freePorts()
        let folder = try TemporaryFolder(keptAt: data)
        defer { folder.remove() }
        let secrets = secure ? try DevSecrets(in: folder.path) : nil
        let protection = try secrets?.serveArguments ?? DevSecrets.peerSecretArguments(in: folder.path)
        let urls = ports.map { "\(secure ? "https" : "http")://127.0.0.1:\($0)" }
        var cluster = LocalCluster(
            try urls.map { try Endpoint($0, credentials: secrets?.credentials ?? .anonymous) },
            folder: folder.path, options: ["--log-level", logLevel] + protection)
        // The defaults of an image are for its single node.
        unsetenv("RAST_DEFAULTS")
        try cluster.start()
        let hasSucceeded = cluster.supervise(until: signals) { introduce(urls, folder, secrets) }
        cluster.stop()
        if !hasSucceeded { throw ExitCode(1) }
    }

    private func reservePorts() throws -> [ReservedPort] {
        guard let loopback = SocketAddress(ip: "127.0.0.1", port: 0) else {
            preconditionFailure("The loopback address is valid.")
        }
        do {
            return try (0..<nodes).map { _ in try ReservedPort(at: loopback) }
        } catch {
            throw StartFailure("Cannot find \(nodes) free ports: \(error).")
        }
    }

    /// A free port for each node, from `port` upward. Prints a message for each port that is in use.
    private func freePorts() throws(UsageError) -> [UInt16] {
        var ports: [UInt16] = []
        var candidate = Int(port)
        while ports.count < nodes && candidate <= 65_535 && candidate < Int(port) + 100 {
            if isFree(UInt16(candidate)) {
                ports.append(UInt16(candidate))
            } else {
                printError("port \(candidate) is in use by another program; trying the next one.")
            }
            candidate += 1
        }
        if ports.count < nodes {
            throw UsageError("Fewer than \(nodes) ports are free from \(port) on: choose another --port.")
        }
        return ports
    }

    private func isFree(_ port: UInt16) -> Bool {
        guard let address = SocketAddress(ip: "127.0.0.1", port: port) else { return false }
        return (try? Listener(at: address)) != nil
    }

    private func introduce(_ urls: [String], _ folder: borrowing TemporaryFolder, _ secrets: DevSecrets?) {
        let curl =
            secrets.map { "curl --cacert \(shellQuoted($0.caFile)) -H @\(shellQuoted($0.headerFile))" }
            ?? "curl"
        // With -L, curl drops the token when a follower redirects it to the leader.
        let following = "\(curl) \(secure ? "--location-trusted" : "-L")"
        let last = urls[urls.count - 1]
        let location =
            folder.isKept ? "Its data is in \(folder.path)" : "Its data is temporary, in \(folder.path)"
        printLine(
            """
            A cluster of \(nodes) is ready: \(urls.joined(separator: "  "))
            \(location). Ctrl-C stops it.
            See it in a browser at \(urls[0])/ or try:

              \(following) -X PUT --data-binary 'hello' \(urls[0])/kv/greeting
              \(following) \(last)/kv/greeting
              \(following) -X PUT --data-binary 'once' -H 'If-None-Match: *' \(urls[0])/kv/greeting
              \(following) -X DELETE \(last)/kv/greeting
              \(curl) \(urls[0])/status

            """)
        if let secrets {
            printLine(
                """
                A browser needs the CA and the admin token from the files below.
                For `rast put` and the other commands, paste these lines into their terminal:

                  export RAST_ENDPOINTS=\(urls.joined(separator: ","))
                  export RAST_CACERT=\(shellQuoted(secrets.caFile))
                  export RAST_TOKEN="$(cat \(shellQuoted(secrets.tokenFile)))"

                """)
        } else if let variable = endpointsToExport(urls) {
            printLine(
                """
                For `rast put` and the other commands, paste this line into their terminal:

                  export RAST_ENDPOINTS=\(variable)

                """)
        }
    }

    /// The value of RAST_ENDPOINTS with which client commands find these nodes; nil if they find them anyway.
    private func endpointsToExport(_ urls: [String]) -> String? {
        let hasContext = environmentValue("RAST_CONTEXT") != nil || (try? ContextFile.read())?.current != nil
        let found = environmentValue("RAST_ENDPOINTS") ?? (hasContext ? "" : endpointDefault)
        return urls.contains(found) || found == urls.joined(separator: ",")
            ? nil : urls.joined(separator: ",")
    }
}

/// The parent of the nodes' data directories: temporary, or kept at a given path.
struct TemporaryFolder {
    let path: String
    let isKept: Bool

    init(keptAt path: String?) throws {
        if let path {
            self.path = path
            isKept = true
            return
        }
        let parent = environmentValue("TMPDIR") ?? "/tmp"
        var template = Array("\(parent)/rast-dev-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw StartFailure("Cannot create a folder in \(parent): \(String(cString: strerror(errno))).")
        }
        self.path = String(decoding: template.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        isKept = false
    }

    /// Removes a temporary folder with its contents.
    func remove() {
        if isKept { return }
        Self.removeAll(path)
    }

    private static func removeAll(_ path: String) {
        let folder = Descriptor(owning: open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC))
        // If the folder cannot be listed, rmdir fails and reports it.
        for name in (try? folder.names()) ?? [] {
            // unlink fails for a folder.
            if unlink("\(path)/\(name)") != 0 { removeAll("\(path)/\(name)") }
        }
        if rmdir(path) != 0 && errno != ENOENT {
            printError("\(path) could not be removed: \(String(cString: strerror(errno))).")
        }
    }
}
