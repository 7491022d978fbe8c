// Has the leader execute requests, and holds them while leadership changes (http-api.md §5, §9, rule 18).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastHTTP
internal import RastIO
internal import RastJSON
internal import RastKeyValue
internal import RastService
internal import RastWire

/// Owns the calls that wait for a leader: for its response, or for its election.
final class LeaderForwarder {
    /// Calls that were certainly not applied, each with the client's answer if no leader comes in time.
    private var held: [(id: CallID, failure: ServiceFailure, retryAt: UInt64)] = []

    /// The pause before a request is tried again. A leader that transfers leadership refuses it until then.
    private static let pause: ClosedRange<UInt64> = 5_000_000...40_000_000
    /// The longest time that a request is held.
    private static let heldTimeMax: UInt64 = 2_000_000_000
    /// The leader observes the client's timeout. This node waits this much longer for its response.
    private static let graceMilliseconds: UInt64 = 100

    /// When the next held call is to be continued.
    var wakeAt: UInt64 { held.reduce(.max) { min($0, $1.retryAt) } }

    // Forwarding ------------------------------------------------------------------------------------------

    /// The leader that executes the request on behalf of this node, which does not lead. A request that was
    /// forwarded already goes no further.
    func target(_ id: CallID, _ calls: borrowing CallTable) -> NodeID? {
        // A leader of an older format would ignore the grants of a revocation. The service explains that.
        if calls.service.format < .restrictedRevoke, calls[id].request.action == .revoke,
            calls[id].caller?.token?.writablePrefixes != nil
        {
            return nil
        }
        return calls[id].isFromPeer ? nil : calls.service.otherLeader
    }

    /// Has the leader execute a request, once. `line` replaces the client's method and target.
    func forward(
        _ id: CallID, to leader: NodeID, as line: [UInt8]? = nil, _ body: ByteSlice, _ calls: inout CallTable
    ) {
        let milliseconds = calls[id].remainingMilliseconds(at: calls.now)
        let request = Self.request(
            calls[id].message, line, body, calls[id].request, calls[id].caller?.token, calls.service.format)
        calls.notify(.forward(request: request, to: leader, timeout: .milliseconds(milliseconds)), for: id)
        calls[id].phase = .forwarded(to: leader)
        calls.setDeadline(id, after: .milliseconds(milliseconds + Self.graceMilliseconds))
    }

    /// The request as the leader gets it: without the fields that concern the client's connection only.
    private static func request(
        _ message: RequestMessage, _ line: [UInt8]?, _ body: ByteSlice, _ request: Request,
        _ token: AccessToken?,
        _ format: FormatVersion
    ) -> [UInt8] {
        let (head, bytes) = (message.head, message.bytes)
        var out: [UInt8] = []
        // Only a token's fields are longer than those that are left out.
        out.reserveCapacity(head.count + body.count + 48)
        if let line {
            out += line
        } else {
            bytes.withSpan {
                out.append(bytes: $0.extracting(head.methodName.lowerBound..<head.target.upperBound))
            }
        }
        func appendLines(_ name: StaticString, _ field: Field) {
            var line = head[field]
            while let value = line {
                bytes.withSpan {
                    MessageWriter.appendField(name, $0.extracting(value), to: &out)
                    line =
                        head.fields.isRepeated(field)
                        ? head.fields.next(field, after: value.upperBound, in: $0) : nil
                }
            }
        }
        out.append(literal: " HTTP/1.1\r\nHost: leader\r\n")
        appendLines("Content-Type", .contentType)
        appendLines("If-Match", .ifMatch)
        appendLines("If-None-Match", .ifNoneMatch)
        appendLines("Idempotency-Key", .idempotencyKey)
        if let token {
            let isPlainWrite =
                [.put, .delete, .deleteRange].contains(request.action) && request.lifetime.leases.isEmpty
            token.appendForwardedFields(withGrants: !isPlainWrite, in: format.rawValue, to: &out)
        }
        if head.framing != .none { MessageWriter.appendField("Content-Length", body.count, to: &out) }
        MessageWriter.appendEnd(to: &out)
        body.withSpan { out.append(bytes: $0) }
        return out
    }

