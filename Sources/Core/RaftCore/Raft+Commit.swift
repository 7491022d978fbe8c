// The commit index (§5.3, §5.4.2): the leader counts durable entries of its own term.

extension Raft {
    mutating func persisted(_ write: WriteID, into out: inout [RaftOutput]) {
        guard let through = writes.complete(write) else { return }
        durable = max(durable, min(through, log.lastIndex))
        if leadership != nil {
            maybeCommit(into: &out)
        }
        answerDurable(into: &out)
    }

    /// The highest index that is durable on a majority. This node counts by its own disk, and peers by their
    /// acknowledgements.
    private func quorumIndex() -> LogIndex {
        guard let peers = leadership?.peers else { return .zero }
        func match(_ voter: NodeID) -> LogIndex {
            if voter == id { return durable }
            for peer in peers where peer.id == voter { return peer.match }
            return .zero
        }
        return membership.reached(.zero, by: match)
    }

    /// An entry of an earlier term is never committed by counting replicas, only by a later entry (§5.4.2).
    mutating func maybeCommit(into out: inout [RaftOutput]) {
        guard let leadership else { return }
        let index = quorumIndex()
        guard index >= leadership.firstIndex else { return }
        advanceCommit(to: index, into: &out)
    }

    mutating func advanceCommit(to index: LogIndex, into out: inout [RaftOutput]) {
        let index = min(index, log.lastIndex)
        guard index > commit else { return }
        let before = commit
        commit = index
        out.append(.commit(index))
        if configurationIndex > before, configurationIndex <= index {
            out.append(.configurationChanged(configuration, isCommitted: true))
        }
        if leadership != nil { maybeEndChange(committedBefore: before, into: &out) }
        maybeRecover(into: &out)
    }

    /// Sends a heartbeat to each chosen peer that was sent committed entries, and was not told so yet.
    ///
    /// Without this call, a follower learns of a commit with the next append or regular heartbeat. Call it
    /// after ``RaftInput/iterationEnded``, whose appends may carry the commit index already.
    public mutating func announceCommit(
        to isChosen: (NodeID) -> Bool = { _ in true }, into out: inout [RaftOutput]
    ) {
        for at in 0..<(leadership?.peers.count ?? 0) {
            guard let peer = leadership?.peers[at], peer.announcedCommit < min(commit, peer.next.previous),
                isChosen(peer.id)
            else { continue }
            sendHeartbeat(at, into: &out)
        }
    }

    /// This term's leader has reported its commit index. It counts as far as the log is known to match, and
    /// need not be durable here (thesis §10.2.1).
    mutating func followCommit(_ index: LogIndex, into out: inout [RaftOutput]) {
        leaderCommit = max(leaderCommit, index)
        advanceCommit(to: min(leaderCommit, verified), into: &out)
    }

    /// Periodic work of a leader: heartbeats, check-quorum (thesis §6.2), unanswered appends, transfers that
    /// time out.
    mutating func tickLeader(into out: inout [RaftOutput]) {
        guard let nextQuorumCheck = leadership?.nextQuorumCheck, let nextHeartbeat = leadership?.nextHeartbeat
        else { return }
        let lacksDiskSpace = leadership?.lacksDiskSpace == true
        if now >= nextQuorumCheck {
            guard membership.isQuorum(where: isHeard) else {
                becomeFollower(of: nil, in: term, into: &out)
                return
            }
            self.leadership?.nextQuorumCheck = now + settings.heartbeat
        }
        maybeSendTimeoutNow(into: &out)
        extendTransferIfUncommitted()
        if let transfer = self.leadership?.transfer, now >= transfer.deadline {
            self.leadership?.transfer = nil
            out.append(.transferred(false))
            if mustStepDown {
                becomeFollower(of: nil, in: term, into: &out)
                return
            }
        }
        tickMembership(into: &out)
        if lacksDiskSpace {
            updateDiskSpace()
            if diskSpace != .plenty { handOverIfDue(into: &out) }
        }
        retryUnanswered(into: &out)
        if now >= nextHeartbeat { startRound(into: &out) }
    }

    /// A peer that answers heartbeats may only wait for its disk. It gets an empty append, and rejects that
    /// if entries were lost.
    private mutating func retryUnanswered(into out: inout [RaftOutput]) {
        guard let peers = leadership?.peers else { return }
        for (at, peer) in peers.enumerated() {
            // A late response to an abandoned append is counted as one to a later append. So the number in
            // flight alone is not reliable.
            let isUnanswered =
                peer.appendsInFlight > 0 || peer.state == .pipeline && peer.match.next < peer.next
            guard isUnanswered, now - peer.inFlightSince > settings.electionTimeout else { continue }
            guard peer.state == .pipeline, isHeard(peer.id), let term = log.term(at: peer.next.previous)
            else {
                abandonAppends(to: peer.id)
                continue
            }
            let last = EntryID(term: term, index: peer.next.previous)
            sendAppend(at, after: last, through: last.index, into: &out)
            self.leadership?.peers[at].appendsInFlight = max(1, peer.appendsInFlight)
            self.leadership?.peers[at].inFlightSince = now
        }
    }
}
