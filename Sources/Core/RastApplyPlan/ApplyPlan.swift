// The plan of `rast apply`: a pure function of the directory and the observed state.

/// The steps that make a cluster match its directory.
///
/// A plan never depends on what an earlier run did or intended. ``StepChooser`` picks one step from the
/// observed state alone. To show the operator the whole plan, the initializer assumes that this step
/// succeeds, picks the next one from the predicted state, and so on. Only the first step is ever executed:
/// after it, `rast apply` observes the cluster and plans again. An interruption is therefore nothing special.
///
/// For example, suppose that the directory lists kv2, kv3 and kv5, and the members are kv1, kv2 and kv3. The
/// plan updates the peer lists, adds kv5, starts it, waits until it votes, removes kv1 and stops it. If kv5
/// is unreachable, the plan only updates the peer lists, and reports kv5 and kv1 as ``problems``.
package struct ApplyPlan: Sendable {
    package private(set) var steps: [ApplyStep] = []
    /// The differences that remain after all steps. The cluster matches if there are no steps or problems.
    package let problems: [String]
    package let notes: [String]
    /// Risks that do not prevent any step.
    package let warnings: [String]
    package let createsCluster: Bool

    package static let restoreGuide = "docs/operations/production.md#restore-a-backup"

    package init(_ desired: DesiredCluster, _ observed: ObservedCluster) throws(ApplyRefusal) {
        let checks = SafetyChecks(desired: desired, observed: observed)
        try checks.run()
        createsCluster = checks.createsCluster
        var chooser = StepChooser(desired: desired, state: observed)
        while let step = chooser.next {
            steps.append(step)
            chooser.state.assumeSuccess(of: step, in: desired)
        }
        problems = chooser.problems
        notes = chooser.notes
        warnings = chooser.warnings(isInaccessible: observed.availability == .inaccessible)
    }
}

/// The reason why no step may run, and the way out.
package struct ApplyRefusal: Error, Sendable, CustomStringConvertible {
    package enum Reason: Sendable {
        case outdatedDirectory, occupiedHost, missingData, unreachableHost, missingProgram, noProgress
        case network, wrongArchitecture, skippedRelease, stoppedWrites
    }

    package let reason: Reason
    package let description: String

    init(_ reason: Reason, _ description: String) {
        self.reason = reason
        self.description = description
    }
}

extension ObservedCluster {
    /// Each case clears the condition under which its step is chosen, so planning terminates.
    fileprivate mutating func assumeSuccess(of step: ApplyStep, in desired: DesiredCluster) {
        if case .update(_, let update) = step, update.files.contains("tokens.json") {
            isBackupTokenRejected = false
        }
        switch step {
        case .update(let node, let update) where update.isPartial:
            hosts[node.host]?.changedFiles.removeAll(where: update.files.contains)
        case .update(let node, let update):
            hosts[node.host]?.assumeUpdated(for: node)
            guard update.activation != .reload else { return }
            responding.append(node.id)
            guard let index = members.firstIndex(where: { $0.id == node.id }) else { return }
            members[index].isReady = false
            if update.packageChange != nil { members[index].version = nil }
        case .addMember(let node):
            setMember(node, role: node.isVoter ? .rising : .replica, isReady: false)
        case .removeMember(let node): members.removeAll { $0.id == node.id }
        case .stop(let node): hosts[node.host] = nil
        case .rotateRoot: needsRootRotation = false
        case .rotateBackup: needsBackupRotation = false
        case .saveContext: isContextCurrent = true
        case .awaitStart(let node): responding.append(node.id)
        case .awaitReady(let node): setMember(node, role: node.isVoter ? .voter : .replica, isReady: true)
        case .awaitLeader:
            availability = .serving
            for node in desired.nodes {
                let isReady = !desired.managesHosts || hosts[node.host]?.isRunning == true
                setMember(node, role: node.isVoter ? .voter : .replica, isReady: isReady)
            }
        }
    }

    private mutating func setMember(_ node: DesiredCluster.Node, role: Role, isReady: Bool) {
        var updated = Member(id: node.id, url: node.url, role: role, isReady: isReady)
        updated.version = member(node.id)?.version
        members.removeAll { $0.id == node.id }
        members.append(updated)
    }
}

extension ObservedHost {
    fileprivate mutating func assumeUpdated(for node: DesiredCluster.Node) {
        var updated = ObservedHost()
        updated.origin = .directory
        updated.configuredID = node.id
        updated.data = data
        updated.isRunning = true
        updated.isEnabled = true
        self = updated
    }
}
