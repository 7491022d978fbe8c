// Sends a call until a node gives a final response: redirects, retries and idempotency (http-api.md §5, §6).
internal import FoundationEssentials
internal import NIOCore
internal import NIOHTTP1
internal import RastBlockingClient
internal import Synchronization

final class ClusterTransport: Sendable {
    let timeout: Duration
    private let usesIdempotencyKeys: Bool
    let pool: ConnectionPool
    let agreement: Mutex<ClusterAgreement>
    private let nodes: Mutex<NodeChoice>
    /// The last probe of each node. All watches share it.
    private let probes = Mutex<[Endpoint: (isReady: Task<Bool, Never>, expires: CallDeadline)]>([:])

    /// The largest value of the parameter `timeout`.
    private static let nodeTimeoutMax = Duration.seconds(60)

    /// The silence after which a further attempt starts. It leaves time for three others.
    var attemptTime: Duration { timeout / 4 }

    init(_ endpoints: [Endpoint], _ pool: ConnectionPool, timeout: Duration, usesIdempotencyKeys: Bool) {
        nodes = Mutex(NodeChoice(endpoints))
        agreement = Mutex(ClusterAgreement(endpoints))
        self.pool = pool
        self.timeout = timeout
        self.usesIdempotencyKeys = usesIdempotencyKeys
    }

    func send(_ call: ClusterCall) async throws -> CallResponse {
        var call = call
        var hasKey = call.isWrite && usesIdempotencyKeys
        if hasKey { call.headers.add(name: "Idempotency-Key", value: "\(UUID())") }
        let deadline = call.deadline ?? .now + timeout
        let patience = min(attemptTime, (deadline - .now) / 4)
        if call.deadline == nil { try await pool.acquireSlot() }
        defer { if call.deadline == nil { pool.releaseSlot() } }
        while true {
            var attempts = CallAttempts(
                deadline: deadline, patience: patience, isRepeatable: hasKey || !call.isWrite)
            try await retry(call, &attempts)
            guard let response = attempts.response else { throw attempts.error }
            if attempts.mayBeApplied, !response.isRecorded {
                throw RastError.outcomeUnknown("\(response.error)")
            }
            guard hasKey, response.status == 400, response.problem.code == "answer_too_large" else {
                return response
            }
            // Nodes keep no response over 64 KiB for a key. No attempt was applied, so the key can go.
            call.headers.remove(name: "Idempotency-Key")
            hasKey = false
        }
    }

    /// Makes attempts until one has a final response, or no further one may start.
    private func retry(_ call: ClusterCall, _ attempts: inout CallAttempts) async throws {
        let endpoints = nodes.withLock { $0.endpoints }
        while .now < attempts.deadline {
            try Task.checkCancellation()
            if let silent = try await attempt(call, &attempts) {
                if attempts.isRepeatable { return try await hedge(call, beside: silent, &attempts) }
                try await finish(call, silent, &attempts)
            }
            if attempts.response != nil || attempts.ambiguity != nil { return }
            if attempts.mayBeApplied && !attempts.isRepeatable { return }
            if attempts.rejections.isSuperset(of: endpoints) { return }
            attempts.count += 1
            var pause = exchange(&attempts.retryAfter, with: .zero)
            if attempts.count > endpoints.count {
                pause += .milliseconds(Int.random(in: 5...15) << min(attempts.count - endpoints.count, 4))
            }
            if pause > .zero { try await Task.sleep(until: min(attempts.deadline, .now + pause)) }
        }
    }

    /// Keeps a silent attempt open beside the next ones, because the cluster may only be slow.
    private func hedge(
        _ call: ClusterCall, beside silent: CallAttempts.Sent, _ attempts: inout CallAttempts
    ) async throws {
        let before = attempts
        attempts = try await withThrowingTaskGroup(of: CallAttempts.self) { group in
            group.addTask {
                var own = before
                try await self.finish(call, silent, &own)
                return own
            }
            group.addTask {
                var own = before
                try await self.retry(call, &own)
                return own
            }
            defer { group.cancelAll() }
            var all = before
            for try await result in group {
                all.merge(result)
                if let response = result.response, !call.isWrite || response.isRecorded { break }
            }
            return all
        }
    }

