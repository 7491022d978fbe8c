// `rast transfer-leader`: transfers leadership, for example before maintenance of the leader's machine.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport

struct TransferLeaderCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "transfer-leader",
        abstract: "Transfer leadership to another member.",
        discussion: """
            Without ID, any voter that has caught up becomes the leader. "Outcome unknown" (exit status 3) \
            means that no response arrived: see `rast status`. A voter with a higher --leader-priority takes \
            leadership back within seconds.

            EXAMPLES:
              rast transfer-leader
              rast transfer-leader 2

            EXIT STATUS: 0 done, 1 refused, 2 usage, 3 no leader, unreachable or outcome unknown.
            """)

    @Argument(help: .value("id", "The new leader."))
    var id: String?
    @Option(help: "text: the new leader; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        var request = ClientRequest(.post, path: "/cluster/leader")
        request.sendsTimeout = true
        let leader = try id.map(memberID)
        request.attach(json: JSONWriter.object { $0.field("id", leader) })
        var client = try options.client()
        let response = try client.expectSuccess(request)
        let successor = Self.leader(seenBy: response.endpoint) ?? leader
        if output == .json {
            try writeOutput(response.body)
        } else if let successor {
            try writeLine("Node \(successor) leads.")
        } else {
            try writeLine("Leadership was transferred; `rast status` shows the new leader.")
        }
        let members = JSONValue(response.body).map { NodeStatus.MemberReport.all(in: $0) } ?? []
        let candidates = members.filter { $0.isVoter && $0.isHealthy != false }
        guard let own = members.first(where: { $0.id == successor }),
            let best = candidates.max(by: { $0.leaderPriority < $1.leaderPriority }),
            best.leaderPriority > own.leaderPriority
        else { return }
        printError(
            "this is temporary: node \(best.id) has a higher --leader-priority, and leads when it is healthy"
        )
    }

    /// The new leader, as the former one reports it. It knows within a moment.
    private static func leader(seenBy endpoint: Endpoint) -> UInt64? {
        let request = ClientRequest(.get, path: "/status")
        for _ in 0..<50 {
            let answer = ClusterClient.send(request, to: endpoint, timeoutNanoseconds: 1_000_000_000)
            guard case .success(let response) = answer else { return nil }
            if let leader = JSONValue(response.body)?["cluster"]?["leader"]?["id"]?.number { return leader }
            usleep(20_000)
        }
        return nil
    }
}
