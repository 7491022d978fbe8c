// Requests of frontends: writes are proposed, and each failure is explained.
internal import RaftCore
internal import RastAPI
public import RastCollections
internal import RastKeyValue
public import RastReplica
internal import RastWire

extension Service {
    /// Executes a batch, and empties it. Local reads and the like have their replies at once.
    public mutating func execute(_ requests: inout [ServiceRequest]) {
        requests.takeEach { execute($0) }
        publish()
    }

    public mutating func execute(_ request: consuming ServiceRequest) {
        guard request.source != nil else { return execute(admitted: consume request) }
        switch request.operation {
        case .administer(.undo(let undo, _)), .forwardedWrite(.administer(.undo(let undo, _)), _):
            return check(undo, of: request)
        default: break
        }
        admit(write: consume request)
    }

    mutating func execute(admitted request: consuming ServiceRequest) {
        guard let token = request.token else { return perform(consume request) }
        let leases: [UInt64] =
            switch request.operation {
            case .put(let put): put.lifetime.leases
            case .transact(let transaction, _): transaction.attachedLeases
            case .revoke(let lease, _, _): Lifetime.lease(lease).leases
            default: []
            }
        var author = Author(token, attachingTo: leases)
        if token.origin == .file { author.name = token.name }
        replica.author = author
        perform(consume request)
        replica.author = nil
    }

    private mutating func perform(_ request: consuming ServiceRequest) {
        let (call, ticket, deadline) = (request.ticket, Ticket(request.ticket), request.deadline)
        // This moves the operation out, while `request.operation` would copy it.
        switch exchange(&request.operation, with: .status) {
        case .put(let put): self.put(put, for: ticket, until: deadline)
        case .delete(let key, let precondition, let idempotencyKey):
            let bytes = key.bytes
            replica.delete(
                key: bytes.span.extracting(key.range), precondition: precondition,
                idempotencyKey: idempotencyKey, for: ticket, until: deadline)
        case .deleteRange(let range, let idempotencyKey):
            replica.delete(range, idempotencyKey: idempotencyKey, for: ticket, until: deadline)
        case .transact(let transaction, let idempotencyKey):
            replica.transact(
                transaction, idempotencyKey: idempotencyKey, for: ticket, until: deadline)
        case .grant(let lease, let idempotencyKey):
            replica.grant(
                lease.id, ttlMilliseconds: lease.ttlMilliseconds, idempotencyKey: idempotencyKey,
                for: ticket, until: deadline)
        case .revoke(let lease, let prefixes, let idempotencyKey):
            replica.revoke(
                lease, within: prefixes, idempotencyKey: idempotencyKey, for: ticket, until: deadline)
        case .administer(let command): administer(command, for: ticket, until: deadline)
        case .requireLeader: fail(call, unavailability ?? .noLeader(.election))
        case .offer(let key, let valueBytes): offer(valueBytes, for: key, call)
        case .read(let query, let guarantee):
            read(query, guarantee, of: request.client, for: call, until: deadline)
        case .query(let transaction, let requestsReadIndex):
            query(transaction, onFollower: requestsReadIndex, of: request.client, for: call, until: deadline)
        case .status:
            measureDisk()
            reply(.status(status), to: call)
        case .readiness: reply(.readiness(readinessChecks), to: call)
        case .members: reply(.members(status.members), to: call)
        case .metrics:
            measureDisk()
            tasks.append(.completeMetrics(metrics, ticket: call))
        case .takeSnapshot: replica.takeSnapshot(for: ticket)
        case .transferLeadership(let member):
            transferLeadership(to: member, for: call, until: deadline)
        case .forward(let order): forward(order, of: request.client, for: call)
        case .forwardedWrite(let write, let origin):
            let inner = ServiceRequest(
                ticket: call, deadline: deadline, operation: write, token: request.token)
            execute(inner, from: origin)
        case .changeMembers(let change, let isForced):
            changeMembers(change, isForced: isForced, for: ticket, until: deadline)
        case .peer(let peerCall, let body, let number, let certificate):
            if let refusal = refusal(ofSender: certificate, peerCall, body) {
                return reply(.peerRefusal(refusal, number: number), to: call)
            }
            takePeerRequest(peerCall, body, Exchange(call, number: number))
        }
    }

    /// The follower repeats a write that its term has not committed, so no later term may propose it.
    @inline(never)
    private mutating func execute(_ write: ServiceRequest, from origin: RequestOrigin) {
        guard replica.raft.term == origin.term else { return fail(write.ticket, .noLeader(.election)) }
        replica.forwarded.nextOrigin = origin.write
        execute(admitted: write)
        replica.forwarded.nextOrigin = nil
    }

