// A simulated cluster: its state, its event loop, and the meaning of each event.
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastWire

/// A simulated cluster: production members with simulated disks, clocks, a network and clients, all in one
/// thread.
///
/// Create one for each run, and call ``run()`` once.
public final class SimulatedCluster {
    public let plan: SimulationPlan
    var now: UInt64 = 0
    var queue = EventQueue()
    var random: Random
    var profile: FaultProfile
    var counts = FaultCounts()
    var readFaults: ReadFaults
    var trace: Trace
    let nodes: [SimulatedNode]
    var table = EntryTable()
    var bug: InjectedBug? { plan.bug }

    // The network.
    /// By sender and then receiver: whether the link is cut.
    var cutLinks: [Bool]
    var partitionCount: UInt64 = 0
    var exchanges: [PeerExchange] = []
    /// By sender, receiver and channel: when the last message arrives.
    var lastArrival: [UInt64]
    /// A violation found where the code could not throw it; the next step throws it.
    var pendingViolation: Violation?

    // The clients.
    var clients: [KeyClient] = []
    var etcdClients: [EtcdClient] = []
    var history = CallHistory()
    var workloadClients: [WorkloadClient] = []
    /// Keys for which the search for an order of their calls was given up. Their revisions still have an
    /// order.
    var undecided = 0
    var workloadAttempts: [WorkloadAttempt] = []
    /// In the order in which clients learned of them.
    var leasesSeen: [UInt64] = []
    /// The highest revision that any client has received.
    var highestReceived = Revision.empty
    /// Watching clients, and the model that their events are compared with.
    var watchers: [SimulatedWatcher] = []
    var model = ReferenceModel()
    /// Store limits of all nodes; nil: each start draws its own.
    var limits: Store.HistoryLimits?
    /// Logical time of calls and returns. Each value is used once.
    var logicalTime: UInt64 = 0

    /// Whether a node was made to start with a different state. Snapshots may have spread that state since.
    var stateWasChanged = false

    /// Whether faults are still injected.
    var hasFaults = true
    var faultsEnd: UInt64
    /// Clients make new calls until this time.
    var runEnd: UInt64
    var hasEnded = false
    /// The only fault of an availability run (see ``LastingFault``); nil in runs with random faults.
    var lastingFault: LastingFault?
    var availability = AvailabilityRecord()
    var clusterID: ClusterID?
    var outlivedLeader: OutlivedLeader?
    var admin = SimulatedOperator()
    /// Whether all nodes know each other. Before that, the first node is a cluster of its own (``grow()``).
    var isGrown: Bool
    let startsWithOneNode: Bool
    var recoveryStart: UInt64 = 0
    var nextEndCheck: UInt64 = 0

    /// Simulated time is in nanoseconds.
    static let millisecond: UInt64 = 1_000_000
    /// The cluster must recover within this time after the last fault.
    static let recoveryMax: UInt64 = 20_000 * millisecond
    /// Mean time between calls. Together, clients make about 18 calls a second, and workload clients about 4
    /// more. A call is skipped if all clients are busy.
    static let callPause: UInt64 = 34 * millisecond

    /// - Parameters:
    ///   - plan: the run's seed, size, duration and faults.
    ///   - isTraced: whether the report has the trace's last lines and hash. A run without a trace is faster.
    ///   - onLine: receives each line of the trace.
    public init(_ plan: SimulationPlan, isTraced: Bool = true, onLine: ((String) -> Void)? = nil) {
        precondition((1...9).contains(plan.nodes), "a cluster has 1 to 9 nodes")
        self.plan = plan
        var random = Random(seed: plan.seed)
        profile = FaultProfile.drawn(from: &random, only: plan.faults)
        readFaults = ReadFaults(seed: plan.seed, isWanted: plan.faults.contains(.readFailed))
        // The last tenth to quarter of the time is without faults.
        faultsEnd = plan.milliseconds * random.draw(750...900) * (Self.millisecond / 1_000)
        runEnd = plan.milliseconds * Self.millisecond
        trace = Trace(isEnabled: isTraced, onLine: onLine)
        var nodes: [SimulatedNode] = []
        for index in 0..<plan.nodes { nodes.append(SimulatedNode(index: index, random: random.fork())) }
        self.nodes = nodes
        startsWithOneNode = plan.nodes >= 3 && plan.seed % 8 == 2 && !plan.changesMembers
        isGrown = !startsWithOneNode
        cutLinks = Array(repeating: false, count: plan.nodes * plan.nodes)
        lastArrival = Array(repeating: 0, count: plan.nodes * plan.nodes * PeerChannel.allCases.count)
        for index in 0..<8 + random.index(9) {
            clients.append(
                KeyClient(index: index, node: random.index(plan.nodes), random: random.fork()))
        }
        for index in 0..<random.index(8) {
            workloadClients.append(
                WorkloadClient(index: index, node: random.index(plan.nodes), random: random.fork()))
        }
        self.random = random
        drawWatchers()
        drawLeaseContenders()
        drawEtcdClients()
        lastingFault = LastingFault.drawn(for: plan, from: &self.random)
        if lastingFault != nil { profile.disable() }
    }

