// The loop of `rast apply`: observe, plan, execute one step, and repeat.
internal import RastApplyPlan
internal import RastProgramSupport
internal import RastSystem

struct Reconciler {
    let directory: ClusterDescription
    /// The time that a running node gets to become ready.
    let timeoutNanoseconds: UInt64
    var probe: ClusterProbe
    var fleet: HostFleet
    var context: OperatorContext
    var memberAddedAt: UInt64?
    /// The last step has restarted a node against the leader's verdict.
    var wasStopForced = false
    private var shownWarnings: [String] = []
    private var record: ClusterRecord
    private(set) var desired: DesiredCluster

    init(_ directory: ClusterDescription, package: [UInt8]?, timeoutNanoseconds: UInt64) throws {
        self.directory = directory
        self.timeoutNanoseconds = timeoutNanoseconds
        let context = try OperatorContext(directory)
        self.context = context
        probe = try ClusterProbe(directory, context: context.existing)
        fleet = HostFleet(directory, package: package)
        record = directory.record
        desired = directory.desired
        desired.context = context.existing.map { shellQuoted($0.name) }
    }

    mutating func showPlan() throws {
        let plan = try makePlan(try observe())
        if plan.steps.isEmpty { return try finish(plan, hasChanged: false) }
        show(plan, isRevised: false)
        if !plan.problems.isEmpty {
            throw StartFailure("The plan cannot make the cluster match \(desired.path).")
        }
    }

    mutating func apply(asks: Bool) throws {
        var progress = RunGuard()
        var isConfirmed = false
        while true {
            let observed = try observe()
            try review(observed, by: &progress)
            if observed.availability == .serving, !desired.isReplaced(by: observed) {
                recordMembers(of: observed)
            }
            let plan = try makePlan(observed)
            // Only a cluster that has passed the plan's checks is the directory's own.
            if let id = observed.clusterID { recordClusterID(id) }
            guard let step = plan.steps.first else {
                if plan.problems.isEmpty, desired.managesHosts { forgetRemovedNodes() }
                return try finish(plan, hasChanged: isConfirmed)
            }
            if progress.needsConfirmation(plan) {
                show(plan, isRevised: isConfirmed)
                if asks { try askForConfirmation() }
                // The directory must know a revision before any host does.
                if desired.managesHosts, !isConfirmed { try saveRevision() }
                progress.confirm(plan)
                isConfirmed = true
                // The cluster may have changed while the question was open.
                if asks { continue }
            }
            if case .removeMember = step, waitForLinkReports() { continue }
            try progress.begin(step, in: observed)
            printLine("==> \(step)")
            do {
                try execute(step, observed)
            } catch let failure as WaitFailure {
                let text = "\(failure.summary).\n\(networkDiagnosis() ?? failure.details)\n\(retryAdvice)"
                throw ApplyFailure(description: text, exitStatus: failure.exitStatus)
            } catch let failure as any CommandFailure {
                throw ApplyFailure(description: "\(failure)\n\(retryAdvice)", exitStatus: failure.exitStatus)
            }
        }
    }

    private func makePlan(_ observed: ObservedCluster) throws -> ApplyPlan {
        var checked = observed
        checked.probes = fleet.perform(NetworkCheck(desired, observed).preflight)
        return try ApplyPlan(desired, checked)
    }

    private mutating func networkDiagnosis() -> String? {
        guard var observed = try? observe() else { return nil }
        observed.probes = fleet.perform(NetworkCheck(desired, observed).all)
        return NetworkCheck(desired, observed).diagnosis
    }

    private mutating func review(_ observed: ObservedCluster, by progress: inout RunGuard) throws {
        let sawOutage = [probe.takeOutage(), exchange(&wasStopForced, with: false)].contains(true)
        do {
            try progress.review(observed, sawOutage: sawOutage)
        } catch {
            throw ApplyFailure(
                description: "\(error)\n\(networkDiagnosis().map { $0 + "\n" } ?? "")\(retryAdvice)",
                exitStatus: observed.availability == .serving ? 1 : 3)
        }
    }

    private var retryAdvice: String {
        "Fix the cause, and run the same `rast apply` command again to continue."
    }

    /// The members are observed last, because ssh can take long and a restart relies on their health.
    private mutating func observe() throws -> ObservedCluster {
        if desired.managesHosts { for node in desired.nodes { fleet.connect(to: node.host) } }
        var hosts = ObservedCluster()
        try fleet.observe(into: &hosts)
        var observed = probe.observe()
        observed.hosts = hosts.hosts
        observed.failures = hosts.failures
        if desired.managesHosts, let host = unobservedFormerHost(in: observed) {
            fleet.connect(to: host)
            return try observe()
        }
        if observed.availability == .down, fleet.hasReadyNode(in: observed) {
            observed.availability = .inaccessible
        }
        if observed.availability == .serving {
            observed.needsRootRotation = try TokenRotation(kind: .root, probe: probe).isNeeded()
            let backup = TokenRotation(kind: .backup, probe: probe)
            // In the other order, a node that switches its tokens file in between would reject both tokens.
            let isEarlierAccepted = try backup.isEarlierAccepted()
            observed.isBackupTokenRejected =
                !isEarlierAccepted && directory.backupSecrets.contains { probe.refusesBackups(to: $0) }
            observed.needsBackupRotation = try isEarlierAccepted || backup.isUnrecorded()
        }
        observed.isContextCurrent = context.isCurrent
        return observed
    }

