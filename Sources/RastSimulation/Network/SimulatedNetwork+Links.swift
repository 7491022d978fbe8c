// The connections of nodes to their peers, under the server's rules for timeouts and retries (rules 16, 18).
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastFrontend
internal import RastReplica
internal import RastService
internal import RastWire

/// The end of a connection that a node has made.
struct SimulatedLink {
    let from: Int
    let generation: Int
    let attempt: LinkAttempt
    let pipe = MemoryPipe()
}

/// A peer's request that has arrived on a connection.
struct PeerRequestNumber: Hashable {
    let connection: SlotToken
    let number: UInt16
}

extension SimulatedNetwork {
    /// Whether the replicas' messages travel on connections too, and not only forwarded requests. In the
    /// other runs, single messages are also duplicated, reordered and corrupted.
    var hasPeerConnections: Bool { plan.seed % 6 == 0 && !plan.mixesVersions }

    /// The time after which TCP sends a lost packet again.
    static let retransmissionTime = 200 * millisecond

    /// Makes the connections that the node asks for, and sends its requests.
    func flushLinks(of node: SimulatedNode) throws(Violation) {
        guard let process = node.process else { return }
        process.exchanges.flush()
        for case .connect(let attempt) in exchange(&process.exchanges.events, with: []) {
            let link = SimulatedLink(from: node.index, generation: node.generation, attempt: attempt)
            let to = destination(of: attempt, from: node)
            let isSilent =
                isCut(node.index, to) || isCut(to, node.index) || dropsRequest(ofBytes: 0, from: node)
            let time =
                isSilent ? process.exchanges.dialTime : 2 * world.random.longTailed(world.profile.messageTime)
            world.queue.add(
                .dialed(SimulatedConnection(.peer(link), to: to), isSilent: isSilent), at: world.after(time))
        }
        for connection in process.links where connection.isStalled { try checkPatience(of: node, connection) }
        process.links.removeAll { connection in
            guard case .peer(let link) = connection.owner else { return true }
            if dropsRequest(ofBytes: link.pipe.written.count, from: node) { connection.isStalled = true }
            if !link.pipe.written.isEmpty { send(exchange(&link.pipe.written, with: []), on: connection) }
            if link.pipe.hasNodeEnded { close(connection) }
            return link.pipe.hasNodeEnded
        }
    }

    /// A chunk of a snapshot that gets no response ends its connection within seconds (rule 16).
    private func checkPatience(of node: SimulatedNode, _ connection: SimulatedConnection) throws(Violation) {
        guard case .peer(let link) = connection.owner,
            PeerExchanges.carries(.snapshots, on: link.attempt.link),
            !link.pipe.hasNodeEnded,
            connection.unanswered != nil || !link.pipe.written.isEmpty
                || !connection.inTransit.isEmpty || !connection.pipe.written.isEmpty
        else { return }
        let now = node.clock(at: world.now).nanoseconds
        let (last, time) = connection.unanswered ?? (now, 0)
        // A pause or a jump of the clock counts as one iteration.
        let waited = time + min(now - last, 200 * millisecond)
        connection.unanswered = (now, waited)
        guard waited > 10_000 * millisecond else { return }
        throw Violation("promptness: node \(node.id) awaits the response to a chunk for more than 10 s")
    }

    /// The node that a connection reaches. A stale name leads to another one.
    private func destination(of attempt: LinkAttempt, from node: SimulatedNode) -> Int {
        let peer = attempt.link / PeerExchanges.linksPerPeer
        guard hasPeerConnections, world.hasFaults, plan.faults.contains(.staleName),
            world.random.happens(100_000)
        else {
            return peer
        }
        let other = world.random.index(nodes.count)
        guard other != peer, other != node.index else { return peer }
        world.counts.count(.staleName)
        return other
    }

    func dialed(_ connection: SimulatedConnection, isSilent: Bool, _ event: SimulationEvent) throws(Violation)
    {
        guard case .peer(let link) = connection.owner else { return }
        let (node, peer) = (nodes[link.from], nodes[connection.node])
        guard processes.isAwake(node, generation: link.generation, else: event), let process = node.process
        else {
            return
        }
        processes.updateClock(of: node)
        if isSilent || !peer.isUp || plan.hasMemberChanges && process.peerURL(of: peer.id) != peer.url {
            process.exchanges.failed(link.attempt, isRefused: !isSilent)
        } else if process.exchanges.opened(link.attempt, link.pipe.transport, nil) {
            process.links.append(connection)
        }
        try processes.endIterationSoon(node)
    }

    /// Whether a packet of a peer's connection is lost, and arrives again later. A few losses last for ever,
    /// as when a firewall forgets the connection.
    func retransmits(_ event: SimulationEvent, on connection: SimulatedConnection, from: Int, to: Int) -> Bool
    {
        guard isLost(from, to) else { return false }
        if case .peer(let link) = connection.owner {
            // Few packets carry snapshots.
            let isRare = PeerExchanges.carries(.snapshots, on: link.attempt.link)
            if world.random.happens(isRare ? 500_000 : 50_000) { connection.isStalled = true }
        }
        world.queue.add(event, at: world.after(Self.retransmissionTime))
        return true
    }

    /// Responses, or the end of the connection, have reached the node that has made it.
    func deliver(
        _ connection: SimulatedConnection, to link: SimulatedLink, _ event: SimulationEvent
    ) throws(Violation) {
        let node = nodes[link.from]
        guard !connection.isStalled, !connection.isClosed,
            !retransmits(event, on: connection, from: connection.node, to: link.from),
            processes.isAwake(node, generation: link.generation, else: event), let process = node.process
        else { return }
        connection.isDeliveryDue = false
        processes.updateClock(of: node)
        let responses = exchange(&connection.pipe.written, with: [])
        link.pipe.unread += !responses.isEmpty && isProxyFailing(link) ? Self.proxyError : responses
        link.pipe.hasClientEnded = connection.pipe.hasNodeEnded
        process.heardAt[connection.node] = node.clock(at: world.now)
        process.exchanges.take(link.pipe.event, of: link.attempt.link, for: &process.service)
        try processes.endIterationSoon(node)
    }

    /// Whether a proxy that has passed forwarded requests on answers in place of the leader.
    private func isProxyFailing(_ link: SimulatedLink) -> Bool {
        guard PeerExchanges.isForwarding(link.attempt.link), world.hasFaults, !availability.isActive,
            plan.faults.contains(.proxyFailed),
            world.random.happens(30_000)
        else { return false }
        world.counts.count(.proxyFailed)
        return true
    }
    static let proxyError = Array(
        "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n".utf8)

    /// Records a request that a frontend has read from a peer, for the checks of its response.
    func note(_ call: PeerCall, _ body: ByteSlice, _ number: PeerRequestNumber, on node: SimulatedNode) {
        guard let route = PeerRoute(call), let process = node.process else { return }
        let bytes = body.bytes
        let message =
            route.hasEnvelope
            ? try? Envelope.request(route, bytes.span.extracting(body.range)).0.message : nil
        let from = message.map { Int($0.from.rawValue) - 1 } ?? node.index
        if message != nil { process.heardAt[from] = node.clock(at: world.now) }
        var row = PeerExchange(
            from: from, generation: 0, to: node.index, channel: .quick, route: route,
            term: message?.term ?? .zero,
            isCorrupted: false)
        row.noteArrival(at: process)
        process.peerRequests[number] = row
    }
}
