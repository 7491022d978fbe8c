// Carries out the steps of a `RetryPlan`, with a child task for each open attempt.
internal import NIOHTTP1
internal import RastClientCore

/// The result of a child task.
private enum AttemptEvent: Sendable {
    case connected(RetryAttempt, NodeConnection)
    case silent(RetryAttempt, SentRequest)
    case responded(RetryAttempt, CallResponse)
    case failed(RetryAttempt, any Error, wasSent: Bool)
    case timer
}

/// No node served a call, and at least one has another cluster id. Callers see `RastError.unavailable`, but
/// the outage log has to tell the two apart.
struct OtherClusterFailure: Error {
    let error: RastError
}

extension ClusterTransport {
    /// Sends a call until the plan ends it.
    func retry(
        _ call: ClusterCall, hasKey: Bool, patience: Duration, until deadline: CallDeadline
    ) async throws
        -> CallResponse
    {
        let start = now
        let wait = call.waitsUntil.map { time($0).since(start) } ?? 0
        var terms = RetryTerms(
            isWrite: call.isWrite, isRepeatable: hasKey || call.isRepeatable || !call.isWrite,
            timeout: time(deadline).since(start.advanced(by: wait)),
            patience: UInt64(max(patience / .nanoseconds(1), 0)))
        terms.wait = wait
        terms.isForwardable = !call.isStream && !call.isGeneral
        terms.noteTarget(path: call.path.utf8, query: Array(call.query.joined(separator: "&").utf8))
        if terms.timeout == 0 { throw RastError.unavailable("the request timed out before it was sent") }
        return try await withThrowingTaskGroup(of: AttemptEvent.self) { [terms] tasks in
            defer { tasks.cancelAll() }
            var run = CallRun(
                transport: self, call: call, hasKey: hasKey, patience: patience, deadline: deadline,
                plan: RetryPlan(terms, at: start, jitter: .random(in: 0 ... .max)))
            while true {
                try Task.checkCancellation()
                if let response = try await run.step(&tasks) { return response }
            }
        }
    }

    fileprivate var now: MonotonicTime { time(.now) }

    private func time(_ instant: CallDeadline) -> MonotonicTime {
        MonotonicTime(nanoseconds: UInt64(clamping: (instant - epoch).attoseconds / 1_000_000_000))
    }

    fileprivate func instant(_ time: MonotonicTime) -> CallDeadline { epoch + .nanoseconds(time.nanoseconds) }
}

private struct CallRun {
    typealias AttemptTasks = ThrowingTaskGroup<AttemptEvent, any Error>

    let transport: ClusterTransport
    var call: ClusterCall
    let hasKey: Bool
    let patience: Duration
    let deadline: CallDeadline
    var plan: RetryPlan<CallResponse>
    /// The attempts whose tasks end when their node is silent. So a call without trouble needs no timer.
    var timed: Set<Int> = []

    mutating func step(_ tasks: inout AttemptTasks) async throws -> CallResponse? {
        let (transport, now) = (self.transport, self.transport.now)
        var step = RetryStep<CallResponse>.beginRound
        transport.withChoice { step = plan.next(&$0, at: now) }
        switch step {
        case .beginRound: transport.withChoice { plan.beginRound(over: transport.endpoints, $0, at: now) }
        case .send(let attempt):
            if hasKey, !attempt.keepsToken {
                call.authorization = attempt.node.endpoint.authentication?.authorization()
            }
            let limit = min(deadline, .now + patience)
            timed.insert(attempt.id)
            tasks.addTask { [pool = transport.pool(for: call)] in
                do {
                    let connection = try await transport.connection(
                        to: attempt.node, from: pool, until: limit)
                    return .connected(attempt, connection)
                } catch {
                    return .failed(attempt, error, wasSent: false)
                }
            }
        case .wait(let time):
            if timed.isEmpty, time < plan.deadline {
                tasks.addTask {
                    try await Task.sleep(until: transport.instant(time))
                    return .timer
                }
            }
            guard let event = try await tasks.next() else { break }
            // A cancelled attempt says nothing about its node.
            try Task.checkCancellation()
            await handle(event, &tasks)
        case .answered(let response): return response
        case .outcomeUnknown(let failure): throw RastError.outcomeUnknown(Self.text([failure]))
        case .failed(let failures):
            if let conflict = failures.first(where: { $0.cause == .mixedClusters }) {
                throw RastError.invalidArgument("Nothing was sent, because \(conflict.reason).")
            }
            if failures.contains(where: { $0.cause == .otherCluster }) {
                throw OtherClusterFailure(error: .unavailable(Self.text(failures)))
            }
            if let full = failures.first(where: { $0.code == RastError.idempotencyFullCode }) {
                throw RastError.refused(status: 429, code: RastError.idempotencyFullCode, detail: full.reason)
            }
            let isTLS = !failures.isEmpty && failures.allSatisfy { $0.cause == .rejected }
            throw isTLS ? RastError.tls(Self.text(failures)) : RastError.unavailable(Self.text(failures))
        }
        return nil
    }

