// Runs the handshakes of new connections to peers on other threads, and takes their results.
internal import Logging
internal import RaftCore
internal import RastCollections
internal import RastFrontend
internal import RastLoop
internal import RastSystem
internal import RastTLS

/// Starts a thread for each handshake. A link has one at a time, and only after its peer has accepted.
final class LinkHandshakes: Sendable {
    struct Finished: Sendable {
        let link: Int
        let generation: UInt32
        let handshake: PeerHandshake
        let failure: HandshakeFailure?
    }

    let settings: SecuritySettings
    let credentials: CredentialWatcher
    let finished = Mailbox<Finished>()
    private let wake: LoopWaker

    init(_ settings: SecuritySettings, _ credentials: CredentialWatcher, wake: LoopWaker) {
        self.settings = settings
        self.credentials = credentials
        self.wake = wake
    }

    func start(_ handshake: PeerHandshake, link: Int, generation: UInt32) throws(SystemError) {
        try Thread(named: "peer handshake") { [self] in
            var failure: HandshakeFailure?
            do throws(HandshakeFailure) { try handshake.run(settings, credentials.current) } catch {
                failure = error
            }
            finished.put(Finished(link: link, generation: generation, handshake: handshake, failure: failure))
            wake.notify()
        }.detach()
    }
}

extension PeerDialer {
    /// The peer has accepted the connection. Returns whether the link is open now, without a handshake.
    mutating func secure(_ link: Int, _ transport: SocketTransport, _ exchanges: inout PeerExchanges) -> Bool
    {
        let url = members[place(ofLink: link)].peerURL
        guard handshakes.settings.usesTLS(to: url) || handshakes.settings.peerSecretFile != nil else {
            return open(link, transport, nil, &exchanges)
        }
        dials[link].phase = .securing
        // The socket stays registered with the pollers.
        let handshake = PeerHandshake(
            transport.takeSocket(), to: url, until: exchanges.now + exchanges.handshakeTime)
        do throws(SystemError) {
            try handshakes.start(handshake, link: link, generation: dials[link].generation)
        } catch {
            connectionFailed(link, error.reason, &exchanges)
        }
        return false
    }

    /// Takes the results of handshakes. Returns the links that have opened.
    mutating func finishHandshakes(_ exchanges: inout PeerExchanges) -> [Int] {
        var results: [LinkHandshakes.Finished] = []
        handshakes.finished.takeNow(into: &results)
        var opened: [Int] = []
        for result in results {
            let (link, member) = (result.link, members[place(ofLink: result.link)])
            guard case .securing = dials[link].phase, dials[link].generation == result.generation else {
                continue
            }
            if let failure = result.failure {
                if failure.isRejection {
                    probe.isDue = true
                    member.logRejection(failure, to: log)
                }
                connectionFailed(link, failure.reason, &exchanges)
                continue
            }
            let transport = SocketTransport(result.handshake.takeSocket())
            transport.tls = result.handshake.security.tls
            if open(link, transport, result.handshake.security.session, &exchanges) { opened.append(link) }
        }
        return opened
    }
}
