// The replicas' messages: each is checked, and may be lost, delayed, duplicated or corrupted.
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastFrontend
internal import RastLocalNode
internal import RastLoop
internal import RastReplica
internal import RastService
internal import RastWire

/// A request that was sent, and the process that waits for its response.
struct PeerExchange {
    let from: Int
    /// The sender's process. A later one must not receive the response.
    let generation: Int
    let to: Int
    let channel: PeerChannel
    let route: PeerRoute
    /// The term in the request; zero if it has none.
    let term: Term
    let isCorrupted: Bool
    /// When it arrived, by the receiver's clock.
    var arrived: Instant?
    /// The receiver's commit index at that time. Zero if it was not healthy, or its state had diverged.
    var trustedCommit = LogIndex.zero
    var isAnswered = false

    mutating func noteArrival(at process: NodeProcess) {
        arrived = process.replica.raft.now
        guard process.replica.raft.isStateTrusted, process.replica.raft.votingStatus == .healthy else {
            return
        }
        trustedCommit = process.replica.raft.commit
    }
}

extension SimulatedNetwork {
    /// Whether the replicas' messages travel on connections too, and not only forwarded requests. In the
    /// other runs, single messages are also duplicated, reordered and corrupted.
    var hasPeerConnections: Bool { plan.isOperated || plan.seed % 6 == 0 }

    func send(_ peerRequest: PeerRequest, from node: Machine) throws(Violation) {
        if hasPeerConnections { node.process?.exchanges.send(peerRequest) }
        // A probe looks for another cluster, and single messages travel only where there is none.
        guard node.isChecked, !peerRequest.to.isProbe else { return }
        var bytes = peerRequest.head
        for slice in peerRequest.body { bytes += slice.bytes[slice.range] }
        let to = Int(peerRequest.to.rawValue) - 1
        world.trace.begin(world.now)
        world.trace.ends(node.index, "send→", to)
        var term = Term.zero
        if !peerRequest.route.hasEnvelope {
            if let hello = try? Hello(bytes.span) { try checkers.check(hello, leaving: node) }
            world.trace.text(peerRequest.route.rawValue)
        } else {
            let envelope: Envelope
            do {
                envelope = try Envelope.request(peerRequest.route, bytes.span).0
            } catch {
                throw Violation("wire: node \(node.id) sends a message that cannot be decoded: \(error)")
            }
            term = envelope.message.term
            if peerRequest.route == .timeoutNow { availability.noteTransfer(at: world.now) }
            if envelope.leaderCommit != nil { checkers.checkUnopposed(node) }
            world.trace.message(envelope.message)
            try checkers.check(envelope.message, leaving: node)
        }
        if node.pausesInRound, peerRequest.route == .heartbeat {
            world.queue.add(
                .pause(node.index), at: world.after(world.random.next(below: world.profile.messageTime)))
        }
        if hasPeerConnections || isLostAnnouncement(peerRequest, node, to) { return world.trace.end() }
        let copies = world.hasFaults && world.random.happens(world.profile.duplicate) ? 2 : 1
        if copies == 2 { world.counts.count(.messageDuplicated) }
        world.trace.end()
        for _ in 0..<copies { launch(bytes, peerRequest, in: term, from: node, to: to) }
    }

    /// At first, a founding member without `--tokens` exchanges no announcements with the first node. If that
    /// node leads, the member stores entries that do not record its requirement for tokens (rule 39).
    private func isLostAnnouncement(_ request: PeerRequest, _ from: Machine, _ to: Int) -> Bool {
        guard request.route == .announce, world.hasFaults, world.now < 10_000 * millisecond,
            plan.faults.contains(.messageDropped), min(from.index, to) == 0,
            nodes[max(from.index, to)].installation.hasLackedTokensFile
        else { return false }
        world.counts.count(.messageDropped)
        return true
    }

    private func launch(
        _ bytes: [UInt8], _ peerRequest: PeerRequest, in term: Term, from node: Machine, to: Int
    ) {
        let isMisaddressed =
            plan.hasMemberChanges && node.process?.peers.contains { $0?.url == nodes[to].url } != true
        let isTooLarge = bytes.count > link(node, nodes[to]).packetBytesMax
        if isMisaddressed || isTooLarge || isFirewalled(node, nodes[to]) || isLost(node, nodes[to]) {
            if world.random.happens(500_000), plan.faults.contains(.laneLost) {
                world.counts.count(.laneLost)
                let time = world.random.draw(millisecond...600 * millisecond)
                reportLoss(to: node, of: peerRequest.to, peerRequest.channel, after: time)
            }
            return
        }
        let flipped = peerRequest.route.hasEnvelope ? corrupted(bytes) : nil
        exchanges.append(
            PeerExchange(
                from: node.index, generation: node.generation, to: to, channel: peerRequest.channel,
                route: peerRequest.route,
                term: term, isCorrupted: flipped != nil))
        let exchange = exchanges.count - 1
        world.after(delay(ofBytes: bytes.count, node.index, to, peerRequest.channel)) { [self] in
            arrive(exchange, flipped ?? bytes)
        }
    }

    /// The time that a message takes. Messages on one channel keep their order, unless a fault delays or
    /// reorders them.
    private func delay(ofBytes count: Int, _ from: Int, _ to: Int, _ channel: PeerChannel) -> UInt64 {
        let way = ((from * nodes.count) + to) * PeerChannel.allCases.count + Int(channel.rawValue)
        lastMessages[way].leaves =
            max(lastMessages[way].leaves, world.now)
            + transmissionTime(ofBytes: count, at: bandwidth(nodes[from], nodes[to]))
        var time = lastMessages[way].leaves + world.drawMessageTime() + link(nodes[from], nodes[to]).delay
        if world.hasFaults, world.random.happens(world.profile.delay) {
            world.counts.count(.messageDelayed)
            let longest: UInt64 = world.random.happens(250_000) ? 3_000 : 400
            return world.random.draw(5 * millisecond...longest * millisecond)
        }
        if time < lastMessages[way].arrives {
            if world.hasFaults, world.random.happens(world.profile.reorder) {
                world.counts.count(.messageReordered)
                return time - world.now
            }
            time = lastMessages[way].arrives
        }
        lastMessages[way].arrives = time
        return time - world.now
    }

