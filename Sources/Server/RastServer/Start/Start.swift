// From a configuration to a running node: directory, recovery, threads, listener, event loop.
internal import Glibc
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastFrontend
internal import RastHTTP
internal import RastJournal
internal import RastKeyValue
internal import RastLoop
internal import RastProgramSupport
internal import RastReplica
internal import RastService
internal import RastStorage
internal import RastSystem
internal import RastWire

/// Runs a node until it is asked to end (SIGTERM, SIGINT). Blocks.
///
/// - Parameters:
///   - configuration: the node's settings.
///   - logFormat: the format of log lines.
///   - source: reads the settings again after SIGHUP.
/// - Throws: ``StartFailure`` if the node cannot start or continue, with what to do about it, and
///   ``UsageError`` if a certificate or another file of the options cannot be used.
public func serve(
    _ configuration: NodeConfiguration, logFormat: LogFormat = .text,
    reloadingFrom source: @escaping ConfigurationSource
) throws {
    ignoreBrokenPipes()
    ignoreFileSizeSignal()
    useSingleMallocArena()
    do {
        // Threads inherit blocked signals, so this comes before any thread is started.
        let signals = try SignalInbox(withHangUp: true, and: ConfigurationReloader.unusedSignals)
        let writer = try LogWriter(form: logFormat, level: configuration.process.logLevel)
        defer { writer.close() }
        var log = Logger(label: "rast") { _ in LogBackend(writer) }
        if configuration.join?.hasID != false { log[metadataKey: "node"] = "\(configuration.node)" }
        for warning in configuration.process.warnings { log.warning("\(warning)") }
        if let warning = configuration.etcdLoopbackWarning { log.warning("\(warning)") }
        let security = try NodeSecurity(configuration, log)
        let reloader = ConfigurationReloader(configuration, source, writer, security, log)
        let directory = try DataDirectory.open(configuration.data, logger: log)
        defer { directory.leave() }
        let startSignals = try StartSignals(signals, reloader) { [log] signal in
            log.notice("asked to stop (signal \(signal)) during the start: nothing was changed")
            directory.leave()
            writer.close()
        }
        var node = try Node.start(configuration, in: directory, signals, reloader, log)
        startSignals.end()
        node.onShutdown = { [log] in ReadinessNotification.send(.stopping, log) }
        try node.run { ReadinessNotification.send(.ready, log) }
        node.close()
        security.audit?.close()
        if node.core.service.end == .withoutData { try startWithoutData(directory, log, writer) }
        if let failure = node.core.service.end?.failure { throw StartFailure(failure) }
        if node.core.service.hasLostFiles {
            throw StartFailure(
                "Files in \(directory.path) were moved or deleted while the node was running. If the "
                    + "directory was moved, move it back or correct --data, and restart the node. If it was "
                    + "deleted, start the node with an empty directory if a majority is healthy, and "
                    + "otherwise restore a backup.")
        }
    } catch  where !(error is StartFailure || error is UsageError) {
        throw StartFailure("Cannot continue: \(error).")
    }
}

extension Node {
    /// `embedding` is nil if the node has the process to itself.
    static func start(
        _ configuration: NodeConfiguration, in directory: DataDirectory, _ signals: consuming SignalInbox,
        _ reloader: ConfigurationReloader, _ log: Logger, embedding: EmbeddedNode? = nil
    ) throws(StartFailure) -> Node {
        let began = monotonicNanoseconds()
        // The port is taken before the log is read, so that a second start of a node fails at once.
        let listener = try listen(configuration)
        var configuration = configuration
        let reachable = configuration.listen.locallyReachable
        if reachable.port == 0 && configuration.advertise.place == reachable {
            configuration.advertise = BaseURL(
                HostPort(host: reachable.host, port: listener.address.port),
                isSecure: configuration.advertise.isSecure)
        }
        configuration.process.ioThreads = configuration.ioThreadCount
        configuration.fitMemory(threads: threadCount(for: configuration), log)
        fitDescriptorLimit(&configuration, mayRaise: embedding == nil, log)
        let source: ConnectionSource
        do throws(SystemError) {
            source = try ConnectionSource(listener, configuration, reloader.security.credentials, log)
        } catch {
            throw StartFailure("\(error).")
        }
        var log = log
        if let join = configuration.join {
            if let owner = try directory.owner() {
                if !join.hasID { configuration.node = owner }
            } else {
                let joining = ClusterJoin(
                    configuration: configuration, settings: join, credentials: reloader.security.credentials,
                    log: log, isCancelled: { embedding?.isStopRequested == true })
                (configuration.node, configuration.joinedMembers) = try joining.run(at: source)
            }
            configuration.peers = [.init(id: configuration.node, url: configuration.peerURL)]
            log[metadataKey: "node"] = "\(configuration.node)"
        }
        let recovered = try recover(configuration, in: directory, source, log, isEmbedded: embedding != nil)
        try checkProtection(configuration, recovered, at: source.listener.addresses, log)
        directory.closeToOthers()
        let milliseconds = (monotonicNanoseconds() - began) / 1_000_000
        log.info(
            """
            recovered \(directory.path) in \(milliseconds) ms: log up to \(recovered.log.last), committed up \
            to \(recovered.log.commit), \(recovered.replay.store.count) keys, \
            boot \(recovered.log.incarnation)
            """)
        do throws(SystemError) {
            return try Node(configuration, in: directory, recovered, source, signals, reloader, log)
        } catch {
            throw StartFailure("\(error).")
        }
    }

