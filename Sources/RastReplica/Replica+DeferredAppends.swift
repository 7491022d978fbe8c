// A busy leader sends each batch only to a quorum, and several batches together to the other peers (rule 32).
public import RaftCore

/// The leader's facts that decide whether an append to a peer may wait.
struct DeferredAppends: Sendable {
    struct PeerBacklog: Sendable {
        let id: NodeID
        /// The peer had the entries of the last commit when they were committed.
        var isInQuorum = true
        /// When the peer was last sent the end of the log, and ``submittedBytes`` at that time. Nil while it
        /// catches up.
        var lastComplete: (at: Instant, submittedBytes: Int)?
        /// Until this time, reads on the peer may wait for new entries.
        var readsUntil = Instant(nanoseconds: 0)
    }

    var peers: [PeerBacklog] = []
    /// The bytes of all entries that were submitted to the disk since the last change of role.
    var submittedBytes = 0
    /// The earliest time at which a deferred append is due.
    var deadline: Instant?

    /// Larger appends do not wait, because their bytes cost more than their message and their sync.
    static let bytesMax = 256 << 10

    func position(of peer: NodeID) -> Int? { peers.firstIndex { $0.id == peer } }

    /// The peer's position, after adding it if it is new.
    mutating func track(_ peer: NodeID) -> Int {
        if let at = position(of: peer) { return at }
        peers.append(PeerBacklog(id: peer))
        return peers.count - 1
    }
}

extension Replica {
    /// The time by which an iteration must end, so that peers get their deferred appends.
    public var appendDeadline: Instant? { deferredAppends.deadline }

    /// Whether the entries that consensus offers to this peer wait. It offers them again in each iteration.
    mutating func defersAppend(to peer: NodeID) -> Bool {
        guard let delay = settings.appendDelay, let at = deferredAppends.position(of: peer) else {
            return false
        }
        let backlog = deferredAppends.peers[at]
        // During a transfer, writes wait until the successor has the whole log.
        guard !backlog.isInQuorum, raft.leadership?.isTransferring == false, now >= backlog.readsUntil,
            let last = backlog.lastComplete, now < last.at + delay,
            deferredAppends.submittedBytes - last.submittedBytes <= DeferredAppends.bytesMax,
            isLastCommitQuorumValid
        else { return false }
        deferredAppends.deadline = min(deferredAppends.deadline ?? last.at + delay, last.at + delay)
        return true
    }

    /// Whether the members that made the last commit are a quorum of the present configuration.
    private var isLastCommitQuorumValid: Bool {
        raft.membership.isQuorum { voter in
            voter == settings.node || deferredAppends.peers.contains { $0.id == voter && $0.isInQuorum }
        }
    }

    /// The peer is sent the entries up to `index`.
    mutating func noteAppend(to peer: NodeID, through index: LogIndex) {
        guard settings.appendDelay != nil else { return }
        let at = deferredAppends.track(peer)
        deferredAppends.peers[at].lastComplete =
            index < submitted ? nil : (now, deferredAppends.submittedBytes)
    }

    /// The peers that have just committed `index` get the next batches at once.
    mutating func noteQuorum(ofCommit index: LogIndex) {
        guard !deferredAppends.peers.isEmpty, let peers = raft.leadership?.peers else { return }
        for at in deferredAppends.peers.indices {
            let id = deferredAppends.peers[at].id
            deferredAppends.peers[at].isInQuorum =
                peers.contains { $0.id == id && $0.match >= index } && raft.membership.isVoter(id)
        }
    }

    /// The peer has requested a read index. It answers the read when it has the entries up to that index.
    mutating func noteRead(on peer: NodeID) {
        guard let at = deferredAppends.position(of: peer) else { return }
        deferredAppends.peers[at].readsUntil = now + settings.heartbeat
    }
}
