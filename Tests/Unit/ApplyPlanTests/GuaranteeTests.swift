// The five guarantees of `rast apply` (decision 40), on seeded histories. `Rehearsal` checks every step.
import Foundation
import RastApplyPlan
import TestSupport
import Testing

@Suite("Guarantees of rast apply")
struct GuaranteeTests {
    private let seeds = ProcessInfo.processInfo.environment["RAST_SEEDS"].flatMap { UInt64($0) } ?? 200

    /// Provides a matching cluster, one of its voters, and the index of that voter's machine.
    private func withClusters(_ body: (inout Rehearsal, Node, Int) throws -> Void) throws {
        for seed in 0...seeds / 20 {
            var run = try Rehearsal.established(seed: seed)
            let voters = run.directory.desired.voters
            let node = voters[run.random.below(voters.count)]
            let machine = try #require(run.world.index(of: node.host))
            try body(&run, node, machine)
        }
    }

    @Test("after any edits, faults and interruptions, one run converges")
    func histories() throws {
        for seed in 0..<seeds {
            var run = Rehearsal(seed: seed)
            try run.live(rounds: 6)
        }
    }

    @Test("the guarantees hold if one kind of fault keeps occurring", arguments: Rehearsal.Fault.allCases)
    func frequentFault(fault: Rehearsal.Fault) throws {
        for seed in 0...seeds / 10 {
            var run = Rehearsal(seed: seed)
            run.faults = [fault]
            try run.live(rounds: 4)
        }
    }

    @Test("each edit converges after an interruption at every step", arguments: Rehearsal.Edit.allCases)
    func interruptions(edit: Rehearsal.Edit) throws {
        for voters in [1, 3] {
            var start = Rehearsal(seed: 1, voters: voters)
            try start.converge()
            start.edit(edit)
            for limit in 1...(try start.plan().steps.count + 1) {
                var run = start
                try run.apply(limit: limit)
                run.heal()
                try run.converge()
            }
        }
    }

    @Test("a cluster that is down because all addresses have changed comes back")
    func subnetChange() throws {
        try withClusters { run, _, _ in
            for node in run.directory.desired.nodes { run.rename(node, keepsOldName: false) }
            try run.converge()
        }
    }

    @Test("a reinstalled machine rejoins, under its old id or a new one", arguments: [false, true])
    func reinstallation(getsNewID: Bool) throws {
        try withClusters { run, node, machine in
            run.world.machines[machine] = ModelMachine(names: [node.host])
            if getsNewID {
                run.directory.remove(node)
                run.directory.add(node.host)
            }
            try run.converge()
        }
    }

    @Test("a dead host fails the run after the others are updated, and only gets a note once it is replaced")
    func deadHost() throws {
        try withClusters { run, node, machine in
            run.world.machines[machine].isUp = false
            run.edit(.renew)
            run.edit(.rotateRoot)
            #expect(try run.apply() == .incomplete)
            #expect(run.world.validRoots == [run.directory.root])
            let renewed = run.world.machines.count { $0.running?.certificate == run.directory.certificate }
            #expect(renewed == run.directory.desired.nodes.count - 1)
            run.replace(node)
            try run.converge()
            #expect(try run.plan().notes.contains { $0.hasPrefix("\(node.host) is unreachable") })
        }
    }

    @Test("a failed reload fails the run after the other hosts are updated")
    func failedReload() throws {
        try withClusters { run, node, machine in
            run.world.machines[machine].failsToReload = true
            run.edit(.renew)
            let outcome = try run.apply()
            #expect(outcome == .incomplete)
            #expect(run.transcript.last == "\(node.host): The reload failed.")
            let renewed = run.world.machines.count { $0.running?.certificate == run.directory.certificate }
            #expect(renewed == run.directory.desired.nodes.count - 1)
        }
    }

    @Test("a node that never becomes ready does not hold up a renewal while restarts are pending")
    func sickNode() throws {
        try withClusters { run, _, machine in
            run.package = nil
            run.world.machines[machine].version = ModelWorld.brokenVersion
            run.edit(.renew)
            run.edit(.restartOption)
            let outcome = try run.apply()
            #expect(outcome == .failed)
            let renewed = run.world.machines.count { $0.running?.certificate == run.directory.certificate }
            #expect(renewed == run.directory.desired.nodes.count)
        }
    }

