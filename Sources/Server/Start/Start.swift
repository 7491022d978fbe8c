// From a configuration to a running node: directory, recovery, threads, listener, event loop.
internal import API
internal import Consensus
internal import HTTP
internal import Journal
internal import KeyValue
internal import Logging
internal import Network
internal import Replica
internal import Wire

/// Runs a node until it is asked to end (SIGTERM, SIGINT). Blocks.
///
/// - Parameters:
///   - configuration: the node's settings.
///   - logFormat: the format of log lines.
///   - source: reads the settings again after SIGHUP.
/// - Throws: ``StartFailure`` if the node cannot start or continue, with what to do about it.
public func serve(
    _ configuration: NodeConfiguration, logFormat: LogFormat = .text,
    reloadingFrom source: @escaping ConfigurationSource
) throws(StartFailure) {
    ignoreBrokenPipes()
    ignoreFileSizeSignal()
    useSingleMallocArena()
    do {
        // Threads inherit blocked signals, so this comes before any thread is started.
        let signals = try SignalInbox(withHangUp: true)
        let writer = try LogWriter(form: logFormat, level: configuration.process.logLevel)
        defer { writer.close() }
        var log = Logger(label: "rast") { _ in LogBackend(writer) }
        log[metadataKey: "node"] = "\(configuration.node)"
        let reloader = ConfigurationReloader(configuration, source, writer, log)
        let directory = try DataDirectory.open(configuration.data, logger: log)
        defer { directory.leave() }
        let startSignals = try StartSignals(signals, reloader) { [log] signal in
            log.notice("asked to stop (signal \(signal)) during the start: nothing was changed")
            directory.leave()
            writer.close()
        }
        var node = try Node.start(configuration, in: directory, signals, reloader, log)
        startSignals.end()
        try node.run()
        node.close()
        if node.core.end == .withoutData { try startWithoutData(directory, log, writer) }
    } catch let failure as StartFailure {
        throw failure
    } catch {
        throw StartFailure("Cannot go on: \(error).")
    }
}

extension Node {
    fileprivate static func start(
        _ configuration: NodeConfiguration, in directory: DataDirectory, _ signals: consuming SignalInbox,
        _ reloader: ConfigurationReloader, _ log: Logger
    ) throws(StartFailure) -> Node {
        let began = monotonicNanoseconds()
        // The port is taken before the log is read, so that a second start of a node fails at once.
        let listener = try listen(configuration)
        var configuration = configuration
        let reachable = configuration.listen.locallyReachable
        if reachable.port == 0 && configuration.advertise.place == reachable {
            configuration.advertise = BaseURL(HostPort(host: reachable.host, port: listener.address.port))
        }
        fitDescriptorLimit(&configuration, log)
        configuration.fitMemory(threads: threads, log)
        let recovered = try recover(configuration, in: directory, listener, log)
        directory.closeToOthers()
        let milliseconds = (monotonicNanoseconds() - began) / 1_000_000
        log.info(
            """
            recovered \(directory.path) in \(milliseconds) ms: log up to \(recovered.log.last), committed up \
            to \(recovered.log.commit), \(recovered.replay.store.count) keys, \
            boot \(recovered.log.incarnation)
            """)
        do throws(SystemError) {
            return try Node(configuration, in: directory, recovered, listener, signals, reloader, log)
        } catch {
            throw StartFailure("\(error).")
        }
    }

    private init(
        _ configuration: NodeConfiguration, in directory: DataDirectory, _ recovered: RecoveredNode,
        _ listener: consuming Listener, _ signals: consuming SignalInbox, _ reloader: ConfigurationReloader,
        _ log: Logger
    ) throws(SystemError) {
        let wake = try LoopWaker()
        let poller = try Poller()
        let urgent = try Poller()
        let disk = DiskThread(wake: wake)
        let compression = try Compression(throttledBy: disk, wake: wake)
        let core = try Core(configuration, in: directory, recovered, disk, wake, log)
        log.notice("listening at \(listener.addresses.map(\.description).joined(separator: " and "))")
        for error in listener.missing { log.info("this machine has no such address: \(error)") }
        frontend = Frontend(configuration, listener, compression, log)
        self.core = core
        self.poller = poller
        self.urgent = urgent
        self.configuration = configuration
        self.log = log
        self.wake = wake
        self.signals = signals
        self.reloader = reloader
        now = monotonicNanoseconds()
    }

    /// Reads the data directory. Meanwhile, clients and the log are told about the progress.
    private static func recover(
        _ configuration: NodeConfiguration, in directory: DataDirectory, _ listener: borrowing Listener,
        _ log: Logger
    ) throws(StartFailure) -> RecoveredNode {
        let progress = StartProgress(of: RecoveredNode.bytesToRead(in: directory))
        let responder: StartResponder
        do throws(SystemError) {
            responder = try StartResponder(
                at: try listener.duplicate(), node: configuration.node.rawValue,
                limits: FrontendLimits(configuration).requests, progress)
        } catch {
            throw StartFailure("\(error).")
        }
        defer { responder.end() }
        var logAt = monotonicNanoseconds() + 2_000_000_000
        return try RecoveredNode(
            node: configuration.node, settings: journalSettings(configuration), in: directory,
            isRepairable: configuration.peers.count > 1, log
        ) { file, offset, count in
            progress.advance(by: count)
            let now = monotonicNanoseconds()
            guard now >= logAt else { return }
            logAt = now + 2_000_000_000
            log.info("reading \(file), from byte \(offset): \(progress.percent) % of the data are read")
        }
    }

    private static func journalSettings(_ configuration: NodeConfiguration) -> JournalSettings {
        var settings = JournalSettings()
        // Everything in segments is written in whole pages.
        settings.segmentBytes = UInt64(configuration.segmentBytes - configuration.segmentBytes % pageBytes)
        settings.firstSegmentBytes = min(settings.firstSegmentBytes, settings.segmentBytes)
        return settings
    }

    /// The number of threads beside the loop's, at most.
    private static let threads = 8

    /// Raises the soft limit of descriptors, which is often far below the hard one. If that is too low, fewer
    /// connections are served: it would be worse if a log file could not be opened.
    private static func fitDescriptorLimit(_ configuration: inout NodeConfiguration, _ log: Logger) {
        let others = ReservedConnections.countMax + 64
        let wanted = configuration.connectionsMax + others
        let limit = raiseOpenFilesLimit(to: wanted)
        if limit >= wanted { return }
        configuration.connectionsMax = max(1, limit - others)
        log.warning(
            """
            only \(limit) files may be open here: \(configuration.connectionsMax) connections are served at \
            a time; raise ulimit -n to \(wanted) for --max-connections
            """)
    }

    private static func listen(_ configuration: NodeConfiguration) throws(StartFailure) -> Listener {
        let place = configuration.listen
        let addresses = place.listenAddresses()
        if addresses.isEmpty {
            throw StartFailure("--listen \(place): the name \(place.host) is not known.")
        }
        do throws(SystemError) {
            return try Listener.listening(at: addresses)
        } catch {
            if error.isAddressInUse {
                throw StartFailure(
                    "Port \(place.port) is taken: another program listens at \(place). Give another --listen."
                )
            }
            throw StartFailure("\(error).")
        }
    }
}
