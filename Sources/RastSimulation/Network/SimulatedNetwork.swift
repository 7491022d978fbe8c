// The network between members: carries encoded messages, and loses, delays, duplicates or corrupts them.
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastFrontend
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

/// The links between nodes, and the connections of clients.
final class SimulatedNetwork {
    let plan: SimulationPlan
    let nodes: [SimulatedNode]
    let world: SimulatedWorld
    let oracle: Oracle
    let availability: Availability
    unowned let processes: any NodeProcesses
    let checkers: Checkers
    /// They send through this network, so they are made after it.
    weak var clients: (any RequestOwner)?

    /// By sender and then receiver: whether the link is cut.
    lazy var cutLinks = Array(repeating: false, count: plan.nodes * plan.nodes)
    private var exchanges: [PeerExchange] = []
    /// By sender, receiver and channel: when the last message arrives.
    private lazy var lastArrival = [UInt64](repeating: 0, count: cutLinks.count * PeerChannel.allCases.count)

    init(
        _ plan: SimulationPlan, _ nodes: [SimulatedNode], _ world: SimulatedWorld, _ oracle: Oracle,
        _ availability: Availability, _ processes: any NodeProcesses, _ checkers: Checkers
    ) {
        self.plan = plan
        self.nodes = nodes
        self.world = world
        self.oracle = oracle
        self.availability = availability
        self.processes = processes
        self.checkers = checkers
    }

    func isCut(_ from: Int, _ to: Int) -> Bool { cutLinks[from * nodes.count + to] }

