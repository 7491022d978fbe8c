// Connects the exchanges with peers to their sockets, and tells the service which peers can be reached.
internal import Logging
internal import RaftCore
internal import RastFrontend
internal import RastIO
internal import RastNetwork
internal import RastReplica
internal import RastService

extension ServiceHost {
    mutating func take(_ event: PollerEvent, ofLink link: Int) {
        // A request of the same iteration waits for an election only if a majority is reachable.
        defer { if exchange(&peers.hasNews, with: false) { describePeers() } }
        guard peers.isOpen(link, after: event, &exchanges) else { return }
        exchanges.take(TransportEvent(event), of: link, for: &service)
    }

    /// Continues the links whose handshakes have ended.
    mutating func takeHandshakes() {
        // Their events were ignored meanwhile, so the end of a connection shows only in a read.
        let event = TransportEvent(isReadable: true, isWritable: true, isEnding: false, isHungUp: false)
        for link in peers.finishHandshakes(&exchanges) { exchanges.take(event, of: link, for: &service) }
    }

    mutating func expirePeerTimers() {
        peers.expireTimers(&exchanges)
        exchanges.expireTimers(for: &service)
    }

    /// Sends requests to peers.
    mutating func flushPeers() {
        exchanges.flush()
        takeLinkEvents()
    }

    mutating func takeLinkEvents() {
        while !exchanges.events.isEmpty {
            for event in exchange(&exchanges.events, with: []) { peers.take(event, &exchanges) }
        }
        // The replies to lost requests name the members that cannot be reached.
        if exchange(&peers.hasNews, with: false) { describePeers() }
        exchanges.reportLostRequests(to: &service)
    }

    /// Whether no write of this node's clients is under way, and the store has all forwarded ones.
    var hasAppliedOwnWrites: Bool {
        service.hasAppliedOwnWrites
            && service.state.otherLeader.map { !exchanges.isForwarding(to: $0) } ?? true
    }

    /// When the member at this place was last there; nil: never. A connection shows that, unless the process
    /// at the other end is another node, or hangs.
    func lastSeen(_ place: Int) -> UInt64? {
        if peers.locations[place].otherNode != nil { return nil }
        let response = exchanges.lastResponse(at: place)
        if let since = peers.locations[place].muteSince, since > response ?? 0 { return response }
        // (A peer closes connections that were idle for long. They are made again.)
        return peers.locations[place].isAccepting == true ? now : response
    }

    // The service's view ----------------------------------------------------------------------------------

    /// Updates the addresses in ``Service/peers``.
    mutating func listPeers() {
        let hasPeerPort = configuration.security.peerListen != nil
        service.peers = peers.members.indices.map { place in
            let member = peers.members[place]
            // With `--peer-listen`, an entry in `--peers` names a port that refuses clients.
            return PeerStatus(
                id: member.id, clientURL: member.url.description,
                acceptsClients: member.isURLConfirmed || !hasPeerPort,
                peerURL: member.peerURL.description, host: peers.locations[place].place.host)
        }
        describePeers()
    }

    /// Updates the state of the connections in ``Service/peers``.
    mutating func describePeers() {
        describedAt = now
        for place in service.peers.indices {
            service.peers[place].isReachable =
                isPresent(peers.members[place].id) && peers.locations[place].isAccepting != false
            service.peers[place].roundTrip = exchanges.roundTrip(at: place)
        }
    }
}
