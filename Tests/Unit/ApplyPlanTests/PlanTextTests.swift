// What a plan says about packages, versions, options and the backup token.
import RastApplyPlan
import Testing

@Suite("Packages, options and tokens in a plan")
struct PlanTextTests {
    private var observed: ObservedCluster
    private let desired: DesiredCluster

    init() throws {
        var run = Rehearsal(seed: 0, voters: 3)
        try run.converge()
        desired = run.directory.desired
        observed = run.world.observe(run.directory, package: nil)
    }

    @Test("a package for another architecture is refused")
    func architecture() throws {
        var observed = observed
        var change = PackageChange(to: "0.2.0", from: "0.1.0")
        change.architecture = "arm64"
        change.hostArchitecture = "arm64"
        observed.hosts["kv1"]?.missingPackage = change
        #expect(try ApplyPlan(desired, observed).problems.isEmpty)
        change.hostArchitecture = "amd64"
        observed.hosts["kv3"]?.missingPackage = change
        let refusal = #expect(throws: ApplyRefusal.self) { try ApplyPlan(desired, observed) }
        #expect(refusal?.description.hasPrefix("This package is for arm64, but kv3") == true)
    }

    @Test(
        "an upgrade or downgrade that skips a release is refused",
        arguments: [
            ("0.6.0", "0.8.0", true), ("0.8.0", "0.6.1", true), ("0.9.0", "0.10.0++git20270104.1", false),
            ("0.8.0", "0.8.3", false), ("0.9.0", "1.0.0", false), ("0.9.0", "1.1.0", true),
            ("custom", "0.8.0", false),
        ])
    mutating func skippedRelease(old: String, new: String, skips: Bool) throws {
        observed.hosts["kv2"]?.missingPackage = PackageChange(to: new, from: old)
        var refusal: ApplyRefusal?
        do { _ = try ApplyPlan(desired, observed) } catch { refusal = error }
        #expect(refusal?.reason == (skips ? .skippedRelease : nil))
    }

    @Test("a package that skips a release is installed on stopped nodes")
    mutating func skippedReleaseOfStoppedNodes() throws {
        observed.availability = .down
        observed.members = []
        observed.responding = []
        for host in ["kv1", "kv2", "kv3"] {
            observed.hosts[host]?.missingPackage = PackageChange(to: "0.10.0", from: "0.6.0")
            observed.hosts[host]?.isRunning = false
        }
        let steps = try ApplyPlan(desired, observed).steps
        #expect(steps.count { "\($0)".contains("upgrade rast from 0.6.0 to 0.10.0") } == 3)
    }

    @Test("mixed versions get a warning, unless the plan finishes the upgrade")
    mutating func mixedVersions() throws {
        observed.members[1].version = "0.2.0"
        let warnings = try ApplyPlan(desired, observed).warnings
        #expect(warnings.map { $0.contains("node 1: 0.1.0, node 2: 0.2.0") } == [true])
        for host in ["kv1", "kv3"] {
            observed.hosts[host]?.missingPackage = PackageChange(to: "0.2.0", from: "0.1.0")
        }
        #expect(try ApplyPlan(desired, observed).warnings.isEmpty)
    }

    @Test("the plan shows the old and the new value of an option")
    mutating func options() throws {
        observed.hosts["kv1"]?.changedFiles = ["rast.json"]
        observed.hosts["kv1"]?.changedOptions = [
            .init("a", from: "1", to: "2"), .init("b", from: "3", to: nil),
        ]
        #expect(
            try ApplyPlan(desired, observed).steps.map(\.description) == [
                "kv1: copy rast.json; set a to 2 (was 1); unset b (was 3); reload node 1"
            ])
    }

    @Test("a rejected backup token is a problem, unless the plan installs it")
    mutating func backupToken() throws {
        observed.isBackupTokenRejected = true
        observed.needsBackupRotation = true
        let stuck = try ApplyPlan(desired, observed)
        #expect(stuck.steps.isEmpty)
        #expect(stuck.problems.map { $0.contains("--rotate-backup") } == [true])
        observed.hosts["kv1"]?.changedFiles = ["backup.env", "tokens.json"]
        let plan = try ApplyPlan(desired, observed)
        #expect(plan.steps.last == .rotateBackup)
        #expect(plan.problems.isEmpty)
    }
}