    /// Sends the leader's response to the client.
    func leaderResponded(_ response: ForwardedResponse, _ id: CallID, _ calls: inout CallTable) {
        guard calls[id].isForwarded else { return }
        if response.unavailability == .noLeader || response.unavailability == .shuttingDown {
            let isChanging = NoLeader(reason: .notLeading, reachable: [], missing: [], lastLeader: nil)
            if holds(id, .noLeader(isChanging), &calls) { return }
        }
        if response.status == 401 { return calls.refusedByTokens(id) }
        if calls[id].caller?.unaudited != nil,
            calls[id].request.action == .grant || calls[id].etcd?.call == .grant
        {
            calls[id].caller?.unaudited?.lease =
                calls[id].message.isGRPC
                ? response.body.withSpan { EtcdCoding.protobuf.grantedLease(in: $0) }?.description
                : response.grantedLease
        }
        if let exchange = calls[id].etcd, case .enqueue = exchange.request, response.status == 200 {
            return EtcdAPI.receive(.leaderResponse(response), exchange, id, &calls)
        }
        if calls[id].etcd?.isOpen == true {
            guard response.status == 200 else { return calls.endMessages(id, .interrupted) }
            return EtcdAPI.send(keptAlive: response.body.copied, id, &calls)
        }
        let count = response.bytes.count
        if count > TimeBudget.largeBytes, !calls.hasMemory(for: calls.shares.required(for: count), id) {
            // The leader has executed the request. To keep its response for later would take the memory too.
            let isRead = [.lease, .leases].contains(calls[id].request.action)
            return isRead ? calls.refuse(id, .bodyMemoryFull) : calls.fail(id, .timedOut(.unknown))
        }
        let bytes = response.bytes.bytes
        calls.acknowledge(id) { $0.append(forwarded: bytes.span.extracting(response.bytes.range), to: &$1) }
        calls.sendIfLarge(id)
    }

    /// There is no response of the leader.
    func lostResponse(_ id: CallID, wasSent: Bool, _ noLeader: NoLeader, _ calls: inout CallTable) {
        guard calls[id].isForwarded else { return }
        // This node answers with its own knowledge.
        if calls[id].request.action == .members { return calls.ask(.members, for: id) }
        if wasSent { return calls.fail(id, .timedOut(.unknown)) }
        // Nothing was applied: the request has not left this node, or the leader has refused it. A leader
        // that has just failed is replaced within a moment.
        let isChanging = NoLeader(
            reason: .notLeading, reachable: noLeader.reachable, missing: noLeader.missing,
            lastLeader: noLeader.lastLeader)
        if noLeader.reason == .unreachable, holds(id, .noLeader(isChanging), &calls) { return }
        if calls[id].etcd?.isOpen == true { return calls.endMessages(id, .noLeader) }
        calls.respond(id) { $0.append(noLeader, to: &$1) }
    }

    // Holding ---------------------------------------------------------------------------------------------

    /// Keeps a request that has failed because leadership is changing. So a planned transfer fails no client.
    ///
    /// Two election timeouts are enough for most elections. Without a majority there is none, and the client
    /// gets the failure at once.
    ///
    /// - Returns: whether it does. Otherwise, the client is to get the failure.
    func holds(_ id: CallID, _ failure: ServiceFailure, _ calls: inout CallTable) -> Bool {
        let (request, now) = (calls[id].request, calls.now)
        guard request.action.traits.contains(.held), calls[id].message.surplus >= 0 else { return false }
        switch failure {
        case .noLeader(let noLeader):
            guard noLeader.reason == .election || noLeader.reason == .notLeading, noLeader.hasQuorum else {
                return false
            }
        case .notLeader(_, let url, _):
            // The leader is known by now. A client that may not be redirected is forwarded to it.
            // Another one waits until the URL is known too.
            if calls[id].isFromPeer || request.mayRedirect && url != nil { return false }
        case .timedOut, .storeFull, .refused: return false
        }
        if calls[id].heldAt == 0 { calls[id].heldAt = now }
        let age = now - min(now, calls[id].heldAt)
        let election = min(2 * calls.settings.electionTimeout.nanoseconds, Self.heldTimeMax)
        if calls.phase.isStopping || age >= min(request.timeoutMilliseconds * 1_000_000, election) {
            return false
        }
        calls[id].phase = .waiting
        held.append((id, failure, now + min(max(age, Self.pause.lowerBound), Self.pause.upperBound)))
        return true
    }

    /// Tries the held requests again once there is a leader.
    func resumeHeld(_ calls: inout CallTable) {
        if held.isEmpty { return }
        for call in exchange(&held, with: []) where calls.contains(call.id) && calls[call.id].isWaiting {
            if calls.now < call.retryAt {
                held.append(call)
            } else if calls.service.hasLeader || calls.service.isRemoved {
                calls.redispatch(call.id)
            } else {
                // Waits on, or fails if its time is over.
                calls.fail(call.id, call.failure)
            }
        }
    }
}
