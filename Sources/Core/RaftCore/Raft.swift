// Raft as a deterministic step function from inputs to outputs (paper, Figure 2; thesis §3, §6.4, §9.6).

/// The consensus state of one member. It handles ids of entries, never their bytes. It reads no clock, and
/// never blocks.
///
/// A message that depends on durable state is output only after the input that confirms the write. So the
/// caller can carry out all outputs at once. docs/guide/raft-core.md lists the duties of the caller.
///
/// ```swift
/// let members = Membership(voters: [NodeID(1), NodeID(2), NodeID(3)])
/// var raft = Raft(
///     settings: .init(id: NodeID(1)), configurations: [.init(index: .zero, membership: members)],
///     incarnation: Incarnation(1), hardState: HardState(term: .zero, vote: nil, count: 0),
///     log: LogShape(), commit: .zero, votingStatus: .healthy, seed: .random(in: 0 ... .max))
/// raft.initialRoster = Roster(format: .newest)
/// // The body of the event loop, with the time and a message that has arrived:
/// let inputs: [RaftInput] = [
///     .tick(now: raft.now + .milliseconds(10)), .received(message, exchange: Exchange(0)), .iterationEnded,
/// ]
/// var queue = inputs[...]
/// while let input = queue.popFirst() {
///     var outputs: [RaftOutput] = []
///     raft.step(input, into: &outputs)
///     for output in outputs {
///         switch output {
///         // A real node confirms each write only after its fsync.
///         case .persist(let write, _): queue.append(.persisted(write))
///         case .persistVote(let state): queue.append(.persistedVote(state))
///         case .send(let message), .answer(_, let message): print("send", message)
///         case .commit(let index): print("apply the entries through", index)
///         default: break  // Examples/Counter handles the rest.
///         }
///     }
/// }
/// ```
public struct Raft: Sendable {
    /// The id, times and limits of a member.
    ///
    /// ```swift
    /// // For a slow network, and a small machine:
    /// var settings = Raft.Settings(id: raft.settings.id)
    /// settings.heartbeat = .milliseconds(4 * Raft.Settings.defaultHeartbeat.milliseconds)
    /// settings.electionTimeout = .milliseconds(4 * Raft.Settings.defaultElectionTimeout.milliseconds)
    /// settings.appendsInFlightMax = 4 * Raft.Settings.defaultAppendsInFlightMax
    /// settings.transferRetryTime = .milliseconds(8_000)
    /// (settings.readRoundTimeout, settings.overlapTime) = (.milliseconds(100), .milliseconds(5))
    /// (settings.readsMax, settings.heldMessagesMax) = (1_000, 256)
    /// ```
    public struct Settings: Sendable {
        /// The default of ``heartbeat``.
        public static let defaultHeartbeat = Interval.milliseconds(100)
        /// The default of ``electionTimeout``.
        public static let defaultElectionTimeout = Interval.milliseconds(500)
        /// The default of ``appendsInFlightMax``.
        public static let defaultAppendsInFlightMax = 8

        /// This member.
        public var id: NodeID
        /// The time between a leader's heartbeats: at most half the election timeout.
        public var heartbeat = defaultHeartbeat
        /// The minimum election timeout. The actual one is random, up to twice as long. Check-quorum and
        /// leader stickiness use this value too.
        public var electionTimeout = defaultElectionTimeout
        /// The maximum number of unanswered appends to one peer.
        public var appendsInFlightMax = defaultAppendsInFlightMax
        /// The maximum number of messages that wait for a durable term or vote.
        public var heldMessagesMax = 1024
        /// The least time between a leader's own attempts to transfer leadership.
        public var transferRetryTime: Interval = .milliseconds(2_000)
        /// The maximum number of pending reads.
        public var readsMax = 100_000
        /// If set, a round for reads goes only to the quorum that answered the last round first, and after
        /// this time to the other peers. The caller must then end an iteration at ``Raft/readRoundDeadline``.
        public var readRoundTimeout: Interval?
        /// If set, new entries and reads wait at most this long for the batch or the round before them. The
        /// caller must then end an iteration at ``Raft/nextDeadline``, and accept several writes at a time.
        public var overlapTime: Interval?
        /// The defaults, which suit a local network.
        public init(id: NodeID) { self.id = id }
    }

