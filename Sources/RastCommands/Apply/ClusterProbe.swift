// Observes a cluster's members and their readiness through the HTTP API.
internal import Glibc
internal import RastApplyPlan
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport
internal import RastSystem

/// The directory may be ahead of the cluster by any number of updates. So the probe also tries the former
/// addresses and the earlier root tokens. TLS ensures that only this cluster's nodes receive a token.
struct ClusterProbe {
    struct Answer {
        /// Carries the credentials that the node accepts.
        var endpoint: Endpoint
        let isReady: Bool
        var status: NodeStatus?
    }

    let directory: ClusterDescription
    let rootCredentials: Credentials
    /// In the order of the directory's earlier roots.
    let earlierCredentials: [Credentials]
    /// The results of the last observation, by the URL for clients.
    private(set) var answers: [String: Answer] = [:]
    private var errors: [String: String] = [:]
    private var reports: [NodeStatus.MemberReport] = []
    private var urls: Set<String>

    static let probeNanoseconds: UInt64 = 3_000_000_000
    static let pollMicroseconds: UInt32 = 300_000
    private static let electionNanoseconds: UInt64 = 10_000_000_000
    private static let changeNanoseconds: UInt64 = 30_000_000_000

    init(_ directory: ClusterDescription, context: ClusterContext?) throws {
        let ca =
            directory.layout.hasOwnClientTLS
            ? environmentValue("RAST_CACERT") ?? context?.caFile : "\(directory.layout.adminFolder)/ca.pem"
        let certificate = environmentValue("RAST_CERT")
        func credentials(_ root: RootToken) throws -> Credentials {
            do throws(CredentialsError) {
                return try Credentials(
                    token: .variable(name: "root.token", value: root.secret), ca: ca,
                    certificate: certificate ?? context?.certificateFile,
                    key: certificate == nil ? context?.keyFile : environmentValue("RAST_KEY"))
            } catch {
                throw StartFailure("\(error).")
            }
        }
        self.directory = directory
        rootCredentials = try credentials(directory.root)
        earlierCredentials = try directory.earlierRoots.map { try credentials($0.root) }
        urls = Set((directory.layout.nodes + directory.formerNodes).map(\.url))
    }

    /// Sits out an election, which must not be mistaken for an outage.
    mutating func observe() -> ObservedCluster {
        let deadline = monotonicNanoseconds() + Self.electionNanoseconds
        while true {
            let observed = observeOnce()
            if observed.availability == .serving || !hasMajority || monotonicNanoseconds() > deadline {
                return observed
            }
            usleep(Self.pollMicroseconds)
        }
    }

    mutating func observeOnce() -> ObservedCluster {
        answers = [:]
        errors = [:]
        ask(urls.sorted())
        ask(Set(statuses.flatMap(\.members).map(\.url)).subtracting(urls).sorted())
        var observed = ObservedCluster()
        observed.responding = directory.layout.nodes.filter { node in
            answers[node.url]?.status.map { $0.id == node.id && $0.url == node.url } ?? false
        }.map(\.id)
        observed.removed = statuses.filter { $0.role == "removed" }.map { Int(clamping: $0.id) }
        guard let contact = fetchReports() else {
            observed.availability = answers.values.contains(where: \.isReady) ? .inaccessible : .down
            return observed
        }
        observed.availability = .serving
        observed.clusterID = contact.clusterID
        observed.leader = contact.leader.map { Int(clamping: $0) }
        observed.members = reports.map { report in
            let isReady = readyAnswers.contains { $0.status?.id == report.id }
            return ObservedCluster.Member(
                id: Int(clamping: report.id), url: printable(Array(report.peerURL.utf8)),
                role: report.isVoter ? .voter : report.isRising ? .rising : .replica,
                isReady: isReady && report.isHealthy == true)
        }
        // Former addresses that are silent would cost a timeout in every observation.
        urls = Set(directory.layout.nodes.map(\.url)).union(answers.keys)
        return observed
    }