    /// Sends the call to one node. Returns the request if the node stays silent.
    private func attempt(
        _ call: ClusterCall, _ attempts: inout CallAttempts
    ) async throws -> CallAttempts.Sent? {
        let (endpoint, needsForwarding) = nodes.withLock { ($0.current, $0.needsForwarding) }
        let (deadline, patience) = (attempts.deadline, attempts.patience)
        var call = call
        var mayBeApplied = false
        do {
            let connection = try await self.connection(to: endpoint, until: min(deadline, .now + patience))
            if !call.isStream {
                // The node gives up first, so that it can report the reason and the outcome.
                let time: Duration = (deadline - CallDeadline.now) * 0.9
                call.add("timeout", min(max(time, .milliseconds(1)), Self.nodeTimeoutMax).parameter)
                if needsForwarding { call.add("redirect", "no") }
            }
            mayBeApplied = call.isWrite
            let sent = begin(call, on: connection)
            guard let response = try await receive(call, sent, patience: patience, until: deadline) else {
                pool.discardConnections(to: endpoint)
                avoid(endpoint)
                return sent
            }
            try record(response, to: call, from: endpoint, &attempts)
        } catch ClusterAgreement.Objection.ambiguous(let text) {
            attempts.ambiguity = text
        } catch {
            try record(error, at: endpoint, mayBeApplied: mayBeApplied, &attempts)
        }
        return nil
    }

    /// Waits for a silent node until the deadline.
    private func finish(
        _ call: ClusterCall, _ sent: CallAttempts.Sent, _ attempts: inout CallAttempts
    ) async throws {
        let (endpoint, deadline) = (sent.connection.endpoint, attempts.deadline)
        do {
            guard let response = try await receive(call, sent, patience: timeout, until: deadline) else {
                throw AttemptFailure.silent
            }
            try record(response, to: call, from: endpoint, &attempts)
        } catch {
            try record(error, at: endpoint, mayBeApplied: call.isWrite, &attempts)
        }
    }

    private func record(
        _ response: CallResponse, to call: ClusterCall, from endpoint: Endpoint,
        _ attempts: inout CallAttempts
    ) throws {
        let problem = response.isSuccess ? CallResponse.ProblemDocument() : response.problem
        let retryAfter = response.head.headers.first(name: "Retry-After").flatMap { UInt64($0) }
        let decision = RetryDecision(
            status: response.status, code: problem.code, outcome: problem.outcome, retryAfter: retryAfter,
            isWrite: call.isWrite)
        if decision != .final { attempts.reasons[endpoint] = "\(response.error)" }
        switch decision {
        case .final: attempts.response = response
        case .redirect: follow(response, from: endpoint)
        case .retry(.rejected, _): throw TLSFailure(description: "\(response.error)", isRejection: true)
        case .retry(let cause, let seconds), .outcomeUnknown(let cause, let seconds):
            if case .outcomeUnknown = decision { attempts.mayBeApplied = true }
            attempts.retryAfter = .seconds(seconds)
            if cause != .overloaded { avoid(endpoint) }
        }
    }

    private func record(
        _ error: any Error, at endpoint: Endpoint, mayBeApplied: Bool, _ attempts: inout CallAttempts
    ) throws {
        try Task.checkCancellation()
        // An attempt that the deadline has cut short says less than an earlier one.
        if .now < attempts.deadline || attempts.reasons[endpoint] == nil {
            attempts.reasons[endpoint] = "\(error)"
        }
        if (error as? TLSFailure)?.isRejection == true {
            attempts.rejections.insert(endpoint)
        } else if mayBeApplied {
            attempts.mayBeApplied = true
        }
        pool.discardConnections(to: endpoint)
        avoid(endpoint)
    }

