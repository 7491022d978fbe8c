// The source of new connections: the listener itself, or the thread that completes TLS handshakes.
internal import Logging
internal import RastNetwork

struct Entrance: ~Copyable {
    var listener: Listener
    /// If there is one, it alone accepts from the listener.
    let acceptor: TLSAcceptor?
    /// When the last connection was accepted, and whether new ones are refused.
    var acceptedAt: UInt64 = 0
    var isClosed = false

    init(
        _ listener: consuming Listener, _ configuration: NodeConfiguration, _ credentials: CredentialWatcher,
        _ log: Logger
    ) throws(SystemError) {
        var acceptor: TLSAcceptor?
        if configuration.security.acceptsTLS {
            acceptor = try TLSAcceptor(try listener.duplicate(), configuration, credentials, log)
        }
        self.init(listener, acceptor)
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
