// The leader checks requested changes of the members against their present health (rule 30).
public import RaftCore
internal import RastKeyValue
internal import RastWire

/// A request to change the members, until it is answered.
struct PendingMemberRequest: Sendable {
    enum Requester: Sendable {
        case client(Ticket)
        case joiningNode(Exchange)
    }

    let request: MemberRequest
    let isForced: Bool
    let requester: Requester
    let deadline: Instant
    /// Until then, the request waits for answers of members, and for an earlier change.
    let patienceEnd: Instant
    /// The last heartbeat round and the commit index at its arrival. Only a member that answers a later round
    /// counts as healthy: one that ended a moment ago has not missed a timeout yet.
    let round: UInt64
    let commit: LogIndex
    /// Set once the change is in the log.
    var proposal: (index: LogIndex, outcome: MemberOutcome)?

    static let countMax = 64
}

extension Replica {
    /// Changes the members. Answered by `.changedMembers` or `.failed`.
    ///
    /// With `isForced`, the change is proposed even if too few voters are healthy to commit it.
    public mutating func changeMembers(
        _ request: MemberRequest, isForced: Bool = false, for ticket: Ticket, until deadline: Instant
    ) {
        enqueue(request, isForced: isForced, for: .client(ticket), until: deadline)
    }

    /// An id above those of all present, former and named members; or the lowest free one, if there is none.
    public var nextMemberID: NodeID {
        let used = latestMembership.all + latestMembership.roster.removed + settings.peers
        let highest = used.max()?.rawValue ?? 0
        var id = highest < maxSafeInteger ? highest + 1 : 1
        while used.contains(NodeID(id)) { id += 1 }
        return NodeID(id)
    }

    mutating func receivedJoin(_ request: JoinRequest, _ exchange: Exchange) {
        if let leader = knownLeader, let url = contacts[leader]?.peerURL {
            let own = latestMembership.roster[leader]?.urls.peer
            return effects.append(.answer(exchange, JoinResponse.redirected(to: own ?? url).encoded))
        }
        let deadline = now + settings.electionTimeout + settings.electionTimeout
        enqueue(.join(request), isForced: false, for: .joiningNode(exchange), until: deadline)
    }

    private mutating func enqueue(
        _ request: MemberRequest, isForced: Bool, for requester: PendingMemberRequest.Requester,
        until deadline: Instant
    ) {
        guard isServing, let round = raft.leadership?.lastRound else {
            return fail(requester, unavailableFailure)
        }
        guard memberRequests.count < PendingMemberRequest.countMax else {
            return fail(requester, .overloaded)
        }
        memberRequests.append(
            PendingMemberRequest(
                request: request, isForced: isForced, requester: requester, deadline: deadline,
                patienceEnd: now + settings.electionTimeout, round: round, commit: raft.commit))
        raft.advanceHeartbeat()
        step(.tick(now: now))
    }

    /// Proposes, refuses or expires the waiting requests, in the order of their arrival.
    mutating func continueMemberRequests() {
        var at = 0
        while at < memberRequests.count {
            if advanceRequest(at) { memberRequests.remove(at: at) } else { at += 1 }
        }
    }

    /// Returns whether the request is answered.
    private mutating func advanceRequest(_ at: Int) -> Bool {
        let pending = memberRequests[at]
        if now >= pending.deadline {
            fail(pending.requester, .timedOut(pending.proposal == nil ? .notApplied : .unknown))
            return true
        }
        guard pending.proposal == nil else { return false }
        guard mayChangeMembers else {
            fail(
                pending.requester,
                raft.lacksDiskSpace ? .diskFull : .noLeader(clusterConflict ?? unavailability))
            return true
        }
        do throws(MemberRefusal) {
            let (target, outcome) = try plan(pending)
            if target == raft.membership {
                finish(pending.requester, .success(outcome))
                return true
            }
            let index = raft.log.lastIndex.next
            step(.changeMembership(.become(target, isForced: pending.isForced)))
            guard raft.configuration.index == index else { throw .inProgress(blockers: []) }
            memberRequests[at].proposal = (index, outcome)
            return false
        } catch {
            if error.isTemporary, now < pending.patienceEnd { return false }
            finish(pending.requester, .failure(error))
            return true
        }
    }

