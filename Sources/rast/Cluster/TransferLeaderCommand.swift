// `rast transfer-leader`: transfers leadership, for example before maintenance of the leader's machine.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastServer

struct TransferLeaderCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "transfer-leader",
        abstract: "Transfer leadership to another member.",
        discussion: """
            Without ID, any voter that has caught up becomes the leader. "Outcome unknown" (exit status 3) \
            means that no response arrived: see `rast status`.

            EXAMPLES:
              rast transfer-leader
              rast transfer-leader 2

            EXIT STATUS: 0 done, 1 refused, 2 usage, 3 no leader, unreachable or outcome unknown.
            """)

    @Argument(help: ArgumentHelp("The new leader.", valueName: "id"))
    var id: String?
    @Option(help: "text: the new leader; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        var request = ClientRequest(.post, path: "/cluster/leader")
        request.sendsTimeout = true
        request.headers = [ClientRequest.Header("Content-Type", Array("application/json".utf8))]
        if let id {
            request.body = Array("{\"id\":\(try memberID(id))}".utf8)
        } else {
            request.body = Array("{}".utf8)
        }
        var client = try options.client()
        let response = try send(request, with: &client)
        guard response.isSuccess else { throw refused(response) }
        if output == .json {
            try writeOutput(response.body)
        } else if let leader = Self.leader(seenBy: response.endpoint) ?? id.flatMap({ UInt64($0) }) {
            try writeLine("Node \(leader) leads.")
        } else {
            try writeLine("Leadership was transferred; `rast status` shows the new leader.")
        }
    }

    /// The new leader, as the former one reports it. It knows within a moment.
    private static func leader(seenBy endpoint: Endpoint) -> UInt64? {
        let request = ClientRequest(.get, path: "/status")
        for _ in 0..<50 {
            guard
                case .success(let response) = ClusterClient.send(
                    request, toEach: [endpoint], timeoutNanoseconds: 1_000_000_000
                ).first
            else { return nil }
            if let leader = JSONValue(response.body)?["cluster"]?["leader"]?["id"]?.number { return leader }
            usleep(20_000)
        }
        return nil
    }
}
