// Has the leader execute requests, and holds them while leadership changes (http-api.md §5, §9, rule 18).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastCollections
internal import RastHTTP
internal import RastJSON
internal import RastKeyValue
internal import RastService
internal import RastWire

/// A request that the leader gets instead of the client's, with the client's token and `Content-Type`.
struct SubstituteRequest {
    /// The method and the target.
    let line: [UInt8]
}

/// Owns the calls that wait for a leader: for its response, or for its election.
final class LeaderForwarder {
    /// Calls that were certainly not applied, each with the client's answer if no leader comes in time.
    /// `ledTerm` is the term if it had a leader then. The leader of another term ends the pause.
    private var held: [(id: CallID, failure: ServiceFailure, retryAt: UInt64, ledTerm: UInt64?)] = []

    /// When the next held call is to be continued.
    var wakeAt: UInt64 { held.reduce(.max) { min($0, $1.retryAt) } }

    // Forwarding ------------------------------------------------------------------------------------------

    /// Has the leader execute the client's request, or a substitute for it.
    func forward(
        _ id: CallID, to leader: NodeID, as substitute: SubstituteRequest?, _ body: ByteSlice,
        _ kind: Forwarding.Kind, itemCount: Int, scope: WriteScope?, _ calls: inout CallTable
    ) {
        if calls[id].phase.isClosed { return }
        let milliseconds = calls[id].remainingMilliseconds(at: calls.now)
        // Any other timeout is in the request's target.
        let isExtended = calls[id].hasOwnDeadline && milliseconds > Request.procedureTimeoutMilliseconds
        // The leader lets a bulk write wait much longer, unless it knows that the client has a deadline.
        let sendsTimeout = isExtended || scope != nil && calls[id].expiresAt != .max
        let isLarge = body.count > BufferPool.bufferBytes
        let source = kind == .write || kind == .writeAfterGrant ? calls[id].writeSource : nil
        let client = ForwardedClient(calls[id].sender.host, source, frontend: calls.identity.number)
        var start = Self.head(
            calls[id].message, substitute, bodyBytes: body.count, calls[id].request, calls[id].caller?.token,
            client, timeout: sendsTimeout ? milliseconds : nil)
        // A reference to a small body would have its connection copy the whole buffer.
        if !isLarge { body.withSpan { start.append(bytes: $0) } }
        calls[id].phase.forward(at: calls.now, isWrite: kind != .repeatable)
        let needsQuorum = isExtended && !calls[id].awaitsQuorum
        var order = Forwarding(
            to: leader, kind, start, rest: isLarge ? body : nil, timeout: .milliseconds(milliseconds),
            leaderlessTimeout: needsQuorum ? .milliseconds(Request.procedureTimeoutMilliseconds) : nil,
            itemCount: itemCount)
        order.scope = scope
        order.isUrgent = source == nil
        if let token = calls[id].caller?.token { calls[id].tokenCheck.sentFingerprint = token.fingerprint }
        calls.notify(.forward(order), from: source, for: id)
    }

    /// The head as the leader gets it: without the fields that concern the client's connection only.
    private static func head(
        _ message: RequestMessage, _ substitute: SubstituteRequest?, bodyBytes: Int, _ request: Request,
        _ token: AccessToken?, _ client: ForwardedClient, timeout: UInt64?
    ) -> [UInt8] {
        let (head, bytes) = (message.head, message.bytes)
        var out: [UInt8] = []
        // Only a token's fields are longer than those that are left out.
        out.reserveCapacity(head.count + (bodyBytes > BufferPool.bufferBytes ? 0 : bodyBytes) + 80)
        if let substitute {
            out += substitute.line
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
            token.appendForwardedFields(withGrants: !isPlainWrite, to: &out)
        }
        MessageWriter.appendField("Rast-Client", client.number, to: &out)
        if let timeout { MessageWriter.appendField("Rast-Timeout", Int(timeout), to: &out) }
        if head.framing != .none || substitute != nil {
            MessageWriter.appendField("Content-Length", bodyBytes, to: &out)
        }
        MessageWriter.appendEnd(to: &out)
        return out
    }

    /// Takes the leader's response. Returns whether it is for the call's API.
    func leaderResponded(_ response: ForwardedResponse, _ id: CallID, _ calls: inout CallTable) -> Bool {
        guard calls[id].phase.isForwarded else { return false }
        if response.status == 503, response.cause == .noLeader || response.cause == .shuttingDown {
            let isChanging = NoLeader(reason: .notLeading, reachable: [], missing: [], lastLeader: nil)
            calls[id].noteUnappliedForwarding(.noLeader(isChanging))
            return !holds(id, calls[id].phase.failure(.noLeader(isChanging)), &calls)
        }
        calls[id].caller?.audit { $0.revision = response.revision }
        if response.status == 401 { calls.refusedByTokens(id) }
        return response.status != 401
    }