    /// The nodes that can serve an admin's request, the leader first.
    var readyAnswers: [Answer] {
        func rank(_ answer: Answer) -> (UInt64, Int) {
            (answer.status?.term ?? 0, answer.status?.role == "leader" ? 1 : 0)
        }
        return answers.values.filter { $0.isReady && $0.status != nil }.sorted { rank($0) > rank($1) }
    }

    /// Without `credentials`, each node receives the token that it has just accepted.
    func client(as credentials: Credentials? = nil) -> ClusterClient {
        let endpoints = readyAnswers.compactMap {
            try? Endpoint($0.endpoint.description, credentials: credentials ?? $0.endpoint.credentials)
        }
        return ClusterClient(endpoints, timeoutNanoseconds: Self.changeNanoseconds)
    }

    /// What a node is doing, for progress messages and errors.
    func condition(of node: ClusterNode) -> String {
        let report = reports.first { $0.id == node.id }
        if report?.isHealthy == true, answers[node.url]?.status != nil, let lag = report?.lag, lag > 0 {
            return "\(node.address.host): \(lag) entries behind the leader"
        }
        return "\(node.address.host): \(errors[node.url] ?? "waiting for the leader")"
    }

    private var statuses: [NodeStatus] { answers.values.compactMap(\.status) }

    private var hasMajority: Bool {
        let running = statuses.filter { $0.clusterID != nil && $0.role != "removed" }
        return running.contains { status in
            let voters = status.members.filter(\.isVoter).map(\.id)
            return 2 * voters.count(where: running.map(\.id).contains) > voters.count
        }
    }

    private mutating func ask(_ urls: [String]) {
        for (url, response) in get("/readyz", from: urls, as: rootCredentials) {
            answers[url] = Answer(endpoint: response.endpoint, isReady: response.isSuccess)
        }
        var remaining = urls.filter { answers[$0] != nil }
        for credentials in [rootCredentials] + earlierCredentials.reversed() {
            for (url, response) in get("/status", from: remaining, as: credentials) where response.isSuccess {
                answers[url]?.endpoint = response.endpoint
                answers[url]?.status = JSONValue(response.body).flatMap { NodeStatus($0) }
                remaining.removeAll { $0 == url }
            }
        }
    }

    /// Never sends a token without TLS, whatever URL a member has.
    private mutating func get(
        _ path: String, from urls: [String], as credentials: Credentials
    ) -> [(url: String, response: ClientResponse)] {
        let endpoints = urls.compactMap { try? Endpoint($0, credentials: credentials) }.filter(\.isSecure)
        let results = ClusterClient.send(
            ClientRequest(.get, path: path), toEach: endpoints, timeoutNanoseconds: Self.probeNanoseconds)
        return zip(endpoints.map(\.description), results).compactMap { url, result in
            switch result {
            case .success(let response):
                if !response.isSuccess { errors[url] = response.errorText }
                return (url, response)
            case .failure(let failure):
                errors[url] = failure.reason
                return nil
            }
        }
    }

    /// Fetches the leader's list of members, and returns the status of the node that has provided it.
    private mutating func fetchReports() -> NodeStatus? {
        if Set(readyAnswers.compactMap(\.status?.clusterID)).count > 1 {
            for (url, answer) in answers {
                errors[url] = "the nodes form different clusters (\(answer.status?.clusterID ?? "none") here)"
            }
            reports = []
            return nil
        }
        for answer in readyAnswers {
            let result = ClusterClient.send(
                .read("/cluster/members".utf8), to: answer.endpoint, timeoutNanoseconds: Self.probeNanoseconds
            )
            reports = (try? result.get())?.members ?? []
            // A node without a leader returns its own list, which says nothing about health.
            if reports.contains(where: { $0.isHealthy != nil }) { return answer.status }
        }
        reports = []
        return nil
    }
}
