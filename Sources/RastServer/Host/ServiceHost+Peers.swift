// Connections to peers: their responses go to the service, and clients' requests to the leader.
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastReplica
internal import RastService
internal import RastWire

extension ServiceHost {
    // This node's requests --------------------------------------------------------------------------------

    mutating func take(_ readiness: RastNetwork.PollerEvent, ofLink link: Int) {
        guard readiness.token.generation == peers.links[link].attempt else { return }
        if case .dialing = peers.links[link].state {
            guard readiness.isWritable else { return }
            if let failure = peers.links[link].connectFailure() {
                peers.connectionFailed(link, failure.reason)
                return
            }
            peers.secure(link)
        }
        guard peers.links[link].isOpen else { return }
        if readiness.isWritable { peers.touch(link) }
        if readiness.isReadable {
            peers.links[link].mayRead = true
            if readiness.isEnding { peers.links[link].isEnding = true }
            readResponses(link)
        }
    }

    /// Continues the links whose handshakes have ended.
    mutating func takeHandshakes() {
        // Their events were ignored meanwhile, so the end of a connection shows only in a read.
        for link in peers.finishHandshakes() { readResponses(link) }
    }

    private mutating func readResponses(_ link: Int) {
        while peers.links[link].isOpen && peers.links[link].mayRead {
            switch peers.links[link].receive(&peers.pool, at: now) {
            case .received(_, let mayHaveMore):
                if !mayHaveMore && !peers.links[link].isEnding { peers.links[link].mayRead = false }
                if !parseResponses(link) {
                    peers.disconnect(link)
                    return
                }
            case .nothing: peers.links[link].mayRead = false
            // `.full`: the response is larger than any valid one.
            case .full, .ended, .broken:
                peers.disconnect(link)
                return
            }
        }
        peers.links[link].releaseBuffer(to: &peers.pool)
    }

    /// Takes every complete response. Answers false if the connection is of no further use.
    private mutating func parseResponses(_ link: Int) -> Bool {
        while !peers.links[link].inbound.isEmpty {
            do throws(MessageError) {
                guard let response = try peers.links[link].nextResponse(peers.limits) else { return true }
                guard peers.links[link].hasValidProof(response.head, response.body) else {
                    let peer = peers.links[link].peer
                    log.warning(
                        "node \(peer) sent status \(response.head.status) without a valid proof"
                    )
                    return false
                }
                guard let flight = peers.links[link].takeFlight(at: now) else { return false }
                if !peers.links[link].isIdentified { peers.identify(link, headBytes: response.head.count) }
                take(response.head.status, response.body, to: flight.owner, link)
                peers.links[link].consume(response.body.upperBound)
                if !response.head.keepAlive { return false }
            } catch {
                log.warning(
                    "node \(peers.links[link].peer) sent a response that is not HTTP: \(error.message)")
                return false
            }
        }
        return true
    }

    private mutating func take(
        _ status: Int, _ body: Range<Int>, to owner: PeerLink.Flight.FlightOwner, _ link: Int
    ) {
        let bytes = peers.links[link].inbound.bytes
        let start = peers.links[link].inbound.unread.lowerBound
        let range = start + body.lowerBound..<start + body.upperBound
        switch owner {
        case .none: return
        case .client(let ticket):
            // To copy a small response costs less than another buffer for the link.
            let isSmall = range.count <= 4 << 10
            service.forwarded(
                status: status, isSmall ? ByteSlice(Array(bytes[range])) : ByteSlice(bytes, range),
                for: ticket)
        case .replica(.announce) where status == 404:
            service.replica.announcementNotUnderstood(by: peers.links[link].peer)
        case .replica(let route):
            guard status == 200 else {
                log.debug("node \(peers.links[link].peer) answered \(status) to \(route.rawValue)")
                peers.noteStatus(status, link)
                peers.reportLoss(link, at: now + 100_000_000)
                return
            }
            if peers.links[link].purpose == .replica(.quick), let time = peers.links[link].roundTrip {
                peers.members[peers.place(ofLink: link)].roundTrips.observe(nanoseconds: time)
            }
            service.receivedResponse(
                from: peers.links[link].peer, route: route, body: bytes.span.extracting(range))
        }
    }

    mutating func expirePeerTimers() {
        while let name = peers.timers.due(at: now) {
            let token = SlotToken(rawValue: name)
            let link = Int(token.slot)
            switch LinkTimer(rawValue: token.generation) {
            case .loss:
                peers.links[link].lossDueAt = nil
                if case .replica(let channel) = peers.links[link].purpose {
                    service.lostRequests(to: peers.links[link].peer, on: channel)
                }
            case .dial: if !peers.links[link].isIdle { peers.connectIfDue(link) }
            case .lookup: peers.dialIfResolving(link)
            case .silence: peers.checkSilence(link)
            case nil: continue
            }
        }
    }

    // Forwarding ------------------------------------------------------------------------------------------

    mutating func forward(_ request: ForwardedRequest) {
        guard let link = peers.link(to: request.leader, .forwarding) else {
            return notForwarded(request.ticket, wasSent: false)
        }
        peers.disconnectIfSilent(link)
        peers.connectIfDue(link)
        if case .disconnected = peers.links[link].state {
            return notForwarded(request.ticket, wasSent: false)
        }
        guard peers.links[link].hasCapacity else { return service.fail(request.ticket, .overloaded) }
        peers.links[link].enqueue(
            request.header, request.request, for: request.ticket, dueAt: now + request.timeout.nanoseconds,
            at: now)
        peers.touch(link)
    }

    /// The client's time is over. Others on the same connection may have more time, and wait on.
    mutating func cancelForwarding(to leader: NodeID, for ticket: SlotToken) {
        guard let link = peers.link(to: leader, .forwarding) else { return }
        // (A request that is not in flight has its reply already, or its connection was just lost.)
        if let wasSent = peers.links[link].forget(ticket) { notForwarded(ticket, wasSent: wasSent) }
        peers.disconnectIfSilent(link)
    }

    private mutating func notForwarded(_ ticket: SlotToken, wasSent: Bool) {
        // The reply names the members that cannot be reached.
        describePeers()
        service.notForwarded(ticket, wasSent: wasSent)
    }

    /// Replies to clients whose requests were on a connection that was lost.
    mutating func reportLostRequests() {
        if peers.lostRequests.isEmpty { return }
        for request in peers.lostRequests { notForwarded(request.ticket, wasSent: request.wasSent) }
        peers.lostRequests.removeAll()
    }

    /// Whether no write of this node's clients is under way, and the store has all forwarded ones.
    var hasAppliedOwnWrites: Bool {
        let link = service.state.otherLeader.flatMap { peers.link(to: $0, .forwarding) }
        return service.hasAppliedOwnWrites && link.map { peers.links[$0].isIdle } ?? true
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
                peerURL: peers.peerURL(at: place).description, host: peers.locations[place].place.host)
        }
        describePeers()
    }

    /// Updates the state of the connections in ``Service/peers``.
    mutating func describePeers() {
        describedAt = now
        for place in service.peers.indices {
            service.peers[place].isReachable =
                isPresent(peers.members[place].id) && peers.locations[place].isAccepting != false
            service.peers[place].roundTrip = peers.links[peers.link(at: place, .replica(.quick))].roundTrip
        }
    }
}
