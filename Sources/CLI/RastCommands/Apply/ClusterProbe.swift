// Observes a cluster's members and their readiness through the HTTP API.
internal import Glibc
internal import RastApplyPlan
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport
internal import RastSystem

/// The directory may be ahead of the cluster by any number of updates. So the probe also tries the former
/// addresses and the earlier root tokens.
///
/// TLS alone does not prove that an address belongs to the cluster: a removed host keeps its certificate, and
/// the CA of `tls-cert` may certify the next owner of its name. Every address is therefore asked for its
/// readiness without a token, and only the addresses of possible members are asked for their status with one.
struct ClusterProbe {
    struct Answer {
        /// Carries the credentials that the node has accepted, which it may reject a moment later.
        var endpoint: Endpoint
        let isReady: Bool
        /// The node has no data, and waits until the cluster admits it.
        var waitsToJoin = false
        var mayBeMember = false
        var status: NodeStatus?
        var version: String?
    }

    let directory: ClusterDescription
    private var credentials: ProbeCredentials
    /// The results of the last observation, by the URL for clients.
    private(set) var answers: [String: Answer] = [:]
    private var errors: [String: String] = [:]
    private var reports: [NodeStatus.MemberReport] = []
    private var urls: Set<String>
    /// The links that have stayed down for longer than a reconnection takes.
    private var lastingCuts: [ObservedCluster.Link] = []
    private var unwritableSince: UInt64?
    /// Observations have shown a cluster that accepts no writes, for longer than a change of leader takes.
    private var hasSeenOutage = false

    static let probeNanoseconds: UInt64 = 3_000_000_000
    static let pollMicroseconds: UInt32 = 300_000
    private static let electionNanoseconds: UInt64 = 10_000_000_000
    private static let outageNanoseconds: UInt64 = 5_000_000_000
    private static let changeNanoseconds: UInt64 = 30_000_000_000

    init(_ directory: ClusterDescription, context: ClusterContext?) throws {
        self.directory = directory
        credentials = try ProbeCredentials(directory, context: context)
        urls = Set((directory.layout.nodes + directory.formerNodes).map(\.url))
    }

    /// Sits out an election, which must not be mistaken for an outage, and the moment in which the other
    /// nodes have not reconnected to one that has restarted.
    mutating func observe() -> ObservedCluster {
        let start = monotonicNanoseconds()
        var hasReported = false
        while true {
            let observed = observeOnce()
            let cuts = observed.cutLinksOfReadyMembers
            let isElecting = observed.availability != .serving && hasMajority
            let elapsed = monotonicNanoseconds() - start
            if !isElecting && cuts.allSatisfy(lastingCuts.contains) || elapsed > Self.electionNanoseconds {
                lastingCuts = cuts
                return observed
            }
            if elapsed > Self.probeNanoseconds, !exchange(&hasReported, with: true) {
                printLine(
                    "    Waiting for the nodes to \(isElecting ? "elect a leader" : "reach each other")")
            }
            usleep(Self.pollMicroseconds)
        }
    }

    mutating func observeOnce() -> ObservedCluster {
        let observed = ask()
        let now = monotonicNanoseconds()
        unwritableSince = observed.acceptsWrites ? nil : unwritableSince ?? now
        if now - (unwritableSince ?? now) > Self.outageNanoseconds { hasSeenOutage = true }
        return observed
    }

    /// Whether there was an outage since the last call.
    mutating func takeOutage() -> Bool { exchange(&hasSeenOutage, with: false) }

    /// Whether the nodes that respond all refuse a backup to the holder of this secret.
    mutating func refusesBackups(to secret: String) -> Bool {
        let responses = get("/token", from: readyAnswers.map(\.endpoint.description), as: secret)
        return !responses.isEmpty
            && responses.allSatisfy { _, response in
                guard response.isSuccess, let token = JSONValue(response.body) else {
                    return response.isDenied
                }
                return token["backup"]?.boolean != true && token["admin"]?.boolean != true
            }
    }

