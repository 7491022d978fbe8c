// The service's part of /status, /cluster/members, /readyz and /metrics (http-api.md §7).
internal import RaftCore
internal import RastAPI
internal import RastKeyValue
internal import RastReplica
internal import RastWire

extension Service {
    /// The frontend adds the number of watchers.
    var status: Status {
        let view = replica.view
        var status = Status(
            node: Status.NodeAddress(
                id: node.rawValue, url: peer(node)?.clientURL ?? ""),
            version: settings.version, role: isLearner(in: view) ? "learner" : view.role.statusName)
        if replica.isRemoved { status.role = "removed" }
        status.condition = NodeCondition(view)
        status.uptimeSeconds = (now - meters.startedAt).milliseconds / 1_000
        status.clusterID = view.cluster?.description
        status.leader = view.leader.flatMap { leader in
            peer(leader).map { Status.NodeAddress(id: leader.rawValue, url: $0.clientURL) }
        }
        status.term = view.term.rawValue
        status.commitIndex = view.commit.rawValue
        status.appliedIndex = view.applied.rawValue
        status.firstIndex = view.firstIndex.rawValue
        status.lastIndex = view.lastIndex.rawValue
        status.snapshotIndex = replica.snapshot?.id.index.rawValue ?? 0
        status.snapshotBytes = replica.snapshot?.bytes ?? 0
        status.lastLeaderContactMilliseconds = view.leaderContact?.milliseconds
        status.revision = replica.store.revision.rawValue
        status.leases = UInt64(replica.store.leaseCount)
        status.keys = UInt64(replica.store.count)
        status.bytes = UInt64(replica.store.bytes)
        status.memoryBytes = UInt64(replica.store.memoryBytes)
        status.memoryBytesMax = UInt64(replica.settings.storeBytesMax)
        status.isStoreFull = replica.isStoreFull
        status.freeBytes = diskSpace.usage.freeBytes ?? 0
        status.reserveBytes = diskReserve
        status.logBytes = diskSpace.usage.logBytes
        status.members = view.members.map { member($0, of: view) }
        status.nextMemberID = replica.nextMemberID.rawValue
        status.format = Status.FormatStatus(
            active: replica.activeFormat.rawValue, supported: FormatVersion.newest.rawValue,
            heldBackBy: replica.survey.holders(of: .newest).map {
                .init(id: $0.id.rawValue, reason: $0.cause.rawValue)
            })
        status.warnings = replica.warnings.map {
            .init(code: $0.code, member: $0.member?.rawValue, message: $0.message, command: $0.command)
        }
        return status
    }

    private func peer(_ id: NodeID) -> PeerStatus? { peers.first { $0.id == id } }

    /// By the last membership in the log. A node that lost its data knows it earlier, from the leader.
    private func isLearner(in view: Replica.View) -> Bool {
        if case .lostData(until: .some) = view.votingStatus { return true }
        return view.members.contains { $0.id == node && !$0.isVoter }
    }

    private func member(_ member: Replica.MemberView, of view: Replica.View) -> Status.Member {
        let peer = peer(member.id)
        let members = replica.latestMembership
        let record = members.roster[member.id]
        let logged = record.flatMap { addresses.parse($0.urls.client)?.url }
        var row = Status.Member(
            id: member.id.rawValue, url: peer?.clientURL ?? logged ?? "",
            peerURL: record?.urls.peer ?? peer?.peerURL ?? "",
            isVoter: member.isVoter,
            isSelf: member.id == node)
        row.isRising = members.rising.contains(member.id)
        row.replaces = record?.replaces?.rawValue
        row.hasStarted = record?.hasStarted ?? true
        row.format = (row.isSelf ? FormatVersion.newest : replica.contacts[member.id]?.reads)?.rawValue
        row.isHealthy = member.isHealthy
        row.isFull = member.isFull
        row.matchIndex = member.match?.rawValue
        row.lag = member.match.map { view.lastIndex > $0 ? view.lastIndex - $0 : 0 }
        if member.isHealthy != nil, !row.isSelf {
            row.roundTripMicroseconds = peer?.roundTrip.map { $0 / 1_000 }
        }
        return row
    }

