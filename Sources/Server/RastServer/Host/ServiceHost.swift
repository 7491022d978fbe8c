// Runs the service: gives it the threads, the connections to peers, the clock and the log that it needs.
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastCollections
internal import RastFrontend
internal import RastJournal
internal import RastKeyValue
internal import RastLoop
internal import RastReplica
internal import RastService
internal import RastStorage
internal import RastSystem
internal import RastWire

/// Carries out the operations and tasks of a ``Service``, and passes their results back.
struct ServiceHost: ~Copyable {
    /// Copy it to a local before a call that also changes another property. Otherwise a build with the thread
    /// sanitizer fails with "overlapping accesses".
    let core: NodeCore
    private(set) var configuration: NodeConfiguration
    let log: Logger
    let disk: DiskThread
    let reader: ReaderThread
    let worker: SnapshotThread
    let merger: MergeThread
    let backups: CompressionThread
    let directory: DataDirectory
    /// Results of the other threads.
    let results: Mailbox<BackgroundResult>
    /// The addresses of host names, by the place in ``PeerDialer/members``.
    let lookups: Mailbox<(place: SlotToken, addresses: [SocketAddress])>
    var peers: PeerDialer
    var meters = HostMeters()
    var health = MemberHealth()
    /// Nanoseconds of the monotonic clock at the beginning of the iteration.
    var now: UInt64
    /// The time for which the machine has been suspended, as far as the replica knows it.
    var suspendedTime = suspendedNanoseconds()
    var residentMeter = ResidentMeter()
    var reclaimer = MemoryReclaimer()
    var hugePages = HugePageSchedule()
    /// Arrays that keep their memory from iteration to iteration.
    var buffers = (outcomes: [DiskOutcome](), results: [BackgroundResult]())

    /// Starts the threads.
    init(
        _ configuration: NodeConfiguration, in directory: DataDirectory, _ recovered: RecoveredNode,
        _ frontend: consuming Frontend, _ disk: DiskThread, _ backups: CompressionThread,
        _ credentials: CredentialWatcher, _ wake: LoopWaker, _ log: Logger
    ) throws(SystemError) {
        let results = Mailbox<BackgroundResult>()
        let lookups = Mailbox<(place: SlotToken, addresses: [SocketAddress])>()
        try disk.start(on: directory)
        let reader = try ReaderThread(of: directory, results: results, wake: wake)
        let worker = try SnapshotThread(on: directory, beside: disk, results: results, wake: wake)
        let merger = try MergeThread()
        let resolver = Resolver { token, addresses in
            lookups.put((SlotToken(rawValue: token), addresses))
            wake.notify()
        }
        var exchanges = PeerExchanges(
            electionTimeout: configuration.electionTimeout, seed: .random(in: 0 ... .max))
        peers = PeerDialer(
            configuration, resolver, LinkHandshakes(configuration.security, credentials, wake: wake), log,
            &exchanges)
        var replica = Replica(
            settings: configuration.replicaSettings, recovered: recovered.origin,
            seed: .random(in: 0 ... .max))
        replica.protection.report = configuration.protection(with: credentials.current)
        replica.protection.fileTokens = credentials.current.tokens
        replica.protection.isFromInit = configuration.security.isFromInit
        replica.gauges.certificatePaths = credentials.current.certificateTerms
        replica.progress.stopwatch = { monotonicNanoseconds() }
        let now = monotonicNanoseconds()
        let service = Service(
            configuration.serviceSettings, replica, recovered.journal,
            Scrubber(
                .init(interval: configuration.scrubInterval, presenceInterval: .milliseconds(1_000)),
                replacing: recovered.log.unneededCorruption),
            addresses: NodeAddressRules(configuration: configuration), usage: directory.usage(),
            now: Instant(nanoseconds: now))
        core = NodeCore(service, frontend, exchanges)
        self.now = now
        self.configuration = configuration
        self.log = log
        self.disk = disk
        self.reader = reader
        self.worker = worker
        self.merger = merger
        self.backups = backups
        self.directory = directory
        self.results = results
        self.lookups = lookups
    }

    /// Takes over the settings that can change while the node runs.
    mutating func reload(from changed: NodeConfiguration) {
        configuration.reload(from: changed)
        core.service.settings = configuration.serviceSettings
    }

    mutating func reload(_ credentials: NodeCredentials) {
        core.service.replica.protection.report = configuration.protection(with: credentials)
        core.service.replica.protection.fileTokens = credentials.tokens
        core.service.replica.gauges.certificatePaths = credentials.certificateTerms
        core.exchanges.disconnect(unlessSecuredBy: credentials.secrets?.all ?? [])
        peers.probe.isDue = true
    }

}

/// The measurements for /metrics that need a clock (http-api.md §7).
struct HostMeters {
    let startedAtSeconds = wallClockSeconds()
    var diskSyncs = Histogram()
    /// Iterations of the event loop.
    var loops = Histogram()
    var scrub = ScrubMetrics()
}
