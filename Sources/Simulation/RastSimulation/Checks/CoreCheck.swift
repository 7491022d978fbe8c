// The last phase of a run: a quorum of sound nodes must serve, whatever the others do (rule 36).
internal import RaftCore
internal import RastKeyValue
internal import RastReplica
internal import RastService

/// Chooses a *core*: a quorum whose nodes and links stay sound. All other nodes fail for good.
///
/// The check requires results: requests succeed, a lease expires, and elections become rare. Only under a
/// leader with a degraded link or slow reads may a node wait for an operator, which ``LimitCheck`` plays.
final class CoreCheck {
    private enum Stage {
        /// The nodes restart with the memory of their machines.
        case settling
        /// The first incident of a ``RecurringFault``, and the healthy period after it.
        case earlierFault, healed
        /// The same as `settling`, after those.
        case recovered
        /// A node of the core may be cut off, so that it needs old entries when the faults begin.
        case lagging(until: UInt64)
        case failing
        case flooded(FloodCheck)
        case over
    }

    private let nodes: [Machine]
    private let world: SimulatedWorld
    private let faults: FaultInjector
    private let workloads: Workloads
    private var stage = Stage.settling { didSet { stageBegan = world.now } }
    private var stageBegan: UInt64
    private var core: [Machine] = []
    private let recurringFault: RecurringFault?
    /// The highest term with a leader, and since when.
    private var term: (number: Int, since: UInt64) = (0, 0)
    private var electionCount = 0
    private lazy var limit = LimitCheck(core: core, faults.network)
    /// By node: when it was last served, or was cut off from a leader that served others.
    private var excusedAt: [UInt64]

    private static let stepTime = 250 * millisecond
    /// A stall shows after 3 s, and another faulty node may win the next election.
    private static let outageMax = 15_000 * millisecond
    /// The time to detect a stall and to hold one election.
    private static let stallMax = 10_000 * millisecond
    /// The run may end after this time with one leader. The lease and all warnings take less.
    private static let calmTime = 12_000 * millisecond
    private static let durationMax = 60_000 * millisecond
    /// A preferred node gets leadership after 4, 8, 16 and 32 s, and loses it each time.
    private static let termsMaxPerFaultyNode = 9

    init(of members: [Machine], _ faults: FaultInjector) {
        (nodes, world, workloads) = (members, faults.world, faults.workloads)
        self.faults = faults
        stageBegan = world.now
        recurringFault = RecurringFault.drawn(among: members, seed: faults.plan.seed)
        excusedAt = faults.nodes.map { _ in 0 }
        workloads.probers = faults.nodes.map { NodeProber(of: $0, faults.network) }
        world.line(nil, "the check of a sound core begins")
        world.drawsAppendWindows = false
        for node in nodes where needsRestart(node) {
            faults.processes.crash(node, isPower: false)
        }
        if world.random.happens(400_000) { drawMemory() }
        world.after(0, step)
    }

    var isOver: Bool { if case .over = stage { true } else { false } }

    private var leader: Machine? {
        nodes.first { $0.process?.leads == true && $0.process?.service.state.term == UInt64(term.number) }
    }

    private func isInCore(_ id: NodeID?) -> Bool { core.contains { $0.id == id } }

    private func step() throws(Violation) {
        world.after(Self.stepTime, step)
        let terms = nodes.compactMap(\.process).filter(\.leads).map { Int($0.service.state.term) }
        if let highest = terms.max(), highest > term.number {
            (term, electionCount) = ((highest, world.now), electionCount + 1)
        }
        switch stage {
        case .settling, .recovered: try settle()
        case .earlierFault: if world.now - stageBegan >= RecurringFault.faultyTime { healEarlierFault() }
        case .healed: if world.now - stageBegan >= RecurringFault.healthyTime { stage = .recovered }
        case .lagging(let until): if world.now >= until { try beginFaults() }
        case .failing:
            try checkMemory()
            try checkService()
        case .flooded(let check): if try check.review() { stage = .over }
        case .over: return
        }
        for node in nodes where world.random.happens(400_000) { workloads.probers[node.index].probe() }
    }

    // Preparation -------------------------------------------------------------------------------------------

    private func needsRestart(_ node: Machine) -> Bool {
        // Such a node refuses the probes, until the operator restarts it with `--tokens`.
        if node.installation.hasTokensFile != faults.plan.hasTokensFile { return true }
        guard let settings = node.process?.replica.settings else { return false }
        return settings.appendsInFlightMax <= SimulatedCluster.drawnAppendsInFlightMax
    }

