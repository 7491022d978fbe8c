// A client that asks for little must be served promptly, while another one fills the links.
internal import RaftCore
internal import RastLocalNode
internal import RastService

/// Slows the links of a serving cluster, and lets a greedy client keep 3 s of their bandwidth waiting.
final class FloodCheck {
    private let core: [Machine]
    private let network: SimulatedNetwork
    private let world: SimulatedWorld
    private let beganAt: UInt64
    private let term: UInt64?
    private let greedy: GreedyClient
    /// Its served writes at the end of the learning time.
    private var servedBefore = 0

    private static let bytesPerSecond: UInt64 = 512 << 10
    private static let writerCount = 96
    /// The nodes learn the speed of the links from their first writes.
    private static let learningTime = 2_500 * millisecond
    private static let duration = 6_000 * millisecond
    private static let latencyMax = 1_500 * millisecond

    init(at core: [Machine], _ workloads: Workloads) {
        (self.core, network, world, greedy) = (core, workloads.network, workloads.world, workloads.greedy)
        (beganAt, term) = (world.now, core[0].process?.service.state.term)
        network.bytesPerSecond = Self.bytesPerSecond
        let target = core[world.random.index(core.count)]
        world.counts.count(.clientGreedy)
        world.line(target, "is flooded")
        for _ in 0..<Self.writerCount { flood(target) }
        world.after(Self.learningTime) { [self] in
            servedBefore = greedy.servedCount
            writeModestly()
        }
    }

    /// Returns whether the flood is over. The greedy client must have been served too.
    func review() throws(Violation) -> Bool {
        guard core[0].process?.service.state.term == term else {
            throw Violation("flood: it unseats the leader")
        }
        guard world.now - beganAt >= Self.duration else { return false }
        guard greedy.servedCount > servedBefore else {
            throw Violation("flood: the greedy client gets no turn")
        }
        return true
    }

    private func flood(_ node: Machine) {
        greedy.write(at: node) { [self] in world.after(50 * millisecond) { self.flood(node) } }
    }

    private func writeModestly() {
        world.after(100 * millisecond, writeModestly)
        let (node, sentAt) = (core[world.random.index(core.count)], world.now)
        var status: Int?
        network.call("PUT /kv/~probe?redirect=no", body: [0x31], to: node) { status = $0?.status }
        world.after(Self.latencyMax) {
            if status == 200 { return }
            let result = status.map { "gets \($0)" } ?? "still waits"
            throw Violation(
                "flood: a small write at node \(node.id) since \(sentAt / millisecond) ms \(result)")
        }
    }
}
