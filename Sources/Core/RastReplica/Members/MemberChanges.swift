// The leader checks requested changes of the members against their present health (rule 30).
public import RaftCore
internal import RastKeyValue
internal import RastWire

/// A request to change the members, until it is answered.
struct PendingMemberRequest: Sendable {
    enum Requester: Sendable {
        case client(Ticket)
        case joiningNode(Exchange)
        /// A node repeats its announcement until it sees the change (rule 47).
        case announcement

        func effect(of failure: RequestFailure) -> Effect? {
            switch self {
            case .announcement: nil
            case .client(let ticket): .failed(ticket, failure)
            case .joiningNode(let exchange):
                .refuse(exchange, .notReady("This node knows no leader that can add a member."))
            }
        }

        /// `members` are the committed ones.
        func effect(of result: Result<MemberOutcome, MemberRefusal>, _ members: ReportedMembers) -> Effect? {
            switch (self, result) {
            case (.announcement, _): return nil
            case (.client(let ticket), _): return .changedMembers(ticket, result)
            case (.joiningNode(let exchange), .failure(let refusal)):
                let text = refusal.description
                return .refuse(exchange, refusal.isTemporary ? .notReady(text) : .wrongCluster(text))
            case (.joiningNode(let exchange), .success(.added(let id))),
                (.joiningNode(let exchange), .success(.known(let id))):
                return .answer(exchange, JoinResponse.joined(id, members).encoded)
            case (.joiningNode, .success(.replacing)), (.joiningNode, .success(.done)):
                preconditionFailure("a join adds a member, or finds it")
            }
        }
    }

    let request: MemberRequest
    let author: Author?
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

    /// The membership that the request leads to, if the members' health allows it.
    func plan(in replica: Replica) throws(MemberRefusal) -> (Membership, MemberOutcome) {
        let (raft, survey) = (replica.raft, replica.survey)
        let members = raft.membership
        let unhealthy = members.all.filter { !replica.isHealthy($0, after: round, holding: commit) }
        guard raft.acceptsMembershipChange else {
            throw .inProgress(blockers: unhealthy.filter(members.isVoter))
        }
        // This also proves that no later leader has changed the members.
        guard isForced || members.isQuorum(where: { !unhealthy.contains($0) }) else {
            throw .quorumAtRisk(
                voters: members.voters, blockers: unhealthy.filter(members.isVoter), isReversible: false)
        }
        var planner = MemberPlanner(
            members: members, freeID: replica.nextMemberID, readmits: replica.settings.joinsByItself)
        let outcome = try planner.apply(request)
        let target = planner.members
        if case .join = request, case .known(let id) = outcome, members.roster[id]?.hasStarted == true {
            // A node that joins answers no heartbeats yet, so another one runs with the same URL.
            if !unhealthy.contains(id) { throw .urlTaken(members.roster[id]?.urls.peer ?? "", by: id) }
            if survey.isAnswering(id) { throw .inProgress(blockers: []) }
        }
        for id in target.voters where !members.isVoter(id) && (unhealthy.contains(id) || !raft.isCaughtUp(id))
        {
            throw .notCaughtUp(id)
        }
        guard isForced || target.isQuorum(where: { !unhealthy.contains($0) }) else {
            throw .quorumAtRisk(
                voters: target.voters, blockers: unhealthy.filter(target.isVoter), isReversible: true)
        }
        return (target, outcome)
    }
}

/// A leader's requests to change the members, in the order of their arrival. At most one is proposed.
struct MemberChanges: Sendable {
    fileprivate var requests: [PendingMemberRequest] = []
    fileprivate static let countMax = 64

    var isEmpty: Bool { requests.isEmpty }

    /// A configuration is committed. Unless it is a joint one, it completes the proposed request.
    mutating func noteCommit(of members: ReportedMembers, _ out: inout [Effect]) {
        guard members.configuration.membership.outgoing.isEmpty,
            let at = requests.firstIndex(where: { $0.proposal != nil }),
            let proposal = requests[at].proposal, proposal.index <= members.configuration.index
        else { return }
        let requester = requests.remove(at: at).requester
        if let effect = requester.effect(of: .success(proposal.outcome), members) { out.append(effect) }
    }

