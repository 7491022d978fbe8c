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
    /// Nil until ``learnMembers()`` is called.
    private var members: KnownMembers?
    /// Whether the last request has failed, or its last round has reached no node.
    private var isStranded = false
    private var hasReachedMembers = false
    private var searchesAgainAt = MonotonicTime.now

    /// Redirects per attempt. During an election, nodes may redirect to each other.
    static let redirectsMax = 4
    private static let backoffMin: UInt64 = 50_000_000
    private static let backoffMax: UInt64 = 500_000_000
    /// No attempt starts in the last tenth of the timeout, or in its last 500 ms if that is less.
    private static let marginMax: UInt64 = 500_000_000
    private static let attemptTimeoutMax: UInt64 = 60_000_000_000
    /// The largest part of an attempt's time that a connection to the target of a redirect may take.
    private static let redirectTimeDivisor: UInt64 = 3
    /// The pause after a search in vain is this many times as long as that search, up to the maximum.
    private static let searchPauseRatio: UInt64 = 16
    private static let searchPauseMax: UInt64 = 4_000_000_000
    /// Retries of a write stop after 9 minutes, because nodes forget idempotency keys after 10 minutes.
    private static let idempotentRetryMax: UInt64 = 540_000_000_000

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
        let start = MonotonicTime.now
        let waitUntil = start.advanced(by: request.waitNanoseconds)
        let deadline = waitUntil.advanced(by: timeoutNanoseconds)
        // A write that starts too late for its response would end as "outcome unknown" without need.
        let lastStart = waitUntil.advanced(
            by: timeoutNanoseconds - min(timeoutNanoseconds / 10, Self.marginMax))
        var backoff = Self.backoffMin
        var attemptTimeout = request.attemptNanoseconds
        var uncertain: NodeFailure?
        // The last failure of each endpoint. The deadline can cut the last round short, so earlier rounds
        // count too.
        var failures: [Endpoint: NodeFailure] = [:]
        let tried = candidates
        while true {
            if exchange(&isStranded, with: true) { turnToMembers(within: deadline.since(.now) / 3) }
            var waitNanoseconds: UInt64 = 0
            for endpoint in candidates {
                if let uncertain, request.isWrite, MonotonicTime.now.since(start) >= Self.idempotentRetryMax {
                    throw .outcomeUnknown(uncertain)
                }
                let isLate = deadline.since(.now) < timeoutNanoseconds / 2
                switch attempt(
                    request, remainingWait: waitUntil.since(.now), to: sink, at: endpoint,
                    attemptTimeout: attemptTimeout, until: deadline)
                {
                case .answered(let response):
                    (preferred, hasRepeatedWrite) = (response.endpoint, uncertain != nil)
                    isStranded = false
                    if let uncertain, Self.concernsLastAttempt(response) { throw .outcomeUnknown(uncertain) }
                    return response
                case .failed(let failure, _) where failure.cause == .mixedClusters:
                    throw uncertain.map { .outcomeUnknown($0) } ?? .mixedClusters(failure.reason)
                case .failed(let failure, let seconds):
                    failures[endpoint] = isLate ? failure.unlessCutShort(after: failures[endpoint]) : failure
                    waitNanoseconds = max(waitNanoseconds, seconds * 1_000_000_000)
                case .outcomeUnknown(let failure, let seconds):
                    guard request.isRepeatable else { throw .outcomeUnknown(failure) }
                    uncertain = failure
                    waitNanoseconds = max(waitNanoseconds, seconds * 1_000_000_000)
                case .interrupted(let failure): throw .interrupted(failure)
                }
                if MonotonicTime.now >= lastStart { break }
            }
            preferred = nil
            let next = MonotonicTime.now.advanced(by: max(waitNanoseconds, Self.jittered(backoff)))
            let isFutile = endpoints.allSatisfy { failures[$0]?.cause == .rejected }
            if next < lastStart, !isFutile { sleep(until: next) }
            // The sleep may have ended late.
            guard !isFutile, max(next, MonotonicTime.now) < lastStart else {
                if let uncertain { throw .outcomeUnknown(uncertain) }
                throw ClientError(
                    tried.compactMap { failures[$0] }, isWrite: request.isWrite,
                    timeoutNanoseconds: timeoutNanoseconds)
            }
            failures = failures.filter { endpoints.contains($0.key) }
            isStranded = endpoints.allSatisfy { failures[$0]?.cause == .unreachable }
            backoff = min(backoff * 2, Self.backoffMax)
            attemptTimeout = min(attemptTimeout * 2, Self.attemptTimeoutMax)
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

    private enum AttemptResult {
        case answered(ClientResponse)
        /// A read, or a write that was certainly not applied. A retry is safe after this delay.
        case failed(NodeFailure, afterSeconds: UInt64)
        case outcomeUnknown(NodeFailure, afterSeconds: UInt64 = 0)
        /// The sink has already received a part of the body.
        case interrupted(NodeFailure)
    }

    /// Sends the request to one endpoint, and follows its redirects.
    ///
    /// If no connection to the target of a redirect is possible, the node that redirected forwards the
    /// request (`redirect=no`).
    private mutating func attempt(
        _ request: ClientRequest, remainingWait wait: UInt64, to sink: (any BodySink)?, at first: Endpoint,
        attemptTimeout: UInt64, until deadline: MonotonicTime
    ) -> AttemptResult {
        let checkTime = min(deadline.since(.now) / 2, attemptTimeout)
        if let failure = obstacle(at: first, until: MonotonicTime.now.advanced(by: checkTime)) {
            return .failed(failure, afterSeconds: 0)
        }
        let start = MonotonicTime.now
        var until = deadline
        var connectBy = deadline
        if candidates.count > 1 {
            connectBy = start.advanced(by: min(deadline.since(start) / 2, attemptTimeout))
            // A repeatable request does not wait for a node that hangs.
            if request.isRepeatable { until = connectBy.advanced(by: wait) }
        }
        let waitUntil = start.advanced(by: wait)
        func target(isForwarded: Bool) -> [UInt8] {
            // A node counts `timeout` from the end of `wait`.
            let now = MonotonicTime.now
            let (time, wait) = (until.since(now), waitUntil.since(now))
            return request.target(timeout: time - min(wait, time), wait: wait, isForwarded: isForwarded)
        }
        func forwarded(by node: Endpoint) -> RequestHop {
            RequestHop(endpoint: node, target: target(isForwarded: true), connectBy: until, isForwarded: true)
        }
        var hop = RequestHop(endpoint: first, target: target(isForwarded: false), connectBy: connectBy)
        for _ in 0...Self.redirectsMax {
            // Behind the only endpoint, the leader may hang. The next attempt then reaches its successor.
            let mayGiveUp = hop.redirector != nil && candidates.count == 1 && request.isRepeatable
            let exchange = HTTPExchange(
                request, target: hop.target, at: hop.endpoint, connectBy: hop.connectBy,
                deadline: mayGiveUp ? hop.connectBy.advanced(by: waitUntil.since(.now)) : until,
                to: sink, idleTimeout: idleTimeoutNanoseconds ?? timeoutNanoseconds)
            HTTPExchange.run([exchange])
            // A leader that is only slow gets all the remaining time, through the endpoint.
            if mayGiveUp, case .failure(let failure) = exchange.outcome, failure.cause == .timedOut {
                unreachableTargets.insert(hop.endpoint)
            }
            if case .failure(let failure) = exchange.outcome, !exchange.wasSent,
                [.unreachable, .rejected].contains(failure.cause), let redirector = hop.redirector
            {
                unreachableTargets.insert(hop.endpoint)
                hop = forwarded(by: redirector)
                continue
            }
            let (next, nextTarget): (Endpoint, [UInt8])
            switch outcome(of: exchange, for: request) {
            case .ended(let result): return result
            case .redirected(let endpoint, let target): (next, nextTarget) = (endpoint, target)
            }
            // A node that is asked to forward does not redirect, unless a proxy drops the parameter.
            if hop.isForwarded { break }
            let time = min(until.since(.now) / Self.redirectTimeDivisor, attemptTimeout)
            var limit: MonotonicTime { MonotonicTime.now.advanced(by: time) }
            hop =
                unreachableTargets.contains(next) || obstacle(at: next, until: limit) != nil
                ? forwarded(by: hop.endpoint)
                : RequestHop(endpoint: next, target: nextTarget, connectBy: limit, redirector: hop.endpoint)
        }
        let reason = "the nodes redirect to each other: a leader is being elected"
        return .failed(NodeFailure(hop.endpoint, .noLeader, reason), afterSeconds: 0)
    }

    private enum HopOutcome {
        case ended(AttemptResult)
        case redirected(Endpoint, target: [UInt8])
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
            case .final: return .ended(.answered(response))
            case .redirect:
                let next = response.field("Location").flatMap(endpoint.resolving)
                return next.map { .redirected($0, target: $1) } ?? .ended(.answered(response))
            case .retry(let cause, let seconds):
                return .ended(.failed(NodeFailure(endpoint, cause, response), afterSeconds: seconds))
            case .outcomeUnknown(let cause, let seconds):
                return .ended(.outcomeUnknown(NodeFailure(endpoint, cause, response), afterSeconds: seconds))
            }
        case .failure(let failure):
            if exchange.isStreaming { return .ended(.interrupted(failure)) }
            if request.isWrite && exchange.wasSent { return .ended(.outcomeUnknown(failure)) }
            return .ended(.failed(failure, afterSeconds: 0))
        }
    }
}

/// One exchange of an attempt: with an endpoint of the client, or with the target of a redirect.
private struct RequestHop {
    let endpoint: Endpoint
    let target: [UInt8]
    let connectBy: MonotonicTime
    /// The node that redirected here.
    var redirector: Endpoint?
    /// Whether the request has `redirect=no`.
    var isForwarded = false
}
