// The service's part of /status, /cluster/members and /metrics (http-api.md §7).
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
        status.condition = condition
        status.uptimeSeconds = (now - meters.startedAt).milliseconds / 1_000
        status.clusterID = view.cluster?.description
        status.clusterName = settings.clusterName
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
        status.memoryBytes = UInt64(replica.store.dataMemoryBytes)
        status.memoryBytesMax = UInt64(replica.storeBytesMax)
        status.isStoreFull = replica.isStoreFull
        status.replyBytes = UInt64(replica.replyMemory.bytes)
        status.replyBytesMax = UInt64(replica.replyMemory.bytesMax)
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
        status.access = access
        status.warnings = warnings.map(\.forStatus)
        return status
    }

    private var access: AccessStatus {
        let file = replica.protection.report
        return AccessStatus(
            requiresTokens: state.requiresTokens || !file.fileHash.isEmpty,
            tokens: state.tokens?.valid.count ?? 0,
            fileHash: file.fileHash, isFileRefused: file.isFileRefused,
            otherFileHolders: replica.survey.holdersOfOtherTokensFiles.map(\.rawValue),
            serveOptions: replica.survey.serveOptions, isFromInit: replica.protection.isFromInit)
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
        if row.isSelf {
            row.etcdAddress = replica.settings.etcdAddress ?? ""
        } else if let report = replica.contacts[member.id]?.report {
            row.etcdAddress = report.etcdAddress ?? ""
        }
        let priority = replica.leaderPriority(of: member.id)
        row.leaderPriority = priority == LeadershipReport.defaultPriority ? nil : priority.map(UInt64.init)
        row.syncMicroseconds = replica.syncMicroseconds(of: member.id)
        row.isHealthy = member.isHealthy
        row.isFull = member.isFull
        let alarms = replica.alarms(of: member.id)
        if !alarms.isDisjoint(with: [.storeFull, .diskFull]) { row.alarms.append(.noSpace) }
        if alarms.contains(.corrupted) { row.alarms.append(.corrupt) }
        row.matchIndex = member.match?.rawValue
        row.lag = member.match.map { view.lastIndex > $0 ? view.lastIndex - $0 : 0 }
        if member.isHealthy != nil, !row.isSelf {
            row.roundTripMicroseconds = peer?.roundTrip.map { $0 / 1_000 }
        }
        return row
    }

    /// Everything that the service measures. The host and the frontend add theirs.
    var metrics: Metrics {
        let view = replica.view
        var metrics = Metrics(version: settings.version, requests: RequestCounts())
        metrics.commits = meters.commits
        metrics.applies = meters.applies
        metrics.waitingWrites = UInt64(queue.waiting.count + bulk.count + undos.count)
        metrics.delayedWrites = queue.delayedCount
        for member in view.members where member.id != node {
            guard let isHealthy = member.isHealthy else { continue }
            let lag = member.match.map { view.lastIndex > $0 ? view.lastIndex - $0 : 0 }
            metrics.members.append(
                .init(id: member.id.rawValue, isVoter: member.isVoter, isHealthy: isHealthy, lag: lag))
        }
        metrics.access = access
        metrics.warnings = warnings.map(\.forStatus)
        metrics.clusterID = view.cluster?.description
        metrics.term = view.term.rawValue
        metrics.isLeader = view.role == .leader
        metrics.hasLeader = view.leader != nil
        metrics.leaderChanges = meters.leaderChanges
        metrics.commitIndex = view.commit.rawValue
        metrics.appliedIndex = view.applied.rawValue
        metrics.lastIndex = view.lastIndex.rawValue
        metrics.condition = condition
        metrics.failedChecks = readinessChecks.filter { !$0.isOK }.map(\.name)
        metrics.statesDiffer = view.hasNoStateMajority
        metrics.revision = replica.store.revision.rawValue
        metrics.leases = UInt64(replica.store.leaseCount)
        metrics.keys = UInt64(replica.store.count)
        metrics.bytes = UInt64(replica.store.bytes)
        metrics.memoryBytes = UInt64(replica.store.memoryBytes)
        metrics.memoryBytesMax = UInt64(replica.storeBytesMax)
        metrics.quotas = replica.store.quotaUses()
        metrics.replyBytes = UInt64(replica.replyMemory.bytes)
        metrics.replyBytesMax = UInt64(replica.replyMemory.bytesMax)
        metrics.versionsMemoryBytes = UInt64(replica.store.versions.bytes)
        metrics.historyMemoryBytes = UInt64(replica.store.history.memoryBytes)
        metrics.freeBytes = diskSpace.usage.freeBytes ?? 0
        metrics.reserveBytes = diskReserve
        metrics.logBytes = diskSpace.usage.logBytes
        metrics.process.openDescriptors = diskSpace.usage.openDescriptors
        return metrics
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