    /// Whether this member may vote and campaign.
    ///
    /// ```swift
    /// switch raft.votingStatus {
    /// case .healthy: print("votes")
    /// case .corrupted, .lostData: print("waits for the leader's entries")
    /// case .retired: print("needs a working disk, and a restart")
    /// }
    /// ```
    public enum VotingStatus: Hashable, Sendable {
        /// The member has everything that it ever reported as durable.
        case healthy
        /// The log lacks entries that were durable. The member neither votes nor campaigns until it has
        /// caught up (rule 12).
        case corrupted
        /// The member lost its vote, and must be readmitted by a log entry (rule 1). The value is that
        /// entry's index, once known.
        ///
        /// It neither votes nor campaigns until that entry is committed and durable here. Before it knows the
        /// index, it acknowledges nothing.
        case lostData(until: LogIndex?)
        /// The disk has failed. The member does not vote or campaign until the process restarts (rule 10).
        case retired
    }

    /// The settings of the start.
    public let settings: Settings
    /// The number of this start.
    public let incarnation: Incarnation
    /// The membership of the configuration in force, and the index of its entry.
    public internal(set) var membership: Membership
    var configurationIndex: LogIndex
    /// The configurations in the log, oldest first. Invariant: the first one is committed, so truncating the
    /// log always leaves one.
    public internal(set) var configurations: [ClusterConfiguration]
    /// The roster that this node writes if it becomes the first leader of a new log.
    public var initialRoster = Roster()
    /// Whether this member may vote and campaign now.
    public internal(set) var votingStatus: VotingStatus
    /// Whether the applied state matches the majority's, as far as this node knows (rule 25).
    public internal(set) var isStateTrusted = true
    /// The free space on this node's disk.
    public internal(set) var diskSpace = DiskSpaceLevel.plenty

    // The persistent state (Figure 2).
    /// The current term and vote, which may not be durable yet.
    public internal(set) var hardState: HardState
    /// The number of its changes that are durable.
    var durableHardStateCount: UInt64
    var durableTerm: Term
    /// One of the other changes restores the vote of a node that had lost its data.
    var isStoringRejoin = false
    /// When the oldest change was made that is not durable yet.
    var hardStateChangedAt = Instant(nanoseconds: 0)
    /// Set from this member's vote until it knows the winner. Until this time, the votes of slower disks may
    /// still arrive.
    var awaitsVotesUntil: Instant?
    /// The terms of all entries, durable or not.
    public internal(set) var log: LogShape
    /// Every entry that is now in the log up to here is durable. Invariant: durable ≤ submitted ≤ last.
    public internal(set) var durable: LogIndex
    /// All entries up to here were submitted to the disk, and may be sent to peers.
    var submitted: LogIndex
    var writes = WriteQueue()
    /// When entries were last submitted.
    var submittedAt = Instant(nanoseconds: 0)
    /// Backpressure: the caller holds so many unsynced bytes that a leader's next batch waits for its disk.
    package var isDiskBehind = false

