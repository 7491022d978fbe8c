// The service of a node: its replica with the journal, and the requests that wait for them.
public import RaftCore
internal import RastAPI
public import RastCollections
public import RastJournal
internal import RastKeyValue
public import RastReplica
internal import RastWire

/// One member of the cluster, without sockets, files, threads and clocks.
///
/// It knows no HTTP clients. Frontends give it ``ServiceRequest``s, and take its ``replies``. `NodeCore` has
/// these duties in each iteration:
///
/// 1. Call ``beginIteration(at:)``.
/// 2. Pass on everything that is ready: requests, responses of peers, and results of the disk and of tasks.
///    Call ``advance(to:wallClock:)`` before requests that were received after step 1.
/// 3. Call ``decide()`` and ``carryOutEffects()``.
/// 4. Take ``operations`` and ``tasks``, and carry each list out in order.
public struct Service: ~Copyable {
    public var settings: ServiceSettings
    public var replica: Replica
    public private(set) var state = ServiceState()
    /// For each frontend, which empties its own.
    public var replies: [[ServiceReply]]
    /// For the disk. Each is answered by ``completed(_:failure:)``.
    public var operations: [DiskOperation] = []
    public var tasks: [ServiceTask] = []
    /// The host keeps them current. This node is among them.
    public var peers: [PeerStatus] = []
    public var pins = PinLedger()
    public internal(set) var resident = ResidentMemory()
    public internal(set) var end: ServiceEnd?

    /// The decisions of the replica between ``decide()`` and ``carryOutEffects()``.
    public internal(set) var effects: [Effect] = []
    /// The progress of the journal between ``completed(_:failure:)`` and ``takeCompletions()``.
    public internal(set) var completions: [JournalCompletion] = []
    public internal(set) var journal: Journal
    public internal(set) var scrubber: Scrubber
    public internal(set) var meters: ServiceMeters

    /// Reads whose state is not current enough yet.
    var waitingReads = SlotMap<WaitingRead>()
    var shares = WaitingShares()
    var queue = AdmissionQueue()
    var bulk = BulkQueue()
    var undos = UndoQueue()
    var transfer: RequestedTransfer?
    var health = HealthRecord()
    var warningRecord = WarningRecord()
    /// The last time at which this node had no leader, and too many of its peers were stopped for a quorum.
    var quorumStoppedAt = Instant(nanoseconds: 0)
    var diskSpace: DiskSpaceRecord
    var logSize = LogSizeRecord()
    var copies = CopyRecord()
    var forwards = PendingForwards()
    var receivedForwards = ReceivedForwards()
    /// As an existential, it also keeps the compiler's ownership checks from counting all fields at each use.
    let addresses: any AddressRules
    /// The last reading of the clock.
    var now: Instant

    /// Opens the log: the first ``operations`` wait afterwards.
    public init(
        _ settings: ServiceSettings, _ replica: consuming Replica, _ journal: consuming Journal,
        _ scrubber: Scrubber, addresses: any AddressRules, usage: DiskUsage = DiskUsage(), now: Instant
    ) {
        self.settings = settings
        self.replica = replica
        self.journal = journal
        self.scrubber = scrubber
        self.addresses = addresses
        self.now = now
        replies = Array(repeating: [], count: settings.frontendCount)
        diskSpace = DiskSpaceRecord(usage: usage)
        meters = ServiceMeters(startedAt: now)
        // A start from a copy of the directory may repeat an incarnation, but must not repeat its requests.
        forwards.lastNumber = now.nanoseconds & (1 << 44 - 1)
        self.journal.start(format: self.replica.logFormat, into: &operations)
    }

    var node: NodeID { replica.settings.node }

    /// Whether there is something to do though no event comes.
    public var hasWork: Bool {
        replica.hasEffects || replica.hasUnappliedEntries && !replica.waitsForMemory || replica.hasUpkeep
            || !operations.isEmpty || !tasks.isEmpty || queue.hasWork || isBulkWriteDue
            || replies.contains { !$0.isEmpty }
    }

    /// When the next iteration is due though nothing happens. It checks leases, TTLs and timeouts.
    public var wakeAt: Instant {
        let idle = min(50_000_000, replica.settings.heartbeat.nanoseconds / 2)
        var moment = now + Interval(nanoseconds: replica.hasWaiting || hasQueuedWrites ? 10_000_000 : idle)
        if let next = replica.nextDeadline { moment = min(moment, next) }
        if let next = forwards.wakeAt { moment = min(moment, next) }
        if let next = queue.wakeAt { moment = min(moment, next) }
        if let next = undos.wakeAt(after: now) { moment = min(moment, next) }
        if let next = journal.wakeAt { moment = min(moment, next) }
        if copies.isPolling || resident.pause.isActive { moment = min(moment, now + CopyRecord.pollInterval) }
        if let transfer { moment = min(moment, transfer.deadline) }
        return moment
    }

