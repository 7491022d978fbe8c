// The parameters of a run.

/// The parameters of one run. Equal plans give equal runs.
public struct SimulationPlan: Hashable, Sendable {
    public var seed: UInt64
    /// The number of members.
    public var nodes: Int
    /// The duration in simulated milliseconds. Most of it has faults; the end has none.
    public var milliseconds: UInt64 = 60_000
    /// The kinds of faults to inject.
    public var faults = FaultSet.all
    /// Whether the members are changed whatever the seed. Otherwise they are in every eighth run.
    public var changesMembers = false
    /// A deliberate bug in the simulator, to test its checks.
    public var bug: InjectedBug?

    public init(seed: UInt64, nodes: Int, bug: InjectedBug? = nil) {
        self.seed = seed
        self.nodes = nodes
        self.bug = bug
    }

    /// The plan of a seed in a series: mostly three or five nodes, sometimes four or one.
    ///
    /// A seed's lowest bits decide other properties of the run. With 19 sizes, every size meets every
    /// combination.
    public static func mixed(seed: UInt64) -> SimulationPlan {
        let counts = [3, 5, 3, 4, 5, 3, 3, 5, 4, 3, 5, 3, 1, 3, 5, 4, 3, 5, 3]
        return SimulationPlan(seed: seed, nodes: counts[Int(seed % UInt64(counts.count))])
    }

    /// The plan of a seed in a series that changes the members of one to seven nodes.
    public static func changingMembers(seed: UInt64) -> SimulationPlan {
        var plan = SimulationPlan(seed: seed, nodes: 1 + Int(seed % 7))
        plan.changesMembers = true
        return plan
    }

    /// The command that repeats this run.
    public var command: String {
        var words = ["rast simulate --seed \(seed) --nodes \(nodes)"]
        if milliseconds != 60_000 { words.append("--minutes \(Double(milliseconds) / 60_000)") }
        if changesMembers { words.append("--members") }
        if faults != .all {
            words += Fault.injected.filter { faults.contains($0) }.map { "--fault \($0)" }
            if faults == .none { words.append("--fault none") }
        }
        if let bug { words.append("--sabotage \(bug.rawValue)") }
        return words.joined(separator: " ")
    }
}
