// Which peers can be reached. Without a leader, that decides whether requests wait for an election (rule 16).
public import RaftCore
public import RastService

/// The evidence of the connections to one peer.
struct PeerPresence {
    /// Whether the last connection could be made; nil: none was tried to the end.
    var isAccepting: Bool?
    /// Since when the peer accepts connections, but does not respond; nil: it responds, or has ended since.
    var muteSince: UInt64?
    /// The node that responds at its address, if it is another one.
    var otherNode: NodeID?
}

extension PeerExchanges {
    private static let descriptionInterval: UInt64 = 50_000_000

    /// When this peer was last there; nil: never. A connection shows that, unless the process at the other
    /// end is another node, or hangs.
    public func lastSeen(_ peer: NodeID) -> UInt64? {
        guard let place = place(of: peer), presence[place].otherNode == nil else { return nil }
        let response = lastResponse(at: place)
        if let since = presence[place].muteSince, since > response ?? 0 { return response }
        // (A peer closes connections that were idle for long. They are made again.)
        return presence[place].isAccepting == true ? now : response
    }

    public func isPresent(_ peer: NodeID) -> Bool {
        lastSeen(peer).map { now - min(now, $0) < 2 * max(1_000_000_000, 2 * electionTimeout) } ?? false
    }

    /// Updates the state of the connections in ``Service/peers``.
    public mutating func describePeers(to service: inout Service) {
        (describedAt, hasNews) = (now, false)
        for index in service.peers.indices {
            let peer = service.peers[index].id
            guard let place = place(of: peer) else { continue }
            service.peers[index].isReachable = isPresent(peer) && presence[place].isAccepting != false
            service.peers[index].roundTrip = roundTrip(at: place)
        }
    }

    /// The same, if a connection was made or has failed. A request of the same iteration needs that.
    public mutating func describeNews(to service: inout Service) {
        if hasNews { describePeers(to: &service) }
    }

    public mutating func beginIteration(for service: inout Service) {
        if !service.state.hasLeader || now >= describedAt + Self.descriptionInterval {
            describePeers(to: &service)
        }
    }

    mutating func note(on link: Int, _ change: (inout PeerPresence) -> Void) {
        change(&presence[link / Self.linksPerPeer])
        hasNews = true
    }
}
