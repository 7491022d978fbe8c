// Sends requests to a cluster: finds the leader, follows redirects, and retries where that is safe.
public import RastClientCore

/// A client of one cluster, which retries until a timeout.
///
/// Reads and writes with an idempotency key are always retried. Any other write is retried only if no node
/// received it, or if a node guarantees that it was not applied.
public struct ClusterClient: Sendable {
    public var endpoints: [Endpoint]
    /// The time budget of a request, with all its retries.
    public var timeoutNanoseconds: UInt64
    /// The longest pause in a streamed body. Nil means ``timeoutNanoseconds``.
    public var idleTimeoutNanoseconds: UInt64?
    /// Whether reads of keys accept the state of any node.
    package var readsLocally = false
    /// Whether the last response followed an attempt of the same write whose outcome is unknown.
    public private(set) var hasRepeatedWrite = false
    /// If it is set, requests go only to nodes of one cluster.
    package var agreement: ClusterAgreement?
    private(set) var choice = NodeChoice()
    /// Nil until ``learnMembers()`` is called, or no endpoint has room.
    private var members: KnownMembers?
    /// Whether the last request has failed, or its last round has reached no node.
    private var isStranded = false
    private var hasReachedMembers = false
    private var searchesAgainAt = MonotonicTime.now

    /// The pause after a search in vain is this many times as long as that search, up to the maximum.
    private static let searchPauseRatio: UInt64 = 16
    private static let searchPauseMax: UInt64 = 4_000_000_000

    /// - Parameters:
    ///   - endpoints: the nodes to try. Without any, every request fails.
    ///   - timeoutNanoseconds: the time budget of each request.
    ///   - comparesClusters: whether to refuse nodes of different clusters. etcd has no `/status` for that.
    public init(_ endpoints: [Endpoint], timeoutNanoseconds: UInt64, comparesClusters: Bool = false) {
        if comparesClusters { agreement = ClusterAgreement(endpoints) }
        self.endpoints = endpoints
        self.timeoutNanoseconds = timeoutNanoseconds
    }

    /// Sends a request until a node gives a final response: success, or an error that a retry would not
    /// change.
    ///
    /// - Parameters:
    ///   - request: the request.
    ///   - sink: receives the body of a successful response as it arrives. It receives at most one body. Each
    ///     chunk restarts the idle timeout.
    /// - Returns: the response. With a sink, the body of a success is empty here.
    /// - Throws: `ClientError` if no node gave a final response in time.
    public mutating func send(
        _ request: ClientRequest, to sink: (any BodySink)? = nil
    ) throws(ClientError) -> ClientResponse {
        guard request.needsIdempotencyKey else { return try retry(request, to: sink) }
        let slot = ProcessSlots.with { $0.begin { .random(in: 0 ... .max) } }
        var wasAnswered = false
        defer { ProcessSlots.with { $0.end(slot, wasAnswered: wasAnswered) } }
        var request = request
        request.addField("Idempotency-Key", slot.key)
        let response = try retry(request, to: sink)
        wasAnswered = true
        guard response.status == 409, response.problem?.code == WriteSlots.supersededCode else {
            return response
        }
        ProcessSlots.with { $0.discardAll() }
        throw .outcomeUnknown(NodeFailure(response.endpoint, .failed, response))
    }

    /// Carries out the steps of a `RetryPlan`.
    private mutating func retry(
        _ request: ClientRequest, to sink: (any BodySink)?
    ) throws(ClientError) -> ClientResponse {
        var request = request
        if readsLocally, !request.isWrite, request.path.starts(with: "/kv".utf8) {
            request.add("consistency", "local")
        }
        var terms = RetryTerms(
            isWrite: request.isWrite, isRepeatable: request.isRepeatable, timeout: timeoutNanoseconds,
            patience: request.attemptNanoseconds)
        (terms.wait, terms.bodyBytes) = (request.waitNanoseconds, request.body?.count ?? 0)
        terms.noteTarget(path: request.path, query: request.query)
        var plan = RetryPlan<ClientResponse>(terms, at: .now, jitter: .random(in: 0 ... .max))
        var open: [OpenAttempt] = []
        while true {
            switch plan.next(&choice, at: .now) {
            case .beginRound:
                findEndpoints(for: plan)
                plan.beginRound(over: endpoints, choice, at: .now)
            case .send(let attempt):
                if request.needsIdempotencyKey, !attempt.keepsToken {
                    request.authorization = attempt.node.endpoint.authentication?.authorization()
                }
                if let exchange = begin(attempt, of: request, to: sink, &plan) {
                    open.append((attempt.id, exchange))
                }
            case .wait(let time): try run(&open, until: time, &plan)
            case .answered(let response):
                (hasRepeatedWrite, isStranded) = (plan.mayBeApplied, false)
                return response
            case .outcomeUnknown(let failure): throw .outcomeUnknown(failure)
            case .failed(let failures):
                throw ClientError(failures, isWrite: request.isWrite, timeoutNanoseconds: timeoutNanoseconds)
            }
        }
    }