    private mutating func ask() -> ObservedCluster {
        answers = [:]
        errors = [:]
        askReadiness(of: urls)
        askStatus(of: Set(directory.layout.nodes.map(\.url)))
        if !statuses.contains(where: knowsLeader) { askStatus(of: Set(missingMembers.map(\.url))) }
        let reported = Set(
            statuses.filter { $0.leader != nil && $0.role != "removed" }.flatMap(\.members).map(\.url))
        askReadiness(of: reported.subtracting(urls))
        askStatus(of: reported)
        var observed = ObservedCluster()
        observed.responding = directory.layout.nodes.filter { node in
            // A read replica has no status until it is added.
            if !node.isVoter, answers[node.url]?.waitsToJoin == true { return true }
            return answers[node.url]?.status.map { $0.id == node.id && $0.url == node.url } ?? false
        }.map(\.id)
        observed.removed = statuses.filter { $0.role == "removed" }.map { Int(clamping: $0.id) }
        observed.cutLinks = cutLinks
        guard let contact = fetchReports() else {
            let isRunning = answers.values.contains { $0.isReady && $0.mayBeMember }
            observed.availability = isRunning ? .inaccessible : .down
            return observed
        }
        observed.availability = .serving
        observed.clusterID = contact.clusterID
        observed.isRestored = contact.commitIndex >= directory.restoredIndexMin
        observed.leader = contact.leader.map { Int(clamping: $0) }
        observed.members = reports.map { report in
            let isReady = readyAnswers.contains { $0.status?.id == report.id }
            var member = ObservedCluster.Member(
                id: Int(clamping: report.id), url: printable(Array(report.peerURL.utf8)),
                role: report.isVoter ? .voter : report.isRising ? .rising : .replica,
                isReady: isReady && report.isHealthy == true)
            member.isFull = report.isFull == true
            member.version = answers.values.first { $0.status?.id == report.id }?.version
            return member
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

    func client(as secret: String) -> ClusterClient {
        let endpoints = readyAnswers.compactMap { credentials.endpoint($0.endpoint.description, as: secret) }
        return ClusterClient(endpoints, timeoutNanoseconds: Self.changeNanoseconds)
    }

    /// Sends a request with whichever root token the cluster accepts, even in the middle of a rotation.
    func sendAsRoot(_ request: ClientRequest) throws -> ClientResponse {
        for secret in directory.rootAttempts.dropLast() {
            var client = client(as: secret)
            let response = try client.send(request)
            if !response.isDenied { return response }
        }
        var client = client(as: directory.root.secret)
        return try client.send(request)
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

    /// New voters that were started too early know the leader of their own cluster, which does not count.
    private func knowsLeader(_ status: NodeStatus) -> Bool {
        guard status.leader != nil, status.role != "removed" else { return false }
        let lastSeen = directory.record.members ?? []
        return lastSeen.isEmpty || status.clusterID == directory.record.clusterID
            || status.members.contains { lastSeen.contains(Int(clamping: $0.id)) }
    }

    private var cutLinks: [ObservedCluster.Link] {
        let running = statuses.filter { $0.role != "removed" }.sorted { $0.id < $1.id }
        return running.flatMap { status in
            status.warnings.compactMap { warning in
                guard let callee = running.first(where: { $0.id == warning.member }) else { return nil }
                return ObservedCluster.Link(
                    warning: warning.code, about: Int(clamping: callee.id), message: warning.message,
                    from: Int(clamping: status.id))
            }
        }
    }

    /// The former nodes that were members when the cluster was last seen, and have not responded at a new
    /// address. If the cluster was never seen, any former node may be a member.
    private var missingMembers: [ClusterNode] {
        let lastSeen = directory.record.members ?? []
        return directory.formerNodes.filter { node in
            (lastSeen.isEmpty || lastSeen.contains(node.id)) && !statuses.contains { $0.id == node.id }
        }
    }

    private var hasMajority: Bool {
        let running = statuses.filter { $0.clusterID != nil && $0.role != "removed" }
        return running.contains { status in
            let voters = status.members.filter(\.isVoter).map(\.id)
            return 2 * voters.count(where: running.map(\.id).contains) > voters.count
        }
    }

    private mutating func askReadiness(of urls: Set<String>) {
        for _ in 0..<credentials.authorityCount {
            let unanswered = urls.sorted().filter { answers[$0] == nil }
            for (url, response) in get("/readyz", from: unanswered, as: nil) {
                let waitsToJoin = String(decoding: response.body, as: UTF8.self).contains("waiting to join")
                answers[url] = Answer(
                    endpoint: response.endpoint, isReady: response.isSuccess, waitsToJoin: waitsToJoin)
                if response.isSuccess { errors[url] = nil }
            }
            for url in unanswered where answers[url] == nil { credentials.useNextAuthority(for: url) }
        }
    }

    private mutating func askStatus(of urls: Set<String>) {
        var remaining = urls.sorted().filter { answers[$0]?.mayBeMember == false }
        for url in remaining { answers[url]?.mayBeMember = true }
        for root in directory.rootAttempts {
            for (url, response) in get("/status", from: remaining, as: root) where response.isSuccess {
                answers[url]?.endpoint = response.endpoint
                let document = JSONValue(response.body)
                answers[url]?.status = document.flatMap { NodeStatus($0) }
                answers[url]?.version = document?["node"]?["version"]?.bytes.map { printable($0) }
                remaining.removeAll { $0 == url }
            }
        }
    }

    private mutating func get(
        _ path: String, from urls: [String], as secret: String?
    ) -> [(url: String, response: ClientResponse)] {
        let endpoints = urls.compactMap { credentials.endpoint($0, as: secret) }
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