    /// Flips one bit that the receiver must detect. In entries, any bit. Headers have no checksum and rely on
    /// that of TCP or TLS, so their digits are not changed.
    private func corrupted(_ bytes: [UInt8]) -> [UInt8]? {
        guard world.hasFaults, world.random.happens(world.profile.corrupt) else { return nil }
        let header = bytes.firstIndex(of: 0x0A) ?? bytes.count
        let offset = world.random.index(bytes.count)
        let bit = UInt8(1) << UInt8(world.random.index(8))
        guard offset > header || !(0x30...0x39).contains(bytes[offset]) else { return nil }
        var flipped = bytes
        flipped[offset] ^= bit
        world.counts.count(.messageCorrupted)
        return flipped
    }

    // Deliveries -------------------------------------------------------------------------------------------

    private func arrive(_ exchange: Int, _ body: [UInt8]) {
        let row = exchanges[exchange]
        let node = nodes[row.to]
        guard node.isListening else { return reportLoss(of: row) }
        let input = ProcessInput(isMessage: true) { [self] process in
            exchanges[exchange].noteArrival(at: process)
            process.heardAt[nodes[row.from].id] = process.replica.time
            let request = ServiceOperation.peer(PeerCall(row.route), body: ByteSlice(body), number: 0, nil)
            try processes.execute(request, for: TicketOwner.peer.ticket(exchange), on: node)
        }
        processes.deliver(input, to: node)
    }

    func answer(_ exchange: Int, _ body: [UInt8], from node: Machine) throws(Violation) {
        let row = exchanges[exchange]
        guard !row.isAnswered else {
            throw Violation("wire: node \(node.id) answers \(row.route) \(exchange) twice")
        }
        exchanges[exchange].isAnswered = true
        // A corrupted chunk of a snapshot is accepted: the checksum of the whole file detects it later.
        guard !row.isCorrupted || row.route == .snapshot else {
            throw Violation("wire: node \(node.id) accepts a corrupted \(row.route)")
        }
        try check(answer: body, to: row, from: node)
        guard body.count <= link(node, nodes[row.from]).packetBytesMax, !isLost(node, nodes[row.from]) else {
            return
        }
        let flipped = row.route.hasEnvelope ? corrupted(body) : nil
        if let flipped, let read = try? Envelope.answer(row.route, flipped.span),
            read.cluster == oracle.clusterID
        {
            throw Violation("wire: a corrupted response is accepted: \(read.message)")
        }
        guard nodes[row.from].generation == row.generation else { return }
        let input = ProcessInput(isMessage: true) { [self] in try take(answer: flipped ?? body, to: row, $0) }
        processes.deliver(
            input, to: nodes[row.from], after: delay(ofBytes: body.count, node.index, row.from, row.channel))
    }

    func check(answer body: [UInt8], to row: PeerExchange, from node: Machine) throws(Violation) {
        world.trace.begin(world.now)
        world.trace.ends(node.index, "answer→", row.from)
        if !row.route.hasEnvelope {
            if let hello = try? Hello(body.span) { try checkers.check(hello, leaving: node) }
            world.trace.text(row.route.rawValue)
        } else {
            let envelope: Envelope
            do {
                envelope = try Envelope.answer(row.route, body.span)
            } catch {
                throw Violation("wire: node \(node.id) sends a response that cannot be decoded: \(error)")
            }
            world.trace.message(envelope.message)
            try checkers.check(
                envelope.message, leaving: node, precedesVote: node.responsesBeforeVote.contains(body))
            try checkers.check(envelope.message, of: node, answering: row)
        }
        world.trace.end()
    }

    func refuse(_ exchange: Int, from node: Machine) {
        let row = exchanges[exchange]
        exchanges[exchange].isAnswered = true
        if !isLost(node, nodes[row.from]) { reportLoss(of: row) }
    }

    /// Tells the sender that no response will come.
    private func reportLoss(of row: PeerExchange) {
        guard nodes[row.from].generation == row.generation else { return }
        reportLoss(to: nodes[row.from], of: nodes[row.to].id, row.channel, after: world.drawMessageTime())
    }

    private func reportLoss(to node: Machine, of peer: NodeID, _ channel: PeerChannel, after time: UInt64) {
        let input = ProcessInput(isMessage: true) { $0.service.lostRequests(to: peer, on: channel) }
        processes.deliver(input, to: node, after: time)
    }

    private func take(answer body: [UInt8], to row: PeerExchange, _ process: NodeProcess) throws(Violation) {
        let node = nodes[row.from]
        process.heardAt[nodes[row.to].id] = process.replica.time
        process.service.receivedResponse(from: nodes[row.to].id, route: row.route, body: body.span)
        // A changed bit in the cluster's id makes the message one of another cluster.
        if row.route != .hello, let envelope = try? Envelope.answer(row.route, body.span),
            envelope.cluster == oracle.clusterID,
            node.process?.replica.raft.membership.roster.supersedes(
                envelope.message.incarnation, of: envelope.message.from) == false
        {
            try checkers.checkHeard(envelope.message, by: node)
            try checkers.checkMatch(node, of: nodes[row.to], after: envelope.message)
        }
    }
}
