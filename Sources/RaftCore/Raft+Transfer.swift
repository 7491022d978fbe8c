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

    /// The most up-to-date voter among the active peers.
    func successor(where isGood: (PeerProgress) -> Bool = { _ in true }) -> NodeID? {
        var best: PeerProgress?
        for peer in leadership?.peers ?? [] where membership.voters.contains(peer.id) && isHeard(peer.id) {
            if isGood(peer), peer.match >= best?.match ?? .zero { best = peer }
        }
        return best?.id
    }

    mutating func beginTransfer(to target: NodeID, into out: inout [RaftOutput]) {
        leadership?.transfer = LeaderState.Transfer(to: target, deadline: now + settings.electionTimeout)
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
