// Leadership transfer (thesis §3.10): the target catches up, and then campaigns at once.

extension Raft {
    mutating func transfer(to wanted: NodeID?, into out: inout [RaftOutput]) {
        guard let leadership, leadership.transfer == nil else {
            out.append(.transferred(false))
            return
        }
        var target = wanted
        if let wanted {
            guard wanted != id, membership.isVoter(wanted), leadership.position(of: wanted) != nil else {
                out.append(.transferred(false))
                return
            }
        } else {
            target = successor()
        }
        guard let target else {
            out.append(.transferred(false))
            return
        }
        beginTransfer(to: target, into: &out)
    }

    /// The best leader among the active voters, and among equals the most up-to-date one.
    func successor() -> NodeID? { successors.max { $0.rank < $1.rank }?.id }

    /// The active voters, the one with the highest id first.
    package var successors: [(id: NodeID, rank: (LeaderFitness, LogIndex, Instant))] {
        let limit = slowDiskTime
        return (leadership?.peers ?? []).reversed().compactMap { peer in
            guard membership.voters.contains(peer.id), isHeard(peer.id) else { return nil }
            return (peer.id, (fitness(of: peer, slowFrom: limit), peer.match, peer.lastHeard))
        }
    }

    mutating func beginTransfer(to target: NodeID, into out: inout [RaftOutput]) {
        // The target syncs the last entries, and then its vote.
        let diskTime = leadership?.peers.first { $0.id == target && isHeard(target) }?.appendDelay.last
        let patience = 4 * min(diskTime?.nanoseconds ?? 0, 2 * settings.electionTimeout.nanoseconds)
        leadership?.transfer = LeaderState.Transfer(
            to: target, deadline: now + settings.electionTimeout + Interval(nanoseconds: patience))
        maybeSendTimeoutNow(into: &out)
    }

    /// Tells the target to campaign, once it has the whole log. If it does not win in time, this leader
    /// accepts proposals again.
    mutating func maybeSendTimeoutNow(into out: inout [RaftOutput]) {
        guard let leadership, let transfer = leadership.transfer, !transfer.isTimeoutNowSent,
            let at = leadership.position(of: transfer.to),
            leadership.peers[at].match == log.lastIndex
        else { return }
        self.leadership?.transfer?.isTimeoutNowSent = true
        send(.timeoutNow, to: transfer.to, into: &out)
    }
}
