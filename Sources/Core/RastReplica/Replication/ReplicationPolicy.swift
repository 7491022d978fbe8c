// Decides when a leader sends entries and commit indexes to each follower (rule 32).
internal import DequeModule
internal import RaftCore
internal import RastWire

/// Only the time of sending depends on this policy. Consensus offers waiting entries again in each iteration.
struct ReplicationPolicy: Sendable {
    private struct Follower: Sendable {
        let id: NodeID
        /// It had the entries of the last commit when they were committed.
        var isInQuorum = true
        /// Its last acknowledgement has not ruled out watchers and local reads.
        var hasReaders = true
        /// Until this time, a request that it has passed on may wait for entries.
        var hasRequestsUntil = Instant(nanoseconds: 0)
        /// When it was last sent the end of the log, and ``submittedBytes`` then. Nil while it catches up.
        var lastComplete: (at: Instant, submittedBytes: Int)?
        /// Without clients, it gets no message for a commit index before this time.
        var nextCommitAt = Instant(nanoseconds: 0)
        var unsynced = UnsyncedBytes()
        /// If it falls behind, bulk writes wait for it until this time.
        var awaitedUntil = Instant(nanoseconds: 0)

        func hasClients(at now: Instant) -> Bool { hasReaders || now < hasRequestsUntil }
    }

    private var followers: [Follower] = []
    /// The bytes of all entries that this leader has submitted to its disk.
    private var submittedBytes = 0
    private var ownUnsynced = UnsyncedBytes()
    /// The earliest time at which a deferred append or commit index is due.
    private(set) var deadline: Instant?

    /// Larger appends do not wait, because their bytes cost more than their message and their sync.
    private static let deferredBytesMax = 256 << 10

    // Decisions ---------------------------------------------------------------------------------------------

    /// Begins the decisions of an iteration. Returns the bytes that the leader's own disk has not synced.
    mutating func beginSending(durable: LogIndex) -> Int {
        deadline = nil
        return ownUnsynced.count(after: durable)
    }

    /// Whether a follower gets the entries after `sent` now.
    @inline(__always)
    mutating func sendsEntries(
        to id: NodeID, after sent: LogIndex, in raft: borrowing Raft, _ settings: borrowing Replica.Options
    ) -> Bool {
        let at = position(of: id)
        followers[at].unsynced.rewind(to: sent)
        let match = raft.progress(of: id)?.match ?? .zero
        guard followers[at].unsynced.count(after: match) < settings.unsyncedBytesMax else {
            followers[at].lastComplete = nil
            return false
        }
        guard !followers[at].isInQuorum, !followers[at].hasClients(at: raft.now),
            let last = followers[at].lastComplete,
            submittedBytes - last.submittedBytes <= Self.deferredBytesMax,
            // During a transfer, writes wait until the successor has the whole log.
            raft.leadership?.isTransferring == false, isLastQuorumValid(in: raft)
        else { return true }
        return isDue(last.at + settings.appendDelay, at: raft.now)
    }

    /// Whether a follower gets a message now for a commit index that no append has carried.
    mutating func sendsCommit(to id: NodeID, at now: Instant, orAfter delay: Interval) -> Bool {
        let at = position(of: id)
        guard followers[at].hasClients(at: now) || isDue(followers[at].nextCommitAt, at: now) else {
            return false
        }
        followers[at].nextCommitAt = now + delay
        return true
    }

    /// Whether a follower with clients has just fallen behind, so that its window holds new entries back.
    fileprivate func hasOverrunFollower(at now: Instant, isSound: (NodeID) -> Bool) -> Bool {
        followers.contains { follower in
            guard follower.lastComplete == nil, now < follower.awaitedUntil else { return false }
            // A client that waits makes no further request.
            return (follower.hasReaders || now < follower.hasRequestsUntil + ReplicaTimes.overrun)
                && isSound(follower.id)
        }
    }

    /// Whether the members that made the last commit are a quorum of the present configuration.
    @inline(__always)
    private func isLastQuorumValid(in raft: borrowing Raft) -> Bool {
        let leader = raft.id
        return raft.membership.isQuorum { voter in
            voter == leader || followers.contains { $0.id == voter && $0.isInQuorum }
        }
    }

    private mutating func isDue(_ moment: Instant, at now: Instant) -> Bool {
        if now < moment { deadline = min(deadline ?? moment, moment) }
        return now >= moment
    }

    // Events ------------------------------------------------------------------------------------------------

    mutating func noteSubmitted(bytes: Int, through last: LogIndex) {
        submittedBytes += bytes
        ownUnsynced.add(bytes, through: last)
    }

    /// With `isComplete`, the entries reach the end of the log.
    mutating func noteSent(
        bytes: Int, through last: LogIndex, to id: NodeID, isComplete: Bool, at now: Instant
    ) {
        let at = position(of: id)
        followers[at].unsynced.add(bytes, through: last)
        followers[at].lastComplete = isComplete ? (now, submittedBytes) : nil
        if isComplete { followers[at].awaitedUntil = now + ReplicaTimes.overrun }
    }

    mutating func noteCommit(_ index: LogIndex, in raft: borrowing Raft) {
        for at in followers.indices {
            let id = followers[at].id
            let hasEntries = raft.progress(of: id)?.match ?? .zero >= index
            followers[at].isInQuorum = hasEntries ? raft.membership.isVoter(id) : false
        }
    }

    /// The follower has requested a read index, or forwarded a request.
    mutating func noteRequest(of id: NodeID, until moment: Instant) {
        if let at = followers.firstIndex(where: { $0.id == id }) { followers[at].hasRequestsUntil = moment }
    }

    mutating func noteAcknowledgement(by id: NodeID, hasReaders: Bool) {
        if let at = followers.firstIndex(where: { $0.id == id }) { followers[at].hasReaders = hasReaders }
    }

    mutating func keep(_ members: Membership) { followers.removeAll { !members.contains($0.id) } }

    private mutating func position(of id: NodeID) -> Int {
        if let at = followers.firstIndex(where: { $0.id == id }) { return at }
        followers.append(Follower(id: id))
        return followers.count - 1
    }
}

extension Replica {
    /// On the leader: whether bulk writes are to wait for a voter (rule 50). TCP shares a link unevenly, so
    /// a sound one would fall ever further behind the majority. A slow disk slows nobody.
    ///
    /// The wait begins when a voter with clients has 8 MiB of entries outstanding, so that further ones are
    /// held back. It ends when the voter is sent the end of the log again, and after 2 s at the latest.
    public var hasOverrunFollower: Bool {
        leading.replication.hasOverrunFollower(at: now) {
            raft.membership.isVoter($0) && raft.isHeard($0) && !alarms(of: $0).contains(.slowSync)
        }
    }
}

/// The bytes of the entries that one disk was given, and is not known to have synced.
private struct UnsyncedBytes: Sendable {
    private var parts: Deque<(last: LogIndex, bytes: Int)> = []
    private var bytes = 0

    mutating func add(_ count: Int, through last: LogIndex) {
        parts.append((last, count))
        bytes += count
    }

    /// The entries after `index` are sent again.
    mutating func rewind(to index: LogIndex) {
        while let part = parts.last, part.last > index { bytes -= parts.removeLast().bytes }
    }

    /// Forgets the entries up to `durable`, and returns the bytes of the others.
    mutating func count(after durable: LogIndex) -> Int {
        while let part = parts.first, part.last <= durable { bytes -= parts.removeFirst().bytes }
        return bytes
    }
}
