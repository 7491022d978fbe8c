// A node inside another program, whose signals, limits, allocator and standard error it leaves alone.
internal import Glibc
package import Logging
internal import RastFrontend
internal import RastJournal
internal import RastLoop
internal import RastProgramSupport
internal import RastService
internal import RastStorage
internal import RastSystem
internal import Synchronization

/// Runs a node on threads of its own, and releases all its resources at the end.
package final class EmbeddedNode: Sendable {
    /// The two ends of a socket pair, through which a request to stop arrives like a signal.
    private let signals: SignalInbox
    private let sender: Descriptor
    private let isStopping = Atomic(false)

    /// The size of `signalfd_siginfo`, which begins with the signal's number.
    private static let signalBytes = 128

    package init() throws {
        var ends: [Int32] = [-1, -1]
        let type = SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
        if socketpair(AF_UNIX, Int32(type), 0, &ends) != 0 { throw SystemError("socketpair", code: errno) }
        signals = SignalInbox(sharing: Descriptor(owning: ends[0]))
        sender = Descriptor(owning: ends[1])
    }

    var isStopRequested: Bool { isStopping.load(ordering: .acquiring) }

    /// Begins a graceful shutdown. Further calls do nothing.
    package func requestStop() {
        if isStopping.exchange(true, ordering: .acquiringAndReleasing) { return }
        var record = [Int32](repeating: 0, count: Self.signalBytes / 4)
        record[0] = SIGTERM
        _ = write(sender.raw, record, Self.signalBytes)
    }

    /// `onReady` gets the node's URL each time that it has loaded its data. `onEnd` is called once, when the
    /// port and the data directory are free.
    package func start(
        _ configuration: NodeConfiguration, logger: Logger, onReady: @escaping @Sendable (BaseURL) -> Void,
        onEnd: @escaping @Sendable (Result<Void, any Error>) -> Void
    ) throws {
        // New threads inherit the mask. So the program's signals go to its own threads, and SIGPIPE and
        // SIGXFSZ become errors of the node's calls.
        var (blocked, previous) = (sigset_t(), sigset_t())
        sigfillset(&blocked)
        for signal in [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGPROF, SIGSEGV, SIGSYS, SIGTRAP] {
            sigdelset(&blocked, signal)
        }
        pthread_sigmask(SIG_BLOCK, &blocked, &previous)
        defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }
        try Thread(named: "rast") { [self] in
            onEnd(Result { try run(configuration, logger, onReady) })
        }.detach()
    }

    private func run(_ initial: NodeConfiguration, _ logger: Logger, _ onReady: (BaseURL) -> Void) throws {
        var configuration = initial
        let writer = try LogWriter(level: logger.logLevel, host: logger)
        defer { writer.close() }
        var log = Logger(label: logger.label) { _ in LogBackend(writer) }
        if initial.join?.hasID != false { log[metadataKey: "node"] = "\(initial.node)" }
        let security = try NodeSecurity(initial, log)
        defer {
            security.credentials.close()
            security.audit?.close()
        }
        let reloader = ConfigurationReloader(initial, { initial }, writer, security, log)
        repeat {
            var directory = try DataDirectory.open(initial.data, logger: log)
            let isContradicted = Result { try serve(&configuration, in: directory, reloader, log, onReady) }
            // Background threads keep the directory, and with it the lock, until their last task has ended.
            while !isKnownUniquelyReferenced(&directory) { usleep(1_000) }
            directory.leave()
            guard try isContradicted.get() else { return }
            let place = try directory.setAside()
            log.critical("this node's data is kept in \(place); it starts again without data")
        } while !isStopRequested
    }

    /// Returns whether the node has ended because its data contradict the cluster's.
    private func serve(
        _ configuration: inout NodeConfiguration, in directory: DataDirectory,
        _ reloader: ConfigurationReloader, _ log: Logger, _ onReady: (BaseURL) -> Void
    ) throws -> Bool {
        var node = try Node.start(
            configuration, in: directory, try signals.duplicate(), reloader, log, embedding: self)
        defer { node.close() }
        let url = node.configuration.advertise
        if configuration.listen.port == 0 {
            // A further start keeps the port that the system has chosen.
            configuration.listen = HostPort(host: configuration.listen.host, port: url.place.port)
            configuration.advertise = url
        }
        try node.run { onReady(url) }
        if let failure = node.core.service.end?.failure { throw StartFailure(failure) }
        return node.core.service.end == .withoutData
    }
}
