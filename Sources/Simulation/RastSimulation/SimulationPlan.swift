// The parameters of a run.
internal import RaftCore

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
    /// Whether an operator makes mistakes whatever the seed. Otherwise one does in every fifth run.
    public var hasOperator = false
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

    /// Whether the run begins with an operator's scenarios, in place of random faults.
    public var isOperated: Bool {
        hasOperator || seed % 5 == 4 && nodes >= 3 && !changesMembers && faults == .all && bug == nil
    }

    /// Runs the plan until it ends or a check fails.
    ///
    /// - Parameters:
    ///   - isTraced: whether the report has the trace's last lines and hash. A run without a trace is faster.
    ///   - onLine: receives each line of the trace.
    /// - Returns: the figures of the run, and the check that failed.
    public func run(isTraced: Bool = true, onLine: ((String) -> Void)? = nil) -> SimulationReport {
        precondition((1...9).contains(nodes), "a cluster has 1 to 9 nodes")
        return SimulatedCluster(self, trace: Trace(isEnabled: isTraced, onLine: onLine)).run()
    }

    /// The command that repeats this run.
    public var command: String {
        var words = ["rast simulate --seed \(seed) --nodes \(nodes)"]
        if milliseconds != 60_000 { words.append("--minutes \(Double(milliseconds) / 60_000)") }
        if hasOperator { words.append("--operator") }
        if changesMembers { words.append("--members") }
        if faults != .all {
            words += Fault.injected.filter { faults.contains($0) }.map { "--fault \($0)" }
            if faults == .none { words.append("--fault none") }
        }
        if let bug { words.append("--sabotage \(bug.rawValue)") }
        return words.joined(separator: " ")
    }
}

/// The kinds of runs that a seed selects.
extension SimulationPlan {
    var hasMemberChanges: Bool {
        !isOperated && faults.contains(.membersChanged) && (changesMembers || seed % 8 == 3)
    }

    var hasFixedMembers: Bool { !isOperated && !hasMemberChanges && !startsWithOneNode }
    /// The check takes up to a minute, so the shortest runs end without it.
    var checksCore: Bool {
        faults.contains(.minorityFailed) && nodes >= 3 && milliseconds >= 6_000 && bug == nil
    }
    /// The old format in which the cluster begins, so that it has to open under faults.
    var foundingFormat: FormatVersion? {
        guard !isOperated, seed % 7 == 2 else { return nil }
        return FormatVersion(1 + seed / 7 % (FormatVersion.oldestServed.rawValue - 1))
    }
    /// Whether all nodes begin with the previous release.
    var mixesVersions: Bool {
        !isOperated && faults.contains(.versionChanged) && (seed % 8 == 4 || seed % 32 == 3)
    }
    /// Whether the first node keeps the previous release until the faults end. Otherwise that release's
    /// format lasts for seconds, which is too short to fill the budget of versions.
    var upgradesLate: Bool { mixesVersions && seed % 16 == 12 }
    /// Whether the first node is a cluster of its own before the others are configured.
    var startsWithOneNode: Bool { !isOperated && nodes >= 3 && seed % 8 == 2 && !changesMembers }
    /// In these runs, nodes have `--tokens`. In further ones, the cluster gets its first token while it runs.
    var hasTokensFile: Bool { !isOperated && seed % 5 == 1 }
    var sendsTokens: Bool { hasTokensFile || !isOperated && seed % 10 == 2 }
}
