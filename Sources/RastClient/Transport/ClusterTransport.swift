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

    /// The failed attempts of one call.
    private struct Attempts {
        var count = 0
        var reasons: [Endpoint: String] = [:]
        var rejections: Set<Endpoint> = []
        var mayBeApplied = false
        var retryAfter = Duration.zero

        var error: RastError {
            let lines = reasons.map { "\($0): \($1)" }.sorted()
            let text =
                lines.isEmpty ? "the time ended before the request was sent" : lines.joined(separator: "; ")
            if mayBeApplied { return .outcomeUnknown(text) }
            return !lines.isEmpty && rejections.count == lines.count ? .tls(text) : .unavailable(text)
        }
    }

    /// The silence after which a node counts as failed. It leaves time for three others.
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
        let endpoints = nodes.withLock { $0.endpoints }
        var attempts = Attempts()
        while .now < deadline {
            try Task.checkCancellation()
            if let response = try await attempt(call, patience: patience, until: deadline, &attempts) {
                if attempts.mayBeApplied, !response.isRecorded {
                    throw RastError.outcomeUnknown("\(response.error)")
                }
                guard hasKey, response.status == 400, response.problem.code == "answer_too_large" else {
                    return response
                }
                // Nodes keep no response over 64 KiB for a key. No attempt was applied, so the key can go.
                call.headers.remove(name: "Idempotency-Key")
                hasKey = false
                continue
            }
            if attempts.mayBeApplied && !hasKey || attempts.rejections.isSuperset(of: endpoints) {
                break
            }
            attempts.count += 1
            var pause = exchange(&attempts.retryAfter, with: .zero)
            if attempts.count > endpoints.count {
                pause += .milliseconds(Int.random(in: 5...15) << min(attempts.count - endpoints.count, 4))
            }
            if pause > .zero { try await Task.sleep(until: min(deadline, .now + pause)) }
        }
        throw attempts.error
    }

    /// Returns nil if the call is to be repeated.
    private func attempt(
        _ call: ClusterCall, patience: Duration, until deadline: CallDeadline, _ attempts: inout Attempts
    ) async throws -> CallResponse? {
        let (endpoint, needsForwarding) = nodes.withLock { ($0.current, $0.needsForwarding) }
        var call = call
        if !call.isStream {
            // The node gives up first, so that it can report the reason and the outcome.
            call.add("timeout", max(patience * 0.8, .milliseconds(1)).parameter)
            if needsForwarding { call.add("redirect", "no") }
        }
        var mayBeApplied = false
        do {
            let connection = try await self.connection(to: endpoint, until: min(deadline, .now + patience))
            mayBeApplied = call.isWrite
            let response = try await perform(call, on: connection, patience: patience, until: deadline)
            if response.isSuccess { return response }
            let problem = response.problem
            let decision = RetryDecision(
                status: response.status, code: problem.code, outcome: problem.outcome,
                retryAfter: try? response.number("Retry-After"), isWrite: call.isWrite)
            if decision != .final { attempts.reasons[endpoint] = "\(response.error)" }
            switch decision {
            case .final: return response
            case .redirect: follow(response, from: endpoint)
            case .retry(.rejected, _): throw TLSFailure(description: "\(response.error)", isRejection: true)
            case .retry(let cause, let seconds), .outcomeUnknown(let cause, let seconds):
                if case .outcomeUnknown = decision { attempts.mayBeApplied = true }
                attempts.retryAfter = .seconds(seconds)
                if cause != .overloaded { avoid(endpoint) }
            }
            return nil
        } catch ClusterAgreement.Objection.ambiguous(let text) {
            if attempts.mayBeApplied { throw RastError.outcomeUnknown(text) }
            throw RastError.invalidArgument("Nothing was sent, because \(text).")
        } catch {
            try Task.checkCancellation()
            // An attempt that the deadline has cut short says less than an earlier one.
            if .now < deadline || attempts.reasons[endpoint] == nil {
                attempts.reasons[endpoint] = "\(error)"
            }
            if (error as? TLSFailure)?.isRejection == true {
                attempts.rejections.insert(endpoint)
                mayBeApplied = false
            }
            pool.discardConnections(to: endpoint)
        }
        if mayBeApplied { attempts.mayBeApplied = true }
        avoid(endpoint)
        return nil
    }

    private func follow(_ redirect: CallResponse, from endpoint: Endpoint) {
        let location = redirect.head.headers.first(name: "Location") ?? ""
        let origin = location.split(separator: "/", omittingEmptySubsequences: false).prefix(3)
        let leader = endpoint.referral(to: origin.joined(separator: "/"))
        // Nodes forward requests that have a token, so the token need not go to any other address.
        let hasToken = endpoint.credentials.authorization() != nil
        let isUsable = !hasToken && leader?.isDowngrade == false && leader != endpoint
        nodes.withLock { $0.noteRedirect(to: isUsable ? leader : nil) }
    }

    func perform(
        _ call: ClusterCall, on connection: NodeConnection, patience: Duration, until deadline: CallDeadline
    ) async throws -> CallResponse {
        let sentAt = CallDeadline.now
        connection.send(call.head(for: connection.endpoint), body: call.body)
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
