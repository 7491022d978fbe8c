// Runs the handshakes of new connections to peers on other threads, and takes their results.
internal import Logging
internal import RaftCore
internal import RastAccess
internal import RastIO
internal import RastNetwork
internal import RastTLS

/// Starts a thread for each handshake. A link has one at a time, and only after its peer has accepted.
final class LinkHandshakes: Sendable {
    struct Finished: Sendable {
        let link: Int
        let attempt: UInt32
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

    func start(_ handshake: PeerHandshake, link: Int, attempt: UInt32) throws(SystemError) {
        try Thread(named: "peer handshake") { [self] in
            var failure: HandshakeFailure?
            do throws(HandshakeFailure) { try handshake.run(settings, credentials.current) } catch {
                failure = error
            }
            finished.put(Finished(link: link, attempt: attempt, handshake: handshake, failure: failure))
            wake.notify()
        }.detach()
    }
}

extension PeerLinks {
    /// The peer has accepted the connection. The link opens now, or after its handshake.
    mutating func secure(_ link: Int) {
        let url = links[link].url
        guard handshakes.settings.usesTLS(to: url) || handshakes.settings.peerSecretFile != nil else {
            return connected(link)
        }
        // TLS and the challenge take up to three round trips.
        let handshake = PeerHandshake(links[link].beginSecuring(), to: url, until: now + 3 * patience(link))
        do throws(SystemError) {
            try handshakes.start(handshake, link: link, attempt: links[link].attempt)
        } catch {
            connectionFailed(link, error.reason)
        }
    }

    /// Takes the results of handshakes. Returns the links that have opened.
    mutating func finishHandshakes() -> [Int] {
        var results: [LinkHandshakes.Finished] = []
        handshakes.finished.takeNow(into: &results)
        var opened: [Int] = []
        for result in results {
            let link = result.link
            guard case .securing = links[link].state, links[link].attempt == result.attempt else { continue }
            if let failure = result.failure {
                if failure.isRejection {
                    let (peer, url) = (links[link].peer, links[link].url)
                    log.warning(
                        "no secure connection to node \(peer) at \(url): \(failure.reason)"
                    )
                }
                connectionFailed(link, failure.reason)
                continue
            }
            links[link].endSecuring(result.handshake.takeSocket(), result.handshake.security)
            connected(link)
            touch(link)
            opened.append(link)
        }
        return opened
    }

    /// Ends the connections that rest on a secret which is no longer accepted.
    mutating func reload(_ credentials: NodeCredentials) {
        for link in 0..<links.limit where links.isTaken(link) {
            guard let secret = links[link].security.session?.secret else { continue }
            if credentials.secrets?.all.contains(secret) != true { disconnect(link) }
        }
    }
}
