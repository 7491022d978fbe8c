// The facts of a member for the choice of the leader (rule 45), and transfers of leadership.
public import RaftCore
internal import RastKeyValue
internal import RastWire

extension Replica {
    /// Transfers leadership to `peer`, or to the fittest voter. Has no effect if this node does not lead.
    public mutating func transferLeadership(to peer: NodeID?) {
        guard isRunning, raft.role == .leader else { return }
        recordClusterTime()
        step(.transfer(to: peer))
    }

    /// The `--leader-priority` of a member, if this node knows it.
    public func leaderPriority(of id: NodeID) -> Int? {
        id == settings.node ? settings.leaderPriority : contacts[id]?.report?.leadership?.priority
    }

    var ownLeadershipReport: LeadershipReport {
        LeadershipReport(
            priority: settings.leaderPriority,
            storeBytesMax: min(ownStoreBytesMax, Int(maxSafeInteger)),
            isReady: wantsLeadership && isReady && !departure.intent.isEnding)
    }

    /// A pause after faults of this node does not hold while only a new leader can serve some voter.
    private var wantsLeadership: Bool {
        guard raft.mayCampaign else { return false }
        guard raft.isCandidacyPaused else { return true }
        guard let leader = knownLeader, let silent = contacts[leader]?.vitals?.silent else { return false }
        let theirs = unservedVoters(under: leader, silentPeers: silent)
        let own = unservedVoters(under: settings.node, silentPeers: silentPeers)
        return own.count < theirs.count && own.allSatisfy(theirs.contains)
    }

    /// Whether there is a leader that serves all running voters, including this node.
    var doesLeaderServeAll: Bool {
        guard let leader = raft.leader, !silentPeers.contains(leader),
            let silent = leader == settings.node ? silentPeers : contacts[leader]?.vitals?.silent
        else { return false }
        return !unservedVoters(under: leader, silentPeers: silent).contains { voter in
            contacts[voter]?.isSilent(at: now, for: settings.electionTimeout) != true
                || survey.isRunningBehindFault(voter)
        }
    }

    /// On the leader: transfers leadership if another voter should lead.
    mutating func reviewLeadership() {
        leading.nextReview = now + settings.heartbeat
        let candidacies = raft.membership.voters.compactMap(candidacy)
        raft.reviewLeadership(among: candidacies, into: &outputs)
        carryOutOutputs()
        probeSlowDisks()
        reviewOwnLink()
    }

    private func candidacy(of id: NodeID) -> Candidacy? {
        guard let incarnation = raft.progress(of: id)?.incarnation else { return nil }
        guard let report = contacts[id]?.report, report.incarnation == incarnation,
            let offer = report.leadership, offer.isReady
        else { return nil }
        let own = unservedVoters(under: settings.node, silentPeers: silentPeers)
        // A new leader needs new connections, so a refused handshake counts too.
        let unreached = contacts[id]?.vitals.map { $0.silent + $0.refused } ?? silentPeers
        let theirs = unservedVoters(under: id, silentPeers: unreached)
        guard theirs.allSatisfy(own.contains) else { return nil }
        // A successor gets no report from a voter that it cannot call. So it would not learn that this node
        // cannot serve that voter either, and would hand leadership back.
        let losesVoter = theirs.contains { unreached.contains($0) && !silentPeers.contains($0) }
        let priority = min(offer.priority - settings.leaderPriority, losesVoter ? 0 : .max)
        return Candidacy(id, priority: priority, reachesMore: theirs.count < own.count)
    }

    /// The voters that could not serve clients under this leader: it cannot call them, or they cannot call
    /// it.
    ///
    /// All sides measure by announcements, so that leadership does not move in a circle. Only failures of
    /// forwarded writes end with a leadership, and only a voter that a node cannot call hides its report. A
    /// transfer that rests on either is repeated after ever longer pauses.
    private func unservedVoters(under leader: NodeID, silentPeers silent: [NodeID]) -> [NodeID] {
        raft.membership.all.filter { voter in
            guard voter != leader, raft.membership.isVoter(voter) else { return false }
            if silent.contains(voter) { return true }
            // The last report of a silent voter is outdated.
            guard let contact = contacts[voter], !contact.isSilent(at: now, for: settings.electionTimeout)
            else { return false }
            return contact.vitals?.silent.contains(leader) == true
        }
    }
}