    /// Most former hosts are long gone, or were typos. ssh only connects to those that may still run a node.
    private func unobservedFormerHost(in observed: ObservedCluster) -> String? {
        directory.formerNodes.last { node in
            let host = node.address.host
            guard desired.node(node.id) == nil, observed.hosts[host] == nil, observed.failures[host] == nil
            else { return false }
            // A renamed node may already have been found under another name.
            if observed.hosts.values.contains(where: { $0.origin == .directory && $0.configuredID == node.id }
            ) {
                return false
            }
            if let member = observed.member(node.id) { return member.url == node.peerURL }
            // A cluster that was never seen may have run on any former host.
            if !desired.hasRun, observed.availability == .down { return true }
            return desired.startedNodes.contains(node.id) || probe.answers[node.url] != nil
        }?.address.host
    }

    private func saveRevision() throws {
        try record.save()
        guard directory.hasNewRevision else { return }
        printError(
            "note: a new revision was recorded in \(record.path). Keep that file: a copy of the directory "
                + "without this revision counts as outdated.")
    }

    mutating func recordStart(of node: DesiredCluster.Node) throws {
        if desired.startedNodes.contains(node.id) { return }
        desired.startedNodes.append(node.id)
        record.started.append(node.id)
        try record.save()
    }

    private mutating func recordMembers(of observed: ObservedCluster) {
        let members = observed.members.map(\.id).sorted()
        guard record.members != members else { return }
        record.started = (record.started + (record.members ?? [])).filter { !members.contains($0) }
        record.members = members
        desired.hasRun = true
        desired.startedNodes += members
        saveRecordIfPossible()
    }

    private mutating func recordClusterID(_ id: String) {
        guard record.clusterID != id else { return }
        record.clusterID = id
        desired.clusterID = id
        saveRecordIfPossible()
    }

    /// They are stopped or unreachable. A lost host must not cost a timeout in every later run.
    private mutating func forgetRemovedNodes() {
        if record.started.isEmpty { return }
        record.started = []
        saveRecordIfPossible()
    }

    /// A read-only directory can still verify a cluster.
    private func saveRecordIfPossible() {
        do {
            try record.save()
        } catch {
            printError("warning: \(error)")
        }
    }

    private mutating func show(_ plan: ApplyPlan, isRevised: Bool) {
        printLine(
            isRevised
                ? "\nThe cluster's current state requires additional steps:" : "Plan for \(desired.path):")
        for step in plan.steps { printLine("  \(step)") }
        if !plan.problems.isEmpty {
            printLine("These problems will remain:\n\(Self.indented(plan.problems))")
        }
        warn(about: plan)
        if plan.createsCluster {
            printLine(
                """

                This plan creates a NEW, EMPTY cluster. If you are recovering a lost cluster, restore a backup
                instead: see \(ApplyPlan.restoreGuide).
                """)
        }
        printLine("")
    }

    private mutating func warn(about plan: ApplyPlan) {
        for warning in plan.warnings where !shownWarnings.contains(warning) {
            printError("warning: \(warning)")
            shownWarnings.append(warning)
        }
    }

    private func askForConfirmation() throws {
        guard TerminalQuestion.isPossible else {
            throw UsageError("Add --yes to apply this plan without a terminal.")
        }
        guard TerminalQuestion.ask("Apply this plan?", default: false) else {
            throw StartFailure("The plan was not applied.")
        }
    }

    private mutating func finish(_ plan: ApplyPlan, hasChanged: Bool) throws {
        warn(about: plan)
        for note in plan.notes { printError("note: \(note)") }
        if let note = context.note { printError("note: \(note)") }
        guard plan.problems.isEmpty else {
            throw StartFailure(
                "The cluster does not match \(desired.path) yet:\n\(Self.indented(plan.problems))\n"
                    + retryAdvice
            )
        }
        let subject = desired.managesHosts ? "The cluster matches" : "The members and root token match"
        try writeLine("\(hasChanged ? "Done." : "Nothing to do.") \(subject) \(desired.path).")
    }

    static func indented(_ items: [String]) -> String {
        items.map { "  " + $0.replacing("\n", with: "\n    ") }.joined(separator: "\n")
    }
}

struct ApplyFailure: CommandFailure {
    let description: String
    let exitStatus: Int32
}
