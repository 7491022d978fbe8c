// A busy leader sends each batch only to a quorum, and several batches together to the other peers (rule 32).
internal import RaftCore

/// The leader's facts that decide whether an append or a commit index for a peer may wait.
struct DeferredAppends: Sendable {
    private struct PeerBacklog: Sendable {
        let id: NodeID
        /// The peer had the entries of the last commit when they were committed.
        var isInQuorum = true
        /// Its last acknowledgement has not ruled out watchers and local reads.
        var hasReaders = true
        /// When the peer was last sent the end of the log, and ``submittedBytes`` at that time. Nil while it
        /// catches up.
        var lastComplete: (at: Instant, submittedBytes: Int)?
        /// The writes that the peer has forwarded are entries up to here. Its clients wait for them.
        var awaitedIndex = LogIndex.zero
        /// Until this time, reads and watches of its clients may wait for new entries.
        var clientsWaitUntil = Instant(nanoseconds: 0)
        /// Until this time, they may also wait for a commit index that no response carries.
        var needsCommitUntil = Instant(nanoseconds: 0)
    }

    private var peers: [PeerBacklog] = []
    /// The bytes of all entries that were submitted to the disk since the last change of role.
    var submittedBytes = 0
    /// The earliest time at which a deferred append or commit index is due.
    private(set) var deadline: Instant?
    /// Peers learn of the last commit of a burst after its pause. So those with readers have a shorter one.
    private var denseBurst = EntryBurst(pause: .milliseconds(1))
    private var sparseBurst = EntryBurst(pause: .milliseconds(10))

    /// Larger appends do not wait, because their bytes cost more than their message and their sync.
    private static let bytesMax = 256 << 10

    /// Decides whether the leader is busy, before the appends of an iteration are offered.
    mutating func review(_ raft: borrowing Raft) {
        let last = raft.log.lastIndex
        for at in peers.indices where peers[at].awaitedIndex > last { peers[at].awaitedIndex = last }
        denseBurst.review(raft)
        sparseBurst.review(raft)
        if denseBurst.isLong || peers.contains(where: hasMadeLastWrite) {
            deadline = denseBurst.pauseEnd
        } else {
            deadline = sparseBurst.isLong && !peers.allSatisfy(\.hasReaders) ? sparseBurst.pauseEnd : nil
        }
    }

    private func isBusy(for peer: PeerBacklog) -> Bool {
        peer.hasReaders ? denseBurst.isLong : sparseBurst.isLong
    }

    /// Whether the last entry seems to be this peer's write, whose response carries the commit index. It may
    /// have forwarded a request without an entry instead, so this holds only until the pause.
    private func hasMadeLastWrite(_ peer: PeerBacklog) -> Bool {
        peer.awaitedIndex == denseBurst.idle?.commit
    }

    /// Whether this peer gets a message for a commit index that no append carries.
    func needsCommit(_ peer: NodeID, at now: Instant) -> Bool {
        guard let backlog = peers.first(where: { $0.id == peer }) else { return !denseBurst.isLong }
        return now < backlog.needsCommitUntil || !isBusy(for: backlog) && !hasMadeLastWrite(backlog)
    }

    /// Whether new entries for this peer wait. Consensus offers them again in each iteration.
    mutating func defers(appendTo peer: NodeID, by delay: Interval, in raft: borrowing Raft) -> Bool {
        // During a transfer, writes wait until the successor has the whole log.
        guard let backlog = peers.first(where: { $0.id == peer }), !backlog.isInQuorum,
            raft.leadership?.isTransferring == false, isBusy(for: backlog), let last = backlog.lastComplete,
            raft.now < last.at + delay, submittedBytes - last.submittedBytes <= Self.bytesMax
        else { return false }
        // The members that made the last commit must be a quorum of the present configuration.
        let leader = raft.id
        let isQuorum = raft.membership.isQuorum { voter in
            voter == leader || peers.contains { $0.id == voter && $0.isInQuorum }
        }
        if isQuorum { deadline = min(deadline ?? last.at + delay, last.at + delay) }
        return isQuorum
    }

    /// Whether there are committed entries after `sent`, and clients of this deferred peer may wait for them.
    func awaitsCommittedEntries(_ peer: NodeID, after sent: LogIndex, in raft: borrowing Raft) -> Bool {
        guard sent < raft.commit, let backlog = peers.first(where: { $0.id == peer }) else { return false }
        return sent < backlog.awaitedIndex || raft.now < backlog.clientsWaitUntil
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
        denseBurst.noteCommit(index, in: raft)
        sparseBurst.noteCommit(index, in: raft)
        for at in peers.indices {
            let id = peers[at].id
            let hasEntries = progress.contains { $0.id == id && $0.match >= index }
            peers[at].isInQuorum = hasEntries ? raft.membership.isVoter(id) : false
        }
    }

    /// The peer has requested a read index, or forwarded a write. It responds when it has applied that far.
    mutating func noteClient(on peer: NodeID, until moment: Instant, needsCommit: Bool) {
        guard let at = peers.firstIndex(where: { $0.id == peer }) else { return }
        // A write has no entry yet. The next review lowers this to the end of the log.
        peers[at].awaitedIndex = LogIndex(maxSafeInteger)
        if needsCommit || peers[at].hasReaders { peers[at].clientsWaitUntil = moment }
        if needsCommit { peers[at].needsCommitUntil = moment }
    }

    mutating func noteAcknowledgement(by peer: NodeID, hasReaders: Bool) {
        if let at = peers.firstIndex(where: { $0.id == peer }) { peers[at].hasReaders = hasReaders }
    }

    mutating func keep(_ members: Membership) { peers.removeAll { !members.contains($0.id) } }
}

/// The entries that have followed each other since the last pause.
private struct EntryBurst: Sendable {
    /// The time without an uncommitted entry that ends a burst.
    private let pause: Interval
    /// Whether it has so many entries that more are likely.
    private(set) var isLong = false
    /// The end of the log at the last pause, or at the first commit of the term.
    private var start: LogIndex?
    /// The last commit, if it has left no entry uncommitted and may be the beginning of a pause.
    private(set) var idle: (since: Instant, commit: LogIndex)?

    private static let shortEntriesMax: UInt64 = 16

    init(pause: Interval) { self.pause = pause }

    /// When the burst ends, unless another entry comes.
    var pauseEnd: Instant? { idle.map { $0.since + pause } }

    mutating func review(_ raft: borrowing Raft) {
        if let (since, commit) = idle, raft.now - since >= pause { (start, idle) = (commit, nil) }
        if raft.commit < raft.log.lastIndex { idle = nil }
        isLong = start.map { raft.log.lastIndex > $0 + Self.shortEntriesMax } ?? false
    }

    mutating func noteCommit(_ index: LogIndex, in raft: borrowing Raft) {
        start = start ?? index
        idle = index == raft.log.lastIndex ? (raft.now, index) : nil
    }
}