    // Volatile state.
    /// The highest entry known to be committed. Invariant: commit ≤ last.
    public internal(set) var commit: LogIndex
    /// The last entry verified by an append of this term. Heartbeats commit at most up to here (rule 16).
    var verified: LogIndex = .zero
    /// The highest commit index in a message of this term's leader. It may overtake its entries.
    var leaderCommit: LogIndex = .zero
    /// Appends of this term's leader that contradicted committed entries, since it last sent a new entry.
    var leaderContradictions = LeaderContradictions()
    /// A corrupted node is healthy again when it holds this term's log up to here. Zero if unknown.
    var recoveryIndex: LogIndex = .zero
    /// The leader of the current term, if it is known.
    public internal(set) var leader: NodeID?
    /// The time of the last tick.
    public internal(set) var now = Instant(nanoseconds: 0)
    /// When the last message of a leader arrived.
    public internal(set) var lastLeaderContact: Instant?
    /// When this follower last restarted its election timeout for a leader.
    package internal(set) var leaderSupportedAt: Instant?
    /// The last heartbeat of this term's leader has reported that its entries do not commit.
    package var isLeaderStalled = false
    /// This term's leader sends heartbeats, but has long answered no request of this node.
    package var isLeaderUnreachable = false
    var electionDeadline = Instant(nanoseconds: 0)
    /// An election timeout has no effect before this time.
    package var campaignsFrom = Instant(nanoseconds: 0)
    var random: Random
    /// Set while this member campaigns.
    var election: Election?
    /// Set while this member leads.
    public internal(set) var leadership: LeaderState?
    var handovers = HandoverHistory()
    /// Messages that wait for a durable term or vote.
    var heldMessages: [RaftOutput] = []
    /// Accepted appends whose entries are not durable yet.
    var acknowledgements: [Acknowledgement] = []
    /// A follower's pending requests for a read index.
    var readIndexRequests: [ReadIndexRequest] = []
    var readIndexRequestCount: UInt64 = 0
    var announced: Announcement?

    struct Announcement: Hashable, Sendable {
        let role: Role
        let term: Term
        let leader: NodeID?
    }

    /// Restores a member from its durable state, as a follower.
    ///
    /// - Parameters:
    ///   - settings: times and limits.
    ///   - configurations: the configuration of the snapshot, or the initial one with index 0, and then those
    ///     of the log after it. This node need not be a member.
    ///   - incarnation: the number of this incarnation.
    ///   - hardState: the durable term and vote.
    ///   - log: the durable log.
    ///   - commit: the highest commit index found on disk, at most the log's last index.
    ///   - votingStatus: whether this node may vote and campaign.
    ///   - seed: the seed of the random election timeouts.
    public init(
        settings: Settings, configurations: [ClusterConfiguration], incarnation: Incarnation,
        hardState: HardState, log: LogShape,
        commit: LogIndex, votingStatus: VotingStatus, seed: UInt64
    ) {
        precondition(commit <= log.lastIndex && commit >= log.base.index)
        guard let first = configurations.first, let last = configurations.last else {
            preconditionFailure("there is always a configuration")
        }
        precondition(first.index <= commit && last.index <= log.lastIndex)
        self.settings = settings
        self.configurations = configurations
        membership = last.membership
        configurationIndex = last.index
        self.incarnation = incarnation
        self.votingStatus = votingStatus
        // Entries of a term may be durable before the term itself. Then the node was in that term and had not
        // voted in it: a vote would have made the term durable.
        self.hardState =
            log.lastTerm > hardState.term
            ? HardState(term: log.lastTerm, vote: nil, count: hardState.count + 1) : hardState
        (durableHardStateCount, durableTerm) = (hardState.count, hardState.term)
        self.log = log
        durable = log.lastIndex
        submitted = log.lastIndex
        self.commit = commit
        random = Random(seed: seed)
    }

    /// The current term.
    public var term: Term { hardState.term }
    /// This member.
    public var id: NodeID { settings.id }
    /// Whether writes of entries are in progress.
    public var isWriting: Bool { !writes.isEmpty }
    /// The current role. A leader may have been replaced without knowing it.
    public var role: Role {
        if leadership != nil { return .leader }
        guard let election, leader == nil else { return .follower }
        return election.isPreVote ? .preCandidate : .candidate
    }

    /// The time at which the next iteration is due, unless an event comes earlier.
    ///
    /// ```swift
    /// let sleepTime = raft.nextDeadline - raft.now
    /// ```
    public var nextDeadline: Instant {
        var deadline = leadership?.nextHeartbeat ?? now + settings.heartbeat
        func include(_ moment: Instant?) { deadline = min(deadline, moment ?? deadline) }
        include(campaignDeadline)
        include(successionDeadline)
        include(batchDeadline)
        include(readRoundDeadline)
        include(nextReadRoundDeadline)
        return deadline
    }

