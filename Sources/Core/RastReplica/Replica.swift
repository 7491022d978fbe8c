// One complete member of the cluster without input and output: consensus, store, log cache, waiting clients.
public import RaftCore
public import RastKeyValue
internal import RastWire

/// A member of the cluster as a deterministic state machine. Events come in by its methods, and ``Effect``s
/// go out.
///
/// The shell calls any number of event methods, then ``iterationEnded()``. Then it carries out the effects of
/// ``takeEffects(into:)`` in order. The simulator runs this same code.
public struct Replica: Sendable {
    public let settings: Options
    /// The applied state. Local reads may use it at any time, linearizable ones after `.readable`.
    public internal(set) var store: Store
    public internal(set) var applied: LogIndex
    public internal(set) var raft: Raft
    var cache: LogCache
    /// The memory that neither the store nor its copies take. Trials of writes may use it.
    public var spareBytes = Int.max >> 1
    var waiting = Waiting()
    var effects: [Effect] = []
    /// Outputs of consensus that are being carried out.
    var outputs: [RaftOutput] = []
    /// It is empty, and kept for its memory.
    var spareOutputs: [RaftOutput] = []
    var isCarryingOut = false
    /// The entries of the append that is being processed.
    var incoming: EntryBlock?
    /// The bytes of the snapshot chunk that is being processed.
    var incomingChunk: [UInt8]?
    /// All entries up to here were submitted to the journal.
    var submitted: LogIndex
    /// The bytes of all entries that are proposed and not applied.
    var proposalBytes = 0
    var leading = LeaderTasks()
    /// The last durable snapshot.
    public internal(set) var snapshot: StoredSnapshot?
    public var nextSnapshot = SnapshotSchedule()
    var incomingSnapshot: IncomingSnapshotTransfer?
    /// The received snapshot, while consensus decides whether to install it.
    var opened: OpenedSnapshot?
    var identity = NodeIdentity()
    public internal(set) var contacts = ContactList()
    public var protection: OwnProtection
    /// The sender of the writes that are proposed next. The caller resets it after them.
    public var author: Author?
    public var forwarded = ForwardedEntries()
    /// The time of day in this iteration, in milliseconds since 1970. Without it, writes have no times.
    public var wallClock: UInt64?
    var formats = FormatProgress()
    var freshness = Freshness()
    var health = ReplicationHealth()
    var leaderPath: LeaderPath
    public var gauges = NodeGauges()
    var verifier: StateVerifier
    public internal(set) var stateIntegrity = StateIntegrity.trusted
    /// Whether ``store`` only stands in for one that was freed. See ``releaseStore(for:)``.
    public internal(set) var isStoreReleased = false
    var bootstrap: Bootstrap
    var isStarted = false
    var departure = Departure()
    var longEntries = LongEntries()
    public private(set) var isClosing = false
    public var disk = DiskCondition()
    var storeLimit: StoreLimit
    public var past: PastLimits
    var upkeep = StoreUpkeep()
    var clusterClock: ClusterClock
    var now = Instant(nanoseconds: 0)
    var leaderlessSince: Instant?
    /// The last known leader, for display.
    var lastLeader: NodeID?
    /// The last heartbeat and the last append of the current leader. Their connections show that it runs.
    public internal(set) var leaderExchanges: (heartbeat: Exchange?, append: Exchange?)
    /// Until this time, the last local read counts for ``hasReaders``.
    var readersStayUntil = Instant(nanoseconds: 0)
    var nextExpiry = Instant(nanoseconds: 0)

    public var progress = ApplyProgress()
    /// With a field of unknown size, the compiler passes this type by its address. Otherwise it copies all
    /// 5 KB before many calls.
    private let keepsInPlace: (any Sendable)? = nil