    private init(
        _ configuration: NodeConfiguration, in directory: DataDirectory, _ recovered: RecoveredNode,
        _ source: consuming ConnectionSource, _ signals: consuming SignalInbox,
        _ reloader: ConfigurationReloader,
        _ log: Logger
    ) throws(SystemError) {
        let wake = try LoopWaker()
        let poller = try Poller()
        let urgent = try Poller()
        let disk = try DiskThread()
        var isStarted = false
        defer { if !isStarted { disk.close() } }
        let resources = try FrontendResources(ioThreads: configuration.ioThreadCount, disk)
        let inbox = ChunkInbox(wake: wake)
        let frontend = resources.makeFrontend(0, configuration, reloader.security, inbox, log)
        let host = try ServiceHost(
            configuration, in: directory, recovered, frontend, disk,
            resources.compression.thread(for: .backups), reloader.security.credentials, wake, log)
        var ioThreads = IOThreads(resources)
        try ioThreads.start(resources, configuration, reloader, log)
        if !ioThreads.isEmpty { log.info("I/O threads that serve clients: \(configuration.ioThreadCount)") }
        log.notice(
            "listening at \(source.listener.addresses.map(\.description).joined(separator: " and "))")
        for error in source.listener.missing { log.info("this machine has no such address: \(error)") }
        core = host.core
        self.inbox = inbox
        reloads = Reloads(reloader)
        self.source = source
        self.ioThreads = ioThreads
        self.host = host
        self.poller = poller
        self.urgent = urgent
        self.configuration = configuration
        self.log = log
        self.wake = wake
        self.signals = signals
        self.reloader = reloader
        now = monotonicNanoseconds()
        isStarted = true
    }

    /// Refuses to start if peers could bypass the stored tokens, and explains how to open a closed node.
    private static func checkProtection(
        _ configuration: NodeConfiguration, _ recovered: borrowing RecoveredNode,
        at addresses: [SocketAddress], _ log: Logger
    ) throws(StartFailure) {
        let problem = configuration.peerProofProblem(members: recovered.origin.lastMembership?.all ?? [])
        if let problem, recovered.applyingTail().store.tokens != nil { throw StartFailure(problem) }
        if configuration.security.startsClosed, recovered.replay.store.tokens == nil,
            !addresses.allSatisfy(\.isLoopback)
        {
            log.notice("\(Refusal.nodeClosed(hasPlainLoopback: configuration.hasPlainLoopback).detail)")
        }
    }

    /// Reads the data directory. Reports the progress, or the reason for a refusal, to clients and the log.
    private static func recover(
        _ configuration: NodeConfiguration, in directory: DataDirectory, _ source: borrowing ConnectionSource,
        _ log: Logger, isEmbedded: Bool
    ) throws(StartFailure) -> RecoveredNode {
        let progress = StartProgress(of: RecoveredNode.bytesToRead(in: directory))
        let responder: StartResponder
        let threads: ReplayThreads
        do throws(SystemError) {
            threads = try ReplayThreads()
            responder = try StartResponder(
                at: try source.duplicate(), node: configuration.node.rawValue,
                limits: configuration.frontendSettings.requestLimits, progress)
        } catch {
            throw StartFailure("\(error).")
        }
        defer { responder.end() }
        var memoryCheck = LoadingMemoryCheck(before: directory, log)
        var logAt = monotonicNanoseconds() + 2_000_000_000
        let namesPeers = configuration.peers.count > 1 || configuration.join != nil
        do throws(RecoveryError) {
            return try RecoveredNode(
                node: configuration.node, settings: journalSettings(configuration), in: directory,
                namesPeers: namesPeers, log, host: threads
            ) { file, offset, count in
                progress.advance(by: count)
                let now = monotonicNanoseconds()
                memoryCheck.review(at: now)
                guard now >= logAt else { return }
                logAt = now + 2_000_000_000
                log.info("reading \(file), from byte \(offset): \(progress.percent)% loaded")
            }
        } catch {
            let failure = StartFailure(error, in: directory)
            guard error.isLoss, !namesPeers, !isEmbedded else { throw failure }
            log.critical("this node cannot start, and exits in \(refusalSeconds) s. \(failure)")
            progress.refusal.withLock { $0 = "this node cannot start: \(error)" }
            sleep(refusalSeconds)
            throw failure
        }
    }