    private func drawMemory() {
        guard let store = nodes.lazy.compactMap(\.process).first?.replica.store else { return }
        for node in nodes {
            node.memory = NodeMemory(
                for: store, hasSmallStore: world.random.happens(600_000),
                hasSmallPast: world.random.happens(350_000))
            faults.processes.crash(node, isPower: false)
        }
    }

    private func settle() throws(Violation) {
        let unserved = nodes.first { $0.health != .unusable && workloads.probers[$0.index].servedAt == 0 }
        guard unserved == nil, let leader, let members = leader.process?.replica.raft.membership,
            members.rising.isEmpty,
            members.outgoing.isEmpty
        else {
            guard world.now - stageBegan > Self.outageMax else { return }
            throw Violation("core: the cluster does not settle without faults")
        }
        if case .settling = stage, let recurringFault {
            recurringFault.hit(recurringFault.firstVictim, ledBy: leader, faults)
            stage = .earlierFault
            return
        }
        chooseCore(of: members, beside: secondVictim(among: members, beside: leader) ?? leader)
        guard members.isQuorum(where: isInCore) else {
            stage = .over
            return
        }
        let lagging = core[0].index
        let lags = core[0] !== leader && world.random.happens(300_000)
        if lags { faults.cutLinks { $0 == lagging || $1 == lagging } }
        stage = .lagging(until: world.after(lags ? 3_000 * millisecond : 0))
    }

    private func healEarlierFault() {
        world.line(nil, "healed")
        faults.restoreLinks()
        stage = .healed
    }

    /// A recurring fault moves on to a voter that had no part in its first incident.
    private func secondVictim(among members: Membership, beside leader: Machine) -> Machine? {
        guard let first = recurringFault?.firstVictim else { return nil }
        return nodes.first { members.isVoter($0.id) && $0 !== first && $0 !== leader }
    }

    /// A sound node has no corrupted file, and as much memory as a majority. Mostly `victim` stays outside.
    private func chooseCore(of members: Membership, beside victim: Machine) {
        let storeBytes = members.reached(0) { id in nodes.first { $0.id == id }?.memory?.storeBytes ?? 0 }
        // Half of the voters lower no limit of the past.
        let pasts = nodes.filter { members.isVoter($0.id) }.map { $0.memory?.pastBytes ?? 0 }.sorted(by: >)
        let pastBytes = pasts[(pasts.count - 1) / 2]
        var sound = nodes.filter {
            members.isVoter($0.id) && ($0.isHealthy || !$0.isChecked)
                && $0.memory?.storeBytes ?? 0 >= storeBytes && $0.memory?.pastBytes ?? 0 >= pastBytes
        }
        for at in sound.indices { sound.swapAt(at, world.random.index(at + 1)) }
        if world.random.happens(800_000) {
            sound = sound.filter { $0 !== victim } + sound.filter { $0 === victim }
        }
        core = Array(sound.prefix(members.voters.count / 2 + 1))
        world.line(nil, "the core is \(core.map(\.id))")
    }

    private func beginFaults() throws(Violation) {
        guard hasLease else {
            guard world.now - stageBegan < Self.outageMax else {
                throw Violation("core: no lease is granted")
            }
            // The cut node may be needed for a quorum.
            if world.now - stageBegan > 4_000 * millisecond { faults.restoreLinks() }
            if let leader { workloads.probers[leader.index].grantLease() }
            return
        }
        faults.restoreLinks()
        var faulty = nodes.filter { !isInCore($0.id) }
        if let recurringFault, let node = faulty.popLast() {
            node.hasFailedForGood = true
            recurringFault.hit(node, ledBy: leader, faults)
        }
        for node in faulty { faults.failForGood(node) }
        // The clients of keys return for the first elections, and with them the check of linearizability.
        workloads.callsEnd = world.after(6_000 * millisecond)
        (stage, electionCount) = (.failing, 0)
        // A load matters most where a link cannot carry it, so the draw leans that way.
        let isLikely = leader.map(limit.applies) == true
        guard faults.plan.faults.contains(.clientGreedy), world.random.happens(isLikely ? 600_000 : 30_000)
        else { return }
        let shape = WriteShape(valueBytes: 4_096 << world.random.index(5))
        let node = core[world.random.index(core.count)]
        world.line(node, "gets a steady load of \(shape)")
        for _ in 0..<world.random.draw(1...4) { keepWriting(shape, at: node) }
    }

    private func keepWriting(_ shape: WriteShape, at node: Machine) {
        guard case .failing = stage else { return }
        let connection = WriterConnection(from: "greedy", to: node, isMultiplexed: false, faults.network)
        workloads.greedy.write(shape, on: connection, timeout: 5_000, patience: 6_000 * millisecond) {
            [weak self] _ in
            self?.world.after(500 * millisecond) { self?.keepWriting(shape, at: node) }
        }
    }