    /// The same with at most this time budget.
    public mutating func send(
        _ request: ClientRequest, within time: UInt64
    ) throws(ClientError) -> ClientResponse {
        let usual = exchange(&timeoutNanoseconds, with: min(timeoutNanoseconds, time))
        defer { timeoutNanoseconds = usual }
        return try send(request)
    }

    /// Asks a node for the members of its cluster. The client turns to them if its endpoints fail later.
    ///
    /// - Returns: the id of the cluster, if the node shows one.
    @discardableResult
    public mutating func learnMembers(within time: UInt64 = .max) throws(ClientError) -> String? {
        // A node that is too slow for this time may still serve other requests.
        let wasStranded = isStranded
        defer { isStranded = isStranded && wasStranded }
        let status = try send(ClientRequest(.get, path: "/status"), within: time)
        members = members ?? KnownMembers(besides: endpoints)
        return members?.learn(from: status)
    }

    /// Turns to other members before a round, if the last one has reached no node.
    private mutating func findEndpoints(for plan: RetryPlan<ClientResponse>) {
        if plan.rounds > 0 {
            isStranded = endpoints.allSatisfy { plan.lastFailures[$0]?.isClosedToClient == true }
            if isStranded, members == nil { learnMembers(fromFullNodeOf: plan) }
        }
        if exchange(&isStranded, with: true) { turnToMembers(within: plan.deadline.since(.now) / 3) }
    }

    /// A node at its connection limit still answers `/status`, and its peers can forward requests to it.
    private mutating func learnMembers(fromFullNodeOf plan: RetryPlan<ClientResponse>) {
        guard let full = endpoints.first(where: { plan.lastFailures[$0]?.cause == .failed }) else { return }
        let time = plan.checkNanoseconds(oneIn: 3, at: .now)
        let status = Self.send(ClientRequest(.get, path: "/status"), to: full, timeoutNanoseconds: time)
        var known = KnownMembers(besides: endpoints)
        if let response = try? status.get(), known.learn(from: response) != nil { members = known }
    }

    private mutating func turnToMembers(within time: UInt64) {
        guard let members, MonotonicTime.now >= searchesAgainAt else { return }
        let start = MonotonicTime.now
        endpoints = members.usableEndpoints(within: time)
        if endpoints != members.named { (hasReachedMembers, choice.preferred) = (true, nil) }
        if hasReachedMembers { return }
        // Behind a tunnel no member ever answers, and searches would take the time of every request.
        let now = MonotonicTime.now
        searchesAgainAt = now.advanced(by: min(Self.searchPauseRatio * now.since(start), Self.searchPauseMax))
    }

    /// Sends a request to all endpoints at once, without redirects and retries. If a name has several
    /// addresses and the first one is silent, a read goes to all of them.
    public static func send(
        _ request: ClientRequest, toEach endpoints: [Endpoint], timeoutNanoseconds: UInt64
    ) -> [Result<ClientResponse, NodeFailure>] {
        let deadline = MonotonicTime.now.advanced(by: timeoutNanoseconds)
        let target = request.target(timeout: timeoutNanoseconds)
        func begin(_ endpoint: Endpoint, rotation: Int) -> HTTPExchange {
            HTTPExchange(
                request, target: target, at: endpoint, connectBy: deadline, deadline: deadline,
                rotation: rotation)
        }
        func answer(in group: [HTTPExchange]) -> HTTPExchange? {
            group.first { (try? $0.outcome.get()) != nil }
        }
        let firsts = endpoints.map { begin($0, rotation: 0) }
        let overdueAt = MonotonicTime.now.advanced(by: min(timeoutNanoseconds / 3, Hedging.defaultPatience))
        HTTPExchange.run(firsts) { _ in overdueAt }
        let groups = firsts.map { first -> [HTTPExchange] in
            guard !request.isWrite, first.addressCount > 1, answer(in: [first]) == nil else { return [first] }
            return [first] + (1...first.addressCount).map { begin(first.endpoint, rotation: $0) }
        }
        HTTPExchange.run(groups.flatMap { $0 }) { now in
            groups.allSatisfy { answer(in: $0) != nil || $0.allSatisfy(\.isFinished) } ? now : nil
        }
        return groups.map { (answer(in: $0) ?? $0[0]).outcome }
    }

