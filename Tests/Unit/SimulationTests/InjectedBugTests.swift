// Mutation tests: the simulator's checks detect each deliberate bug in its shell.
import RastSimulation
import TestSupport
import Testing

@Suite("Injected bugs", .needsOptimisation)
struct InjectedBugTests {
    /// The maximum number of seeds until the bug is detected.
    private static func seedsMax(_ bug: InjectedBug) -> UInt64 {
        switch bug {
        case .acknowledgeBeforeSync, .voteBeforeSync, .skipSync, .skipFolderSync, .writeTwice: 4
        case .readWithoutRound, .claimNotApplied, .claimApplied, .skipEntry: 20
        case .forgetTail, .endListAtError, .ignoreCorruption: 40
        case .forgetVote, .voteAfterDataLoss, .keepIncarnation, .loseUnreadableSnapshot: 150
        }
    }

    @Test("each deliberate bug is detected within its number of seeds", arguments: InjectedBug.allCases)
    func isNoticed(bug: InjectedBug) {
        for seed in 1...Self.seedsMax(bug) {
            var plan = SimulationPlan.mixed(seed: seed)
            plan.milliseconds = 30_000
            plan.bug = bug
            let report = plan.run(isTraced: false)
            guard let violation = report.violation else { continue }
            // The same seed must succeed without the bug.
            plan.bug = nil
            #expect(
                plan.run(isTraced: false).violation == nil, "seed \(seed), \(violation)")
            return
        }
        Issue.record("\(bug) was not detected in \(Self.seedsMax(bug)) seeds")
    }

    @Test("shrinking finds a shorter run with the same failure, and prints its command")
    func shrinking() throws {
        var plan = SimulationPlan.mixed(seed: 6)
        plan.bug = .acknowledgeBeforeSync
        let report = plan.run()
        let violation = try #require(report.violation)
        #expect(violation.kind == .safety)
        let shorter = try #require(Shrinker.shortest(from: report))
        #expect(shorter.plan.milliseconds < plan.milliseconds)
        #expect(shorter.plan.faults.count < plan.faults.count)
        #expect(shorter.violation?.text.prefix(10) == violation.text.prefix(10))
        #expect(shorter.plan.run() == shorter)
        let start = "rast simulate --seed \(shorter.plan.seed) --nodes 3 --minutes "
        #expect(shorter.plan.command.hasPrefix(start))
        #expect(shorter.plan.command.contains(" --fault "))
        #expect(shorter.plan.command.hasSuffix(" --sabotage acknowledgeBeforeSync"))
    }
}
