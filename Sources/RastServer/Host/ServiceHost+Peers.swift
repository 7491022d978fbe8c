// Connects the exchanges with peers to their sockets, and tells the service their addresses.
internal import Logging
internal import RaftCore
internal import RastCollections
internal import RastFrontend
internal import RastReplica
internal import RastService
internal import RastSystem

extension ServiceHost {
    mutating func take(_ event: PollerEvent, ofLink link: Int) {
        defer { exchanges.describeNews(to: &service) }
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
        exchanges.describeNews(to: &service)
        exchanges.reportLostRequests(to: &service)
    }

    /// Updates the addresses in ``Service/peers``.
    mutating func listPeers() {
        let hasPeerPort = configuration.security.peerListen != nil
        service.peers = peers.members.indices.map { place in
            let member = peers.members[place]
            // With `--peer-listen`, an entry in `--peers` names a port that refuses clients.
            var status = PeerStatus(
                id: member.id, clientURL: member.url.description,
                acceptsClients: member.isURLConfirmed || !hasPeerPort,
                peerURL: member.peerURL.description, host: peers.locations[place].place.host)
            status.lastError = peers.locations[place].failure
            return status
        }
        exchanges.describePeers(to: &service)
    }
}
