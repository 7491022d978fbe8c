// A simulated cluster: its state, its event loop, and the meaning of each event.
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastWire

/// A simulated cluster: production members with simulated disks, clocks, a network and clients, all in one
/// thread.
///
/// Create one for each run, and call ``run()`` once.
final class SimulatedCluster: NodeProcesses {
    let plan: SimulationPlan
    let nodes: [SimulatedNode]
    let world: SimulatedWorld
    let oracle = Oracle()
    let availability: Availability
    private(set) lazy var checkers = Checkers(plan, nodes, world, oracle, availability, self)
    private(set) lazy var network = SimulatedNetwork(plan, nodes, world, oracle, availability, self, checkers)
    private(set) lazy var workloads = Workloads(plan, nodes, world, oracle, availability, network)
    private(set) lazy var faults = FaultInjector(
        plan, nodes, world, oracle, availability, self, network, workloads)
    private(set) lazy var endChecks = EndChecks(nodes, world, oracle, self, checkers, workloads, faults)

    private var coreCheck: CoreCheck?
    /// Whether all nodes know each other. Before that, the first node is a cluster of its own (``grow()``).
    var isGrown: Bool

    init(_ plan: SimulationPlan, trace: Trace) {
        self.plan = plan
        world = SimulatedWorld(plan, trace: trace)
        nodes = (0..<plan.nodes).map { [world] in SimulatedNode(index: $0, random: world.random.fork()) }
        availability = Availability(nodeCount: plan.nodes)
        isGrown = !plan.startsWithOneNode
        network.clients = workloads
        workloads.drawClients()
        availability.lastingFault = LastingFault.drawn(for: plan, from: &world.random)
        if availability.lastingFault != nil { world.profile.disable() }
        if plan.faults.contains(.prioritiesDiffer), availability.lastingFault == nil,
            world.random.happens(400_000)
        {
            world.counts.count(.prioritiesDiffer)
            for node in nodes { node.installation.leaderPriority = world.random.index(3) }
        }
    }

    /// Runs the plan until it ends or a check fails.
    func run() -> SimulationReport {
        var violation: Violation?
        do throws(Violation) {
            try begin()
            while !endChecks.hasEnded, let (time, event) = world.queue.next() {
                world.now = time
                try handle(event)
                if !world.hasFaults { try endChecks.checkEnd() }
            }
            try faults.checkAvailability()
            if plan.checksCore { coreCheck = CoreCheck(faults) }
            while coreCheck?.isOver == false, let (time, event) = world.queue.next() {
                world.now = time
                try handle(event)
            }
            try endChecks.checkHistory()
        } catch {
            violation = error
            violation?.time = world.now
        }
        return SimulationReport(
            plan: plan, violation: violation, traceHash: world.trace.hash, events: world.trace.count,
            lastLines: world.trace.last, faults: world.counts.counts, milliseconds: world.now / millisecond,
            committed: oracle.table.committed.count, terms: UInt64(max(0, oracle.table.highestTerm - 1)),
            calls: workloads.history.calls.count, answered: workloads.history.answeredCount,
            workloadRequests: workloads.workloadClients.reduce(0) { $0 + Int($1.requestNumber) },
            watchedEvents: oracle.model.receivedEventCount,
            isQuiet: availability.lastingFault != nil, hasGrown: isGrown && plan.startsWithOneNode,
            searches: violation == nil ? Workloads.keys.count : 0, undecided: endChecks.undecided,
            failovers: availability.failovers)
    }

    private func begin() throws(Violation) {
        if plan.mixesVersions { for node in nodes { node.installation.format = .first } }
        if plan.mixesVersions || plan.hasMemberChanges {
            world.queue.add(.operatorStep, at: 1_000 * millisecond)
        }
        if isGrown {
            for node in nodes {
                world.queue.add(.restart(node.index), at: world.random.draw(0...500 * millisecond))
            }
        } else {
            startWithOneNode()
        }
        world.queue.add(.startCalls, at: world.random.draw(0...millisecond * 800))
        for client in workloads.workloadClients {
            world.queue.add(.workloadStep(client.index), at: world.random.draw(0...millisecond * 3_000))
        }
        for client in workloads.etcdClients {
            world.queue.add(.etcdStep(client.index), at: world.random.draw(0...3_000_000_000))
        }
        for client in workloads.tokenClients {
            world.queue.add(.tokenStep(client.index), at: world.random.draw(0...9_000_000_000))
        }
        for watcher in workloads.watchers {
            world.queue.add(.watcherStep(watcher.index), at: world.random.draw(0...900_000_000))
        }
        if availability.lastingFault == nil {
            world.queue.add(.nodeFault, at: world.random.draw(0...world.profile.faultIntervalMax))
        } else {
            world.queue.add(.stepLastingFault(0), at: faults.lastingFaultStart)
        }
    }

