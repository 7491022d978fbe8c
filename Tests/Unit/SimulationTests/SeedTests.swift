// Simulated clusters pass all checks under all faults, and equal seeds give equal runs.
import RastSimulation
import TestSupport
import Testing

@Suite("Simulated clusters", .needsOptimisation)
struct SeedTests {
    @Test("a first start that waits for a node with read errors is no lack of availability")
    func lateFirstStart() {
        var refusedStarts = 0
        // Every fourth seed measures the availability.
        for seed in stride(from: 1, to: 120 as UInt64, by: 4) {
            var plan = SimulationPlan(seed: seed, nodes: 5)
            (plan.milliseconds, plan.faults) = (8_000, .none)
            plan.faults.insert(.readFailed)
            let report = plan.run(isTraced: false)
            #expect(report.violation == nil, "\(plan.command)")
            refusedStarts += report.faults[Fault.readFailed.rawValue]
        }
        #expect(refusedStarts > 5)
    }

    @Test("runs may end before an election, a snapshot or a comparison of states", arguments: [600, 3_000])
    func shortRuns(milliseconds: UInt64) {
        for seed in 1...250 as ClosedRange<UInt64> {
            var plan = SimulationPlan.mixed(seed: seed)
            plan.milliseconds = milliseconds
            // An operator completes each mistake, so such a run is never short.
            if plan.isOperated { continue }
            #expect(plan.run(isTraced: false).violation == nil, "\(plan.command)")
        }
    }

    @Test("a run ends although none of its operator's mistakes fits the cluster")
    func misfits() {
        // A cluster that has grown by `--join` is not scaled.
        let hasMisfits = (1...20 as ClosedRange<UInt64>).contains { seed in
            var plan = SimulationPlan(seed: seed, nodes: 3)
            (plan.hasOperator, plan.milliseconds, plan.faults) = (true, 20_000, .none)
            plan.faults.insert(.clusterScaled)
            let report = plan.run(isTraced: false)
            #expect(report.violation == nil, "\(report.plan.command)")
            return report.faults[Fault.clusterScaled.rawValue] == 100
        }
        #expect(hasMisfits)
    }

    @Test("runs of one minute pass all checks, and contain every kind of fault")
    func seeds() async {
        let reports = await withTaskGroup(of: SimulationReport.self) { group in
            // 98 is the first seed whose cluster grows to four nodes.
            for seed in Array(1...50) + [98] as [UInt64] {
                group.addTask { SimulationPlan.mixed(seed: seed).run(isTraced: false) }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        func sum(_ number: (SimulationReport) -> Int) -> Int { reports.reduce(0) { $0 + number($1) } }

        for report in reports {
            guard let violation = report.violation else { continue }
            let lines = report.plan.run().lastLines.joined(separator: "\n")
            Issue.record("\(violation)\n\(lines)\n\(report.plan.command)")
        }
        for fault in Fault.allCases where fault != .limitReached {
            #expect(
                sum { $0.faults[fault.rawValue] } > 0 || Self.occursAlone(fault), "no run contains \(fault)")
        }
        #expect(sum { $0.faults[Fault.limitReached.rawValue] } < 3, "runs that end at a limit check less")
        #expect(sum { Int($0.milliseconds) } >= reports.count * 60_000)
        // An idle cluster would pass all checks too.
        let (committed, calls, requests) = (sum(\.committed), sum(\.calls), sum(\.workloadRequests))
        #expect(committed > reports.count * 150, "\(committed) entries committed")
        #expect(calls > reports.count * 60 * 12, "\(calls) calls")
        #expect(requests > reports.count * 150, "\(requests) requests of workload clients")
        let events = sum(\.watchedEvents)
        #expect(events > reports.count * 100, "\(events) events watched")
        // If the search for an order is given up, only the revisions are checked.
        let (searches, undecided) = (sum(\.searches), sum(\.undecided))
        #expect(undecided * 50 < searches, "\(undecided) of \(searches) searches given up")
        var kinds: Set<String> = ["1 nodes, under faults"]
        for nodes in 3...5 {
            for kind in ["quiet", "grown", "under faults"] { kinds.insert("\(nodes) nodes, \(kind)") }
        }
        #expect(Set(reports.map(Self.kind)) == kinds)
    }

    /// Runs seeds with a rare fault, and with the faults that it builds on, until one has it.
    private static func occursAlone(_ fault: Fault) -> Bool {
        (1...200 as ClosedRange<UInt64>).contains { seed in
            var plan = SimulationPlan(seed: seed, nodes: 5)
            plan.hasOperator = Fault.mistakes.contains(fault)
            (plan.milliseconds, plan.faults) = (plan.hasOperator ? 6_000 : 30_000, .none)
            for needed in [fault, .diskWiped, .membersChanged] { plan.faults.insert(needed) }
            // The older copy of a disk is taken at a crash.
            if fault == .diskRolledBack { plan.faults.insert(.processKilled) }
            let report = plan.run(isTraced: false)
            #expect(report.violation == nil, "\(plan.command)")
            return report.faults[fault.rawValue] > 0
        }
    }

    /// The size of a cluster and its kind of run: `5 nodes, quiet`.
    private static func kind(of report: SimulationReport) -> String {
        let kind = report.isQuiet ? "quiet" : report.hasGrown ? "grown" : "under faults"
        return "\(report.plan.nodes) nodes, \(kind)"
    }

    @Test("clusters of one to five and seven nodes commit writes", arguments: [1, 2, 3, 4, 5, 7])
    func sizes(nodes: Int) {
        var committed = 0
        for seed in 501...504 as ClosedRange<UInt64> {
            var plan = SimulationPlan(seed: seed, nodes: nodes)
            plan.milliseconds = 20_000
            let report = plan.run(isTraced: false)
            #expect(report.violation == nil, "\(report.plan.command)")
            committed += report.committed
        }
        #expect(committed > 100)
    }

    @Test("equal plans give equal runs, with or without a trace, and other seeds give others")
    func determinism() {
        for seed in 21...24 as ClosedRange<UInt64> {
            var plan = SimulationPlan.mixed(seed: seed)
            plan.milliseconds = 20_000
            var lines = 0
            let first = plan.run()
            let second = plan.run(onLine: { _ in lines += 1 })
            #expect(first == second)
            #expect(lines == first.events)
            let untraced = plan.run(isTraced: false)
            #expect(untraced.faults == first.faults && untraced.calls == first.calls)
            #expect(untraced.committed == first.committed && untraced.lastLines.isEmpty)
            plan.seed += 20
            #expect(plan.run().traceHash != first.traceHash)
        }
    }

    @Test("only the selected kinds of faults are injected")
    func faults() {
        for fault in [Fault.messageDropped, .powerLost, .paused, .syncFailed] {
            var seen = 0
            for seed in 2...9 as ClosedRange<UInt64> {
                var plan = SimulationPlan(seed: seed, nodes: 3)
                plan.milliseconds = 20_000
                plan.faults = .none
                plan.faults.insert(fault)
                let report = plan.run(isTraced: false)
                #expect(report.violation == nil, "\(report.plan.command)")
                for other in Fault.injected where other != fault && seed % 4 != 1 {
                    // Several faults include a crash, and crashes lose unsynced file names.
                    let ofCrashes: [Fault] = [
                        .processKilled, .nameLost, .crashedInOperation, .crashedInSnapshot,
                    ]
                    if ofCrashes.contains(other) { continue }
                    #expect(report.faults[other.rawValue] == 0, "\(report.plan.command): \(other)")
                }
                seen += report.faults[fault.rawValue]
            }
            #expect(seen > 0, "\(fault)")
        }
    }
}