    /// Sends requests to one endpoint at once, without retries. A follower forwards them to the leader.
    package static func send(
        all requests: [ClientRequest], to endpoint: Endpoint, timeoutNanoseconds: UInt64
    ) -> [Result<ClientResponse, NodeFailure>] {
        let deadline = MonotonicTime.now.advanced(by: timeoutNanoseconds)
        let exchanges = requests.map { request in
            let target = request.target(timeout: timeoutNanoseconds, isForwarded: true)
            return HTTPExchange(
                request, target: target, at: endpoint, connectBy: deadline, deadline: deadline)
        }
        HTTPExchange.run(exchanges)
        return exchanges.map(\.outcome)
    }

    /// Sends a request to one endpoint, without redirects and retries.
    public static func send(
        _ request: ClientRequest, to endpoint: Endpoint, timeoutNanoseconds: UInt64
    ) -> Result<ClientResponse, NodeFailure> {
        send(request, toEach: [endpoint], timeoutNanoseconds: timeoutNanoseconds)[0]
    }

    // Attempts --------------------------------------------------------------------------------------------

    private typealias OpenAttempt = (id: Int, exchange: HTTPExchange)

    /// Begins an exchange that has all the remaining time; nil if the node must not get the request.
    private mutating func begin(
        _ attempt: RetryAttempt, of request: ClientRequest, to sink: (any BodySink)?,
        _ plan: inout RetryPlan<ClientResponse>
    ) -> HTTPExchange? {
        var limit: MonotonicTime { MonotonicTime.now.advanced(by: attempt.checkNanoseconds) }
        // A node that forwards was checked before its redirect.
        if !attempt.isForwarded, let failure = obstacle(at: attempt.node.endpoint, until: limit) {
            plan.finish(attempt.id, .failed(failure, wasSent: false), &choice, at: .now)
            return nil
        }
        plan.noteProgress(of: attempt.id, wasSent: false, at: .now)
        // A node counts `timeout` from the end of `wait`.
        let target = request.target(
            timeout: plan.deadline.since(max(.now, plan.waitUntil)), wait: plan.waitUntil.since(.now),
            isForwarded: attempt.isForwarded)
        return HTTPExchange(
            request, target: attempt.redirect?.target ?? target, at: attempt.node.endpoint,
            connectBy: attempt.redirect == nil ? plan.deadline : limit, deadline: plan.deadline, to: sink,
            idleTimeout: idleTimeoutNanoseconds ?? timeoutNanoseconds, rotation: attempt.node.rotation)
    }

    /// Runs the open attempts until one ends, or until this time.
    private mutating func run(
        _ open: inout [OpenAttempt], until time: MonotonicTime, _ plan: inout RetryPlan<ClientResponse>
    ) throws(ClientError) {
        if open.isEmpty { return sleep(until: time) }
        HTTPExchange.race(open.map(\.exchange), until: time)
        for (id, exchange) in open {
            plan.noteProgress(of: id, wasSent: exchange.wasSent, at: exchange.activeAt)
        }
        open.removeAll { !plan.isOpen($0.id) }
        let streamed = open.firstIndex { $0.exchange.isStreaming }
        guard let index = streamed ?? open.firstIndex(where: { $0.exchange.isFinished }) else { return }
        let (id, exchange) = open.remove(at: index)
        let result: AttemptResult<ClientResponse>
        switch exchange.outcome {
        case .success(let response): result = response.result(isWrite: plan.terms.isWrite)
        // The sink has already received a part of the body.
        case .failure(let failure) where exchange.isStreaming: throw .interrupted(failure)
        case .failure(let failure): result = .failed(failure, wasSent: exchange.wasSent)
        }
        plan.finish(id, result, addresses: exchange.addressCount, &choice, at: .now)
    }
}

extension ClientResponse {
    fileprivate func result(isWrite: Bool) -> AttemptResult<ClientResponse> {
        let problem = self.problem
        switch RetryDecision(
            status: status, code: problem?.code, outcome: problem?.outcome, retryAfter: number("Retry-After"),
            isWrite: isWrite)
        {
        case .final: return AttemptResult(final: self, status: status, code: problem?.code)
        case .redirect:
            let location = field("Location").flatMap(endpoint.resolving)
            return location == nil ? .answered(self, settles: false) : .redirected(to: location)
        case .retry(let cause, let seconds):
            return .declined(
                NodeFailure(endpoint, cause, self), mayBeApplied: false, retryAfterSeconds: seconds)
        case .outcomeUnknown(let cause, let seconds):
            return .declined(
                NodeFailure(endpoint, cause, self), mayBeApplied: true, retryAfterSeconds: seconds)
        }
    }
}
