// The core of a node: its replica with journal, peers and leases.
internal import Logging
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastNetwork
internal import RastReplica
internal import RastService
internal import RastWire

/// One member of the cluster, with the disk and the peers that it needs.
///
/// It knows no HTTP clients. Frontends give it batches of ``CoreRequest``s and get ``CoreReply``s. An
/// iteration calls ``beginIteration(at:)``, any number of events and requests, and ``finishIteration()``: so
/// one write to the disk and one append to each peer carry everything that was ready.
///
/// All of it is one struct, since access to a class's fields is checked at run time for exclusivity.
struct Core: ~Copyable {
    var configuration: NodeConfiguration
    let log: Logger
    var replica: Replica
    var journal: Journal
    var scrubber: Scrubber
    let disk: DiskThread
    let reader: ReaderThread
    let worker: SnapshotThread
    /// Results of the other threads.
    let results: Mailbox<BackgroundResult>
    var peers: PeerLinks
    /// Published to frontends.
    var state = CoreState()
    /// For each frontend, which empties its own.
    var replies: [[CoreReply]]
    /// Reads whose state is not current enough yet.
    var waitingReads = SlotMap<WaitingRead>()
    var pins = PinLedger()
    var transfer: RequestedTransfer?
    var diskSpace: DiskSpaceRecord
    var meters: CoreMeters
    var health: MemberHealth
    /// Nanoseconds of the monotonic clock at the beginning of the iteration.
    var now: UInt64
    /// The time for which the machine has been suspended, as far as the replica knows it.
    var suspendedTime = suspendedNanoseconds()
    var reclaimer = MemoryReclaimer()
    var buffers = Buffers()
    var end = End.none

    /// Whether the node is to end.
    enum End {
        case none
        /// The journal has written everything.
        case stopped
        /// The data contradict the cluster's. They are kept, and the node starts again without data
        /// (``DataDirectory/setAside()``).
        case withoutData
    }

    /// Arrays that keep their memory from iteration to iteration.
    struct Buffers {
        var effects: [Effect] = []
        var operations: [DiskOperation] = []
        var outcomes: [DiskOutcome] = []
        var completions: [JournalCompletion] = []
        var results: [BackgroundResult] = []
    }

    /// Starts the threads of the core.
    init(
        _ configuration: NodeConfiguration, in directory: DataDirectory, _ recovered: RecoveredNode,
        _ disk: DiskThread, _ credentials: CredentialWatcher, _ wake: LoopWaker, _ log: Logger
    ) throws(SystemError) {
        let results = Mailbox<BackgroundResult>()
        try disk.start(on: directory)
        let reader = try ReaderThread(of: directory, results: results, wake: wake)
        let worker = try SnapshotThread(on: directory, beside: disk, results: results, wake: wake)
        let resolver = Resolver { token, addresses in
            results.put(.addresses(ofPeerAt: SlotToken(rawValue: token), addresses))
            wake.notify()
        }
        peers = PeerLinks(
            configuration, resolver, LinkHandshakes(configuration.security, credentials, wake: wake), log)
        replica = Replica(
            settings: Self.replicaSettings(configuration), recovered: recovered.origin,
            seed: .random(in: 0 ... .max))
        replica.progress.stopwatch = { monotonicNanoseconds() }
        journal = recovered.journal
        scrubber = Scrubber(
            .init(interval: configuration.scrubInterval), replacing: recovered.log.unneededCorruption)
        replies = Array(repeating: [], count: 1 + configuration.ioThreadCount)
        diskSpace = DiskSpaceRecord(usage: directory.usage())
        meters = CoreMeters()
        health = MemberHealth(configuration)
        now = monotonicNanoseconds()
        self.configuration = configuration
        self.log = log
        self.disk = disk
        self.reader = reader
        self.worker = worker
        self.results = results
    }

    private static func replicaSettings(_ configuration: NodeConfiguration) -> Replica.Options {
        var settings = Replica.Options(
            node: configuration.node, peers: configuration.peers.map(\.id),
            url: Array(configuration.advertise.description.utf8))
        settings.peerURL = configuration.peerURL.description
        settings.namedURLs = configuration.peers.map { ($0.id, $0.url.description) }
        settings.isJoining = configuration.join != nil
        settings.joinedMembers = configuration.joinedMembers
        settings.heldFormat = configuration.heldFormat
        settings.heartbeat = configuration.heartbeat
        settings.electionTimeout = configuration.electionTimeout
        settings.readRoundTimeout = .milliseconds(2)
        settings.appendDelay = .milliseconds(10)
        settings.snapshotBytes = configuration.snapshotBytes ?? settings.snapshotBytes
        settings.snapshotEntries = configuration.snapshotEntries.map(UInt64.init) ?? settings.snapshotEntries
        settings.growsSnapshotBytes = configuration.snapshotBytes == nil
        settings.growsSnapshotEntries = configuration.snapshotEntries == nil
        settings.store = configuration.store
        settings.storeBytesMax = configuration.storeBytesMax ?? .max
        settings.replyBytes = configuration.replyBytes
        settings.cacheBytesMax = configuration.logCacheBytes
        settings.proposalBytesMax = configuration.logCacheBytes
        return settings
    }

    /// Whether there is something to do though no event comes.
    var hasWork: Bool {
        replica.hasEffects || replica.hasUnappliedEntries || replica.hasUpkeep || !buffers.operations.isEmpty
            || replies.contains { !$0.isEmpty } || !peers.lostRequests.isEmpty
    }

    /// When the next iteration is due though nothing happens.
    var wakeAt: UInt64 {
        let pause: UInt64 =
            replica.hasWaiting ? 10_000_000 : min(50_000_000, configuration.heartbeat.nanoseconds / 2)
        var moment = now + pause
        if let next = peers.timers.next { moment = min(moment, next) }
        if let next = replica.raft.readRoundDeadline { moment = min(moment, next.nanoseconds) }
        if let next = replica.appendDeadline { moment = min(moment, next.nanoseconds) }
        if let next = journal.wakeAt { moment = min(moment, next.nanoseconds) }
        if let transfer { moment = min(moment, transfer.deadline.nanoseconds) }
        return moment
    }

    mutating func reply(_ result: CoreResult, to ticket: SlotToken) {
        replies[ticket.frontend].append(CoreReply(ticket: ticket.with(frontend: 0), result: result))
    }
}

/// The results of other threads.
enum BackgroundResult: Sendable {
    /// The addresses of the host name of the peer at this place in ``PeerLinks/members``.
    case addresses(ofPeerAt: SlotToken, [SocketAddress])
    case usage(DiskUsage)
    case scrubbed(ScrubResult)
    /// Entries were read for a peer.
    case entries([EntryBlock], for: NodeID)
    /// They could not be read.
    case unreadable(LoadError, after: LogIndex, for: NodeID)
    /// A chunk of a snapshot was read for a peer; nil if it could not be read.
    case snapshotChunk([UInt8]?, of: EntryID, offset: UInt64, for: NodeID)
    case snapshotTaken(EntryID, sum: UInt32, bytes: UInt64)
    case snapshotFailed(EntryID, reason: String)
    /// The received snapshot was read back; nil, and the reason, if it is not valid.
    case opened(OpenedSnapshot?, reason: String)
}