    /// Runs the plan until it ends or a check fails.
    public func run() -> SimulationReport {
        var violation: Violation?
        do throws(Violation) {
            try begin()
            while !hasEnded, let (time, event) = queue.next() {
                now = time
                try handle(event)
                if !hasFaults { try checkEnd() }
            }
            try checkHistory()
            try checkAvailability()
        } catch {
            violation = error
            violation?.time = now
        }
        return SimulationReport(
            plan: plan, violation: violation, traceHash: trace.hash, events: trace.count,
            lastLines: trace.last, faults: counts.counts, milliseconds: now / Self.millisecond,
            committed: table.committed.count, terms: UInt64(max(0, table.highestTerm - 1)),
            calls: history.calls.count, answered: history.answeredCount,
            workloadRequests: workloadClients.reduce(0) { $0 + Int($1.requestNumber) },
            watchedEvents: model.receivedEventCount,
            isQuiet: lastingFault != nil, hasGrown: isGrown && startsWithOneNode,
            searches: violation == nil ? Self.keys.count : 0, undecided: undecided,
            failovers: availability.failovers)
    }

    private func begin() throws(Violation) {
        if mixesVersions { for node in nodes { node.installation.format = .first } }
        if mixesVersions || changesMembers { queue.add(.operatorStep, at: 1_000 * Self.millisecond) }
        if isGrown {
            for node in nodes { queue.add(.restart(node.index), at: random.draw(0...500 * Self.millisecond)) }
        } else {
            startWithOneNode()
        }
        queue.add(.startCalls, at: random.draw(0...Self.millisecond * 800))
        for client in workloadClients {
            queue.add(.workloadStep(client.index), at: random.draw(0...Self.millisecond * 3_000))
        }
        for client in etcdClients { queue.add(.etcdStep(client.index), at: random.draw(0...3_000_000_000)) }
        for watcher in watchers { queue.add(.watcherStep(watcher.index), at: random.draw(0...900_000_000)) }
        if lastingFault == nil {
            queue.add(.nodeFault, at: random.draw(0...profile.faultIntervalMax))
        } else {
            queue.add(.stepLastingFault(0), at: lastingFaultStart)
        }
    }

    func after(_ time: UInt64) -> UInt64 { now + time }

    private func handle(_ event: SimulationEvent) throws(Violation) {
        switch event {
        case .tick(let index): try tick(nodes[index])
        case .endIteration(let index, let generation): try iterationIsDue(nodes[index], generation, event)
        case .request(let delivery): try arrive(delivery, event)
        case .answer(let exchange, let body, let generation):
            try arrive(answerTo: exchange, body, generation, event)
        case .lost(let from, let generation, let to, let channel):
            try lost(nodes[from], generation, to, channel, event)
        case .disk(let index, let generation): try diskOperationEnded(nodes[index], generation, event)
        case .load(let index, let generation, let extents, let after, let peer):
            try load(nodes[index], generation, extents, after, peer, event)
        case .work(let index, let generation): try work(nodes[index], generation, event)
        case .loadChunk(let chunk, let generation): try loadChunk(chunk, generation, event)
        case .open(let index, let generation): try open(nodes[index], generation, event)
        case .scrub(let index, let generation, let read):
            try readForScrub(nodes[index], generation, read, event)
        case .crash(let index, let generation, let isPower):
            if nodes[index].generation == generation { crash(nodes[index], isPower: isPower) }
        case .restart(let index): try restart(nodes[index])
        case .pause(let index): if hasFaults { pause(nodes[index]) }
        case .wake(let index): try wake(nodes[index])
        case .heal(let number): heal(number)
        case .nodeFault: try injectNodeFault()
        case .stepLastingFault(let step): try stepLastingFault(step)
        case .startCalls: beginCalls()
        case .repeatCall(let index): attempt(clients[index])
        case .toNode(let connection, let count): try arrive(connection, bytes: count, event)
        case .toClient(let connection): try deliver(connection, event)
        case .dialed(let connection, let isSilent): try dialed(connection, isSilent: isSilent, event)
        case .clientTimeout(let connection, let request):
            if connection.isWaiting, connection.requestCount == request { try end(connection, .lost) }
        case .etcdStep(let index): step(etcdClients[index])
        case .workloadStep(let index): workloadStep(workloadClients[index])
        case .workloadRequest(let workloadAttempt): try arrive(workloadAttempt: workloadAttempt, event)
        case .workloadResponse(let workloadAttempt, let response):
            try respond(workloadAttempt: workloadAttempt, response)
        case .watcherStep(let index): try take(watchers[index])
        case .outlivedLeader: continueOutlivedLeader()
        case .grow: grow()
        case .operatorStep: try operatorStep()
        }
    }

    /// Events for a paused process wait, as in the kernel's buffers.
    func isAwake(_ node: SimulatedNode, generation: Int, else event: SimulationEvent) -> Bool {
        guard node.generation == generation, node.isUp else { return false }
        guard node.isPaused else { return true }
        node.heldEvents.append(event)
        return false
    }
}
