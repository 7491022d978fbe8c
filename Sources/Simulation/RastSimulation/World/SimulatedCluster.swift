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
    private(set) var nodes: [Machine] = []
    let world: SimulatedWorld
    let oracle = Oracle()
    let availability: Availability
    private(set) lazy var checkers = Checkers(plan, nodes, world, oracle, availability, self)
    private(set) lazy var network = SimulatedNetwork(plan, nodes, world, oracle, availability, self, checkers)
    private(set) lazy var workloads = Workloads(plan, nodes, world, oracle, availability, network)
    private(set) lazy var faults = FaultInjector(
        plan, nodes, world, oracle, availability, self, network, workloads)
    private(set) lazy var endChecks = EndChecks(nodes, world, oracle, self, checkers, workloads, faults)

    /// Whether all nodes know each other. Before that, the first node is a cluster of its own (``grow()``).
    var isGrown: Bool

    init(_ plan: SimulationPlan, trace: Trace) {
        self.plan = plan
        world = SimulatedWorld(plan, trace: trace)
        availability = Availability(nodeCount: plan.nodes)
        isGrown = !plan.startsWithOneNode
        // Scenarios need three members and a spare machine.
        nodes = (0..<(plan.isOperated ? max(3, plan.nodes) + 1 : plan.nodes)).map { Machine(index: $0, self) }
        network.clients = workloads
        workloads.drawClients()
        availability.lastingFault = LastingFault.drawn(for: plan, from: &world.random)
        if availability.lastingFault != nil { world.profile.disable() }
    }

    /// Runs the plan until it ends or a check fails.
    func run() -> SimulationReport {
        let scenarios = plan.isOperated ? Operator(self) : nil
        if let scenarios {
            scenarios.begin()
            run { scenarios.isOver }
        } else {
            beginRandomPhase()
            run {
                if !world.hasFaults { world.attempt { try endChecks.checkEnd() } }
                return endChecks.hasEnded
            }
            world.attempt { try faults.checkAvailability() }
        }
        if plan.checksCore, world.violation == nil {
            let check = CoreCheck(of: scenarios?.members ?? nodes, faults)
            run { check.isOver }
        }
        if world.violation?.kind == .liveness { scenarios?.checker.checkWritesIfCurrent() }
        if world.violation?.kind != .safety {
            do { try endChecks.checkHistory() } catch { world.fail(error.text) }
        }
        let isExcused = world.violation != nil && scenarios?.isBeyondLimit == true
        if isExcused { world.counts.count(.limitReached) }
        scenarios?.cancel()
        releaseCycles()
        return report(isExcused ? nil : world.violation)
    }

    private func run(until isOver: () -> Bool) {
        var eventsAtOnce = 0
        while world.violation == nil, !isOver(), let (time, event) = world.queue.next() {
            // Disks may take no time, so a node that spins would keep the run from ending.
            eventsAtOnce = time == world.now ? eventsAtOnce + 1 : 0
            if eventsAtOnce > 100_000 { world.fail("progress: events cause each other, and no time passes") }
            world.now = time
            world.attempt { try handle(event) }
        }
    }

    private func releaseCycles() {
        world.queue = EventQueue()
        for node in nodes + network.clones {
            (node.process, node.connections, node.onEvent) = (nil, [], { _ in })
        }
    }

    private func report(_ violation: Violation?) -> SimulationReport {
        SimulationReport(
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

    private func beginRandomPhase() {
        if availability.lastingFault == nil { faults.drawFlags(of: nodes) }
        if plan.mixesVersions { for node in nodes { node.installation.format = .oldestServed } }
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
        SweepingClient.draw(on: network)
        scheduleCopies()
        for watcher in workloads.watchers {
            world.queue.add(.watcherStep(watcher.index), at: world.random.draw(0...900_000_000))
        }
        if availability.lastingFault == nil {
            if plan.faults.contains(.proxyFailed) { network.proxyErrors = 30_000 }
            world.queue.add(.nodeFault, at: world.random.draw(0...world.profile.faultIntervalMax))
        } else {
            world.queue.add(.stepLastingFault(0), at: faults.lastingFaultStart)
        }
    }

    private func handle(_ event: SimulationEvent) throws {
        switch event {
        case .tick(let node): tick(node)
        case .action(let action): try action()
        case .crash(let index, let generation, let isPower):
            if nodes[index].generation == generation { crash(nodes[index], isPower: isPower) }
        case .restart(let index): try restart(nodes[index])
        case .pause(let index): if world.hasFaults { faults.pause(nodes[index]) }
        case .wake(let index): wake(nodes[index])
        case .heal(let number): faults.heal(number)
        case .nodeFault: try faults.injectNodeFault()
        case .stepLastingFault(let step): try faults.stepLastingFault(step)
        case .startCalls: workloads.beginCalls()
        case .repeatCall(let index): workloads.attempt(workloads.clients[index])
        case .transmitted(let connection, let end, let count):
            try network.deliver(count, from: end, connection)
        case .etcdStep(let index): workloads.step(workloads.etcdClients[index])
        case .tokenStep(let index): workloads.step(workloads.tokenClients[index])
        case .workloadStep(let index): workloads.workloadStep(workloads.workloadClients[index])
        case .watcherStep(let index): try workloads.take(workloads.watchers[index])
        case .outlivedLeader: faults.continueOutlivedLeader()
        case .grow: grow()
        case .operatorStep: faults.operatorStep()
        }
    }

    private func handle(_ event: ProcessEvent, _ node: Machine) throws(Violation) {
        switch event {
        case .disk: try diskOperationEnded(node)
        case .load(let extents, let after, let peer): try load(extents, after: after, for: peer, node)
        case .work: try work(node)
        case .loadChunk(let id, let offset, let count, let peer):
            let bytes = try? node.disk.read(.snapshot(id), offset: offset, count: count)
            complete(.snapshotChunk(bytes, of: id, offset: offset, for: peer), node)
        case .open(let keepsRecords):
            let file = node.disk.incomingSnapshot(keepsRecords: keepsRecords)
            complete(.opened(file, hasRecords: keepsRecords, reason: "a fault"), node)
        case .scrub(let read): complete(.scrubbed(read.carryOut(on: node.disk)), node)
        case .leaderEnded:
            world.line(node, "concludes that its leader has ended")
            node.process?.replica.leaderEnded()
        }
    }

    /// Passes the result of a task to the service.
    func complete(_ result: BackgroundResult, _ node: Machine) { node.process?.service.take(result) }

    func schedule(_ event: ProcessEvent, on node: Machine, after time: UInt64) {
        deliver(ProcessInput { [self] _ in try handle(event, node) }, to: node, after: time)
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
