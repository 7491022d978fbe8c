// The source of new connections: the listener itself, or the thread that completes TLS handshakes.
internal import Logging
internal import RaftCore
internal import RastIO
internal import RastNetwork

struct Entrance: ~Copyable {
    var listener: Listener
    /// If there is one, it alone accepts from the listener.
    let acceptor: TLSAcceptor?
    /// When the last connection was accepted, and whether new ones are refused.
    var acceptedAt: UInt64 = 0
    var isClosed = false
    var reserve = ReservedConnections()
    /// New connections for each I/O thread, until the end of the iteration.
    var accepted: [[Moved<Connection>]] = []
    /// The frontend that got the last connection.
    var lastFrontend = 0

    init(
        _ listener: consuming Listener, _ configuration: NodeConfiguration, _ credentials: CredentialWatcher,
        _ log: Logger
    ) throws(SystemError) {
        var acceptor: TLSAcceptor?
        if configuration.security.acceptsTLS {
            acceptor = try TLSAcceptor(try listener.duplicate(), configuration, credentials, log)
        }
        self.init(listener, acceptor)
        accepted = Array(repeating: [], count: configuration.ioThreadCount)
    }

    private init(_ listener: consuming Listener, _ acceptor: TLSAcceptor?) {
        self.listener = listener
        self.acceptor = acceptor
    }

    /// The same source, for another thread. Each connection goes to one of them.
    func duplicate() throws(SystemError) -> Entrance { Entrance(try listener.duplicate(), acceptor) }

    /// Has the poller report when a connection waits.
    func register(with poller: borrowing Poller) throws(SystemError) {
        if let acceptor {
            try poller.add(acceptor.waker.descriptor, as: EventSource.listener.token, for: .reading)
        } else {
            try poller.add(listener.descriptor, as: EventSource.listener.token, for: .reading)
        }
    }
}

/// Connections beyond the limit: peers and probes are served though all other places are taken.
struct ReservedConnections {
    /// In the order in which they came. Some may be closed.
    var tokens: [SlotToken] = []
    /// When the log last had that there are no descriptors.
    var shortageLoggedAt: UInt64 = 0

    static let countMax = 64
    /// How long one may be silent.
    static let idleTime = Interval.milliseconds(1_000)
}