    /// There is no response of the leader.
    func lostResponse(_ id: CallID, wasSent: Bool, _ noLeader: NoLeader, _ calls: inout CallTable) {
        guard calls[id].phase.isForwarded else { return }
        if wasSent { return calls.fail(id, .timedOut(.unknown)) }
        // The request has not left this node, the leader has refused it, or it may be repeated.
        calls[id].noteUnappliedForwarding(.noLeader(noLeader))
        if calls.recovers(id, from: .noLeader(noLeader)) { return }
        // A leader that has just failed is replaced within a moment.
        var isChanging = noLeader
        isChanging.reason = .notLeading
        if holds(id, calls[id].phase.failure(.noLeader(isChanging)), &calls) { return }
        calls.reject(id, calls[id].phase.failure(.noLeader(noLeader)))
    }

    /// A new leader is known, and the request cannot have had an effect that forbids to repeat it.
    func leaderReplaced(_ id: CallID, _ calls: inout CallTable) {
        guard calls[id].phase.isForwarded else { return }
        calls[id].noteUnappliedForwarding(.timedOut(.notApplied))
        if calls[id].hasWaitedTooLong(at: calls.now) { return calls.fail(id, .timedOut(.notApplied)) }
        calls[id].heldAt = 0
        calls.redispatch(id)
    }

    // Holding ---------------------------------------------------------------------------------------------

    /// Keeps a request that has failed because leadership is changing. So a planned transfer fails no client.
    ///
    /// It waits as long as an election advances, and otherwise for three election timeouts. Without a
    /// majority there is no election, and the client gets the failure at once, unless it awaits a quorum.
    ///
    /// - Returns: whether it does. Otherwise, the client is to get the failure.
    func holds(_ id: CallID, _ failure: CallFailure, _ calls: inout CallTable) -> Bool {
        let (request, now) = (calls[id].request, calls.now)
        guard request.action.traits.contains(.held), calls[id].message.surplus >= 0 else { return false }
        let awaitsQuorum = calls[id].awaitsQuorum && !calls.service.mayBeCutOff
        switch failure.cause {
        case .noLeader(let noLeader) where noLeader.lacksOnlyLeader && awaitsQuorum: break
        case .noLeader(let noLeader):
            // A leader has a majority, though this node's links to the others may still rest after a failure.
            guard noLeader.reason == .election || noLeader.reason == .notLeading,
                noLeader.hasQuorum || calls.service.hasLeader
            else { return false }
        case .notLeader(_, let url, _):
            // The leader is known by now. A client that may not be redirected is forwarded to it.
            // Another one waits until the URL is known too.
            if calls[id].isFromPeer || request.mayRedirect && url != nil { return false }
        case .timedOut, .storeFull, .refused: return false
        }
        // Only the follower can repeat its request in another term.
        if let term = calls[id].origin?.source?.term, term.rawValue != calls.service.term { return false }
        if calls[id].heldAt == 0 { calls[id].heldAt = now }
        if calls[id].timedFrom == 0 { calls[id].timedFrom = now }
        let age = now - min(now, calls[id].heldAt)
        let patience = min(3 * calls.settings.electionTimeout.nanoseconds, FrontendTimes.heldMax.nanoseconds)
        let isInVain = age >= patience && calls.service.leaderlessReason != .election && !awaitsQuorum
        if calls.phase.isStopping || isInVain || calls[id].hasWaitedTooLong(at: now) { return false }
        calls[id].phase.wait()
        let pause = max(age, FrontendTimes.heldPauseMin.nanoseconds)
        let retryAt = now + min(pause, FrontendTimes.heldPauseMax.nanoseconds)
        held.append((id, failure.cause, retryAt, calls.service.hasLeader ? calls.service.term : nil))
        return true
    }

    /// Tries the held requests again once there is a leader.
    func resumeHeld(_ calls: inout CallTable) {
        if held.isEmpty { return }
        for call in exchange(&held, with: []) where calls.isOpen(call.id) && calls[call.id].phase.isWaiting {
            if calls.now < call.retryAt, !calls.service.hasLeader || calls.service.term == call.ledTerm {
                held.append(call)
            } else if calls.service.hasLeader || calls.service.isRemoved {
                // The wait for the election does not count against the new leader.
                if calls.service.term != call.ledTerm { calls[call.id].heldAt = 0 }
                calls.redispatch(call.id)
            } else {
                // Waits on, or fails if its time is over.
                calls.fail(call.id, call.failure)
            }
        }
    }
}
