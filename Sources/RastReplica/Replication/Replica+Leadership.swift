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
            storeBytesMax: min(settings.storeBytesMax, Int(maxSafeInteger)),
            isReady: raft.wantsLeadership && obstacle == nil && !departure.intent.isEnding)
    }

    /// On the leader: transfers leadership if another voter should lead.
    mutating func reviewLeadership() {
        // A new leader that cannot take writes transfers leadership once it has committed an entry.
        let hasCommitted = raft.log.term(at: raft.commit) == raft.term
        leading.nextReview = hasCommitted || !isStoreFull ? now + settings.heartbeat : now
        let candidacies = raft.membership.voters.compactMap(candidacy)
        raft.reviewLeadership(among: candidacies, mayPropose: mayProposeUpkeep, into: &outputs)
        carryOutOutputs()
        probeSlowDisks()
    }

    private func candidacy(of id: NodeID) -> Candidacy? {
        guard let incarnation = raft.progress(of: id)?.incarnation else { return nil }
        guard activeFormat >= .leaderPriorities else { return Candidacy(id, capacity: 0, priority: 0) }
        guard let report = contacts[id]?.report, report.incarnation == incarnation,
            let offer = report.leadership, offer.isReady
        else { return nil }
        return Candidacy(
            id, capacity: capacity(comparedWith: offer.storeBytesMax),
            priority: offer.priority - settings.leaderPriority)
    }

    /// Whether a member with this limit for the store has more capacity than this node (1), or less (-1).
    ///
    /// A leader transfers leadership at 7/8 of its limit, before it refuses writes. It regains it below 3/4.
    private func capacity(comparedWith other: Int) -> Int {
        let (own, used) = (ownLeadershipReport.storeBytesMax, storeLimit.countedBytes(of: store))
        // Default limits differ a little between equal machines.
        guard abs(other - own) > min(other, own) / 16 else { return 0 }
        if other < own { return used > other / 4 * 3 ? -1 : 0 }
        return used > own / 8 * 7 || isStoreFull ? 1 : 0
    }
}