    private func plan(_ pending: PendingMemberRequest) throws(MemberRefusal) -> (Membership, MemberOutcome) {
        var members = raft.membership
        let unhealthy = members.all.filter { !isHealthy($0, for: pending) }
        guard raft.acceptsMembershipChange else {
            throw .inProgress(blockers: unhealthy.filter(members.isVoter))
        }
        // This also proves that no later leader has changed the members.
        guard pending.isForced || members.isQuorum(where: { !unhealthy.contains($0) }) else {
            throw .quorumAtRisk(
                voters: members.voters, blockers: unhealthy.filter(members.isVoter), isReversible: false)
        }
        if members.roster.format < .memberRecords {
            // Otherwise a dead member would hold back the very format that its removal needs.
            members.roster = reportedRoster(without: membersNotAwaited(by: pending))
            guard members.roster.format >= .memberRecords else {
                throw .formatNotActive(.memberRecords, holders(of: .memberRecords))
            }
        }
        var planner = MemberPlanner(members: members, freeID: nextMemberID)
        let outcome = try planner.apply(pending.request)
        let target = planner.members
        if case .join = pending.request, case .known(let id) = outcome, members.roster[id]?.hasStarted == true
        {
            // A node that joins answers no heartbeats yet, so another one runs with the same URL.
            if !unhealthy.contains(id) { throw .urlTaken(members.roster[id]?.urls.peer ?? "", by: id) }
            if isAnswering(id) { throw .inProgress(blockers: []) }
        }
        for id in target.voters where !members.isVoter(id) && (unhealthy.contains(id) || !raft.isCaughtUp(id))
        {
            throw .notCaughtUp(id)
        }
        guard pending.isForced || target.isQuorum(where: { !unhealthy.contains($0) }) else {
            throw .quorumAtRisk(
                voters: target.voters, blockers: unhealthy.filter(target.isVoter), isReversible: true)
        }
        return (target, outcome)
    }

    /// The silent members whose formats do not count for a removal or a replacement.
    private func membersNotAwaited(by pending: PendingMemberRequest) -> [NodeID] {
        guard let leaving = pending.request.leaving else { return [] }
        // A member that is being replaced stays a voter for now, and may return with its older version.
        let isKnownHolder = (contacts[leaving]?.allows ?? .newest) < .memberRecords
        let mayPass = pending.request == .remove(leaving) || !isKnownHolder
        return raft.membership.all.filter {
            !isAnswering($0) && (pending.isForced || $0 == leaving && mayPass)
        }
    }

    private func isHealthy(_ id: NodeID, for pending: PendingMemberRequest) -> Bool {
        guard let peer = raft.leadership?.peers.first(where: { $0.id == id }) else {
            return id == settings.node
        }
        return peer.round > pending.round && peer.match >= pending.commit && peer.isFull != true
            && !hashCheck.diverged.contains(id)
    }

    // Responses ---------------------------------------------------------------------------------------------

    /// A configuration is committed. Unless it is a joint one, it completes the proposed request.
    mutating func finishMemberRequest(under configuration: ClusterConfiguration) {
        guard configuration.membership.outgoing.isEmpty,
            let at = memberRequests.firstIndex(where: { $0.proposal != nil }),
            let proposal = memberRequests[at].proposal, proposal.index <= configuration.index
        else { return }
        finish(memberRequests.remove(at: at).requester, .success(proposal.outcome))
    }

    /// This node no longer leads.
    mutating func failMemberRequests() {
        for pending in exchange(&memberRequests, with: []) {
            fail(pending.requester, pending.proposal == nil ? unavailableFailure : .timedOut(.unknown))
        }
    }

    private mutating func fail(_ requester: PendingMemberRequest.Requester, _ failure: RequestFailure) {
        switch requester {
        case .client(let ticket): effects.append(.failed(ticket, failure))
        case .joiningNode(let exchange):
            effects.append(.refuse(exchange, .notReady("This node knows no leader that can add a member.")))
        }
    }

    private mutating func finish(
        _ requester: PendingMemberRequest.Requester, _ result: Result<MemberOutcome, MemberRefusal>
    ) {
        switch (requester, result) {
        case (.client(let ticket), _): effects.append(.changedMembers(ticket, result))
        case (.joiningNode(let exchange), .failure(let refusal)):
            let text = refusal.description
            effects.append(.refuse(exchange, refusal.isTemporary ? .notReady(text) : .wrongCluster(text)))
        case (.joiningNode(let exchange), .success(.added(let id))),
            (.joiningNode(let exchange), .success(.known(let id))):
            guard let cluster = bootstrap.cluster else { return }
            let members = ReportedMembers(
                cluster: cluster, configuration: raft.configuration(at: raft.commit))
            effects.append(.answer(exchange, JoinResponse.joined(id, members).encoded))
        case (.joiningNode, .success(.replacing)), (.joiningNode, .success(.done)):
            preconditionFailure("a join adds a member, or finds it")
        }
    }
}
