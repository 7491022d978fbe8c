// Runs the loop of `rast apply` on the model, and checks the guarantees after every step.
import RastApplyPlan
import TestSupport

struct BrokenGuarantee: Error, CustomStringConvertible {
    let description: String
}

struct Rehearsal {
    enum Outcome: Equatable {
        case matches, incomplete, failed, interrupted
        case refused(ApplyRefusal.Reason)
    }

    var world = ModelWorld()
    var directory = ModelDirectory()
    var package: Int? = 1
    var faults = Fault.allCases
    var random: SplitMix64
    var transcript: [String]
    private var nameCount = 0

    /// A new directory, and its empty machines.
    init(seed: UInt64, voters: Int? = nil) {
        random = SplitMix64(seed: seed)
        transcript = ["seed \(seed)"]
        world.rejectsConnections = !seed.isMultiple(of: 2)
        for _ in 0..<(voters ?? [1, 2, 3, 3, 3, 5][random.below(6)]) { addHost() }
    }

    mutating func newName(_ prefix: String = "kv") -> String {
        nameCount += 1
        return "\(prefix)\(nameCount)"
    }

    mutating func addHost(isVoter: Bool = true) {
        let name = newName()
        world.machines.append(ModelMachine(names: [name]))
        directory.add(name, isVoter: isVoter)
    }

    func check(_ condition: Bool, _ guarantee: String) throws {
        if condition { return }
        throw BrokenGuarantee(description: (["broken: \(guarantee)"] + transcript).joined(separator: "\n"))
    }

    func plan() throws(ApplyRefusal) -> ApplyPlan {
        try ApplyPlan(directory.desired, world.observe(directory, package: package))
    }

    /// Stops during or after step number `limit`. With `hasFaults`, machines also fail between steps.
    @discardableResult
    mutating func apply(limit: Int = 500, hasFaults: Bool = false) throws -> Outcome {
        directory.addRevision()
        transcript.append("apply \(directory.desired.nodes)")
        var progress = RunGuard()
        var skipped: [String] = []
        do {
            for number in 1...limit {
                if hasFaults, random.happens(1, in: 15) { injectFault() }
                var observed = world.observe(directory, package: package)
                for host in skipped {
                    observed.hosts[host] = nil
                    observed.failures[host] = .failed("The reload failed.")
                }
                try progress.review(observed)
                observed.probes = world.perform(NetworkCheck(directory.desired, observed).preflight)
                if observed.availability == .serving, !directory.desired.isReplaced(by: observed) {
                    directory.desired.hasRun = true
                }
                let plan = try ApplyPlan(directory.desired, observed)
                if let id = observed.clusterID { directory.desired.clusterID = id }
                guard let step = plan.steps.first else { return try finish(plan) }
                try progress.begin(step, in: observed)
                let isCutShort = number == limit && random.happens(1, in: 2)
                if try execute(step, isCutShort: isCutShort) { continue }
                guard let host = step.hostToSkipOnFailure else { return .failed }
                skipped.append(host)
            }
        } catch let refusal as ApplyRefusal {
            transcript.append("  refused: \(refusal)")
            return .refused(refusal.reason)
        }
        return .interrupted
    }

    mutating func converge() throws {
        let outcome = try apply()
        try check(outcome == .matches, "1, one run converges, but its outcome is \(outcome)")
        try check(try plan().steps.isEmpty, "1, a matching cluster needs no step")
    }

    mutating func expectRefusal(_ reason: ApplyRefusal.Reason, _ guarantee: String) throws {
        let before = world
        let outcome = try apply()
        try check(outcome == .refused(reason), "\(guarantee), but the outcome is \(outcome)")
        try check(world == before, "\(guarantee), before anything changes")
    }

    private mutating func execute(_ step: ApplyStep, isCutShort: Bool) throws -> Bool {
        transcript.append("  \(step)\(isCutShort ? " (cut short)" : "")")
        let before = world
        if case .update(let node, _) = step, !directory.desired.hasRun {
            directory.desired.startedNodes.append(node.id)
        }
        let succeeds = world.execute(step, directory, isCutShort: isCutShort)
        var mayPause = false
        if case .update(_, let update) = step { mayPause = update.causesOutage && before.voters.count < 3 }
        try check(world.hasQuorum || !before.hasQuorum || mayPause, "3, the quorum survives")
        try check(world.acceptsWrites || !before.acceptsWrites || mayPause, "3, writes continue")
        if case .update(let node, let update) = step, update.activation != .reload {
            try check(!before.readyFullNodes.contains(node.id), "3, a node that cannot start keeps running")
        }
        if case .removeMember = step {
            let needed = min(before.readyVoters, directory.desired.voters.count)
            try check(world.workingVoters >= needed, "3, voters are added before others are removed")
        }
        try check(world.foundings <= max(1, before.foundings), "4, no step creates a second cluster")
        for (old, new) in zip(before.machines, world.machines) where old.installed != new.installed {
            if let data = new.data {
                try check(data.node == new.installed?.node.id, "4, no node is overwritten")
            }
            guard let old = old.installed, let new = new.installed else { continue }
            try check(new.certificate >= old.certificate && new.root >= old.root, "5, nothing is rolled back")
        }
        return succeeds
    }

    /// Compares the model itself with the directory, without the planner's view of it.
    private mutating func finish(_ plan: ApplyPlan) throws -> Outcome {
        transcript += plan.problems
        guard plan.problems.isEmpty else { return .incomplete }
        let desired = directory.desired
        try check(world.cluster == world.clusterWithData, "2, the cluster has its data")
        let members = world.members.map {
            Node(id: $0.id, host: $0.url, url: $0.url, isVoter: $0.role == .voter)
        }
        try check(members.sorted { $0.id < $1.id } == desired.nodes, "2, the members match")
        try check(world.workingVoters == desired.voters.count, "2, all voters work")
        try check(world.validRoots == [directory.root], "2, only the current root token is valid")
        try check(world.context == desired.nodes, "2, the context matches")
        guard desired.managesHosts else { return .matches }
        for node in desired.nodes {
            let machine = world.index(of: node.host).map { world.machines[$0] }
            try check(machine?.installed == directory.files(of: node), "2, the files match")
            try check(machine?.running == machine?.installed, "2, the node uses its files")
            try check(machine?.isEdited == false, "2, no edit remains")
            try check(package == nil || machine?.version == package, "2, the package is installed")
        }
        let running = world.machines.count { $0.isUp && !$0.isStalled && $0.running != nil }
        try check(running == desired.nodes.count, "2, removed nodes are stopped")
        return .matches
    }
}
