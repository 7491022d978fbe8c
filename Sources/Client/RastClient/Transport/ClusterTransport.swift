// Sends calls with their idempotency keys, and reads their responses (http-api.md §5, §6).
internal import NIOCore
internal import NIOHTTP1
internal import RastClientCore
internal import Synchronization

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A request whose response has not begun.
struct SentRequest {
    let connection: NodeConnection
    let pool: ConnectionPool
    let at: CallDeadline
    let isStream: Bool
}

final class ClusterTransport: Sendable {
    let endpoints: [Endpoint]
    /// The origin of the times in retry plans.
    let epoch = CallDeadline.now
    let timeout: Duration
    private let usesIdempotencyKeys: Bool
    private let outages: OutageLog
    private let briefPool: ConnectionPool
    /// For watches and long polls. In a shared pool, they would take each connection and each slot that a
    /// call has freed, and after a failover, calls would wait until all of them had reconnected.
    private let lastingPool: ConnectionPool
    let agreement: Mutex<ClusterAgreement>
    private let choice = Mutex(NodeChoice())
    private let writeSlots = Mutex(WriteSlots())

    /// The silence after which a further attempt starts. It leaves time for three others.
    var attemptTime: Duration { timeout / 4 }

    init(
        _ endpoints: [Endpoint], on group: any EventLoopGroup, requestsMax: Int, timeout: Duration,
        usesIdempotencyKeys: Bool, outages: OutageLog
    ) {
        self.outages = outages
        self.endpoints = endpoints
        agreement = Mutex(ClusterAgreement(endpoints))
        briefPool = ConnectionPool(on: group, limit: requestsMax)
        lastingPool = ConnectionPool(on: group, limit: requestsMax)
        self.timeout = timeout
        self.usesIdempotencyKeys = usesIdempotencyKeys
    }

    func pool(for call: ClusterCall) -> ConnectionPool {
        call.isStream || call.waitsUntil != nil ? lastingPool : briefPool
    }

    /// Returns the final response, which may be a refusal. It logs the beginning and the end of an outage.
    func send(_ call: ClusterCall) async throws -> CallResponse {
        let start = CallDeadline.now
        let response: CallResponse
        do {
            response = try await deliver(call)
        } catch let error as RastError where error.isOutage {
            outages.noteFailure(of: call, since: start, error, kind: error.outageKind)
            throw error
        } catch let failure as OtherClusterFailure {
            outages.noteFailure(of: call, since: start, failure.error, kind: .otherCluster)
            throw failure.error
        }
        if response.status < 400 || !response.error.isOutage {
            outages.noteResponse(to: call)
        } else if !call.isGeneral {
            outages.noteFailure(of: call, since: start, response.error, kind: .unavailable)
        }
        // `RastError.refused` would promise that nothing has changed.
        if response.status == 409, response.problem.code == RetryDecision.alreadyAppliedCode {
            throw RastError.outcomeUnknown("\(response.node.endpoint): \(response.error)")
        }
        return response
    }

    private func deliver(_ call: ClusterCall) async throws -> CallResponse {
        let deadline = call.deadline ?? (call.waitsUntil ?? .now) + timeout
        let patience = min(attemptTime, call.patienceMax ?? attemptTime, (deadline - .now) / 4)
        let needsSlot = call.deadline == nil && call.waitsUntil == nil
        let pool = pool(for: call)
        if needsSlot { try await pool.acquireSlot() }
        defer { if needsSlot { pool.releaseSlot() } }
        if call.isWrite, !call.isRepeatable, call.acceptsIdempotencyKey, usesIdempotencyKeys {
            return try await writeOnce(call, patience: patience, until: deadline)
        }
        return try await retry(call, hasKey: false, patience: patience, until: deadline)
    }

    /// Sends a write with the idempotency key of a free slot.
    private func writeOnce(
        _ call: ClusterCall, patience: Duration, until deadline: CallDeadline
    ) async throws -> CallResponse {
        let slot = writeSlots.withLock { $0.begin { .random(in: 0 ... .max) } }
        var wasAnswered = false
        defer { writeSlots.withLock { $0.end(slot, wasAnswered: wasAnswered) } }
        var call = call
        call.headers.add(name: "Idempotency-Key", value: String(decoding: slot.key, as: UTF8.self))
        let response = try await retry(call, hasKey: true, patience: patience, until: deadline)
        wasAnswered = true
        guard response.status == 409, response.problem.code == WriteSlots.supersededCode else {
            return response
        }
        writeSlots.withLock { $0.discardAll() }
        throw RastError.outcomeUnknown("\(response.node.endpoint): \(response.error)")
    }

    func perform(
        _ call: ClusterCall, on connection: NodeConnection, of pool: ConnectionPool, patience: Duration,
        until deadline: CallDeadline
    ) async throws -> CallResponse {
        let sent = begin(call, on: connection, of: pool)
        guard
            let response = try await receive(
                sent, beginningBy: .now + patience, patience: patience, until: deadline)
        else {
            throw AttemptFailure.silent
        }
        return response
    }

    func begin(_ call: ClusterCall, on connection: NodeConnection, of pool: ConnectionPool) -> SentRequest {
        let sent = SentRequest(connection: connection, pool: pool, at: .now, isStream: call.isStream)
        connection.send(call.head(for: connection.endpoint), body: call.body)
        return sent
    }

    /// Returns nil if the response has not begun in time. A later call can still receive it.
    func receive(
        _ sent: SentRequest, beginningBy limit: CallDeadline, patience: Duration, until deadline: CallDeadline
    ) async throws -> CallResponse? {
        let (connection, sentAt) = (sent.connection, sent.at)
        var head: HTTPResponseHead?
        var body = Data()
        while .now < deadline {
            let parts = try await connection.receive(
                until: min(deadline, head == nil ? limit : .now + patience))
            if parts.isEmpty { break }
            for part in parts {
                switch part {
                case .head(let received): head = received
                case .body(let bytes): body.append(contentsOf: bytes.readableBytesView)
                case .end:
                    guard let head else { throw AttemptFailure.closed }
                    // A cancellation may be closing the connection, which would fail the next request.
                    if head.isKeepAlive, !Task.isCancelled { sent.pool.keep(connection) }
                    return CallResponse(node: connection.node, head: head, body: body, sentAt: sentAt)
                }
            }
            if body.count > CallResponse.bytesMax { throw AttemptFailure.oversized }
            if sent.isStream, let head, head.status == .ok {
                return CallResponse(
                    node: connection.node, head: head, body: body, sentAt: sentAt, stream: connection)
            }
        }
        if head == nil { return nil }
        throw AttemptFailure.silent
    }

    func withChoice(_ body: (inout NodeChoice) -> Void) { choice.withLock { body(&$0) } }
    func route(to endpoint: Endpoint) -> NodeRoute { choice.withLock { $0.route(to: endpoint) } }
    func avoid(_ node: NodeRoute) { withChoice { $0.noteFailure(of: node, among: endpoints) } }
}
