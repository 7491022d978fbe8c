// Finds options that are valid, but probably not what the operator wants.
internal import Glibc
internal import RaftCore
internal import RastKeyValue
package import RastProgramSupport
internal import RastReplica
internal import RastSystem

extension NodeConfiguration {
    /// The warnings of `rast serve --check`. It blocks while names are resolved.
    func mistakes(_ credentials: NodeCredentials) -> [String] {
        let others = [
            missingPeers, otherPort, loopbackListener, etcdLoopbackWarning, accessMistake(credentials.tokens),
        ]
        return process.warnings + authorityKeys + others.compactMap { $0 }
    }

    /// Refuses a name that other machines use for this node, but that is loopback here. Debian's
    /// `/etc/hosts` maps the machine's own name to 127.0.1.1.
    package func checkListenName() throws(UsageError) {
        let (flag, place) = peerListener
        guard place.literal == nil, !peerURL.isLoopback, BaseURL(place).isSameAddress(as: peerURL),
            let (address, peer) = unreachableListener
        else { return }
        throw UsageError(
            "\(flag) \(place) resolves to the loopback address \(address), which \(peer) cannot reach. Use "
                + "\(flag) :\(place.port), or correct /etc/hosts.")
    }

    private var peerListener: (flag: String, place: HostPort) {
        security.peerListen.map { ("--peer-listen", $0) } ?? ("--listen", listen)
    }

    /// This node listens only on loopback, and this peer is on another machine.
    private var unreachableListener: (address: SocketAddress, peer: BaseURL)? {
        let others = join?.urls ?? peers.filter { $0.id != node }.map(\.url)
        let addresses = others.isEmpty ? [] : peerListener.place.listenAddresses()
        guard let address = addresses.first, addresses.allSatisfy(\.isLoopback) else { return nil }
        let remote = others.first { url in
            let found = url.place.listenAddresses()
            return !found.isEmpty && !found.contains(where: \.isLoopback)
        }
        return remote.map { (address, $0) }
    }

    private var loopbackListener: String? {
        let (flag, place) = peerListener
        return unreachableListener.map {
            "\(flag) \(place) is a loopback address, which \($0.peer) cannot reach without a proxy. Use "
                + "\(flag) :\(place.port)."
        }
    }

    private var otherPort: String? {
        let (flag, place) = peerListener
        guard hasNamedPeers, let port = peer(node)?.url.place.port, port != place.port else { return nil }
        return "\(flag) uses port \(place.port), but --peers lists port \(port) for node \(node). Make them "
            + "equal, unless that port is forwarded."
    }

    private var missingPeers: String? {
        guard !hasNamedPeers, join == nil, security.authenticatesPeers || node != NodeID(1) else {
            return nil
        }
        return "neither --peers nor --join is set. With an empty data directory, this node starts a cluster "
            + "of its own."
    }

    private var authorityKeys: [String] {
        let paths = (security.clientTLS.paths + security.peerTLS.paths).map {
            "\(Path.parent(of: $0))/ca-key.pem"
        }
        return Set(paths).sorted().filter { access($0, F_OK) == 0 }.map {
            "\($0) is the CA's private key, which can issue any certificate: move it off this node."
        }
    }

    private func accessMistake(_ tokens: TokenSet?) -> String? {
        let now = Timestamp(seconds: Int(wallClockSeconds()))
        guard let path = security.tokensFile,
            tokens?.tokens.contains(where: { $0.isValidAdmin(at: now) }) == false
        else { return nil }
        return "\(path) contains no valid admin token. Unless the cluster stores one, nobody can change "
            + "tokens or members."
    }
}
