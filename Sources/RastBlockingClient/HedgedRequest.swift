// The state of one request of a `ClusterClient`: its times, its open attempts, and their failures.
internal import RastHTTP

/// A request without a final response.
///
/// A client cannot tell a slow cluster from a node that hangs. So a silent attempt stays open beside the next
/// one, and the first final response counts (hedged requests).
struct HedgedRequest {
    /// The request to one endpoint, and to the targets of its redirects.
    struct Attempt {
        let endpoint: Endpoint
        /// Whether less than half of the timeout was left at its start.
        let isLate: Bool
        var exchange: HTTPExchange
        /// The node that redirected to the present exchange.
        var redirector: Endpoint?
        var redirects = 0
        /// Whether the present exchange has `redirect=no`.
        var isForwarded = false
    }

    let request: ClientRequest
    private let sink: (any BodySink)?
    private let timeout: UInt64
    private let idleTimeout: UInt64
    private let start = MonotonicTime.now
    /// The end of a long poll. The timeout counts from here.
    private let waitUntil: MonotonicTime

    /// The oldest comes first.
    var attempts: [Attempt] = []
    /// The last failure of each endpoint. The deadline can cut the last round short, so earlier rounds count.
    var failures: [Endpoint: NodeFailure] = [:]
    /// The failure of a write that may have been applied.
    var uncertain: NodeFailure?
    /// The end of the longest `Retry-After`.
    private(set) var retryAt = MonotonicTime.now
    /// The limit for a check of a node's cluster, and for a connection to the target of a redirect.
    private(set) var checkTimeout: UInt64

    /// No attempt starts in the last tenth of the timeout, or in its last 500 ms if that is less.
    private static let marginMax: UInt64 = 500_000_000
    private static let checkTimeoutMax: UInt64 = 60_000_000_000
    /// 250 kB/s. Buffers hide a slow upload, and a duplicate would slow it further.
    private static let uploadNanosecondsPerByte: UInt64 = 4_000
    /// Retries of a write stop after 9 minutes, because nodes forget idempotency keys after 10 minutes.
    private static let idempotentRetryMax: UInt64 = 540_000_000_000

    init(_ request: ClientRequest, to sink: (any BodySink)?, timeout: UInt64, idleTimeout: UInt64) {
        self.request = request
        self.sink = sink
        self.timeout = timeout
        self.idleTimeout = idleTimeout
        waitUntil = start.advanced(by: request.waitNanoseconds)
        checkTimeout = 2 * request.attemptNanoseconds
    }

    var deadline: MonotonicTime { waitUntil.advanced(by: timeout) }
    var isLate: Bool { deadline.since(.now) < timeout / 2 }
    /// Whether an open attempt may yet change the store.
    var hasWriteInFlight: Bool { request.isWrite && attempts.contains { $0.exchange.wasSent } }
    var mayBeApplied: Bool { uncertain != nil || hasWriteInFlight }

    /// A write that starts too late for its response would end as "outcome unknown" without need.
    var lastStart: MonotonicTime {
        let last = waitUntil.advanced(by: timeout - min(timeout / 10, Self.marginMax))
        return mayBeApplied ? min(last, start.advanced(by: Self.idempotentRetryMax)) : last
    }

    /// When all open attempts have been silent for so long that a further one starts.
    var overdueAt: MonotonicTime {
        let silentSince = attempts.map { max($0.exchange.activeAt, $0.exchange.wasSent ? waitUntil : start) }
        guard let last = silentSince.max() else { return start }
        let upload = UInt64(request.body?.count ?? 0) * Self.uploadNanosecondsPerByte
        let hedging = Hedging(
            from: waitUntil.nanoseconds, timeout: timeout, patience: request.attemptNanoseconds + upload)
        return last.advanced(by: hedging.pause(after: last.nanoseconds))
    }

    /// Begins an exchange that has all the remaining time. `location` is the target that a redirect named.
    func exchange(
        with node: Endpoint, location: [UInt8]? = nil, isForwarded: Bool = false,
        connectBy: MonotonicTime? = nil
    ) -> HTTPExchange {
        // A node counts `timeout` from the end of `wait`.
        let (time, wait) = (deadline.since(max(.now, waitUntil)), waitUntil.since(.now))
        return HTTPExchange(
            request, target: location ?? request.target(timeout: time, wait: wait, isForwarded: isForwarded),
            at: node, connectBy: connectBy ?? deadline, deadline: deadline, to: sink,
            idleTimeout: idleTimeout, firstAddress: attempts.count { $0.exchange.endpoint == node })
    }

    /// Removes the next attempt whose exchange ends before the time that `end` returns.
    mutating func nextFinished(until end: (HedgedRequest) -> MonotonicTime) -> Attempt? {
        HTTPExchange.race(attempts.map(\.exchange)) { end(self) }
        if let only = attempts.first(where: \.exchange.excludesOthers) { attempts = [only] }
        guard let index = attempts.firstIndex(where: \.exchange.isFinished) else { return nil }
        return attempts.remove(at: index)
    }

    /// Records the failure of a read, or of a write that was certainly not applied.
    mutating func record(_ failure: NodeFailure, at endpoint: Endpoint, isLate: Bool) {
        failures[endpoint] = isLate ? failure.unlessCutShort(after: failures[endpoint]) : failure
    }

    mutating func delayRetry(seconds: UInt64) {
        retryAt = max(retryAt, MonotonicTime.now.advanced(by: seconds * 1_000_000_000))
    }

    mutating func beginNextRound(over endpoints: [Endpoint]) {
        failures = failures.filter { endpoints.contains($0.key) }
        checkTimeout = min(checkTimeout * 2, Self.checkTimeoutMax)
    }
}
