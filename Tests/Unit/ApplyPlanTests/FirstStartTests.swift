// Guarantee 4 for a directory that has never seen a leader.
import RastApplyPlan
import TestSupport
import Testing

@Suite("The first start of a cluster")
struct FirstStartTests {
    @Test("an interrupted installation that loses machines never creates a second cluster")
    func lostMachines() throws {
        var outcomes: [Rehearsal.Outcome] = []
        for seed: UInt64 in 0..<300 {
            var run = Rehearsal(seed: seed)
            let nodes = run.directory.desired.nodes
            try run.apply(limit: 1 + run.random.below(nodes.count + 1))
            run.world.passTime()
            let lost = nodes.indices.filter { _ in run.random.happens(1, in: 2) }
            let losesNode = lost.contains { run.world.machines[$0].installed != nil }
            for index in lost {
                run.world.machines[index] = ModelMachine(names: [nodes[index].host])
                if run.random.happens(1, in: 2) { continue }
                run.world.machines[index].isUp = false
                run.replace(nodes[index])
            }
            if run.world.hasQuorum || !losesNode {
                try run.converge()
                outcomes.append(.matches)
            } else if run.world.machines.allSatisfy({ $0.data == nil }) {
                try run.expectRefusal(.missingData, "4, a node that may have held data is missed")
                #expect(run.transcript.last?.hasSuffix("create a new directory with `rast init`.") == true)
                outcomes.append(.refused(.missingData))
            } else {
                // A minority has the data, which calls for a recovery.
                let outcome = try run.apply()
                try run.check(outcome == .failed, "2, a cluster without a quorum does not match")
                outcomes.append(.failed)
            }
        }
        #expect([.matches, .refused(.missingData), .failed].allSatisfy(outcomes.contains))
    }

    @Test("replaced nodes are stopped before they can found a cluster of their own")
    func replacedBeforeFounding() throws {
        var run = Rehearsal(seed: 1, voters: 3)
        run.directory.addRevision()
        for step in try run.plan().steps.prefix(3) {
            _ = run.world.execute(step, run.directory, isCutShort: false)
        }
        run.edit(.replaceAll)
        #expect(try run.plan().steps.starts(with: run.directory.desired.formerNodes.map(ApplyStep.stop)))
        try run.converge()
    }

    enum Trace: String, CaseIterable {
        case context = "rast context remove prod"
        case oldDirectory = "earlier release"
        case backups = "kv2 has backups"
        case stoppedService = "another copy"
    }

    @Test("any trace of an earlier cluster prevents a new one, but not a restore", arguments: Trace.allCases)
    func earlierCluster(trace: Trace) throws {
        let run = Rehearsal(seed: 1, voters: 3)
        var desired = run.directory.desired
        var observed = run.world.observe(run.directory, package: 1)
        #expect(try ApplyPlan(desired, observed).createsCluster)
        switch trace {
        case .context: desired.context = "prod"
        case .oldDirectory: desired.hasUnknownPast = true
        case .backups: observed.hosts["kv2"]?.hasBackups = true
        case .stoppedService:
            observed.hosts["kv2"]?.origin = .directory
            observed.hosts["kv2"]?.isEnabled = true
        }
        let refusal = #expect(throws: ApplyRefusal.self) { try ApplyPlan(desired, observed) }
        #expect(refusal?.description.contains(trace.rawValue) == true)
        observed.hosts["kv1"]?.data = .init(cluster: "restored", node: 1, path: "data")
        observed.hosts["kv1"]?.data?.hasSnapshot = true
        #expect(try !ApplyPlan(desired, observed).createsCluster)
    }
}