    /// The frontend adds whether the node is shutting down.
    var readinessChecks: [Readiness.Check] {
        let view = replica.view
        var checks: [Readiness.Check] = []
        func add(_ name: String, isOK: Bool, _ detail: String) {
            checks.append(Readiness.Check(name, isOK: isOK, detail: detail))
        }
        let hasLeader = view.leader != nil && !replica.isRemoved
        add("leader", isOK: hasLeader, hasLeader ? "" : NoLeaderReason(view.unavailability).rawValue)
        let lag = view.commit > view.applied ? view.commit - view.applied : 0
        add("applied", isOK: lag <= 1_000, lag <= 1_000 ? "" : "\(lag) committed entries are not applied yet")
        let condition = NodeCondition(view)
        if condition != .healthy {
            add(condition.checkName, isOK: condition == .diskFull, condition.detail)
        } else if view.role == .leader, view.lacksDiskSpace {
            add("disks", isOK: true, "those of a majority are full: writes get 507")
        }
        if case .checking(let nodes) = view.clusterIdentity {
            let names = nodes.map(\.description).joined(separator: ", ")
            add("cluster", isOK: false, "waiting for node \(names) to say whether it has data of its own")
        }
        if replica.isStoreFull { add("store", isOK: true, "it is full: writes that add to it get 507") }
        return checks
    }

    /// Everything that the service measures. The host and the frontend add theirs.
    var metrics: Metrics {
        let view = replica.view
        var metrics = Metrics(version: settings.version, requests: RequestCounts())
        metrics.commits = meters.commits
        metrics.applies = meters.applies
        for member in view.members where member.id != node {
            guard let isHealthy = member.isHealthy else { continue }
            let lag = member.match.map { view.lastIndex > $0 ? view.lastIndex - $0 : 0 }
            metrics.members.append(.init(id: member.id.rawValue, isHealthy: isHealthy, lag: lag))
        }
        metrics.term = view.term.rawValue
        metrics.isLeader = view.role == .leader
        metrics.hasLeader = view.leader != nil
        metrics.leaderChanges = meters.leaderChanges
        metrics.commitIndex = view.commit.rawValue
        metrics.appliedIndex = view.applied.rawValue
        metrics.lastIndex = view.lastIndex.rawValue
        metrics.condition = NodeCondition(view)
        metrics.statesDiffer = view.hasNoStateMajority
        metrics.revision = replica.store.revision.rawValue
        metrics.leases = UInt64(replica.store.leaseCount)
        metrics.keys = UInt64(replica.store.count)
        metrics.bytes = UInt64(replica.store.bytes)
        metrics.memoryBytes = UInt64(replica.store.memoryBytes)
        metrics.memoryBytesMax = UInt64(replica.settings.storeBytesMax)
        metrics.historyMemoryBytes = UInt64(replica.store.history.memoryBytes)
        metrics.freeBytes = diskSpace.usage.freeBytes ?? 0
        metrics.reserveBytes = diskReserve
        metrics.logBytes = diskSpace.usage.logBytes
        metrics.process.openDescriptors = diskSpace.usage.openDescriptors
        return metrics
    }
}

extension NodeCondition {
    init(_ view: Replica.View) {
        if view.hasDiskFailed {
            self = .diskFailed
        } else if view.hasLostData {
            self = .lostData
        } else if view.votingStatus == .corrupted {
            self = .corrupted
        } else if view.stateIntegrity != .trusted {
            self = .divergedState
        } else if case .conflicting = view.clusterIdentity {
            self = .otherCluster
        } else {
            self = view.diskSpace == .plenty ? .healthy : .diskFull
        }
    }

    /// The name of the readiness check that fails.
    fileprivate var checkName: String {
        switch self {
        case .healthy, .diskFailed, .diskFull, .lostData: "disk"
        case .corrupted: "log"
        case .divergedState: "state"
        case .otherCluster: "cluster"
        }
    }

    fileprivate var detail: String {
        switch self {
        case .healthy: ""
        case .corrupted:
            """
            the log or the snapshot is corrupted; a leader repairs it. If none can be elected, stop all \
            members, and compare them by `rast recover`
            """
        case .lostData: "the data were lost; this node votes again once the leader has readmitted it"
        case .divergedState: "the state is not the majority's; it is being repaired"
        case .otherCluster:
            """
            peers hold data of another cluster: keep one node's data directory, empty the others', and \
            restart these
            """
        case .diskFull: "it is full, and writes get 507. \(DiskSpaceRecord.advice)"
        case .diskFailed: "a write failed: restart this node"
        }
    }
}

extension Role {
    /// As `/status` has it, without the distinction between the two rounds of an election.
    fileprivate var statusName: String {
        switch self {
        case .leader: "leader"
        case .follower: "follower"
        case .preCandidate, .candidate: "candidate"
        }
    }
}
