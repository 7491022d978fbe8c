// The faults of a leader that need an operator (rule 36), and the check of their warnings and their cure.
internal import RaftCore
internal import RastReplica
internal import RastService

/// A leader with a degraded link or slow reads still commits, or seems to, so no election replaces it.
///
/// ``CoreCheck`` lets a node wait for an operator under such a leader, and under no other. This type is that
/// operator. It acts only on a warning, and asks for one transfer.
struct LimitCheck {
    private let core: [Machine]
    private let network: SimulatedNetwork
    /// The last term in which a warning has explained an outage, and in which the operator has acted.
    private var blamedTerm: UInt64 = 0
    private var replacedTerm: UInt64 = 0
    /// The last time at which a warning has explained an outage under a leader that needs the operator.
    private var explainedAt: UInt64?

    /// The time for an election, and for the next probe of each node.
    private static let recoveryMax = 5_000 * millisecond

    init(core: [Machine], _ network: SimulatedNetwork) {
        self.core = core
        self.network = network
    }

    func applies(to leader: Machine) -> Bool {
        leader.condition.readTime > 0 || links(of: leader).contains(where: \.isDegraded)
    }

    /// Whether the only reason for an operator is that the leader's large packets are dropped. Its followers
    /// then receive nothing but heartbeats, so they must replace it themselves if it stops committing.
    func hasOnlyWrongMTU(_ leader: Machine) -> Bool {
        leader.condition.readTime == 0
            && core.allSatisfy { node in
                var outgoing = network.link(leader, node)
                outgoing.packetBytesMax = .max
                return !outgoing.isDegraded && !network.link(node, leader).isDegraded
            }
    }

    /// Looks for a warning about replication or links, at the leader or at a node that is not served.
    ///
    /// Checking which member the warning blames would need a second implementation of the diagnosis. Directed
    /// tests, such as `StuckMemberTests`, cover the common cases instead.
    mutating func noteWarnings(at node: Machine, under leader: Machine) {
        let codes: [NodeWarning.Code] = [.memberStuck, .behind, .linkDown, .leaderUnreachable]
        let warnings = [node, leader].flatMap { $0.process?.service.warnings ?? [] }
        guard warnings.contains(where: { codes.contains($0.code) }) else { return }
        blamedTerm = leader.term
        if applies(to: leader) { explainedAt = network.world.now }
    }

    /// Such a leader may fail just before the operator would act. Its successor then needs an election too.
    var hasJustEnded: Bool { explainedAt.map { network.world.now - $0 < Self.recoveryMax } ?? false }

    /// Returns a complaint if the outage of `node` has no warning, or has outlasted a transfer.
    mutating func replace(_ leader: Machine, for node: Machine) -> String? {
        guard blamedTerm == leader.term else { return "no warning explains the outage of node \(node.id)" }
        guard !isReplacing(leader) else { return "leader \(leader.id) stays after a transfer" }
        replacedTerm = leader.term
        askForTransfer(leader)
        return nil
    }

    /// Whether the operator has asked this leader for a transfer. The outage is then excused, but not over.
    func isReplacing(_ leader: Machine) -> Bool { replacedTerm == leader.term }

    /// A link that loses packets may lose the transfer too, so the operator repeats the command there.
    func repeatTransfer(of leader: Machine) {
        guard isReplacing(leader), links(of: leader).contains(where: { $0.loss > 0 }) else { return }
        askForTransfer(leader)
    }

    private func askForTransfer(_ leader: Machine) {
        let successor = core.max { $0.lastIndex < $1.lastIndex }
        network.world.line(leader, "is asked to transfer leadership")
        leader.iterate { $0.replica.transferLeadership(to: successor?.id) }
    }

    private func links(of leader: Machine) -> [LinkCondition] {
        guard leader.hasFailedForGood else { return [] }
        return core.flatMap { [network.link(leader, $0), network.link($0, leader)] }
    }
}

extension Machine {
    fileprivate var term: UInt64 { process?.service.state.term ?? 0 }
    fileprivate var lastIndex: LogIndex { process?.replica.raft.durable ?? .zero }
}
