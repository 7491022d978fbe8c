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
    var waiting = Waiting()
    var effects: [Effect] = []
    /// Outputs of consensus that are being carried out.
    var outputs: [RaftOutput] = []
    var isCarryingOut = false
    /// The entries of the append that is being processed.
    var incoming: EntryBlock?
    /// The bytes of the snapshot chunk that is being processed.
    var incomingChunk: [UInt8]?
    /// All entries up to here were submitted to the journal.
    var submitted: LogIndex
    /// The bytes of all entries that are proposed and not applied.
    var proposalBytes = 0
    /// Blocks that were read from disk for a peer, until they are sent.
    var loadedBlocks: [LoadedBlock] = []
    var deferredAppends = DeferredAppends()
    /// The last durable snapshot.
    public internal(set) var snapshot: StoredSnapshot?
    var nextSnapshot = SnapshotSchedule()
    /// Snapshots that are being sent to peers, and the one that is being received.
    var outgoingSnapshots: [OutgoingSnapshotTransfer] = []
    var incomingSnapshot: IncomingSnapshotTransfer?
    /// The received snapshot, while consensus decides whether to install it.
    var opened: OpenedSnapshot?
    var identities = PeerIdentities()
    public internal(set) var clusterIdentity = ClusterIdentity.consistent
    /// On the leader: peers that started from an older state of their disks.
    var rolledBackPeers: [RolledBackPeer] = []
    var nextReadmission = Instant(nanoseconds: 0)
    /// On the leader: nodes without data that asked to be admitted.
    var admissions: [Admission] = []
    /// The membership change that is being proposed.
    var proposedChange: MembershipChange?
    /// On the leader: requests to change the members. At most one of them is proposed.
    var memberRequests: [PendingMemberRequest] = []
    public internal(set) var contacts = ContactList()
    var formats = FormatProgress()
    var freshness = Freshness()
    /// The state hashes of this member, and whether its state matches the majority's.
    var checkpoints: StateHashCheckpoints
    public internal(set) var stateIntegrity = StateIntegrity.trusted
    /// A correct state, while this member applies its own log to it.
    var repair: Repair?
    var hashCheck = StateHashCheck()
    /// The hash request in the heartbeat that is being processed.
    var requestedHash: StateHashExchange?
    /// The term in which this leader has proposed its limits of the store.
    var settingsTerm: Term?
    var bootstrap: Bootstrap
    var isStarted = false
    var isClosing = false
    var disk = DiskCondition()
    var storeLimit: StoreLimit
    var upkeep = StoreUpkeep()
    var clusterClock: ClusterClock
    /// Deadlines of leases, on a leader that has applied its first entry.
    var leaseClock: LeaseClock?
    /// On the leader: proposed entries that end leases.
    var proposedLeaseEnds = ProposedLeaseEnds()
    var now = Instant(nanoseconds: 0)
    var leaderlessSince: Instant?
    /// The last known leader, for display.
    var lastLeader: NodeID?
    var nextExpiry = Instant(nanoseconds: 0)

    public var progress = ApplyProgress()

    struct LoadedBlock: Sendable {
        let peer: NodeID
        let block: EntryBlock
    }

    /// Creates a member from its recovered state.
    ///
    /// `seed` determines election timeouts and the id of a new cluster. It must differ between nodes and
    /// between starts.
    public init(settings: Options, recovered: RecoveredState, seed: UInt64) {
        self.settings = settings
        store = recovered.replay.store
        storeLimit = StoreLimit(settings)
        clusterClock = ClusterClock(store.clusterTime)
        checkpoints = recovered.replay.checkpoints
        snapshot = recovered.snapshot
        nextSnapshot.logBytes = recovered.replay.bytes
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
        raftSettings.readRoundTimeout = settings.readRoundTimeout
        var random = Random(seed: seed)
        let hardState = recovered.hardState ?? HardState(term: .zero, vote: nil, count: 0)
        raft = Raft(
            settings: raftSettings, configurations: Self.configurations(settings, recovered),
            incarnation: recovered.incarnation,
            hardState: hardState, log: log, commit: recovered.commit,
            votingStatus: Self.votingStatus(recovered), seed: random.next())
        let hasHistory =
            hardState.term > .zero || log.lastIndex > .zero || recovered.isCorrupted || recovered.hasLostData
        bootstrap = Bootstrap(
            peers: settings.peers.filter { $0 != settings.node }, cluster: recovered.cluster,
            hasHistory: hasHistory, hasLostData: recovered.hasLostData || settings.isJoining && !hasHistory,
            newClusterID: ClusterID(high: random.next(), low: random.next()))
        contacts.reported = settings.joinedMembers
        formats = FormatProgress(stored: logFormat, logged: activeFormat)
        updateContacts()
    }

    private static func votingStatus(_ recovered: RecoveredState) -> Raft.VotingStatus {
        if recovered.hasLostData { return .lostData(until: nil) }
        return recovered.isCorrupted ? .corrupted : .healthy
    }

    /// All configurations back to the last one that cannot be removed: that of the snapshot or the initial
    /// one, and then those of later entries.
    private static func configurations(
        _ settings: Options, _ recovered: RecoveredState
    ) -> [ClusterConfiguration] {
        let named = ClusterConfiguration(index: .zero, membership: Membership(voters: settings.peers))
        var all = [recovered.snapshot?.configuration ?? named] + recovered.replay.configurations
        for block in recovered.tail { all += block.configurations }
        return all
    }

    /// Whether this member takes part in consensus.
    var isRunning: Bool { isStarted && bootstrap.isComplete }

    // Time and iterations -----------------------------------------------------------------------------------

    /// Advances the time, which must come from one monotonic clock. Called at least every 10 ms, and at the
    /// start of each iteration.
    public mutating func tick(_ now: Instant) {
        if now > self.now + settings.heartbeat + settings.heartbeat {
            freshness.distrustedUntil = now + settings.electionTimeout
        }
        self.now = max(now, self.now)
        if isStarted {
            sendHellos()
            announce()
        }
        if case .checking = clusterIdentity { updateClusterIdentity() }
        continueUpkeep()
        if isRunning {
            step(.tick(now: self.now))
            if hasUnappliedEntries { applyCommitted() }
            readmitRolledBackPeers()
            transferIfDiskStalls()
            proposeExpiry()
            reviewDiskSpace()
            maintainStoreLimit()
            reportStoreSize()
        }
        guard self.now >= nextExpiry else { return }
        nextExpiry = self.now + .milliseconds(10)
        waiting.expire(
            self.now, write: { effects.append(.failed($0, .timedOut(.unknown))) },
            read: { effects.append(.failed($0, .timedOut(.notApplied))) })
    }

    /// A leader with a stalled disk sends pending entries to its peers, and transfers leadership to one that
    /// has all of them. If there is none, it stays, and tries again after the same time.
    private mutating func transferIfDiskStalls() {
        guard raft.role == .leader, raft.isWriting else {
            disk.busySince = nil
            return
        }
        let since = disk.busySince ?? now
        disk.busySince = since
        guard now - since >= settings.stallTime else { return }
        disk.busySince = now
        effects.append(.report(.diskStalls))
        step(.transfer(to: nil))
    }

    /// All events of this iteration are processed. Sends and writes what they produced.
    public mutating func iterationEnded() {
        deferredAppends.deadline = nil
        if isRunning {
            proposeSettingsIfDue()
            if !memberRequests.isEmpty { continueMemberRequests() }
            step(.iterationEnded)
            sendToDivergedPeers()
            continueSnapshots()
            continueRepair()
            takeSnapshotIfDue()
            compactIfDue()
        }
        waiting.unpark(applied: applied) { effects.append(.readable($0)) }
        waiting.release(through: store.revision, applied: applied) { effects.append(.readable($0)) }
        cache.trim(to: settings.cacheBytesMax, keepingAfter: min(raft.durable, applied))
        progress.effortLeft = ApplyProgress.effortMax
    }

    /// Moves the effects into `taken`, which must be empty. Its capacity is reused for later effects.
    public mutating func takeEffects(into taken: inout [Effect]) {
        precondition(taken.isEmpty)
        swap(&effects, &taken)
    }

    /// Whether there are effects to take.
    public var hasEffects: Bool { !effects.isEmpty }

    // Shutdown ----------------------------------------------------------------------------------------------

    /// Transfers leadership to `peer`, or to the most up-to-date voter. Has no effect if this node does not
    /// lead.
    public mutating func transferLeadership(to peer: NodeID?) {
        guard isRunning, raft.role == .leader else { return }
        recordClusterTime()
        step(.transfer(to: peer))
    }

    /// Refuses all client requests from now on.
    public mutating func close() {
        recordClusterTime()
        isClosing = true
    }

    /// Whether this leader has proposed entries that are not applied. A shutdown waits for them.
    public var hasOpenProposals: Bool { raft.role == .leader && applied < raft.log.lastIndex }

    /// Writes the cluster time to the log while keys can expire. The next leader continues from there
    /// (rule 21).
    private mutating func recordClusterTime() {
        guard store.nextExpiry != nil, !hasOpenProposals, mayProposeUpkeep, let place = proposeEntry() else {
            return
        }
        append(at: place) { Command.appendNone(at: $0, to: &$1) }
    }
}
