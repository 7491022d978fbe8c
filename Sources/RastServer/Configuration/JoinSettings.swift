// The flags with which a node joins an existing cluster, and its own URLs (cli.md).
internal import RaftCore
internal import RastNetwork

/// `--join` and `--role`.
public struct JoinSettings: Equatable, Sendable {
    /// The peer URLs of some members.
    let urls: [BaseURL]
    let isVoter: Bool
    /// Whether `--id` is given. Otherwise the data directory or the cluster decides.
    let hasID: Bool

    public init(urls: [BaseURL], isVoter: Bool, hasID: Bool) {
        self.urls = urls
        self.isVoter = isVoter
        self.hasID = hasID
    }
}

extension NodeConfiguration {
    /// The URL at which peers reach this node.
    var peerURL: BaseURL {
        if let advertisePeer { return advertisePeer }
        if hasNamedPeers, let own = peer(node) { return own.url }
        guard let place = security.peerListen else { return advertise }
        let host = place == place.locallyReachable ? place.host : advertise.place.host
        return BaseURL(HostPort(host: host, port: place.port), isSecure: advertise.isSecure)
    }

    /// The URLs in `--join` besides this node's own: all nodes may share one list.
    var joinURLs: [String] { join?.urls.filter { !$0.isSameAddress(as: peerURL) }.map(\.description) ?? [] }

    /// - Throws: ``UsageError`` if the node could not join with these flags.
    func check(_ join: JoinSettings) throws(UsageError) {
        if hasNamedPeers {
            throw UsageError("--join learns the members from the cluster: leave out --peers.")
        }
        for url in join.urls {
            try security.check(peer: "The member", at: url)
            guard peerURL.isLoopback, !url.isLoopback else { continue }
            throw UsageError(
                "Other machines cannot reach \(peerURL): give an address with --listen or --advertise."
            )
        }
    }
}
