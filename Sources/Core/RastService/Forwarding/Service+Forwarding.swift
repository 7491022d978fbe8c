// A follower has the leader execute requests, and learns outcomes from its response or the log (rule 18).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastKeyValue
internal import RastReplica
public import RastWire

extension Service {
    mutating func forward(_ order: Forwarding, of client: ClientID, for ticket: SlotToken) {
        // This node's watches may have ended, and would lack the write (rule 43).
        if replica.isClosing { return fail(ticket, .noLeader(.closing)) }
        guard let cluster = replica.cluster, order.leader == replica.raft.leader else {
            return reply(.notForwarded(wasSent: false, noLeader(.unreachable)), to: ticket)
        }
        forwards.lastNumber += 1
        var header = ForwardingHeader(
            cluster: cluster, from: node, incarnation: replica.raft.incarnation, to: order.leader,
            term: replica.raft.term)
        header.number = forwards.lastNumber
        var line: [UInt8] = []
        line.reserveCapacity(144)
        header.encode(into: &line)
        var body = [ByteSlice(line), ByteSlice(order.start)]
        if let rest = order.rest { body.append(rest) }
        let request = ForwardedRequest(
            number: forwards.lastNumber, leader: order.leader, body: body, timeout: order.timeout,
            client: client, isUrgent: order.isUrgent)
        var pending = PendingForward(
            number: request.number, ticket: ticket, leader: order.leader, term: header.term,
            kind: order.kind,
            deadline: now + order.timeout + ForwardingTimes.forwardingGrace,
            leaderlessDeadline: now + order.leaderlessTimeout + ForwardingTimes.forwardingGrace)
        if pending.isTraceable { pending.request = request }
        forwards.append(pending)
        tasks.append(.forward(request))
    }

    // News of the link ------------------------------------------------------------------------------------

    /// Whether the client of a forwarded request still waits.
    public func awaitsForwarded(_ number: UInt64) -> Bool { forwards.contains(number) }

    /// The leader has answered `/raft/propose` with status 200. The bytes hold the client's response. They
    /// are empty if the leader had the request before.
    public mutating func forwarded(_ bytes: ByteSlice, number: UInt64) {
        let response = ForwardedResponse(bytes)
        endFlight(ofForwarded: number, isApplied: response.map { $0.status < 300 } ?? false)
        guard var pending = forwards[number] else { return }
        let isRepetition = bytes.count == 0 && pending.isTraceable
        guard response != nil || isRepetition else { return notForwarded(number, wasSent: true) }
        (pending.request, pending.resendAt, pending.mayHaveArrived) = (nil, nil, true)
        if let response, !pending.isTraceable || !response.isTimeout {
            // A node that still lacks a write that it has answered is behind, and must not slow its clients.
            guard !hasApplied(response), replica.store.revision >= forwards.passedRevision,
                state.otherLeader != nil
            else { return pass(response, number) }
            pending.response = response
            forwards.early.append((number, min(now + replica.settings.heartbeat, pending.deadline)))
        } else {
            pending.timeoutResponse = response
        }
        forwards.update(pending)
    }

    /// An attempt gets no response. `wasSent`: the leader may have executed it.
    public mutating func notForwarded(_ number: UInt64, wasSent: Bool) {
        endFlight(ofForwarded: number, isApplied: false)
        guard var pending = forwards[number], pending.response == nil else { return }
        if pending.isTraceable, wasSent || pending.mayHaveArrived, !pending.isWithdrawn {
            pending.resendAt = pending.mayHaveArrived ? now + ForwardingTimes.resendPause : now
            pending.mayHaveArrived = true
            forwards.update(pending)
            return
        }
        if let response = pending.timeoutResponse { return pass(response, number) }
        let isRepeated = pending.kind == .repeatable && now < pending.deadline
        let wasSent = (wasSent || pending.mayHaveArrived) && !isRepeated
        finish(number, .notForwarded(wasSent: wasSent, noLeader(.unreachable)))
    }