    /// Creates a member from its recovered state.
    ///
    /// `seed` determines election timeouts and the id of a new cluster. It must differ between nodes and
    /// between starts.
    public init(settings: Options, recovered: RecoveredState, seed: UInt64) {
        self.settings = settings
        store = recovered.replay.store
        leaderPath = LeaderPath(settings)
        storeLimit = StoreLimit(settings)
        past = PastLimits(settings, store)
        clusterClock = ClusterClock(store.clusterTime)
        verifier = StateVerifier(checkpoints: recovered.replay.checkpoints)
        snapshot = recovered.snapshot
        nextSnapshot.logBytes = recovered.replay.bytes
        // The last process may have ended between a snapshot and the removal of the log that it covers.
        let hasCoveredLog = recovered.base.index < recovered.snapshot?.id.index ?? .zero
        nextSnapshot.allowsCompaction = hasCoveredLog && !recovered.isCorrupted
        applied = recovered.commit
        cache = LogCache(recovered.tail)
        let log = LogShape(base: recovered.base, runs: recovered.runs)
        submitted = log.lastIndex
        proposalBytes = cache.bytes
        var raftSettings = Raft.Settings(id: settings.node)
        raftSettings.heartbeat = settings.heartbeat
        raftSettings.electionTimeout = settings.electionTimeout
        raftSettings.appendsInFlightMax = settings.appendsInFlightMax
        raftSettings.readsMax = settings.readsMax
        (raftSettings.readRoundTimeout, raftSettings.overlapTime) = (
            settings.overlapTime, settings.overlapTime
        )
        // A node that has joined holds the entry that admitted it. Without one, it would be its only voter.
        let hasLostData =
            recovered.hasLostData || settings.isJoining && log.last == .zero && !recovered.isCorrupted
        let status: Raft.VotingStatus =
            hasLostData ? .lostData(until: nil) : recovered.isCorrupted ? .corrupted : .healthy
        var random = Random(seed: seed)
        let hardState = recovered.hardState ?? HardState(term: .zero, vote: nil, count: 0)
        raft = Raft(
            settings: raftSettings, configurations: recovered.configurations(naming: settings.peers),
            incarnation: recovered.incarnation,
            hardState: hardState, log: log, commit: recovered.commit,
            votingStatus: status, seed: random.next())
        protection = OwnProtection(in: raft, hasRequirementFile: recovered.hasRequirementFile)
        let hasHistory =
            hardState.term > .zero || log.lastIndex > .zero || recovered.isCorrupted || recovered.hasLostData
        bootstrap = Bootstrap(
            peers: settings.peers.filter { $0 != settings.node }, cluster: recovered.cluster,
            hasHistory: hasHistory, hasLostData: hasLostData,
            newClusterID: ClusterID(high: random.next(), low: random.next()))
        contacts.reported = settings.joinedMembers
        formats = FormatProgress(stored: logFormat, logged: activeFormat)
        replaceOldLog()
        updateContacts()
    }

    /// Whether this member takes part in consensus.
    var isRunning: Bool { isStarted && bootstrap.isComplete }
    /// Whether this node is about to start a cluster of its own.
    var isFounding: Bool { bootstrap.cluster == nil && bootstrap.peers.isEmpty && !bootstrap.hasLostData }

    // Time and iterations -----------------------------------------------------------------------------------

