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

    init(core: [Machine], _ network: SimulatedNetwork) {
        self.core = core
        self.network = network
    }

    func applies(to leader: Machine) -> Bool {
        leader.condition.readTime > 0 || links(of: leader).contains(where: \.isDegraded)
            || leader.hasFailedForGood && core.contains { sendsBadly(leader, to: $0) }
    }

    /// An append of old entries carries one batch, which may be one entry. So with the few appends in flight
    /// that some starts draw, a far link is too narrow even for the probes. No flag can set so few.
    private func sendsBadly(_ leader: Machine, to node: Machine) -> Bool {
        let link = network.link(leader, node)
        if link.isDegraded { return true }
        guard let settings = leader.process?.replica.settings else { return false }
        let roundTrip = link.delay + network.link(node, leader).delay
        return roundTrip > UInt64(settings.appendsInFlightMax) * 50 * millisecond
    }

    /// Looks for a warning that fits the leader's fault, while `node` is not served.
    ///
    /// It may blame that node only if the fault is on its way, and another core node is served, or waits for
    /// another reason: it cannot call the leader. `leader_unreachable` blames the link to the leader.
    mutating func noteWarnings(about node: Machine, among waiting: [Machine], under leader: Machine) {
        let servesOthers = core.contains { other in
            !waiting.contains { $0 === other } || other !== node && network.isFirewalled(other, leader)
        }
        let inbound = network.link(node, leader)
        let isNodeAffected = sendsBadly(leader, to: node) || leader.condition.readTime > 0
        let warnings = [node, leader].flatMap { $0.process?.service.warnings ?? [] }
        let isExplained = warnings.contains { warning in
            switch (warning.code, warning.member) {
            case (.memberStuck, leader.id): core.contains { sendsBadly(leader, to: $0) }
            case (.linkDown, leader.id), (.leaderUnreachable, node.id): inbound.isDegraded
            case (.linkDown, node.id): network.link(leader, node).isDegraded && servesOthers
            case (.memberStuck, node.id), (.behind, node.id): isNodeAffected && servesOthers
            default: false
            }
        }
        if isExplained { blamedTerm = leader.term }
    }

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
