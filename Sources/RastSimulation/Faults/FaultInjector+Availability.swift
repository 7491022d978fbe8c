// Availability runs: one lasting fault in an otherwise healthy cluster, and the service required meanwhile.
internal import RaftCore
internal import RastReplica

/// The only fault of an availability run. Every fourth seed is such a run.
enum LastingFault: Int, CaseIterable {
    /// Messages to one node are lost, or all messages from it.
    case inboundCut, outboundCut
    /// One node is isolated for most of the run, and then reconnects.
    case nodeIsolated
    /// Two nodes do not reach each other. All other links work.
    case pairCut
    /// The leader is killed repeatedly.
    case leaderKilled

    static func drawn(for plan: SimulationPlan, from random: inout Random) -> LastingFault? {
        let kind = random.index(allCases.count)
        guard plan.nodes >= 3, plan.seed % 4 == 1, !plan.changesMembers else { return nil }
        return LastingFault(rawValue: kind)
    }
}

/// Measurements during and after a lasting fault.
struct AvailabilityRecord {
    /// Whether the fault is active.
    var isActive = false
    /// Nearly all calls are reads. An isolated node then stays up to date, and could win an election.
    var isReadMostly = false
    /// Nodes that clients call while the fault is active.
    var reachable: [Int] = []
    /// When a read error last kept a node from starting. The first election needs all nodes.
    var refusedStartAt: UInt64 = 0
    /// Elections won while the fault was active.
    var elections = 0
    /// Calls that began while the fault was active.
    var calls: [(number: Int, time: UInt64)] = []
    /// When the leader was killed, and its term.
    var killed: (at: UInt64, term: Term)?
    /// Time from each kill to the next acknowledged write, in milliseconds.
    var failovers: [UInt64] = []
    /// The last term with a leader at the end of the fault.
    var termAtEnd: Int?
}

extension FaultInjector {
    static let electionsMax = 2
    static let servedMinPerCent = 95
    /// After the leader is killed, a write is acknowledged within this time.
    static let failoverMax: UInt64 = 4_000 * millisecond

    var lastingFaultStart: UInt64 { cluster.runEnd / 10 }
    private var lastingFaultEnd: UInt64 { cluster.runEnd / 4 * 3 }

    func anyNode(_ random: inout Random) -> Int {
        availability.reachable.isEmpty
            ? random.index(nodes.count) : availability.reachable[random.index(availability.reachable.count)]
    }

    func stepLastingFault(_ step: Int) throws(Violation) {
        guard let lastingFault else { return }
        guard now < lastingFaultEnd else { return try endLastingFault() }
        guard let leader = workingLeader else {
            guard step > 0 || now < availability.refusedStartAt + 2 * lastingFaultStart else {
                throw Violation("availability: no leader \(now / 1_000_000_000) s after the start")
            }
            return queue.add(.stepLastingFault(step), at: after(50 * millisecond))
        }
        if step == 0 {
            availability.isActive = true
            availability.isReadMostly = random.happens(500_000) && lastingFault != .leaderKilled
        }
        if lastingFault == .leaderKilled {
            try noteFailover()
            availability.killed = (now, leader.process?.replica.raft.term ?? .zero)
            cluster.crash(leader, isPower: false)
            queue.add(.stepLastingFault(step + 1), at: min(after(7_000 * millisecond), lastingFaultEnd))
        } else {
            cutOff(lastingFault, leader)
            queue.add(.stepLastingFault(1), at: lastingFaultEnd)
        }
    }

    private func cutOff(_ lastingFault: LastingFault, _ leader: SimulatedNode) {
        let others = nodes.indices.filter { $0 != leader.index }
        // In half of the runs, the leader.
        let one = random.happens(500_000) ? leader.index : others[random.index(others.count)]
        var affected = [one]
        switch lastingFault {
        case .leaderKilled: affected = []
        case .inboundCut: cutLinks { _, to in to == one }
        case .outboundCut: cutLinks { from, _ in from == one }
        case .nodeIsolated: cutLinks { $0 == one || $1 == one }
        case .pairCut:
            affected.append((one + 1 + random.index(nodes.count - 1)) % nodes.count)
            cutLinks { affected.contains($0) && affected.contains($1) }
        }
        availability.reachable = nodes.indices.filter { !affected.contains($0) }
        for client in workloads.clients where !availability.reachable.contains(client.node) {
            client.node = anyNode(&client.random)
        }
        traceCuts()
    }

    private func endLastingFault() throws(Violation) {
        try noteFailover()
        availability.isActive = false
        availability.reachable = []
        let isHealed = network.cutLinks.contains(true)
        endFaults()
        if isHealed, workingLeader != nil { availability.termAtEnd = table.highestTerm }
    }

    /// Records the first write that a later leader acknowledges after a kill.
    func noteWritten(_ entry: EntryID) {
        guard let killed = availability.killed, entry.term > killed.term,
            now - killed.at < Self.failoverMax
        else { return }
        availability.failovers.append((now - killed.at) / millisecond)
        availability.killed = nil
    }

    private func noteFailover() throws(Violation) {
        guard let killed = availability.killed, now - killed.at >= Self.failoverMax else { return }
        throw Violation(
            "availability: no write in \(Self.failoverMax / 1_000_000) ms after the leader was killed")
    }

    /// Checks the measurements at the end of the run.
    func checkAvailability() throws(Violation) {
        guard let lastingFault else { return }
        guard lastingFault == .leaderKilled || availability.elections <= Self.electionsMax else {
            throw Violation("availability: \(availability.elections) leaders elected during \(lastingFault)")
        }
        let calls = availability.calls.filter {
            availability.isReadMostly || workloads.history.calls[$0.number].action != .read
        }
        let served = calls.filter {
            let outcome = workloads.history.calls[$0.number].outcome
            return outcome != .unknown && outcome != .refused
        }
        // After a kill of the leader, every client may have to wait for the election.
        if lastingFault != .leaderKilled, calls.count >= 100,
            served.count * 100 < calls.count * Self.servedMinPerCent
        {
            throw Violation(
                "availability: \(served.count) of \(calls.count) calls served during \(lastingFault)")
        }
        if let term = availability.termAtEnd, table.highestTerm != term {
            throw Violation("availability: a node that came back after \(lastingFault) changed the leader")
        }
    }
}