    private var hasLease: Bool { leader?.process?.replica.store.lease(NodeProber.lease) != nil }

    // Checks ------------------------------------------------------------------------------------------------

    private func checkMemory() throws(Violation) {
        guard nodes[0].memory != nil else { return }
        // A prober makes one request at a time, so filling must leave time for its probes.
        if let leader, world.now - workloads.probers[leader.index].servedAt < 1_000 * millisecond {
            workloads.probers[leader.index].fill()
        }
        for node in nodes {
            guard let process = node.process, node.memory?.isExceeded(by: process.replica.store) == true
            else { continue }
            if isInCore(node.id) { throw Violation("memory: node \(node.id) runs out of memory") }
            faults.processes.crash(node, isPower: false)
        }
    }

    private func checkOutages() throws(Violation) {
        let lastServedAt = workloads.probers.map(\.servedAt).max() ?? 0
        for node in core {
            let servedAt = isCutFromLeader(node) ? lastServedAt : workloads.probers[node.index].servedAt
            excusedAt[node.index] = max(excusedAt[node.index], servedAt, stageBegan)
        }
        let waiting = core.filter { world.now - excusedAt[$0.index] > Self.stepTime * 4 }
        if let leader {
            for node in waiting { limit.noteWarnings(at: node, under: leader) }
            limit.repeatTransfer(of: leader)
        }
        guard let node = waiting.first(where: { world.now - excusedAt[$0.index] > Self.outageMax }) else {
            return
        }
        guard let leader, limit.applies(to: leader) else {
            if limit.hasJustEnded { return }
            throw violation("node \(node.id) serves nothing")
        }
        if limit.hasOnlyWrongMTU(leader), world.now - max(lastServedAt, term.since) > Self.stallMax {
            throw violation("the followers keep a leader that serves nobody")
        }
        if let complaint = limit.replace(leader, for: node) { throw violation(complaint) }
        for node in core { excusedAt[node.index] = world.now }
    }

    private func checkService() throws(Violation) {
        try checkOutages()
        if electionCount > 1 + Self.termsMaxPerFaultyNode * (nodes.count - core.count) {
            throw violation("\(electionCount) leaders are elected")
        }
        let isCalm =
            world.now - max(term.since, stageBegan) >= Self.calmTime
            && core.allSatisfy { world.now - excusedAt[$0.index] < 2_000 * millisecond }
            && leader.map(limit.isReplacing) != true
            && leader?.process?.replica.raft.leadership?.isTransferring != true
        let mayStillMove = nodes.contains {
            $0.flags.leaderPriority > leader?.flags.leaderPriority ?? 0
        }
        guard let leader, isCalm && !mayStillMove && !hasLease || world.now - stageBegan >= Self.durationMax
        else { return }
        if hasLease { throw violation("a lease without keepalives does not end") }
        stage = .over
        guard isCalm, isInCore(leader.id) else { return }
        try checkReports()
        // A full store, or the tiny limit of proposals that some starts draw, refuses the flood outright.
        let hasRoom = core.allSatisfy {
            $0.memory == nil && $0.process?.replica.settings.proposalsMax ?? 0 > 100
        }
        guard faults.plan.faults.contains(.clientGreedy), !mayStillMove, hasRoom,
            world.random.happens(400_000)
        else { return }
        stage = .flooded(FloodCheck(at: core, ledBy: leader, workloads))
    }

    /// With two faulty nodes, each leader may have to leave one node out, and cannot know which is sound.
    private func isCutFromLeader(_ node: Machine) -> Bool {
        guard let leader, nodes.count - core.count > 1 else { return false }
        return faults.network.isBlocking(between: leader, node)
    }

    /// The nodes of the core are ready, and blame none of them for the others' faults.
    private func checkReports() throws(Violation) {
        let blames: [NodeWarning.Code] = [
            .writesStalled, .memberDown, .memberStuck, .behind, .leaderUnreachable, .slowDisk, .diskFull,
        ]
        for node in core {
            guard let process = node.process, process.replica.isReady else {
                throw violation("node \(node.id) is not ready")
            }
            for warning in process.service.warnings
            where isInCore(warning.member) && blames.contains(warning.code) {
                throw violation("node \(node.id) warns: \(warning.fact)")
            }
        }
    }

    private func violation(_ text: String) -> Violation {
        let others = nodes.filter { !isInCore($0.id) }.map { node in
            "node \(node.id)\(node === leader ? " leads, and" : "") \(node.condition)"
        }
        return Violation(
            "core: \(text), while \((others + faults.network.linkFaults).joined(separator: "; "))")
    }
}