    private static func text(_ failures: [NodeFailure]) -> String {
        failures.map { "\($0.endpoint): \($0.reason)" }.sorted().joined(separator: "; ")
    }

    private mutating func handle(_ event: AttemptEvent, _ tasks: inout AttemptTasks) async {
        switch event {
        case .timer: return
        case .connected(let attempt, let connection):
            guard plan.isOpen(attempt.id), .now < deadline else {
                return await handle(.failed(attempt, AttemptFailure.silent, wasSent: false), &tasks)
            }
            plan.noteProgress(of: attempt.id, wasSent: true, at: transport.now)
            let sent = transport.begin(
                call.attempted(until: deadline, isForwarded: attempt.isForwarded), on: connection,
                of: transport.pool(for: call))
            receive(attempt, sent, beginningBy: transport.instant(plan.overdueAt), &tasks)
        case .silent(let attempt, let sent):
            guard .now < deadline else {
                return await handle(.failed(attempt, AttemptFailure.silent, wasSent: true), &tasks)
            }
            timed.remove(attempt.id)
            receive(attempt, sent, beginningBy: deadline, &tasks)
        case .responded(let attempt, let response):
            await finish(attempt, response.result(isWrite: call.isWrite))
        case .failed(let attempt, let error, let wasSent):
            var cause: NodeFailure.Cause = .now < deadline ? .failed : .timedOut
            if (error as? TLSFailure)?.isRejection == true { cause = .rejected }
            if case .ambiguous? = error as? ClusterAgreement.Objection { cause = .mixedClusters }
            if case .otherCluster? = error as? ClusterAgreement.Objection { cause = .otherCluster }
            let failure = NodeFailure(attempt.node.endpoint, cause, "\(error)")
            // A server reads no request before the handshake has succeeded.
            await finish(attempt, .failed(failure, wasSent: wasSent && cause != .rejected))
        }
    }

    private func receive(
        _ attempt: RetryAttempt, _ sent: SentRequest, beginningBy limit: CallDeadline,
        _ tasks: inout AttemptTasks
    ) {
        tasks.addTask { [transport, deadline, patience] in
            do {
                let response = try await transport.receive(
                    sent, beginningBy: limit, patience: max(patience, limit - .now), until: deadline)
                return response.map { .responded(attempt, $0) } ?? .silent(attempt, sent)
            } catch {
                return .failed(attempt, error, wasSent: true)
            }
        }
    }

    private mutating func finish(_ attempt: RetryAttempt, _ result: AttemptResult<CallResponse>) async {
        var addresses = 1
        switch result {
        case .failed(let failure, _), .declined(let failure, _, _):
            if failure.cause == .rejected { addresses = await attempt.node.addresses(until: deadline).count }
        case .answered, .alreadyApplied, .redirected: break
        }
        let transport = self.transport
        timed.remove(attempt.id)
        transport.withChoice { plan.finish(attempt.id, result, addresses: addresses, &$0, at: transport.now) }
    }
}

extension CallResponse {
    fileprivate func result(isWrite: Bool) -> AttemptResult<CallResponse> {
        let endpoint = node.endpoint
        let problem = isSuccess ? ProblemDocument() : self.problem
        func failure(_ cause: NodeFailure.Cause) -> NodeFailure {
            // `RastError.refused` adds the code to its detail.
            let detail = problem.code == RastError.idempotencyFullCode ? problem.detail : nil
            return NodeFailure(endpoint, cause, detail ?? "\(error)", code: problem.code)
        }
        switch RetryDecision(
            status: status, code: problem.code, outcome: problem.outcome,
            retryAfter: head.headers.first(name: "Retry-After").flatMap { UInt64($0) }, isWrite: isWrite)
        {
        case .final: return AttemptResult(final: self, status: status, code: problem.code)
        case .redirect:
            let location = endpoint.resolving(Array((head.headers.first(name: "Location") ?? "").utf8))
            // Nodes forward requests that have a token, so the token need not go to any other address.
            let isUsable = endpoint.authentication?.hasToken != true && location?.endpoint != endpoint
            return .redirected(to: isUsable ? location : nil)
        case .retry(let cause, let seconds):
            return .declined(failure(cause), mayBeApplied: false, retryAfterSeconds: seconds)
        case .outcomeUnknown(let cause, let seconds):
            return .declined(failure(cause), mayBeApplied: true, retryAfterSeconds: seconds)
        }
    }
}