    /// The link has too many requests for a further one.
    public mutating func overloaded(forwarding number: UInt64) {
        if forwards[number]?.mayHaveArrived == true { return notForwarded(number, wasSent: false) }
        finish(number, .failed(.refused(.overloaded)))
    }

    // News of the log, and time ---------------------------------------------------------------------------

    /// Continues the forwarded requests. The results of entries must come before any conclusion from terms.
    mutating func continueForwards() {
        if !replica.forwarded.applied.isEmpty {
            var results = exchange(&replica.forwarded.applied, with: [])
            results.takeEach { applied($0) }
            replica.forwarded.applied = results
        }
        if let term = replica.forwarded.missedTerm.take() { forwards.noteMissed(through: term) }
        while let (number, deadline) = forwards.early.first {
            let response = forwards[number]?.response
            if let response, !hasApplied(response), now < deadline { break }
            forwards.early.removeFirst()
            if let response { pass(response, number) }
        }
        if !forwards.requests.isEmpty { reviewForwards() }
    }

    private mutating func applied(_ entry: ForwardedEntries.Applied) {
        guard let pending = forwards[entry.number], pending.isTraceable else { return }
        // The call expects the result of the grant first, which a snapshot may have hidden.
        if pending.kind == .writeAfterGrant, pending.mayBeMissed { return }
        replied(entry.reply, revision: entry.revision, to: pending.ticket)
        if case .granted = entry.reply, pending.kind == .writeAfterGrant { return }
        endFlight(ofForwarded: entry.number, isApplied: true)
        forwards.remove(entry.number)
    }

    private mutating func reviewForwards() {
        let appliedTerm = replica.appliedTerm
        let leaderTerm = replica.raft.leader == nil ? appliedTerm : replica.raft.term
        let terms = leaderTerm.rawValue + appliedTerm.rawValue
        guard exchange(&forwards.reviewedTerms, with: terms) != terms || now >= forwards.nextReview else {
            return
        }
        forwards.nextReview = now + ForwardingTimes.forwardingReview
        var due: [PendingForward] = []
        for pending in forwards.requests where pending.response == nil && !pending.isWithdrawn {
            let next = min(pending.deadline, pending.leaderlessDeadline, pending.resendAt ?? pending.deadline)
            if pending.term < leaderTerm || next <= now { due.append(pending) }
        }
        if due.isEmpty { return }
        let hasNoQuorum = replica.obstacle == .noQuorum
        for var pending in due {
            let number = pending.number
            if pending.isSuperseded(leaderTerm: leaderTerm, appliedTerm: appliedTerm) {
                tasks.append(.cancelForwarding(to: pending.leader, number: number))
                finish(number, .leaderReplaced)
                continue
            }
            // Only the former leader can still tell the outcome. If it runs, it knows that by now too.
            if pending.term < appliedTerm {
                let patience = Interval(nanoseconds: replica.settings.electionTimeout.nanoseconds / 2)
                pending.deadline = min(pending.deadline, now + patience)
            }
            if now >= pending.deadline || hasNoQuorum && now >= pending.leaderlessDeadline {
                (pending.isWithdrawn, pending.deadline) = (true, now)
                tasks.append(.cancelForwarding(to: pending.leader, number: number))
            } else if let request = pending.request, pending.resendAt ?? pending.deadline <= now,
                pending.term == replica.raft.term
            {
                pending.resendAt = nil
                tasks.append(.forward(request))
            }
            forwards.update(pending)
        }
    }

    private func hasApplied(_ response: ForwardedResponse) -> Bool {
        response.revision ?? .empty <= replica.store.revision
    }

    private mutating func pass(_ response: ForwardedResponse, _ number: UInt64) {
        forwards.passedRevision = max(forwards.passedRevision, response.revision ?? .empty)
        finish(number, .leaderResponse(response))
    }

    private mutating func finish(_ number: UInt64, _ result: ServiceResult) {
        endFlight(ofForwarded: number, isApplied: false)
        if let pending = forwards.remove(number) { reply(result, to: pending.ticket) }
    }
}