    func send(_ peerRequest: PeerRequest, from node: SimulatedNode) throws(Violation) {
        // These runs have one cluster, whose members all know each other.
        if peerRequest.to.isProbe { return }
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
            if envelope.leaderCommit != nil { checkers.checkUnopposed(node) }
            world.trace.message(envelope.message)
            try checkers.check(envelope.message, leaving: node)
        }
        if node.pausesInRound, peerRequest.route == .heartbeat {
            world.queue.add(
                .pause(node.index), at: world.after(world.random.next(below: world.profile.messageTime)))
        }
        if hasPeerConnections {
            node.process?.exchanges.send(peerRequest)
            return world.trace.end()
        }
        let copies = world.hasFaults && world.random.happens(world.profile.duplicate) ? 2 : 1
        if copies == 2 { world.counts.count(.messageDuplicated) }
        world.trace.end()
        for _ in 0..<copies { launch(bytes, peerRequest, in: term, from: node, to: to) }
    }

    private func launch(
        _ bytes: [UInt8], _ peerRequest: PeerRequest, in term: Term, from node: SimulatedNode, to: Int
    ) {
        let isMisaddressed =
            plan.hasMemberChanges && node.process?.peerURL(of: peerRequest.to) != nodes[to].url
        if isMisaddressed || dropsRequest(ofBytes: bytes.count, from: node) || isLost(node.index, to) {
            if world.random.happens(500_000), plan.faults.contains(.laneLost) {
                world.counts.count(.laneLost)
                let time = world.random.draw(millisecond...600 * millisecond)
                world.queue.add(
                    .lost(from: node.index, generation: node.generation, to: to, peerRequest.channel),
                    at: world.after(time)
                )
            }
            return
        }
        let flipped = peerRequest.route.hasEnvelope ? corrupted(bytes) : nil
        exchanges.append(
            PeerExchange(
                from: node.index, generation: node.generation, to: to, channel: peerRequest.channel,
                route: peerRequest.route,
                term: term, isCorrupted: flipped != nil))
        let delivery = Delivery(
            exchange: exchanges.count - 1, route: peerRequest.route, body: flipped ?? bytes,
            isCorrupted: flipped != nil)
        world.queue.add(.request(delivery), at: arrival(node.index, to, peerRequest.channel))
    }

    func isLost(_ from: Int, _ to: Int) -> Bool {
        if isCut(from, to) { return true }
        guard world.hasFaults, world.random.happens(world.profile.drop) else { return false }
        world.counts.count(.messageDropped)
        return true
    }

    /// The arrival time of a message. Messages on one channel keep their order, unless a fault delays or
    /// reorders them.
    private func arrival(_ from: Int, _ to: Int, _ channel: PeerChannel) -> UInt64 {
        let way = ((from * nodes.count) + to) * PeerChannel.allCases.count + Int(channel.rawValue)
        var time = world.after(world.random.longTailed(world.profile.messageTime))
        if world.hasFaults, world.random.happens(world.profile.delay) {
            world.counts.count(.messageDelayed)
            let longest: UInt64 = world.random.happens(250_000) ? 3_000 : 400
            return world.after(world.random.draw(5 * millisecond...longest * millisecond))
        }
        if time < lastArrival[way] {
            if world.hasFaults, world.random.happens(world.profile.reorder) {
                world.counts.count(.messageReordered)
                return time
            }
            time = lastArrival[way]
        }
        lastArrival[way] = time
        return time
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

    func arrive(_ delivery: Delivery, _ event: SimulationEvent) throws(Violation) {
        let row = exchanges[delivery.exchange]
        let node = nodes[row.to]
        guard node.isUp else { return reportLoss(of: row) }
        guard processes.isAwake(node, generation: node.generation, else: event) else { return }
        processes.updateClock(of: node)
        if row.route == .announce, node.installation.format == .first {
            // An empty body stands for the `404` of 0.1.0.
            try answer(delivery.exchange, [], from: node)
            return try processes.endIterationSoon(node)
        }
        if let process = node.process { exchanges[delivery.exchange].noteArrival(at: process) }
        node.process?.heardAt[row.from] = node.clock(at: world.now)
        let request = ServiceOperation.peer(
            PeerCall(delivery.route), body: ByteSlice(delivery.body), number: 0, nil)
        try processes.execute(request, for: TicketOwner.peer.ticket(delivery.exchange), on: node)
        try processes.endIterationSoon(node)
    }

    func answer(_ exchange: Int, _ body: [UInt8], from node: SimulatedNode) throws(Violation) {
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
        guard !isLost(node.index, row.from) else { return }
        let flipped = row.route.hasEnvelope ? corrupted(body) : nil
        if let flipped, let read = try? Envelope.answer(row.route, flipped.span),
            read.cluster == oracle.clusterID
        {
            throw Violation("wire: a corrupted response is accepted: \(read.message)")
        }
        world.queue.add(
            .answer(exchange: exchange, body: flipped ?? body, generation: row.generation),
            at: arrival(node.index, row.from, row.channel))
    }

    func check(answer body: [UInt8], to row: PeerExchange, from node: SimulatedNode) throws(Violation) {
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
            try checkers.check(envelope.message, leaving: node)
            try checkers.check(envelope.message, of: node, answering: row)
        }
        world.trace.end()
    }

    func refuse(_ exchange: Int, from node: SimulatedNode) {
        let row = exchanges[exchange]
        exchanges[exchange].isAnswered = true
        if !isLost(node.index, row.from) { reportLoss(of: row) }
    }

    /// Tells the sender that no response will come.
    private func reportLoss(of row: PeerExchange) {
        world.queue.add(
            .lost(from: row.from, generation: row.generation, to: row.to, row.channel),
            at: world.after(world.random.longTailed(world.profile.messageTime)))
    }

    func arrive(
        answerTo exchange: Int, _ body: [UInt8], _ generation: Int, _ event: SimulationEvent
    ) throws(Violation) {
        let row = exchanges[exchange]
        let node = nodes[row.from]
        guard processes.isAwake(node, generation: generation, else: event) else { return }
        processes.updateClock(of: node)
        node.process?.heardAt[row.to] = node.clock(at: world.now)
        if body.isEmpty {
            node.process?.replica.announcementNotUnderstood(by: nodes[row.to].id)
        } else {
            node.process?.service.receivedResponse(from: nodes[row.to].id, route: row.route, body: body.span)
        }
        // A changed bit in the cluster's id makes the message one of another cluster.
        if row.route != .hello, let envelope = try? Envelope.answer(row.route, body.span),
            envelope.cluster == oracle.clusterID,
            node.process?.replica.raft.membership.roster.supersedes(
                envelope.message.incarnation, of: envelope.message.from) == false
        {
            try checkers.checkHeard(envelope.message, by: node)
            try checkers.checkMatch(node, of: nodes[row.to], after: envelope.message)
        }
        try processes.endIterationSoon(node)
    }

    func lost(
        _ node: SimulatedNode, _ generation: Int, _ to: Int, _ channel: PeerChannel, _ event: SimulationEvent
    ) throws(Violation) {
        guard processes.isAwake(node, generation: generation, else: event) else { return }
        processes.updateClock(of: node)
        node.process?.service.lostRequests(to: nodes[to].id, on: channel)
        try processes.endIterationSoon(node)
    }
}

extension PeerCall {
    init(_ route: PeerRoute) {
        self = Self.allCases.first { PeerRoute($0) == route } ?? .propose
    }
}
