// A busy leader sends each batch only to a quorum, and several batches together to the other peers (rule 32).
internal import RaftCore

/// The leader's facts that decide whether an append or a commit index for a peer may wait.
struct DeferredAppends: Sendable {
    private struct PeerBacklog: Sendable {
        let id: NodeID
        /// The peer had the entries of the last commit when they were committed.
        var isInQuorum = true
        /// When the peer was last sent the end of the log, and ``submittedBytes`` at that time. Nil while it
        /// catches up.
        var lastComplete: (at: Instant, submittedBytes: Int)?
        /// Until this time, reads or forwarded writes on the peer may wait for new entries.
        var clientsWaitUntil = Instant(nanoseconds: 0)
        /// Until this time, they may also wait for a commit index that no response carries.
        var needsCommitUntil = Instant(nanoseconds: 0)
    }

    private var peers: [PeerBacklog] = []
    /// The bytes of all entries that were submitted to the disk since the last change of role.
    var submittedBytes = 0
    /// The earliest time at which a deferred append or commit index is due.
    private(set) var deadline: Instant?
    /// Whether entries have followed each other without a pause for long enough that more are likely.
    private(set) var isBusy = false
    /// The end of the log at the last pause, or at the first commit of the term.
    private var burstStart: LogIndex?
    /// The last commit, if it has left no entry uncommitted and may be the beginning of a pause.
    private var idle: (since: Instant, commit: LogIndex)?

    /// Larger appends do not wait, because their bytes cost more than their message and their sync.
    private static let bytesMax = 256 << 10
    /// A leader is busy after more entries than this without a pause.
    private static let burstEntriesMax: UInt64 = 16
    /// The time without a new entry that ends a burst. Followers learn of its last commit this much later.
    private static let pause = Interval.milliseconds(1)

    /// Decides whether the leader is busy, before the appends of an iteration are offered.
    mutating func review(_ raft: borrowing Raft) {
        if let (since, commit) = idle, raft.now - since >= Self.pause { (burstStart, idle) = (commit, nil) }
        if raft.commit < raft.log.lastIndex { idle = nil }
        isBusy = burstStart.map { raft.log.lastIndex > $0 + Self.burstEntriesMax } ?? false
        deadline = isBusy ? idle.map { $0.since + Self.pause } : nil
    }

    /// Whether this peer gets a message for a commit index that no append carries.
    func needsCommit(_ peer: NodeID, at now: Instant) -> Bool {
        !isBusy || peers.contains { $0.id == peer && now < $0.needsCommitUntil }
    }

    /// Whether the entries that consensus offers to this peer wait. It offers them again in each iteration.
    mutating func defers(appendTo peer: NodeID, by delay: Interval, in raft: borrowing Raft) -> Bool {
        // During a transfer, writes wait until the successor has the whole log.
        guard let backlog = peers.first(where: { $0.id == peer }), !backlog.isInQuorum,
            raft.leadership?.isTransferring == false, isBusy, raft.now >= backlog.clientsWaitUntil,
            let last = backlog.lastComplete, raft.now < last.at + delay,
            submittedBytes - last.submittedBytes <= Self.bytesMax
        else { return false }
        // The members that made the last commit must be a quorum of the present configuration.
        let leader = raft.id
        let isQuorum = raft.membership.isQuorum { voter in
            voter == leader || peers.contains { $0.id == voter && $0.isInQuorum }
        }
        if isQuorum { deadline = min(deadline ?? last.at + delay, last.at + delay) }
        return isQuorum
    }

    /// The peer is sent entries; with `isComplete`, up to the end of the log.
    mutating func noteAppend(to peer: NodeID, isComplete: Bool, at now: Instant) {
        let at = peers.firstIndex { $0.id == peer } ?? peers.count
        if at == peers.count { peers.append(PeerBacklog(id: peer)) }
        peers[at].lastComplete = isComplete ? (now, submittedBytes) : nil
    }

    /// The peers that have just committed `index` get the next batches at once.
    mutating func noteCommit(_ index: LogIndex, in raft: borrowing Raft) {
        guard let progress = raft.leadership?.peers, !progress.isEmpty else { return }
        burstStart = burstStart ?? index
        idle = index == raft.log.lastIndex ? (raft.now, index) : nil
        for at in peers.indices {
            let id = peers[at].id
            let hasEntries = progress.contains { $0.id == id && $0.match >= index }
            peers[at].isInQuorum = hasEntries ? raft.membership.isVoter(id) : false
        }
    }

    /// The peer has requested a read index, or forwarded a write. It responds when it has applied that far.
    mutating func noteClient(on peer: NodeID, until moment: Instant, needsCommit: Bool) {
        guard let at = peers.firstIndex(where: { $0.id == peer }) else { return }
        peers[at].clientsWaitUntil = moment
        if needsCommit { peers[at].needsCommitUntil = moment }
    }

    mutating func keep(_ members: Membership) { peers.removeAll { !members.contains($0.id) } }
}