    /// How long a single node with corrupted data gives clients the reason before it exits. No other node can
    /// tell them, and a service manager repeats the start, so `/readyz` shows the reason most of the time.
    private static let refusalSeconds: UInt32 = 4

    private static func journalSettings(_ configuration: NodeConfiguration) -> JournalSettings {
        var settings = JournalSettings()
        // Everything in segments is written in whole pages.
        if let bytes = configuration.segmentBytes {
            settings.segmentBytes = UInt64(bytes - bytes % pageBytes)
        }
        settings.firstSegmentBytes = min(settings.firstSegmentBytes, settings.segmentBytes)
        // Enough for the log between two snapshots, with padding and the unused ends of segments.
        settings.reusableBytesMax = max(
            2 * UInt64(min(configuration.snapshotBytes ?? NodeConfiguration.Defaults.snapshotBytes, 1 << 30)),
            settings.segmentBytes)
        return settings
    }

    /// The number of threads beside the loop's, at most. I/O threads add one for long responses.
    private static let threads = 10
    /// Further ones for handshakes, credentials and the audit log.
    private static let securityThreads = 4

    static func threadCount(for configuration: NodeConfiguration) -> Int {
        threads + configuration.ioThreadCount + min(1, configuration.ioThreadCount)
            + (configuration.security.isActive ? securityThreads : 0)
    }

    /// Raises the soft limit of descriptors, which is often far below the hard one. If that is too low, fewer
    /// connections are served: it would be worse if a log file could not be opened.
    private static func fitDescriptorLimit(
        _ configuration: inout NodeConfiguration, mayRaise: Bool, _ log: Logger
    ) {
        let others =
            FrontendSettings.reservedConnections + 64 + configuration.ioThreadCount * FrontendLoop.descriptors
        let handshakes = configuration.security.acceptsTLS ? configuration.handshakesMax : 0
        let wanted = configuration.connectionsMax + handshakes + others
        let limit = raiseOpenFilesLimit(to: mayRaise ? wanted : 0)
        if limit >= wanted { return }
        configuration.handshakesMax = min(handshakes, max(1, limit / 8))
        if limit >= configuration.connectionsMax + configuration.handshakesMax + others { return }
        configuration.connectionsMax = max(1, limit - others - configuration.handshakesMax)
        log.warning(
            """
            open files are limited to \(limit): \(configuration.connectionsMax) connections are served at a \
            time; raise ulimit -n to \(wanted) for --max-connections
            """)
    }

    private static func listen(_ configuration: NodeConfiguration) throws(StartFailure) -> Listener {
        var places = [(flag: "--listen", place: configuration.listen)]
        if let place = configuration.security.peerListen { places.append(("--peer-listen", place)) }
        if let place = configuration.etcd.listen { places.append(("--etcd-listen", place)) }
        var addresses: [SocketAddress] = []
        for (flag, place) in places {
            let found = place.listenAddresses()
            if found.isEmpty {
                throw StartFailure("\(flag) \(place): the name \(place.host) cannot be resolved.")
            }
            addresses += found
        }
        let listener: Listener
        do throws(SystemError) {
            listener = try Listener.listening(at: addresses)
        } catch {
            guard error.isAddressInUse else { throw StartFailure("\(error).") }
            let (flag, place) = places.first { error.call.hasSuffix(":\($0.place.port)") } ?? places[0]
            throw StartFailure(
                "Port \(place.port) is already in use: another program listens at \(place). Change \(flag).")
        }
        if Set(listener.addresses.map(\.port)).count < places.count, let error = listener.missing.last {
            throw StartFailure("\(error).")
        }
        return listener
    }
}

/// Moves the data aside, and replaces this process by a new one of the same program. That starts with an
/// empty directory, and gets everything from the leader.
///
/// - Throws: `StartFailure` if that is not possible. The operator has to do it then.
private func startWithoutData(
    _ directory: DataDirectory, _ log: Logger, _ writer: LogWriter
) throws(StartFailure) {
    do throws(DiskFailure) {
        let folder = try directory.setAside()
        log.critical("this node's data is kept in \(folder); it starts again without data")
    } catch {
        throw StartFailure(
            "This node's data contradicts the cluster's, and could not be moved: \(error.message).")
    }
    writer.close()
    execv("/proc/self/exe", CommandLine.unsafeArgv)
    throw StartFailure(
        "Cannot start again without data: \(DataDirectory.errorText(errno)). Restart this node.")
}
