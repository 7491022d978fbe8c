// The requests and the output that the subcommands of `rast members` share.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport

struct MembersOptions: ParsableArguments {
    @Option(help: "text: human-readable; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var cluster: ClientOptions
}

/// Sends requests below `/cluster/members`. Failures are printed, and thrown as exit statuses.
struct MembersClient {
    private var client: ClusterClient
    private let output: OutputFormat

    /// The leader may wait an election timeout for its voters before it refuses a change.
    private static let changeNanoseconds: UInt64 = 5_000_000_000

    init(_ options: MembersOptions) throws {
        client = try options.cluster.client()
        output = options.output
    }

    init(_ client: ClusterClient) {
        self.client = client
        output = .text
    }

    /// Adds all members to the endpoints, because the given one may be about to leave the cluster.
    mutating func discoverMembers() throws {
        learnEndpoints(from: try client.send(ClientRequest(.get, path: "/status")))
    }

    /// How to start a new member beside these, which depends on how the cluster was set up.
    mutating func startAdvice(
        for new: PlannedMember, id: UInt64, joining members: [NodeStatus.MemberReport]
    ) -> String {
        let status = (try? client.send(ClientRequest(.get, path: "/status"))).flatMap { JSONValue($0.body) }
        let access = status?["access"]
        if access?["fromInit"]?.boolean == true {
            return "To set up its host, run `rast init DIR --update HOSTS` and follow the instructions."
        }
        let options = access?["serveOptions"]?.elements?.compactMap(\.bytes).map { printable($0) } ?? []
        return new.startAdvice(id: id, joining: members, options: options)
    }

    /// An id that no member has or had.
    mutating func freeID(besides members: [NodeStatus.MemberReport]) throws -> UInt64 {
        let status = JSONValue(try client.send(ClientRequest(.get, path: "/status")).body)
        // A follower's status may be older than the leader's list.
        return members.map { $0.id &+ 1 }.reduce(status?["cluster"]?["nextMemberId"]?.number ?? 1, max)
    }

    /// Returns a successful response.
    mutating func send(
        _ method: ClientRequest.RequestMethod, _ path: String = "", body: [UInt8]? = nil, force: Bool = false
    ) throws -> ClientResponse {
        var request = ClientRequest(method, path: "/cluster/members\(path)")
        request.sendsTimeout = true
        request.isRepeatable = true
        if let body, !body.isEmpty { request.attach(json: body) } else { request.body = body }
        if request.isWrite { request.attemptNanoseconds = Self.changeNanoseconds }
        if force { request.add("force", "true") }
        let response = try client.send(request)
        if response.isSuccess {
            guard let document = JSONValue(response.body), document["members"] ?? document["id"] != nil else {
                throw StartFailure("\(response.endpoint) did not return a member list. Check --endpoints.")
            }
            learnEndpoints(from: response)
            return response
        }
        let isUnknownMember = response.problem?.code == "member_not_found"
        if method == .delete, isUnknownMember, client.hasRepeatedWrite { return try send(.get) }
        throw StartFailure("\(response.endpoint): \(response.errorText)")
    }

    /// Prints a result, and the members in the response.
    func report(_ result: String?, _ response: ClientResponse) throws {
        if output == .json { return try writeOutput(response.body) }
        if let result { try writeLine(result) }
        try writeTable([["ID", "ROLE", "HEALTHY", "LAG", "URL", "NOTES"]] + response.members.map(Self.row))
    }

    private static func row(_ member: NodeStatus.MemberReport) -> [String] {
        var notes: [String] = []
        if !member.hasStarted { notes.append("not started") }
        if let old = member.replaces {
            notes.append("replaces \(old)")
        } else if member.isRising {
            notes.append("becomes a voter")
        }
        if member.isFull == true { notes.append("disk full") }
        if member.peerURL != member.url { notes.append("peer URL \(member.peerURL)") }
        return [
            "\(member.id)", member.isVoter ? "voter" : "learner",
            member.isHealthy.map { $0 ? "yes" : "no" } ?? "",
            member.lag.map { "\($0)" } ?? "", member.url, notes.joined(separator: ", "),
        ]
    }

    private mutating func learnEndpoints(from response: ClientResponse) {
        for member in response.members {
            guard let endpoint = response.endpoint.referral(to: member.url) else { continue }
            if !client.endpoints.contains(endpoint) { client.endpoints.append(endpoint) }
        }
    }
}

extension ClientResponse {
    /// The members that the body lists.
    var members: [NodeStatus.MemberReport] { JSONValue(body).map(NodeStatus.MemberReport.all) ?? [] }
}