    private mutating func administer(_ command: AdminCommand, for ticket: Ticket, until deadline: Instant) {
        switch command {
        case .revert(_, _, let key), .undo(_, let key):
            replica.administer(
                growth: StoreGrowth(revertIn: replica.store, idempotencyKey: key), idempotencyKey: key,
                for: ticket, until: deadline, command.append)
        case .setQuota(let prefix, let bytes):
            replica.setQuota(prefix, bytes: bytes, for: ticket, until: deadline)
        case .compact, .createToken, .updateToken, .revokeToken, .revokeFileToken, .forget, .importKeys:
            let growth: StoreGrowth? =
                if case .importKeys(let keys) = command { StoreGrowth(keys) } else { nil }
            replica.administer(growth: growth, for: ticket, until: deadline, command.append)
        }
    }

    private mutating func put(_ put: PutOperation, for ticket: Ticket, until deadline: Instant) {
        let (key, value, contentType) = (put.key.bytes, put.value.bytes, put.contentType.bytes)
        replica.put(
            key: key.span.extracting(put.key.range), value: value.span.extracting(put.value.range),
            contentType: contentType.span.extracting(put.contentType.range), precondition: put.precondition,
            lifetime: put.lifetime, idempotencyKey: put.idempotencyKey, for: ticket, until: deadline)
    }

    /// A write is applied.
    @inline(__always)
    mutating func replied(_ result: Reply, revision: Revision, to ticket: SlotToken) {
        if result.answerBytes >= ServiceResult.largeBytes {
            return reply(pinning: .written(result, revision: revision), to: ticket)
        }
        reply(.written(result, revision: revision), to: ticket)
    }

    private mutating func offer(_ valueBytes: Int, for key: ByteSlice, _ ticket: SlotToken) {
        if let failure = refusal(ofValue: valueBytes, for: key) { return fail(ticket, failure) }
        reply(.accepted, to: ticket)
    }

    /// Why a value of this size would be refused now; nil if it would be accepted.
    private func refusal(ofValue count: Int, for key: ByteSlice) -> RequestFailure? {
        if let failure = unavailability { return failure }
        let growth = StoreGrowth(
            keyCount: key.count, contentTypeCount: 0, valueCount: count, idempotencyKey: nil)
        let bytes = key.bytes
        return replica.refusal(of: growth, replacing: bytes.span.extracting(key.range))
    }

    // Failures --------------------------------------------------------------------------------------------

    /// Why this node would not execute a write; nil if it leads.
    var unavailability: RequestFailure? {
        let view = replica.view
        if view.leader == node { return nil }
        if let leader = view.leader { return .notLeader(leader) }
        return .noLeader(view.unavailability)
    }

    public mutating func fail(_ ticket: SlotToken, _ failure: RequestFailure) {
        if case .idempotencyFull = failure { replica.gauges.replyRefusedAt = now }
        reply(.failed(explain(failure)), to: ticket)
    }

    private func explain(_ failure: RequestFailure) -> ServiceFailure {
        switch failure {
        case .notLeader(let leader):
            let url = peers.first { $0.id == leader && $0.acceptsClients }?.clientURL
            return .notLeader(leader, url: url, noLeader(.notLeading))
        case .noLeader(.closing): return .refused(.shuttingDown)
        case .noLeader(let unavailability):
            // A restarted member waits for an election. (The cluster's id does not tell it from a first
            // start, which stores that before all members have answered. A term does.)
            let isRestart = replica.raft.term > .zero
            let reason = unavailability.row.reason
            return .noLeader(noLeader(reason == .starting && isRestart ? .election : reason))
        case .timedOut(let outcome): return .timedOut(outcome)
        case .overloaded: return .refused(.overloaded)
        case .diskFull: return .refused(.diskFull)
        case .storeFull(let bytes, let bytesMax): return .storeFull(bytes: bytes, bytesMax: bytesMax)
        case .quotaExceeded(let use): return .refused(.quotaExceeded(use))
        case .idempotencyFull: return .refused(.keysFull)
        case .snapshotFailed:
            let detail = "The snapshot could not be written; see this node's log."
            return .refused(Refusal(507, .diskFull, detail))
        }
    }

    func noLeader(_ reason: NoLeaderReason) -> NoLeader {
        var reachable: [UInt64] = []
        var missing: [UInt64] = []
        let members = replica.latestMembership
        for id in members.all where id != node && members.isVoter(id) {
            if peers.contains(where: { $0.id == id && $0.isReachable }) {
                reachable.append(id.rawValue)
            } else {
                missing.append(id.rawValue)
            }
        }
        return NoLeader(
            reason: reason, reachable: reachable, missing: missing,
            lastLeader: replica.view.lastLeader?.rawValue)
    }
}

extension Ticket {
    /// A connection's token is the ticket of its request.
    init(_ token: SlotToken) { self.init(token.rawValue) }
}