    public mutating func reply(_ result: consuming ServiceResult, to ticket: SlotToken) {
        replies[ticket.frontend].append(ServiceReply(ticket: ticket.with(frontend: 0), result: result))
    }

    mutating func log(_ severity: LogMessage.Severity, _ text: String, limitedAs kind: LimitedMessages? = nil)
    {
        tasks.append(.log(LogMessage(severity, text, limitedAs: kind)))
    }

    /// Updates ``state``.
    public mutating func publish() {
        state.isLeader = replica.raft.role == .leader
        state.isRemoved = replica.contacts.isRemoved
        state.otherLeader = state.isLeader || state.isRemoved ? nil : recentLeader
        state.lacksDiskSpace = replica.lacksDiskSpace
        state.format = replica.usableFormat
        state.isOpening = replica.isOpening
        state.term = replica.raft.term.rawValue
        state.commit = replica.raft.commit
        if state.cluster == 0 { state.cluster = replica.cluster?.high ?? 0 }
        state.revision = replica.store.revision
        state.lacksPast =
            if case .lostData = replica.raft.votingStatus { true } else { replica.applied == .zero }
        state.historyFloor = replica.store.history.floor
        state.previousFloor = replica.store.history.previousFloor
        state.lastCompaction = replica.store.history.lastCompaction ?? Revision(0)
        state.purgeCount = replica.progress.purgeCount
        state.leaderlessReason =
            state.hasLeader ? nil : replica.obstacle?.row.reason ?? .election
        state.mayBeCutOff = reviewCutOff()
        // The entries that were just applied may be stamped by another clock, with a later time.
        state.clusterTime = max(replica.clusterTime, replica.store.clusterTime)
        state.doubtsMembers = replica.doubtsMembers
        if let fault = replica.stateIntegrity.unavailability {
            state.endOfStreams = noLeader(fault.row.reason)
        } else if state.endOfStreams != nil || state.isRemoved || state.doubtsMembers
            || now >= health.nextReview
        {
            state.endOfStreams = reviewHealth().map { noLeader($0.row.reason) }
            state.currentUntil = health.currentUntil
        }
        // A store that is being replaced must not open the node.
        if let tokens = replica.store.tokens, tokens !== state.tokens { state.tokens = tokens }
        state.writers = replica.store.writers
        state.requiresTokens = state.tokens != nil || replica.protection.requiresTokens
        state.isOnlyMember = replica.isOnlyMember
        state.logBatches = meters.logBatches
        state.storeBytesMax = replica.storeBytesMax
        state.versionBudget = replica.past.versionBytes
        if !state.hasJoined { state.hasJoined = replica.hasJoined }
    }

    /// The other node that leads, by the rule of ``Replica/View/leader``: making a view takes longer.
    public var recentLeader: NodeID? {
        guard let leader = replica.raft.leader, leader != node, let heard = replica.raft.lastLeaderContact,
            replica.time - heard <= replica.settings.electionTimeout
        else { return nil }
        return leader
    }
}

/// Why a node is to end.
public enum ServiceEnd: Equatable, Sendable {
    /// The journal has written everything.
    case stopped
    /// The data contradict the cluster's. They are kept, and the node starts again without data.
    case withoutData
    /// The data have a format that this release does not serve, and this member prevents a newer one.
    case unservedFormat(FormatHolder)

    /// The cause and the remedy, if the node ends with an error.
    public var failure: String? {
        guard case .unservedFormat(let holder) = self else { return nil }
        return "This release needs format \(FormatVersion.oldestServed) or later, which cannot be activated "
            + "because \(holder). The data directory is still usable by the release that wrote it. Either "
            + "start that release again, or stop all nodes, and start this release on them without "
            + "--hold-format."
    }
}

/// The settings of a service besides those of its replica and its journal.
public struct ServiceSettings: Sendable {
    public var frontendCount = 1
    public var memory = MemorySettings()
    /// The part of the log that stays for peers that are a little behind, though a snapshot covers it.
    public var logTailBytes: UInt64 = 0
    /// Whether that size, and the journal's segment size, are only upper limits (decision 26).
    public var scalesLogTail = false
    public var scalesSegments = false
    /// The least log for an early snapshot; nil for none. See ``EarlySnapshots``.
    public var earlySnapshotBytes: Int?
    /// The least disk space that is kept free for the next snapshot.
    public var diskReserveBytes: UInt64 = 0
    /// The most bytes of entries that are read for a peer at a time.
    public var loadBytesMax = 1 << 20
    /// Whether a certificate that is a peer's only proof must be for the host of that member.
    public var checksPeerHosts = false
    /// For `/status` and messages.
    public var version = ""
    public var dataPath = ""
    public var clusterName: String?

    public init() {}
}