    /// The responses to all requests, if this node no longer leads.
    func failures(_ failure: RequestFailure) -> [Effect] {
        requests.compactMap { $0.requester.effect(of: $0.proposal == nil ? failure : .timedOut(.unknown)) }
    }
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

    /// Whether a member has answered a heartbeat after `round`, holds these entries, and can take more.
    func isHealthy(_ id: NodeID, after round: UInt64, holding commit: LogIndex) -> Bool {
        guard let peer = raft.progress(of: id) else { return id == raft.id }
        return peer.round > round && peer.match >= commit && peer.isFull != true
            && !leading.hashCheck.diverged.contains(id)
    }

    /// Queues a request that gets no response, unless it is waiting already.
    mutating func requestUnattended(_ request: MemberRequest) {
        if leading.memberChanges.requests.contains(where: { $0.request == request }) { return }
        enqueue(request, isForced: false, for: .announcement, until: now + settings.lagMax)
    }

    private mutating func enqueue(
        _ request: MemberRequest, isForced: Bool, for requester: PendingMemberRequest.Requester,
        until deadline: Instant
    ) {
        guard isServing, let round = raft.leadership?.lastRound,
            leading.memberChanges.requests.count < MemberChanges.countMax
        else {
            let failure = isServing && raft.leadership != nil ? .overloaded : unavailableFailure
            if let effect = requester.effect(of: failure) { effects.append(effect) }
            return
        }
        leading.memberChanges.requests.append(
            PendingMemberRequest(
                request: request, author: author, isForced: isForced, requester: requester,
                deadline: deadline,
                patienceEnd: now + settings.electionTimeout, round: round, commit: raft.commit))
        raft.advanceHeartbeat()
        step(.tick(now: now))
    }

    /// Proposes, refuses or expires the waiting requests.
    mutating func continueMemberChanges() {
        var at = 0
        while at < leading.memberChanges.requests.count {
            if case .ended(let response) = advance(leading.memberChanges.requests[at], at: at) {
                if let response { effects.append(response) }
                leading.memberChanges.requests.remove(at: at)
            } else {
                at += 1
            }
        }
    }

    private enum RequestProgress {
        case waiting
        case ended(response: Effect?)
    }

    private mutating func advance(_ pending: PendingMemberRequest, at: Int) -> RequestProgress {
        let requester = pending.requester
        if now >= pending.deadline {
            return .ended(
                response: requester.effect(of: .timedOut(pending.proposal == nil ? .notApplied : .unknown)))
        }
        guard pending.proposal == nil, let cluster = bootstrap.cluster else { return .waiting }
        if case .client(let ticket) = requester, let author = pending.author,
            store.tokens?.admits(author) == false
        {
            return .ended(response: .replied(ticket, .tokenRefused(.unauthorized), revision: store.revision))
        }
        guard mayChangeMembers else {
            let failure: RequestFailure =
                raft.lacksDiskSpace ? .diskFull : .noLeader(identity.unavailability ?? unavailability)
            return .ended(response: requester.effect(of: failure))
        }
        let committed = ReportedMembers(cluster: cluster, configuration: raft.configuration(at: raft.commit))
        do throws(MemberRefusal) {
            let (target, outcome) = try pending.plan(in: self)
            if target == raft.membership {
                return .ended(response: requester.effect(of: .success(outcome), committed))
            }
            let index = raft.log.lastIndex.next
            step(.changeMembership(.become(target, isForced: pending.isForced)))
            guard raft.configuration.index == index else { throw .inProgress(blockers: []) }
            leading.memberChanges.requests[at].proposal = (index, outcome)
            return .waiting
        } catch {
            if error.isTemporary, now < pending.patienceEnd { return .waiting }
            return .ended(response: requester.effect(of: .failure(error), committed))
        }
    }
}
