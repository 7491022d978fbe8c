// Whether this node is ready, the reasons if it is not, and the end of its streams (rule 37).
internal import RaftCore
internal import RastAPI
internal import RastReplica
internal import RastWire

/// The results of earlier reviews of the node's health.
struct HealthRecord {
    var nextReview = Instant(nanoseconds: 0)
    /// The last review vouches for the store until then.
    fileprivate(set) var currentUntil = Instant(nanoseconds: 0)
    /// Since when the node has had an obstacle or no vote.
    fileprivate var unhealthySince: Instant?
    /// Since when it has had an obstacle, until it has applied an entry of its leader's term.
    fileprivate var obstructedSince: Instant?
    fileprivate var wasLagging = false
    /// Whether it has applied such an entry since its start. It does not know how long it was down.
    fileprivate var hasCaughtUp = false

    /// A shorter fault is a part of each start and election.
    fileprivate static let graceTime = Interval.milliseconds(2_000)
    /// How long a review without an obstacle is valid.
    fileprivate static let validTime = Interval.milliseconds(1_000)
}

extension Service {
    /// Reviews the warnings. Returns the reason why streams and waits end, if they do.
    mutating func reviewHealth() -> Unavailability? {
        let obstacle = replica.obstacle
        if obstacle != nil {
            health.obstructedSince = health.obstructedSince ?? now
        } else if replica.appliedTerm == replica.raft.term {
            (health.obstructedSince, health.hasCaughtUp) = (nil, true)
        }
        health.currentUntil = health.obstructedSince == nil ? now + HealthRecord.validTime : now
        if now >= health.nextReview {
            health.nextReview = now + .milliseconds(250)
            let isUnhealthy = obstacle != nil || replica.raft.votingStatus != .healthy
            // Each node is behind for a moment when it finds its first leader.
            if obstacle == .behind, !health.wasLagging { health.unhealthySince = nil }
            health.wasLagging = obstacle == .behind || obstacle == .stalled
            health.unhealthySince = isUnhealthy ? health.unhealthySince ?? now : nil
            reviewWarnings()
        }
        switch obstacle {
        case nil, .closing: return nil
        case .removed, .otherCluster, .outdatedDisk: return obstacle
        default:
            let patience = replica.settings.lagMax.nanoseconds + HealthRecord.graceTime.nanoseconds
            return (now - (health.obstructedSince ?? now)).nanoseconds >= patience ? obstacle : nil
        }
    }

    /// A stall is only reported when it has lasted, and an old disk is certain.
    var isBrieflyUnhealthy: Bool {
        guard let since = health.unhealthySince, now - since < HealthRecord.graceTime else { return false }
        let isCertain = replica.obstacle == .otherCluster && replica.applied > .zero
        return !isCertain && replica.obstacle != .stalled && replica.obstacle != .outdatedDisk
    }

    var condition: NodeCondition {
        replica.readiness.data?.row.condition ?? (replica.raft.diskSpace == .plenty ? .healthy : .diskFull)
    }

    /// The checks of `/readyz`. The frontend adds whether the node is shutting down.
    var readinessChecks: [Readiness.Check] {
        let (view, found) = (replica.view, replica.readiness)
        let obstacle = found.obstacle
        var checks: [Readiness.Check] = []
        func add(_ name: String, isOK: Bool, _ detail: String, alarm: Alarm? = nil) {
            checks.append(Readiness.Check(name, isOK: isOK, detail: detail, alarm: alarm))
        }
        func problem(_ codes: NodeWarning.Code?...) -> String? {
            replica.ownWarnings.first { codes.contains($0.code) }?.text
        }
        add("leader", isOK: found.leader == nil, found.leader?.row.reason.rawValue ?? "")
        if replica.isOpening { add("format", isOK: false, Refusal.opening.detail) }
        var behind = found.backlog.map { "\($0) committed entries are not applied yet" } ?? problem(.behind)
        // Until then, this node may lack writes that the former leader has acknowledged long ago.
        if obstacle == nil, replica.appliedTerm < view.term,
            !health.hasCaughtUp || now - (health.obstructedSince ?? now) > HealthRecord.graceTime
        {
            behind = behind ?? "no entry from the new leader has been applied yet"
        }
        add("applied", isOK: behind == nil, behind ?? "")
        if let row = obstacle?.row, row.check == "commit" {
            add(row.check, isOK: false, problem(row.warning) ?? "")
        }
        if let row = found.data?.row {
            let cause = found.data == .lostData ? problem(.notAdmitted, .majorityLost) : problem(row.warning)
            add(row.check, isOK: false, cause ?? conditionWarning?.text ?? "", alarm: row.alarm)
        } else if view.diskSpace != .plenty {
            add(
                "disk", isOK: true, "it is full, so writes fail with 507. \(DiskSpaceRecord.advice)",
                alarm: .noSpace)
        } else if view.role == .leader, view.lacksDiskSpace {
            add("disks", isOK: true, "most disks are full, so writes fail with 507", alarm: .noSpace)
        }
        if case .checking(let nodes) = view.clusterIdentity {
            let names = nodes.map(\.description).joined(separator: ", ")
            add("cluster", isOK: false, "waiting for node \(names) to report whether it has its own data")
        }
        if state.requiresTokens, state.tokens == nil, replica.protection.report.fileHash.isEmpty {
            add("tokens", isOK: false, Refusal.noTokensHere.detail)
        }
        if replica.isStoreFull || view.leader.map(replica.alarms)?.contains(.storeFull) == true {
            add(
                "store", isOK: true, "it is full, so writes that add data fail with 507",
                alarm: .noSpace)
        }
        return checks
    }
}