    /// Advances the time, which must come from one monotonic clock. Called at the start of each iteration.
    /// The service asks for one every 10 ms while requests wait, and otherwise at least every 50 ms and twice
    /// in a heartbeat interval. After a gap of over two such intervals, the replica assumes that its process
    /// was paused (rule 31).
    public mutating func tick(_ now: Instant) {
        if now > freshness.tickedAt + settings.heartbeat + settings.heartbeat {
            freshness.distrustedUntil = now + settings.electionTimeout
        }
        self.now = max(now, self.now)
        freshness.tickedAt = self.now
        if isStarted {
            if self.now >= bootstrap.nextHelloAt { sendHellos() }
            if self.now >= contacts.nextRoundAt {
                announce()
                raft.noteService(isComplete: doesLeaderServeAll)
            }
        }
        if case .checking = identity.state { updateIdentity() }
        if upkeep.isRelocating { upkeep.relocate(&store, endsBatch: blocksRelocation) }
        upkeep.indexHistory(of: &store, applied: applied, at: self.now)
        let isCheckDue = self.now >= nextExpiry
        if isRunning {
            if isCheckDue, raft.leadership != nil { health.review(raft, at: self.now, settings) }
            excuseLongEntries()
            step(.tick(now: self.now))
            if hasUnappliedEntries { applyCommitted() }
            if leading.admissions.isReadmissionDue(at: self.now),
                let change = leading.admissions.readmission(in: raft, identity)
            {
                step(.changeMembership(change))
            }
            if raft.leadership != nil, self.now >= leading.nextReview { reviewLeadership() }
            if let handover = raft.takeHandover() { effects.append(.report(.handsOver(handover))) }
            proposeExpiry()
            reviewDiskSpace()
            if self.now >= past.nextReview { reviewPastLimits() }
            maintainStoreLimit()
            if self.now >= upkeep.nextCacheReview { dropOldCachedEntries() }
        } else if isStarted, isFounding {
            // The election timeout passes while the node listens for callers.
            step(.tick(now: self.now))
        }
        guard isCheckDue else { return }
        nextExpiry = self.now + ReplicaTimes.expiryCheck
        waiting.expire(
            self.now, write: { effects.append(.failed($0, .timedOut(.unknown))) },
            read: { effects.append(.failed($0, .timedOut(.notApplied))) })
    }

    /// All events of this iteration are processed. Sends and writes what they produced.
    public mutating func iterationEnded() {
        let reads = waiting.openGroup.take()
        if isRunning {
            if let reads { step(raft.leadership != nil ? .read(reads) : .requestReadIndex(reads)) }
            proposePastLimitsIfDue()
            if !leading.memberChanges.isEmpty { continueMemberChanges() }
            raft.isDiskBehind =
                leading.replication.beginSending(durable: raft.durable) >= settings.unsyncedBytesMax
            step(.iterationEnded)
            announceCommit()
            sendSnapshots()
            if verifier.repair != nil { continueRepair() }
            takeSnapshotIfDue()
            compactIfDue()
        }
        waiting.unpark(applied: applied) { effects.append(.readable($0)) }
        waiting.release(through: store.revision, applied: applied) { effects.append(.readable($0)) }
        // The cache could not use the small gaps that a released copy leaves, so it gives way in advance.
        let givesWay = cache.memoryBytes > settings.cacheBytesMax / 2 && spareBytes < store.memoryBytes
        cache.trim(to: settings.cacheBytesMax / (givesWay ? 2 : 1), keepingAfter: min(raft.durable, applied))
        noteLongEntries()
        progress.effortLeft = ApplyProgress.effortMax
    }

    /// The time at which consensus or replication needs the next iteration.
    public var nextDeadline: Instant? {
        guard isRunning else { return nil }
        let deadline = raft.nextDeadline
        return min(deadline, leading.replication.deadline ?? deadline)
    }

    /// Moves the effects into `taken`, which must be empty. Its capacity is reused for later effects.
    public mutating func takeEffects(into taken: inout [Effect]) {
        precondition(taken.isEmpty)
        swap(&effects, &taken)
    }

    /// Whether there are effects to take, or reads that the end of an iteration passes to consensus.
    public var hasEffects: Bool { !effects.isEmpty || waiting.openGroup != nil }

    // Shutdown ----------------------------------------------------------------------------------------------

    /// Refuses all client requests from now on.
    public mutating func close() {
        recordClusterTime()
        isClosing = true
    }

    /// Whether this leader has proposed entries that are not applied. A shutdown waits for them.
    public var hasOpenProposals: Bool { raft.role == .leader && applied < raft.log.lastIndex }

    /// Writes the cluster time to the log while keys can expire. The next leader continues from there
    /// (rule 21).
    mutating func recordClusterTime() {
        guard store.nextExpiry != nil, !hasOpenProposals, mayProposeUpkeep, let place = proposeEntry() else {
            return
        }
        append(at: place) { Command.appendNone(at: $0, to: &$1) }
    }
}
