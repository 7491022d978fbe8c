// A cluster of real `rast serve` processes on loopback, for one test.
import Foundation
package import Testing

/// A cluster of processes, for use by one thread. Every request has a deadline.
package final class TestCluster {
    package let nodes: [TestNode]
    package let folder: TemporaryFolder
    private let client = CurlClient()
    /// Clients that run beside the test. They are stopped when the test ends, also by a failure.
    package var loads: [any BackgroundClients] = []
    /// Additional flags for every node.
    package var options: [String] = []
    /// Flags for a snapshot every few hundred entries, with a short retained log.
    package static let frequentSnapshots = [
        "--snapshot-entries", "400", "--segment-size", "1048576", "--log-tail", "65536",
    ]
    /// The network faults between the nodes, if the test uses any.
    package private(set) var networkFaults: (any NetworkFaults)?

    package static let program = programUnderTest

    /// `hasNetworkFaults`: messages between the nodes can be dropped and delayed.
    package init(_ count: Int, hasNetworkFaults: Bool = false) throws {
        try #require(access(Self.program, X_OK) == 0, "\(Self.program) is not there: swift build")
        let folder = try TemporaryFolder()
        self.folder = folder
        let hasRules = hasNetworkFaults && ProcessInfo.processInfo.environment["NEMESIS_NETWORK"] == "rules"
        nodes = try Ports.free(count).enumerated().map { place, port in
            let id = place + 1
            let host = hasRules ? PacketRules.host(of: id) : "127.0.0.1"
            return try TestNode(id: id, host: host, port: port, in: folder)
        }
        let places = nodes.map { ($0.id, $0.host, $0.port) }
        if hasRules {
            networkFaults = try PacketRules(places)
        } else if hasNetworkFaults {
            networkFaults = try FaultProxy(places)
        }
    }

    deinit {
        for node in nodes { node.child?.killNow() }
        networkFaults?.end()
        folder.remove()
    }

    package var ids: [Int] { nodes.map(\.id) }
    package var urls: [String] { nodes.map(\.url) }
    package subscript(_ id: Int) -> TestNode { nodes[id - 1] }
    package func url(_ id: Int, _ path: String) -> String { self[id].url + path }

    /// Changes the URLs for clients, and those in `--peers` of further starts.
    package func useHTTPS() { for node in nodes { node.scheme = "https" } }

    // Processes --------------------------------------------------------------------------------------------

    package func arguments(_ id: Int, data: String? = nil) -> [String] {
        let peers = nodes.map { node in
            let link = Link(from: id, to: node.id)
            let url = node.id == id ? nil : networkFaults?.url(link, of: node.port, at: node.host)
            return "\(node.id)=\(url ?? node.url)"
        }.joined(separator: ",")
        return [
            "serve", "--id", "\(id)", "--listen", "\(self[id].host):\(self[id].port)", "--peers", peers,
            "--data", data ?? self[id].data, "--parent", "\(getpid())",
        ] + options
    }

    package func start(_ id: Int, _ more: [String] = [], environment: [String] = []) throws {
        try #require(nodes[id - 1].child == nil, "node \(id) is already running")
        let words = self[id].launcher + [self[id].program] + arguments(id) + more
        nodes[id - 1].child = try ChildProcess(
            words[0], Array(words.dropFirst()), environment: environment, log: self[id].logPath)
    }

    /// Starts a node with these flags in place of `--id` and `--peers`.
    package func start(_ id: Int, only flags: [String]) throws {
        try #require(nodes[id - 1].child == nil, "node \(id) is already running")
        let own = [
            "--listen", "\(self[id].host):\(self[id].port)", "--data", self[id].data, "--parent",
            "\(getpid())",
        ]
        nodes[id - 1].child = try ChildProcess(
            self[id].program, ["serve"] + own + flags + options, log: self[id].logPath)
    }

    /// Starts all nodes that are not running.
    package func start() throws { for node in nodes where node.child == nil { try start(node.id) } }

    /// Starts all nodes with an election timeout longer than any expected stall.
    ///
    /// To avoid a first election of that length, node 1 first leads with the default timeout. It then
    /// transfers leadership, and restarts with the longer timeout.
    package func start(electionTimeout: String) throws {
        try start(1)
        options += ["--election-timeout", electionTimeout]
        try start()
        try ready()
        signal(1, SIGTERM)
        try #require(waitForExit(1, seconds: 20) == 0, "node 1 does not end on SIGTERM")
        try start(1)
        try ready()
    }

    /// Starts node `id` through another program that replaces itself by the node, such as `strace -D`.
    package func start(_ id: Int, under program: String, _ arguments: [String], _ more: [String] = []) throws
    {
        try #require(nodes[id - 1].child == nil, "node \(id) is already running")
        nodes[id - 1].child = try ChildProcess(
            program, arguments + [self[id].program] + self.arguments(id) + more, log: self[id].logPath)
    }

    package func signal(_ id: Int, _ signal: Int32) { nodes[id - 1].child?.send(signal) }

    /// Kills a node. Unlike in a power loss, its writes stay in the page cache.
    package func kill(_ id: Int) {
        nodes[id - 1].child?.killNow()
        nodes[id - 1].child = nil
    }

    /// Kills several at once.
    package func kill(_ ids: [Int]) {
        for id in ids { signal(id, SIGKILL) }
        for id in ids { kill(id) }
    }

    /// Waits until a node ends, and returns its exit status or the negated signal.
    package func waitForExit(_ id: Int, seconds: Double = 10) -> Int32? {
        guard let end = nodes[id - 1].child?.wait(seconds: seconds) else { return nil }
        nodes[id - 1].child = nil
        return end
    }

    // Requests ---------------------------------------------------------------------------------------------

    package func ask(_ call: HTTPCall) -> CallResult { client.perform(call) }
    package func follow(_ call: HTTPCall) -> CallResult { client.follow(call) }

    /// Repeats a call until it has a definite response. Calls with an unknown outcome are repeated too.
    package func sendUntilDecided(_ call: HTTPCall, seconds: Double = 15) -> CallResult {
        var answer = CallResult.notSent("")
        _ = Clock.poll(seconds: seconds, every: 20_000) {
            answer = follow(call)
            return ![0, 503, 504].contains(answer.status)
        }
        return answer
    }

    /// Stores a value through node `id`, and repeats the write during elections.
    package func store(
        _ id: Int, _ key: String, _ value: String = "1", _ place: SourceLocation = #_sourceLocation
    ) throws {
        let answer = sendUntilDecided(.put(url(id, "/kv/\(key)"), value))
        try #require([200, 201].contains(answer.status), "\(key): \(answer)", sourceLocation: place)
    }

    package func get(_ id: Int, _ path: String, milliseconds: Int = 3_000) -> HTTPResponse? {
        var call = HTTPCall.get(url(id, path))
        call.milliseconds = milliseconds
        if case .response(let response) = ask(call) { return response }
        return nil
    }

    /// A value from the node's `/status`: `status(1, "cluster", "term")`.
    package func status(_ id: Int, _ path: String...) -> Any? {
        var value: Any? = get(id, "/status")?.object
        for name in path { value = (value as? [String: Any])?[name] }
        return value
    }

    /// The leader, by its own status and that of a majority.
    package func currentLeader() -> Int? {
        let running = nodes.filter { $0.child != nil }.map(\.id)
        let named = running.compactMap { status($0, "cluster", "leader", "id") as? Int }
        return running.first { id in
            (status(id, "node", "role") as? String) == "leader" && named.count { $0 == id } * 2 > nodes.count
        }
    }

    /// Waits for a leader other than `former`.
    package func newLeader(after former: Int? = nil, seconds: Double = 15) throws -> Int {
        var found: Int?
        _ = Clock.poll(seconds: seconds) {
            found = currentLeader()
            return found != nil && found != former
        }
        return try #require(found, "no leader within \(seconds) s")
    }

    /// Whether the leader reports the node as a voter.
    package func isVoter(_ id: Int) -> Bool {
        guard let leader = currentLeader(), let members = status(leader, "members") as? [[String: Any]] else {
            return false
        }
        return members.contains { $0["id"] as? Int == id && $0["role"] as? String == "voter" }
    }

    /// The node's condition, as in `/status`.
    package func condition(_ id: Int) -> String? { status(id, "node", "condition") as? String }

    /// Whether the node reports its condition in `/status`, in `/metrics`, and under the right check in
    /// `/readyz`.
    package func reportsCondition(
        _ id: Int, _ word: String, under check: String, seconds: Double = 10
    ) -> Bool {
        Clock.poll(seconds: seconds, every: 20_000) {
            guard condition(id) == word, let metrics = get(id, "/metrics"),
                let readiness = get(id, "/readyz?verbose")
            else { return false }
            return metrics.text.contains("rast_condition{condition=\"\(word)\"} 1")
                && readiness.status == 503 && readiness.text.contains("{\"name\":\"\(check)\",\"ok\":false")
        }
    }

    package func isReady(_ id: Int) -> Bool { get(id, "/readyz")?.status == 200 }

    /// Waits until the nodes `ids` are ready; all running nodes if nil.
    package func ready(_ ids: [Int]? = nil, seconds: Double = 20) throws {
        for id in ids ?? nodes.filter({ $0.child != nil }).map(\.id) {
            let isReady = Clock.poll(seconds: seconds) { self.isReady(id) }
            try #require(
                isReady, "node \(id) is not ready within \(seconds) s: \(get(id, "/readyz")?.text ?? "")")
        }
    }

    /// The node's log output.
    package func log(_ id: Int) -> String { self[id].log }

    /// The node's log output after the first `bytes` bytes.
    package func log(_ id: Int, since bytes: Int) -> String {
        String(decoding: log(id).utf8.dropFirst(bytes), as: UTF8.self)
    }

    /// Waits until the node's log contains a text.
    package func logs(_ id: Int, _ words: String, seconds: Double = 10) -> Bool {
        Clock.poll(seconds: seconds, every: 50_000) { log(id).contains(words) }
    }
}

/// A background client that runs until it is stopped.
package protocol BackgroundClients: AnyObject {
    func end()
}

/// Runs a test with a cluster. If it fails, prints the last log lines of each node.
///
/// `electionTimeout`: for tests in which no election may happen; the default timeout if nil.
package func withCluster(
    of count: Int = 3, isStarted: Bool = true, hasNetworkFaults: Bool = false, electionTimeout: String? = nil,
    _ body: (TestCluster) throws -> Void
) throws {
    let cluster = try TestCluster(count, hasNetworkFaults: hasNetworkFaults)
    defer { for load in cluster.loads { load.end() } }
    do {
        if let electionTimeout {
            try cluster.start(electionTimeout: electionTimeout)
        } else if isStarted {
            try cluster.start()
            try cluster.ready()
        }
        try body(cluster)
    } catch {
        for id in cluster.ids {
            // Frequent messages about snapshots would hide everything else.
            let lines = cluster.log(id).split(separator: "\n").filter { !$0.contains(LogMessage.snapshot) }
                .suffix(60)
            print("--- node \(id) ---\n" + lines.joined(separator: "\n"))
        }
        throw error
    }
}
