// Sends requests to a cluster: finds the leader, follows redirects, and retries where that is safe.
internal import Glibc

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
    /// The endpoint that responded last. It is tried first.
    private var preferred: Endpoint?
    /// Targets of redirects that gave no connection, or no timely response: the nodes' names may be unknown
    /// here, or their addresses belong to another network. The node that redirects there forwards the request
    /// instead.
    private var unreachableTargets: Set<Endpoint> = []
    /// Nil until ``learnMembers()`` is called, or no endpoint has room.
    private var members: KnownMembers?
    /// Whether the last request has failed, or its last round has reached no node.
    private var isStranded = false
    private var hasReachedMembers = false
    private var searchesAgainAt = MonotonicTime.now

    /// Redirects per attempt. During an election, nodes may redirect to each other.
    static let redirectsMax = 4
    private static let backoffMin: UInt64 = 50_000_000
    private static let backoffMax: UInt64 = 500_000_000
    /// The largest part of the remaining time that a connection to the target of a redirect may take.
    private static let redirectTimeDivisor: UInt64 = 3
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
        var request = request
        if readsLocally, !request.isWrite, request.path.starts(with: "/kv".utf8) {
            request.add("consistency", "local")
        }
        var pending = HedgedRequest(
            request, to: sink, timeout: timeoutNanoseconds,
            idleTimeout: idleTimeoutNanoseconds ?? timeoutNanoseconds)
        var backoff = Self.backoffMin
        let tried = candidates
        while true {
            if exchange(&isStranded, with: true) { turnToMembers(within: pending.deadline.since(.now) / 3) }
            let backoffEnd = MonotonicTime.now.advanced(by: Self.jittered(backoff))
            for endpoint in candidates {
                try beginAttempt(of: &pending, at: endpoint)
                if let response = try response(to: &pending, until: \.overdueAt) { return response }
                for silent in pending.attempts where silent.redirector != nil {
                    unreachableTargets.insert(silent.exchange.endpoint)
                }
                if MonotonicTime.now >= pending.lastStart { break }
            }
            preferred = nil
            let next = max(pending.retryAt, backoffEnd)
            let isFutile = endpoints.allSatisfy { pending.failures[$0]?.cause == .rejected }
            if isFutile || next >= pending.lastStart { break }
            if let response = try response(to: &pending, until: { _ in next }) { return response }
            sleep(until: next)
            // The sleep may have ended late.
            if MonotonicTime.now >= pending.lastStart { break }
            pending.beginNextRound(over: endpoints)
            isStranded = endpoints.allSatisfy { pending.failures[$0]?.isClosedToClient == true }
            if isStranded, members == nil { learnMembers(fromFullNodeOf: pending) }
            backoff = min(backoff * 2, Self.backoffMax)
        }
        if let response = try response(to: &pending, until: { _ in .never }) { return response }
        if let uncertain = pending.uncertain { throw .outcomeUnknown(uncertain) }
        throw ClientError(
            tried.compactMap { pending.failures[$0] }, isWrite: request.isWrite,
            timeoutNanoseconds: timeoutNanoseconds)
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

    /// A node at its connection limit still answers `/status`, and its peers can forward requests to it.
    private mutating func learnMembers(fromFullNodeOf pending: HedgedRequest) {
        guard let full = endpoints.first(where: { pending.failures[$0]?.cause == .failed }) else { return }
        let time = min(pending.deadline.since(.now) / 3, pending.checkTimeout)
        let status = Self.send(ClientRequest(.get, path: "/status"), to: full, timeoutNanoseconds: time)
        var known = KnownMembers(besides: endpoints)
        if let response = try? status.get(), known.learn(from: response) != nil { members = known }
    }

    private mutating func turnToMembers(within time: UInt64) {
        guard let members, MonotonicTime.now >= searchesAgainAt else { return }
        let start = MonotonicTime.now
        endpoints = members.usableEndpoints(within: time)
        if endpoints != members.named { hasReachedMembers = true }
        if hasReachedMembers { return }
        // Behind a tunnel no member ever answers, and searches would take the time of every request.
        let now = MonotonicTime.now
        searchesAgainAt = now.advanced(by: min(Self.searchPauseRatio * now.since(start), Self.searchPauseMax))
    }

    /// Half of a backoff is random, so that many clients do not retry at the same moment.
    private static func jittered(_ backoff: UInt64) -> UInt64 { backoff / 2 + .random(in: 0...backoff / 2) }

    /// Whether a refusal says nothing about earlier attempts without a response, which may have been applied.
    private static func concernsLastAttempt(_ refusal: ClientResponse) -> Bool {
        let codes = ["disk_full", "store_full", "answer_too_large", "change_in_progress"]
        return refusal.isDenied || codes.contains { $0 == refusal.problem?.code }
    }

    /// Sends a request to all endpoints at once, without redirects and retries.
    public static func send(
        _ request: ClientRequest, toEach endpoints: [Endpoint], timeoutNanoseconds: UInt64
    ) -> [Result<ClientResponse, NodeFailure>] {
        let deadline = MonotonicTime.now.advanced(by: timeoutNanoseconds)
        let target = request.target(timeout: timeoutNanoseconds)
        let exchanges = endpoints.map {
            HTTPExchange(request, target: target, at: $0, connectBy: deadline, deadline: deadline)
        }
        HTTPExchange.run(exchanges)
        return exchanges.map(\.outcome)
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

    private var candidates: [Endpoint] {
        guard let preferred else { return endpoints }
        return [preferred] + endpoints.filter { $0 != preferred }
    }

    private mutating func beginAttempt(
        of pending: inout HedgedRequest, at endpoint: Endpoint
    ) throws(ClientError) {
        let isLate = pending.isLate
        let checkTime = min(pending.deadline.since(.now) / 2, pending.checkTimeout)
        guard let failure = obstacle(at: endpoint, until: MonotonicTime.now.advanced(by: checkTime)) else {
            let exchange = pending.exchange(with: endpoint)
            return pending.attempts.append(.init(endpoint: endpoint, isLate: isLate, exchange: exchange))
        }
        if failure.cause == .mixedClusters {
            if pending.mayBeApplied { throw .outcomeUnknown(pending.uncertain ?? failure) }
            throw .mixedClusters(failure.reason)
        }
        pending.record(failure, at: endpoint, isLate: isLate)
    }

    /// Runs the open attempts. Returns nil if all have failed, or at the time that `end` returns.
    private mutating func response(
        to pending: inout HedgedRequest, until end: (HedgedRequest) -> MonotonicTime
    ) throws(ClientError) -> ClientResponse? {
        var result: ClientResponse?
        while let attempt = pending.nextFinished(until: { result == nil ? end($0) : .never }) {
            guard let response = try conclude(attempt, of: &pending) else { continue }
            result = response
            guard pending.hasWriteInFlight, Self.concernsLastAttempt(response) else { break }
        }
        guard let result else { return nil }
        (preferred, hasRepeatedWrite, isStranded) = (result.endpoint, pending.mayBeApplied, false)
        if let failure = pending.uncertain, Self.concernsLastAttempt(result) {
            throw .outcomeUnknown(failure)
        }
        return result
    }

    /// Returns the final response of an attempt's exchange, records its failure, or begins its next exchange.
    private mutating func conclude(
        _ attempt: HedgedRequest.Attempt, of pending: inout HedgedRequest
    ) throws(ClientError) -> ClientResponse? {
        switch outcome(of: attempt.exchange, for: pending.request) {
        case .answered(let response): return response
        case .redirected(let node, let target): redirect(attempt, of: &pending, to: node, target: target)
        case .failed(let failure, let seconds):
            if let redirector = attempt.redirector, MonotonicTime.now < pending.lastStart,
                failure.isClosedToClient || [.rejected, .lost].contains(failure.cause)
            {
                unreachableTargets.insert(failure.endpoint)
                Self.forward(attempt, of: &pending, by: redirector)
            } else {
                pending.record(failure, at: attempt.endpoint, isLate: attempt.isLate)
                pending.delayRetry(seconds: seconds)
            }
        case .outcomeUnknown(let failure, let seconds):
            guard pending.request.isRepeatable else { throw .outcomeUnknown(failure) }
            if attempt.redirector != nil, failure.cause == .lost {
                unreachableTargets.insert(failure.endpoint)
            }
            pending.uncertain = failure
            pending.delayRetry(seconds: seconds)
        case .interrupted(let failure): throw .interrupted(failure)
        }
        return nil
    }

    private mutating func redirect(
        _ attempt: HedgedRequest.Attempt, of pending: inout HedgedRequest, to next: Endpoint,
        target: [UInt8]
    ) {
        let node = attempt.exchange.endpoint
        // A node that is asked to forward does not redirect, unless a proxy drops the parameter.
        guard !attempt.isForwarded, attempt.redirects < Self.redirectsMax else {
            let reason = "the nodes redirect to each other: a leader is being elected"
            return pending.record(NodeFailure(node, .noLeader, reason), at: attempt.endpoint, isLate: false)
        }
        let time = min(pending.deadline.since(.now) / Self.redirectTimeDivisor, pending.checkTimeout)
        var limit: MonotonicTime { MonotonicTime.now.advanced(by: time) }
        // Nodes do not know the path prefix of a proxy, so their redirects lack it.
        guard node.pathPrefix.isEmpty, !unreachableTargets.contains(next),
            obstacle(at: next, until: limit) == nil
        else { return Self.forward(attempt, of: &pending, by: node) }
        var attempt = attempt
        attempt.exchange = pending.exchange(with: next, location: target, connectBy: limit)
        (attempt.redirector, attempt.redirects) = (node, attempt.redirects + 1)
        pending.attempts.append(attempt)
    }

    /// Asks a follower to forward the request to the leader.
    private static func forward(
        _ attempt: HedgedRequest.Attempt, of pending: inout HedgedRequest, by node: Endpoint
    ) {
        var attempt = attempt
        attempt.exchange = pending.exchange(with: node, isForwarded: true)
        (attempt.redirector, attempt.isForwarded) = (nil, true)
        pending.attempts.append(attempt)
    }

    private enum HopOutcome {
        case answered(ClientResponse)
        case redirected(Endpoint, target: [UInt8])
        /// A read, or a write that was certainly not applied. A retry is safe after this delay.
        case failed(NodeFailure, afterSeconds: UInt64)
        case outcomeUnknown(NodeFailure, afterSeconds: UInt64 = 0)
        /// The sink has already received a part of the body.
        case interrupted(NodeFailure)
    }

    /// Interprets the result of an exchange.
    private func outcome(of exchange: HTTPExchange, for request: ClientRequest) -> HopOutcome {
        let endpoint = exchange.endpoint
        switch exchange.outcome {
        case .success(let response):
            let problem = response.problem
            switch RetryDecision(
                status: response.status, code: problem?.code, outcome: problem?.outcome,
                retryAfter: response.number("Retry-After"), isWrite: request.isWrite)
            {
            case .final: return .answered(response)
            case .redirect:
                let next = response.field("Location").flatMap(endpoint.resolving)
                return next.map { .redirected($0, target: $1) } ?? .answered(response)
            case .retry(let cause, let seconds):
                return .failed(NodeFailure(endpoint, cause, response), afterSeconds: seconds)
            case .outcomeUnknown(let cause, let seconds):
                return .outcomeUnknown(NodeFailure(endpoint, cause, response), afterSeconds: seconds)
            }
        case .failure(let failure):
            if exchange.isStreaming { return .interrupted(failure) }
            if request.isWrite && exchange.wasSent { return .outcomeUnknown(failure) }
            return .failed(failure, afterSeconds: 0)
        }
    }
}