    private func handle(_ event: SimulationEvent) throws(Violation) {
        switch event {
        case .tick(let index): try tick(nodes[index])
        case .process(let index, let generation, let own):
            if isAwake(nodes[index], generation: generation, else: event) { try handle(own, nodes[index]) }
        case .request(let delivery): try network.arrive(delivery, event)
        case .answer(let exchange, let body, let generation):
            try network.arrive(answerTo: exchange, body, generation, event)
        case .lost(let from, let generation, let to, let channel):
            try network.lost(nodes[from], generation, to, channel, event)
        case .crash(let index, let generation, let isPower):
            if nodes[index].generation == generation { crash(nodes[index], isPower: isPower) }
        case .restart(let index): try restart(nodes[index])
        case .pause(let index): if world.hasFaults { faults.pause(nodes[index]) }
        case .wake(let index): try faults.wake(nodes[index])
        case .heal(let number): faults.heal(number)
        case .nodeFault: try faults.injectNodeFault()
        case .stepLastingFault(let step): try faults.stepLastingFault(step)
        case .startCalls: workloads.beginCalls()
        case .repeatCall(let index): workloads.attempt(workloads.clients[index])
        case .toNode(let connection, let count): try network.arrive(connection, bytes: count, event)
        case .toClient(let connection): try network.deliver(connection, event)
        case .dialed(let connection, let isSilent): try network.dialed(connection, isSilent: isSilent, event)
        case .clientTimeout(let connection, let request):
            if connection.isWaiting, connection.requestCount == request { try network.end(connection, .lost) }
        case .etcdStep(let index): workloads.step(workloads.etcdClients[index])
        case .tokenStep(let index): workloads.step(workloads.tokenClients[index])
        case .workloadStep(let index): workloads.workloadStep(workloads.workloadClients[index])
        case .watcherStep(let index): try workloads.take(workloads.watchers[index])
        case .outlivedLeader: faults.continueOutlivedLeader()
        case .grow: grow()
        case .operatorStep: try faults.operatorStep()
        case .coreStep: try coreCheck?.step()
        case .repeatFault(let index, let fault): faults.repeatFault(fault, of: nodes[index])
        }
    }

    private func handle(_ event: ProcessEvent, _ node: SimulatedNode) throws(Violation) {
        switch event {
        case .endIteration: if node.isIterationDue { try endIteration(node) }
        case .disk: try diskOperationEnded(node)
        case .load(let extents, let after, let peer): try load(extents, after: after, for: peer, node)
        case .work: try work(node)
        case .loadChunk(let id, let offset, let count, let peer):
            let bytes = try? node.disk.read(.snapshot(id), offset: offset, count: count)
            try complete(.snapshotChunk(bytes, of: id, offset: offset, for: peer), node)
        case .open: try complete(.opened(node.disk.incomingSnapshot, reason: "a fault"), node)
        case .scrub(let read): try complete(.scrubbed(read.carryOut(on: node.disk)), node)
        case .leaderEnded:
            updateClock(of: node)
            world.line(node, "concludes that its leader has ended")
            node.process?.replica.leaderEnded()
            try endIterationSoon(node)
        }
    }

    /// Passes the result of a task to the service.
    func complete(_ result: BackgroundResult, _ node: SimulatedNode) throws(Violation) {
        updateClock(of: node)
        node.process?.service.take(result)
        try endIterationSoon(node)
    }

    func schedule(_ event: ProcessEvent, on node: SimulatedNode, after time: UInt64) {
        world.queue.add(.process(node.index, generation: node.generation, event), at: world.after(time))
    }

    /// Events for a paused process wait, as in the kernel's buffers.
    func isAwake(_ node: SimulatedNode, generation: Int, else event: SimulationEvent) -> Bool {
        guard node.generation == generation, node.isUp else { return false }
        guard node.isPaused else { return true }
        node.heldEvents.append(event)
        return false
    }

    /// In every eighth seed with three nodes or more, the first node starts a cluster of its own. The others
    /// have no data.
    func startWithOneNode() {
        for node in nodes.dropFirst() { node.health = .lostData }
        world.queue.add(.restart(0), at: world.random.draw(0...500 * millisecond))
        world.queue.add(.grow, at: world.random.draw(1_000 * millisecond...3_000 * millisecond))
    }

    /// Restarts the first node with all nodes in its configuration, and starts the others. The leader admits
    /// them.
    ///
    /// In half of the runs, they first receive a snapshot whose configuration has only the first node.
    func grow() {
        // The writes of a short run may not suffice for a snapshot.
        let awaitsSnapshot = plan.seed % 16 != 2 && world.now < world.runEnd
        let isReady = awaitsSnapshot ? nodes[0].durable.snapshot != nil : nodes[0].durable.log.count > 1
        guard nodes[0].isUp, isReady else {
            return world.queue.add(.grow, at: world.after(100 * millisecond))
        }
        isGrown = true
        world.line(nil, "the other nodes are configured")
        crash(nodes[0], isPower: false)
        for node in nodes.dropFirst() {
            world.queue.add(.restart(node.index), at: world.after(world.random.draw(0...3_000 * millisecond)))
        }
    }
}