    private func follow(_ redirect: CallResponse, from endpoint: Endpoint) {
        let location = redirect.head.headers.first(name: "Location") ?? ""
        let origin = location.split(separator: "/", omittingEmptySubsequences: false).prefix(3)
        let leader = endpoint.referral(to: origin.joined(separator: "/"))
        // Nodes forward requests that have a token, so the token need not go to any other address.
        let hasToken = endpoint.credentials.authorization() != nil
        // Nodes do not know the path prefix of a proxy, so their redirects lack it.
        let isUsable =
            !hasToken && endpoint.pathPrefix.isEmpty && leader?.isDowngrade == false && leader != endpoint
        nodes.withLock { $0.noteRedirect(to: isUsable ? leader : nil) }
    }

    func perform(
        _ call: ClusterCall, on connection: NodeConnection, patience: Duration, until deadline: CallDeadline
    ) async throws -> CallResponse {
        let sent = begin(call, on: connection)
        guard let response = try await receive(call, sent, patience: patience, until: deadline) else {
            throw AttemptFailure.silent
        }
        return response
    }

    private func begin(_ call: ClusterCall, on connection: NodeConnection) -> CallAttempts.Sent {
        let sent = CallAttempts.Sent(connection: connection, at: .now)
        connection.send(call.head(for: connection.endpoint), body: call.body)
        return sent
    }

    /// Returns nil if the response has not begun in time. A later call can still receive it.
    private func receive(
        _ call: ClusterCall, _ sent: CallAttempts.Sent, patience: Duration, until deadline: CallDeadline
    ) async throws -> CallResponse? {
        let (connection, sentAt) = (sent.connection, sent.at)
        var head: HTTPResponseHead?
        var body = Data()
        while .now < deadline {
            let parts = try await connection.receive(until: min(deadline, .now + patience))
            if parts.isEmpty { break }
            for part in parts {
                switch part {
                case .head(let received): head = received
                case .body(let bytes): body.append(contentsOf: bytes.readableBytesView)
                case .end:
                    guard let head else { throw AttemptFailure.closed }
                    // A cancellation may be closing the connection, which would fail the next request.
                    if head.isKeepAlive, !Task.isCancelled { pool.keep(connection) }
                    return CallResponse(head: head, body: body, sentAt: sentAt)
                }
            }
            if body.count > CallResponse.bytesMax { throw AttemptFailure.oversized }
            if call.isStream, let head, head.status == .ok {
                return CallResponse(head: head, body: body, sentAt: sentAt, stream: connection)
            }
        }
        if head == nil { return nil }
        throw AttemptFailure.silent
    }

    func avoid(_ endpoint: Endpoint) { nodes.withLock { $0.noteFailure(of: endpoint) } }

    /// Whether the node responds and hears a leader. Otherwise its watches are silent though keys change.
    func isReady(_ endpoint: Endpoint) async -> Bool {
        let now = CallDeadline.now
        let probe = probes.withLock { probes in
            probes = probes.filter { $0.value.expires > now }
            if let recent = probes[endpoint] { return recent.isReady }
            let deadline = now + attemptTime
            let probe = Task {
                guard let connection = try? await self.connection(to: endpoint, until: deadline) else {
                    return false
                }
                let call = ClusterCall(.GET, "/readyz")
                let response = try? await perform(
                    call, on: connection, patience: attemptTime, until: deadline)
                // A proxy may hide the route.
                return response.map { $0.status < 500 } ?? false
            }
            probes[endpoint] = (probe, deadline)
            return probe
        }
        // Unlike the value of a task, a stream ends when the caller is cancelled.
        let result = AsyncStream<Bool> { result in Task { result.yield(await probe.value) } }
        return await result.first { _ in true } ?? false
    }
}
