// Leadership transfer (thesis §3.10): the target catches up, and then campaigns at once.
//
// The leader takes no proposals meanwhile. Usually the target has the whole log within a round trip, and wins
// with the leader's vote. But the reason for a transfer may be a leader whose link is too narrow to deliver
// its last entries. So once the target has acknowledged nothing for an election timeout, or the time of the
// transfer is over, it is enough that it can win with the votes of the other voters. Entries that only the
// old leader has are not committed, and are lost as after any election.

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
        let peer = leadership?.peers.first { $0.id == target && isHeard(target) }
        let diskTime = peer?.appendDelay.delay(at: now).nanoseconds ?? 0
        let patience = 4 * min(diskTime, 2 * settings.electionTimeout.nanoseconds)
        let deadline = now + settings.electionTimeout + Interval(nanoseconds: patience)
        leadership?.transfer = LeaderState.Transfer(
            to: target, deadline: deadline,
            latestDeadline: deadline + Interval(nanoseconds: min(diskTime, patience)), matchSince: now)
        maybeSendTimeoutNow(into: &out)
    }

    /// Tells the target to campaign, once it can win. If it does not win in time, this leader accepts
    /// proposals again.
    mutating func maybeSendTimeoutNow(into out: inout [RaftOutput]) {
        guard let transfer = leadership?.transfer, !transfer.isTimeoutNowSent, let leadership,
            let at = leadership.position(of: transfer.to)
        else { return }
        let target = leadership.peers[at]
        if target.match < log.lastIndex {
            let matchSince = target.match == transfer.match ? transfer.matchSince : now
            self.leadership?.transfer?.match = target.match
            self.leadership?.transfer?.matchSince = matchSince
            guard now >= min(matchSince + settings.electionTimeout, transfer.deadline),
                winsWithoutLeader(target, among: leadership.peers)
            else { return }
            self.leadership?.transfer?.deadline = max(transfer.deadline, now + settings.electionTimeout)
        }
        self.leadership?.transfer?.isTimeoutNowSent = true
        send(.timeoutNow, to: transfer.to, into: &out)
    }

    /// Gives the target more time while the leader's last entries are not committed. A new write would wait
    /// behind those entries anyway, and on a slow link one of them can take longer than the whole transfer.
    mutating func extendTransferIfUncommitted() {
        guard let transfer = leadership?.transfer, now >= transfer.deadline, now < transfer.latestDeadline,
            !transfer.isTimeoutNowSent, commit < log.lastIndex, isHeard(transfer.to), !mustStepDown
        else { return }
        leadership?.transfer?.deadline = now + settings.electionTimeout
    }

    /// Whether a quorum of active peers has no longer log than the target, as far as this leader knows.
    private func winsWithoutLeader(_ target: PeerProgress, among peers: [PeerProgress]) -> Bool {
        guard target.match >= commit, isHeard(target.id) else { return false }
        return membership.isQuorum { id in
            isHeard(id) && peers.contains { $0.id == id && $0.match <= target.match }
        }
    }
}
