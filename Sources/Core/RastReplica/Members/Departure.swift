// A node asks the leader whether it may stop, and with `--auto-join` to become a member (rule 47).
public import RaftCore
internal import RastWire

/// The answer to a node that wants to stop.
public enum StopVerdict: Equatable, Sendable {
    /// No leader has decided yet.
    case undecided
    /// The quorum needs this node, because these members are down, behind, full or stopping.
    case needed(inPlaceOf: [NodeID])
    case permitted
    /// No leader can give a permit, and waiting would not bring one back.
    case leaderless
}

/// This node's own intent.
struct Departure: Sendable {
    /// Never `join`, which follows from the members.
    var intent = Presence.Intent.stay
    var verdict = StopVerdict.undecided
    /// While it asks to stop: when it last knew a leader.
    var leaderSeenAt: Instant?
    /// It has had a leader as a member since its start. So a removal was an operator's, and stays.
    var hasBeenMember = false
}

extension Replica {
    /// The node has got a signal to stop, so it is no candidate for leadership any more.
    public mutating func beginDraining() { announce(.drain) }

    /// The node stops without waiting any longer.
    public mutating func beginExit() { announce(.exit) }

    /// Asks the leader for a permit, or for this node's removal. Is called until the node may stop.
    public mutating func askToStop() -> StopVerdict {
        if departure.intent == .exit || !isRunning || isRemoved || isCopy || disk.hasFailed {
            return .permitted
        }
        announce(settings.leavesAtStop ? .leave : .stop)
        departure.leaderSeenAt = knownLeader != nil ? now : departure.leaderSeenAt ?? leaderlessSince ?? now
        guard knownLeader == nil, let seenAt = departure.leaderSeenAt else { return departure.verdict }
        let hasNoQuorum = now - seenAt >= ReplicaTimes.absence
        return hasNoQuorum || !hasStayingVoter(besides: settings.node) ? .leaderless : .undecided
    }

    /// Whether this node is to leave when it stops, and is still a member.
    public var awaitsRemoval: Bool {
        settings.leavesAtStop && !isRemoved && raft.membership.contains(raft.id)
    }

    /// Whether a member has not announced its end, as far as this node knows.
    public func isStaying(_ id: NodeID) -> Bool {
        guard id != settings.node else { return !departure.intent.isEnding }
        guard let contact = contacts[id], !contact.isSilent(at: now, for: settings.lagMax) else {
            return false
        }
        return (contact.claim ?? contact.report)?.presence?.intent.isEnding != true
    }

    /// A leader that waits for a permit can give it to itself. So it leads on, unless the successor can keep
    /// leadership: each change would restart the snapshots that the missing members need.
    public func mayPassLeadership(to id: NodeID) -> Bool {
        guard [.drain, .stop, .leave].contains(departure.intent) else { return true }
        return isStaying(id) && contacts[id]?.report?.leadership?.isReady == true
            && raft.progress(of: id)?.isFull != true
    }

    /// Whether this node is outside the members only for a moment, if it is.
    var expectsRemoval: Bool {
        departure.intent.isEnding || settings.joinsByItself && !departure.hasBeenMember
    }

    /// Otherwise the whole cluster stops, and nobody needs a quorum.
    func hasStayingVoter(besides id: NodeID) -> Bool {
        let members = raft.membership
        return (members.voters + members.outgoing + members.rising).contains { $0 != id && isStaying($0) }
    }

    private mutating func announce(_ intent: Presence.Intent) {
        guard departure.intent != intent else { return }
        departure.intent = intent
        if isStarted { announce() }
    }

    // Announcements -----------------------------------------------------------------------------------------

    var ownPresence: Presence {
        let isOutside = !departure.hasBeenMember && !knownConfiguration.membership.contains(settings.node)
        let joins = settings.joinsByItself && isOutside && departure.intent == .stay
        return Presence(joins ? .join : departure.intent, term: raft.term)
    }

    /// Precedes each round of announcements. Returns whether all contacts are to be asked.
    mutating func continueDeparture() -> Bool {
        // A removal that this node has asked for before its start may still be under way.
        let members = raft.membership
        if knownLeader != nil, appliedTerm == raft.term, members.outgoing.isEmpty,
            members.contains(settings.node),
            knownConfiguration.membership.contains(settings.node)
        {
            departure.hasBeenMember = true
        }
        if [.stop, .leave].contains(departure.intent), raft.leadership != nil {
            take(needs: reviewStop(of: settings.node, raft.incarnation, leaves: departure.intent == .leave))
        }
        return departure.intent.isEnding || leading.stopPermits.isAwaited(at: now)
    }

    /// Returns this node's presence for the response. A leader first acts on the intent in the request.
    mutating func presence(answering request: NodeReport) -> Presence {
        var needs: [NodeID]?
        switch request.presence?.intent {
        case .join:
            guard settings.joinsByItself, !raft.membership.contains(request.node) else { break }
            requestUnattended(
                .join(
                    JoinRequest(node: request.node, reads: request.reads, urls: request.urls, isVoter: true)))
        case .stop, .leave:
            needs = reviewStop(
                of: request.node, request.incarnation, leaves: request.presence?.intent == .leave)
        case .stay, .drain, .exit, nil: break
        }
        var presence = ownPresence
        presence.needs = needs
        return presence
    }

    /// Takes a peer's response. The leader of a later term may already count on this node.
    mutating func received(_ presence: Presence, from peer: NodeID) {
        guard [.stop, .leave].contains(departure.intent), presence.term == raft.term, peer == raft.leader
        else {
            return
        }
        take(needs: presence.needs)
    }

    private mutating func take(needs: [NodeID]?) {
        departure.verdict = needs.map { .needed(inPlaceOf: $0) } ?? .undecided
        if needs == [] { departure.intent = .exit }
    }
}
