// Decides the attempts of one request and its outcome, for the command line and for `RastClient`.

/// Takes the results of attempts, and returns the next step. It reads no clock, and does no input or output.
///
/// Endpoints are tried in rounds, with exponential backoff. A client cannot tell a slow cluster from a node
/// that hangs, so a silent attempt stays open beside the next one (hedged requests).
///
/// The client must:
/// 1. carry out ``next(_:at:)`` until a step ends the request;
/// 2. transmit only while ``isOpen(_:)``, and report that by ``noteProgress(of:wasSent:at:)``;
/// 3. end each attempt by the ``deadline``, and report that by ``finish(_:_:addresses:_:at:)``.
package struct RetryPlan<Answer> {
    package let terms: RetryTerms
    private let start: MonotonicTime
    private let jitter: UInt64

    private(set) var endpoints: [Endpoint] = []
    /// The endpoints of the first round, which an error reports.
    private var reported: [Endpoint] = []
    /// The endpoints that have not had their attempt in this round.
    private var remaining: ArraySlice<Endpoint> = []
    package private(set) var rounds = 0
    var nextRoundAt: MonotonicTime
    private var attemptCount = 0
    var open: [RetryAttempt] = []
    /// The attempt that follows a redirect at once.
    var followUp: RetryAttempt?

    /// The last failure of each endpoint. The deadline can cut the last round short, so earlier rounds count.
    package var lastFailures: [Endpoint: NodeFailure] = [:]
    /// For each endpoint that has failed in TLS: the further such failures until all its addresses had one.
    var rejectionsLeft: [Endpoint: Int] = [:]
    /// The last failure of a write that may have been applied.
    var doubt: NodeFailure?
    /// Set if the endpoints belong to different clusters.
    var conflict: NodeFailure?
    var answer: (value: Answer, settles: Bool)?
    /// A response without results, which counts only if no open attempt brings a better one.
    var alreadyApplied: Answer?

    /// `jitter` is a random number. It keeps many clients from retrying at the same moment.
    package init(_ terms: RetryTerms, at now: MonotonicTime, jitter: UInt64) {
        self.terms = terms
        self.jitter = jitter
        start = now
        nextRoundAt = now
    }

    // Times -----------------------------------------------------------------------------------------------

    /// The end of a long poll.
    package var waitUntil: MonotonicTime { start.advanced(by: terms.wait) }
    package var deadline: MonotonicTime { waitUntil.advanced(by: terms.timeout) }

    /// From then on, a repetition could be applied a second time.
    var repeatsUntil: MonotonicTime { mayBeApplied ? start.advanced(by: RetryLimits.repetition) : .never }

    /// A write that starts too late for its response would end as "outcome unknown" without need.
    var lastStart: MonotonicTime {
        let margin = min(terms.timeout / 10, RetryLimits.marginMax)
        return min(waitUntil.advanced(by: terms.timeout - margin), repeatsUntil)
    }

    /// When all open attempts have been silent for so long that a further one starts.
    package var overdueAt: MonotonicTime {
        let silentSince = open.map { max($0.activeAt, $0.wasSent ? waitUntil : start) }
        guard let last = silentSince.max() else { return start }
        let patience = terms.patience + UInt64(terms.bodyBytes) * RetryLimits.uploadPerByte
        let hedging = Hedging(from: waitUntil.nanoseconds, timeout: terms.timeout, patience: patience)
        return last.advanced(by: hedging.pause(after: last.nanoseconds))
    }

    /// The time for a preparatory request: at most this part of the remaining time. It doubles each round.
    package func checkNanoseconds(oneIn parts: UInt64, at now: MonotonicTime) -> UInt64 {
        min(deadline.since(now) / parts, terms.patience << min(rounds, 10), RetryLimits.checkMax)
    }

    // Steps -----------------------------------------------------------------------------------------------

    /// Whether an attempt without a final response may have changed the store, or still may.
    package var mayBeApplied: Bool { doubt != nil || terms.isWrite && open.contains(where: \.wasSent) }

    package func isOpen(_ id: Int) -> Bool { open.contains { $0.id == id } }

    package mutating func next(_ choice: inout NodeChoice, at now: MonotonicTime) -> RetryStep<Answer> {
        if let alreadyApplied, answer?.settles != true {
            return open.contains(where: \.wasSent) ? .wait(until: .never) : .answered(alreadyApplied)
        }
        if let answer, answer.settles || !mayBeApplied { return .answered(answer.value) }
        if let conflict { return mayBeApplied ? .outcomeUnknown(doubt ?? conflict) : .failed([conflict]) }
        if rounds == 0 { return .beginRound }
        if let attempt = followUp.take() { return send(attempt, at: now) }
        if now < overdueAt { return .wait(until: overdueAt) }
        for index in open.indices where !open[index].isSilent {
            open[index].isSilent = true
            leave(open[index], isUnreachable: true, &choice, at: now)
        }
        if attemptCount == 0 || now < lastStart, terms.isRepeatable || !mayBeApplied {
            remaining = remaining.drop { isSearching($0, at: now) }
            if let node = remaining.popFirst().map(choice.route) {
                let attempt = RetryAttempt(
                    node: node, isForwarded: terms.isForwardable && choice.bypassesAnyLeader(at: now),
                    origin: node, isLate: deadline.since(now) < terms.timeout / 2, activeAt: now)
                return send(attempt, at: now)
            }
            // After a refusal that settles nothing, the rest of its round has had the chance to settle it.
            if answer == nil, !isFutile, nextRoundAt < lastStart {
                return now < nextRoundAt ? .wait(until: nextRoundAt) : .beginRound
            }
        }
        if !open.isEmpty { return .wait(until: .never) }
        if let doubt { return .outcomeUnknown(doubt) }
        return .failed(reported.compactMap { lastFailures[$0] })
    }

    package mutating func beginRound(over endpoints: [Endpoint], _ choice: NodeChoice, at now: MonotonicTime)
    {
        self.endpoints = endpoints
        remaining = choice.order(endpoints)[...]
        if rounds == 0 { reported = Array(remaining) }
        lastFailures = endpoints.reduce(into: [:]) { $0[$1] = lastFailures[$1] }
        let half = min(RetryLimits.backoffMin << min(rounds, 10), RetryLimits.backoffMax) / 2
        nextRoundAt = now.advanced(by: half + jitter % half)
        rounds += 1
    }

    /// Whether an endpoint has this search already, and must not get a duplicate.
    ///
    /// The endpoint may be a load balancer that has chosen a frozen node. So it gets one more attempt when
    /// half of the timeout is over.
    func isSearching(_ endpoint: Endpoint, at now: MonotonicTime) -> Bool {
        guard terms.isSearch else { return false }
        let sentCount = open.count { $0.wasSent && $0.node.endpoint == endpoint }
        return sentCount > (deadline.since(now) < terms.timeout / 2 ? 1 : 0)
    }

    private var isFutile: Bool {
        endpoints.allSatisfy { lastFailures[$0]?.cause == .rejected && rejectionsLeft[$0, default: 0] <= 0 }
    }

    private mutating func send(_ attempt: RetryAttempt, at now: MonotonicTime) -> RetryStep<Answer> {
        var attempt = attempt
        attemptCount += 1
        (attempt.id, attempt.activeAt, attempt.wasSent, attempt.isSilent) = (attemptCount, now, false, false)
        // The target of a redirect may be unreachable from here. It gets at most a third of the time left
        // to connect, so that the redirecting follower can still be asked to forward the request.
        attempt.checkNanoseconds = checkNanoseconds(oneIn: attempt.redirect == nil ? 2 : 3, at: now)
        attempt.keepsToken = terms.isWrite && (doubt != nil || !open.isEmpty)
        open.append(attempt)
        return .send(attempt)
    }
}

/// Durations are nanoseconds.
enum RetryLimits {
    /// During an election, nodes may redirect to each other.
    static let redirectsMax = 4
    static let backoffMin: UInt64 = 50_000_000
    static let backoffMax: UInt64 = 500_000_000
    /// No attempt starts in the last tenth of the timeout, or in its last 500 ms if that is less.
    static let marginMax: UInt64 = 500_000_000
    static let checkMax: UInt64 = 60_000_000_000
    /// 250 kB/s. Buffers hide a slow upload, and a duplicate would slow it further.
    static let uploadPerByte: UInt64 = 4_000
    /// Retries of a write stop after 9 minutes, because nodes forget idempotency keys after 10 minutes.
    static let repetition: UInt64 = 540_000_000_000
}
