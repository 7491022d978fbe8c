// Peers: their responses and requests go to the replica, and clients' requests to the leader.
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastKeyValue
internal import RastNetwork
internal import RastReplica
internal import RastWire

extension Core {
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
            // Any other status refuses the message itself: the request was not executed.
            guard status == 200 else { return notForwarded(ticket, wasSent: false) }
            noteRevision(inForwarded: bytes.span.extracting(range))
            // To copy a small response costs less than another buffer for the link.
            let isSmall = range.count <= 4 << 10
            reply(
                .leaderResponse(isSmall ? ByteSlice(Array(bytes[range])) : ByteSlice(bytes, range)),
                to: ticket)
        case .replica(.announce) where status == 404:
            replica.announcementNotUnderstood(by: peers.links[link].peer)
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
            replica.receivedResponse(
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
                    replica.connectionLost(peers.links[link].peer, channel)
                }
            case .dial: if !peers.links[link].isIdle { peers.connectIfDue(link) }
            case .lookup: peers.dialIfResolving(link)
            case .silence: peers.checkSilence(link)
            case nil: continue
            }
        }
    }

    // Forwarding ------------------------------------------------------------------------------------------

    /// Sends a client's request to the leader, once (rule 18).
    mutating func forward(_ request: [UInt8], to leader: NodeID, timeout: Interval, for ticket: SlotToken) {
        guard let link = peers.link(to: leader, .forwarding), let cluster = replica.view.cluster else {
            notForwarded(ticket, wasSent: false)
            return
        }
        peers.disconnectIfSilent(link)
        peers.connectIfDue(link)
        if case .disconnected = peers.links[link].state {
            notForwarded(ticket, wasSent: false)
            return
        }
        guard peers.links[link].hasCapacity else {
            fail(ticket, .overloaded)
            return
        }
        var header: [UInt8] = []
        ForwardingHeader(
            cluster: cluster, from: configuration.node, incarnation: replica.raft.incarnation, to: leader,
            term: replica.raft.term
        ).encode(into: &header)
        peers.links[link].enqueue(header, request, for: ticket, dueAt: now + timeout.nanoseconds, at: now)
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
        reply(.notForwarded(wasSent: wasSent, noLeader(.unreachable)), to: ticket)
    }

    /// Replies to clients whose requests were on a connection that was lost.
    mutating func reportLostRequests() {
        if peers.lostRequests.isEmpty { return }
        for request in peers.lostRequests { notForwarded(request.ticket, wasSent: request.wasSent) }
        peers.lostRequests.removeAll()
    }

    // Peers' requests -------------------------------------------------------------------------------------

    mutating func takePeerRequest(_ call: PeerCall, _ body: ByteSlice, _ exchange: Exchange) {
        let bytes = body.bytes
        if let route = PeerRoute(call) {
            replica.receivedRequest(route, body: bytes.span.extracting(body.range), exchange: exchange)
            return
        }
        // `/raft/propose`: the frontend executes the request in it as if this node's own client had sent it.
        do throws(WireError) {
            let (forwarding, start) = try ForwardingHeader.read(bytes.span.extracting(body.range))
            if let refusal = refusal(of: forwarding) {
                refuse(exchange, refusal)
                return
            }
            let request = ByteSlice(bytes, body.range.lowerBound + start..<body.range.upperBound)
            reply(.forwardedRequest(request, number: exchange.number), to: exchange.connection)
        } catch {
            refuse(exchange, .malformed(error.description))
        }
    }

    private func refusal(of forwarding: ForwardingHeader) -> PeerRefusal? {
        guard let cluster = replica.view.cluster else {
            return .notReady("this node does not take part in consensus yet")
        }
        if forwarding.cluster != cluster {
            return .wrongCluster(
                "this node belongs to cluster \(cluster), the message is for cluster \(forwarding.cluster)")
        }
        if forwarding.to != configuration.node {
            return .wrongCluster(
                "this is node \(configuration.node), the message is for node \(forwarding.to)")
        }
        if forwarding.from == configuration.node || !replica.raft.membership.contains(forwarding.from) {
            return .wrongCluster("node \(forwarding.from) is not a peer of node \(configuration.node)")
        }
        return nil
    }

    mutating func respond(to exchange: Exchange, _ body: [UInt8]) {
        reply(.peerResponse(body, number: exchange.number), to: exchange.connection)
    }

    mutating func refuse(_ exchange: Exchange, _ refusal: PeerRefusal) {
        let refusal: Refusal =
            switch refusal {
            case .malformed(let detail): .badRequest(detail)
            case .wrongCluster(let detail): .wrongCluster(detail)
            case .notReady(let detail): .notReady(detail)
            }
        reply(.peerRefusal(refusal, number: exchange.number), to: exchange.connection)
    }
}

extension Exchange {
    /// A peer's request is known by the token of its connection and its number there: the slot has 24 bits,
    /// the number 8, the generation 32.
    init(_ connection: SlotToken, number: UInt8) {
        self.init(
            UInt64(connection.generation) << 32 | UInt64(number) << 24 | UInt64(connection.slot & 0xFF_FFFF))
    }

    var connection: SlotToken {
        SlotToken(slot: UInt32(rawValue & 0xFF_FFFF), generation: UInt32(rawValue >> 32))
    }

    var number: UInt8 { UInt8(truncatingIfNeeded: rawValue >> 24) }
}

extension PeerRoute {
    /// The replica's route of a call. A forwarded request (`propose`) has none.
    init?(_ call: PeerCall) {
        switch call {
        case .hello: self = .hello
        case .append: self = .append
        case .vote: self = .vote
        case .preVote: self = .preVote
        case .heartbeat: self = .heartbeat
        case .timeoutNow: self = .timeoutNow
        case .readIndex: self = .readIndex
        case .snapshot: self = .snapshot
        case .announce: self = .announce
        case .join: self = .join
        case .propose: return nil
        }
    }
}