    @Test("a broken package reaches only one node, however often it is applied, and can be rolled back")
    func brokenPackage() throws {
        try withClusters { run, _, _ in
            let working = exchange(&run.package, with: ModelWorld.brokenVersion)
            for _ in 0..<3 { #expect(try run.apply() == .failed) }
            #expect(run.world.machines.count { $0.version == ModelWorld.brokenVersion } == 1)
            run.package = working
            try run.converge()
        }
    }

    @Test("a host with the data of another node or cluster is refused")
    func occupiedHosts() throws {
        try withClusters { run, node, machine in
            run.edit(.renew)
            var alias = run
            alias.world.machines[machine].names.append("alias")
            alias.directory.remove(node)
            alias.directory.add("alias")
            try alias.expectRefusal(.occupiedHost, "4, another node's data is refused")
            var forgotten = run
            forgotten.world.machines[machine].data?.cluster = "before the restore"
            try forgotten.expectRefusal(.occupiedHost, "4, mixed clusters are refused")
            run.addHost()
            run.world.machines[run.world.machines.count - 1].data = .init(
                cluster: "other", node: 1, path: "data")
            try run.expectRefusal(.occupiedHost, "4, another cluster's data is refused")
        }
    }

    @Test("the successor of a sole voter creates no cluster if that voter fails during any step")
    func soleVoter() throws {
        for limit in 1...4 {
            var run = Rehearsal(seed: 1, voters: 1)
            try run.converge()
            run.edit(.replace)
            for step in try run.plan().steps.prefix(limit) {
                _ = run.world.execute(step, run.directory, isCutShort: false)
            }
            run.world.machines[0].isUp = false
            run.world.passTime()
            try run.apply()
            run.heal()
            try run.converge()
        }
    }

    @Test("lost data is never replaced with an empty node or cluster")
    func missingData() throws {
        try withClusters { run, node, machine in
            var moved = run
            moved.world.machines.append(ModelMachine(names: ["empty"]))
            moved.directory.rename(node, to: "empty")
            try moved.expectRefusal(.missingData, "4, a node only moves with its data")
            var misplaced = run
            misplaced.world.machines[machine].data?.isMisplaced = true
            try misplaced.expectRefusal(.missingData, "4, a new data path is refused")
            run.world.machines = run.world.machines.map { ModelMachine(names: $0.names) }
            try run.expectRefusal(.missingData, "4, a lost cluster is not founded again")
        }
    }

    @Test(
        "an outdated copy changes nothing",
        arguments: [Rehearsal.Edit.add, .remove, .replaceAll, .renew, .rotateRoot])
    func outdatedCopy(edit: Rehearsal.Edit) throws {
        try withClusters { run, _, _ in
            var copy = run.directory
            run.directory.desired.revisions.append("a colleague's")
            run.edit(edit)
            try run.converge()
            run.directory = copy
            try run.expectRefusal(.outdatedDirectory, "5, an outdated copy is refused")
            copy.desired.managesHosts = false
            run.directory = copy
            let members = run.world.members
            try run.apply()
            try run.check(run.world.members == members, "5, an outdated copy changes no member without ssh")
        }
    }

    @Test("a revoked root token is replaced even though a restart is pending")
    func lockedOut() throws {
        try withClusters { run, _, _ in
            run.world.revokedRoots.insert(run.directory.root)
            run.edit(.rotateRoot)
            run.edit(.restartOption)
            try run.converge()
        }
    }

    @Test("an unknown member is reported and kept")
    func unknownMember() throws {
        try withClusters { run, _, _ in
            run.world.members.append(.init(id: 99, url: "by-hand", role: .replica, isReady: false))
            run.edit(.replace)
            let outcome = try run.apply()
            #expect(outcome == .incomplete)
            #expect(try run.plan().problems.map { $0.prefix(20) } == ["Member 99 at by-hand"])
        }
    }

    @Test("a hand edit appears in the plan, but is refused if it may come from a newer copy")
    func handEdit() throws {
        try withClusters { run, _, machine in
            run.world.machines[machine].isEdited = true
            #expect(try run.plan().steps.map { $0.description.contains("edited on the host") } == [true])
            run.world.machines[machine].revision = nil
            try run.expectRefusal(.outdatedDirectory, "5, unfamiliar credentials are kept")
        }
    }

    @Test("a removal that was not in the confirmed plan needs a new confirmation")
    func confirmation() throws {
        try withClusters { run, node, _ in
            run.directory.remove(node)
            run.world.hasFirewall = true
            var progress = RunGuard()
            progress.confirm(try run.plan())
            run.world.hasFirewall = false
            let revised = try run.plan()
            #expect(progress.needsConfirmation(revised))
            progress.confirm(revised)
            try run.apply(limit: 2)
            let rest = try run.plan()
            #expect(!progress.needsConfirmation(rest))
        }
    }

    @Test("a step without effect is not repeated")
    func noProgress() throws {
        var progress = RunGuard()
        try progress.begin(.rotateRoot, in: ObservedCluster())
        #expect(throws: ApplyRefusal.self) { try progress.begin(.rotateRoot, in: ObservedCluster()) }
    }
}