    /// Processes one input, and appends the resulting outputs.
    ///
    /// ```swift
    /// var outputs: [RaftOutput] = []
    /// raft.step(.tick(now: raft.now + .milliseconds(10)), into: &outputs)
    /// ```
    public mutating func step(_ input: RaftInput, into out: inout [RaftOutput]) {
        switch input {
        case .tick(let now): tick(now, into: &out)
        case .received(let message, let exchange): receive(message, exchange, into: &out)
        case .propose(let count): propose(count, into: &out)
        case .read(let id): read(id, into: &out)
        case .requestReadIndex(let id): requestReadIndex(id, into: &out)
        case .iterationEnded: endIteration(into: &out)
        case .sent(let peer, let through): sent(to: peer, through: through, into: &out)
        case .fetching(let peer): setFetching(true, for: peer)
        case .fetched(let peer): setFetching(false, for: peer)
        case .connectionLost(let peer): abandonAppends(to: peer)
        case .persisted(let write): persisted(write, into: &out)
        case .persistedVote(let hardState): persistedVote(hardState, into: &out)
        case .transfer(let peer): transfer(to: peer, into: &out)
        case .retire: retire(into: &out)
        case .stateTrusted(let isStateTrusted): setStateTrusted(isStateTrusted, into: &out)
        case .diskSpace(let space): setDiskSpace(space)
        case .compacted(let index): compacted(through: index)
        case .answerChunk(let exchange, let message, let next, let isInstalled):
            answerChunk(exchange, message, next, isInstalled, into: &out)
        case .install(let snapshot, let configuration): install(snapshot, configuration, into: &out)
        case .changeMembership(let change): changeMembership(change, into: &out)
        case .admitted(let entry): admitted(at: entry, into: &out)
        }
    }

    private mutating func tick(_ now: Instant, into out: inout [RaftOutput]) {
        let isFirst = self.now.nanoseconds == 0
        self.now = max(now, self.now)
        if isFirst { drawElectionDeadline() }
        if isFirst, !isHardStateDurable {
            hardStateChangedAt = self.now
            out.append(.persistVote(hardState))
        }
        expireReadIndexRequests(into: &out)
        if leadership != nil {
            tickLeader(into: &out)
        } else if let campaignDeadline, self.now >= campaignDeadline {
            campaign(into: &out)
        } else {
            tickSuccession(into: &out)
        }
    }

    private mutating func receive(_ message: Message, _ exchange: Exchange, into out: inout [RaftOutput]) {
        // Drop misrouted messages, and our own.
        guard message.to == id, message.from != id else { return }
        switch message.body {
        case .preVote(let last): receivePreVote(message, last, exchange, into: &out)
        case .preVoted(let granted): receivePreVoted(message, granted, into: &out)
        case .vote(let last, let isTransfer): receiveVote(message, last, isTransfer, exchange, into: &out)
        case .voted(let granted): receiveVoted(message, granted, into: &out)
        case .append(let append): receiveAppend(message, append, exchange, into: &out)
        case .appended(let match): receiveAppended(message, match, into: &out)
        case .full(let last): receiveFull(message, last, into: &out)
        case .rejected(let after, let hint): receiveRejected(message, after, hint, into: &out)
        case .heartbeat(let commit, let round): receiveHeartbeat(message, commit, round, exchange, into: &out)
        case .heard(let round, let isFull): receiveHeard(message, round, isFull, into: &out)
        case .timeoutNow: receiveTimeoutNow(message, exchange, into: &out)
        // The response only carries the peer's incarnation, which may be new.
        case .noted: _ = peer(answering: message, into: &out)
        case .readIndex(let requestID): receiveReadIndex(message, requestID, exchange, into: &out)
        case .readIndexed(let requestID, let index): receiveReadIndexed(message, requestID, index, into: &out)
        case .chunk(let chunk): receiveChunk(message, chunk, exchange, into: &out)
        case .chunkReceived(let snapshot, let next, let isInstalled):
            receiveChunkAnswer(message, snapshot, next, isInstalled, into: &out)
        }
    }

    private mutating func endIteration(into out: inout [RaftOutput]) {
        submitToDisk(into: &out)
        guard leadership != nil else { return }
        replicate(into: &out)
        maybeSendTimeoutNow(into: &out)
        maybeStartRound(into: &out)
        measureDelays()
    }
}
