// Clusters of mixed versions: nodes are upgraded and downgraded, and none may meet a newer format (rule 29).
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastWire

extension FaultInjector {
    /// The operator may forget `--tokens` on the last node, until the faults end. This happens on a new
    /// machine once the cluster knows that its members have the option, and in some runs at the first start
    /// (rule 39).
    func installTokensFile(on node: Machine, isEmpty: Bool) {
        let isRecorded = admin.committed?.membership.roster[node.id]?.protection.contains(.tokensFile) == true
        // A run that measures availability has no fault besides its lasting one.
        let mayBeFounder = plan.hasTokensFile && plan.seed % 15 == 1 && availability.lastingFault == nil
        let isFounder = mayBeFounder && admin.committed == nil
        let forgets = isEmpty && node === nodes.last && nodes.count > 2 && (isRecorded || isFounder)
        if forgets {
            world.counts.count(.tokensFileForgotten)
            node.installation.hasLackedTokensFile = true
        }
        let wasForgotten = node.installation.hasLackedTokensFile && !node.installation.hasTokensFile
        node.installation.hasTokensFile =
            plan.hasTokensFile && !(world.hasFaults && (forgets || wasForgotten))
    }

    /// Upgrades or downgrades one node. After the faults, the upgrade is completed.
    func changeVersion() {
        let chosen = nodes[world.random.index(nodes.count)]
        if world.hasFaults, plan.upgradesLate, chosen === nodes.first { return }
        for node in world.hasFaults ? [chosen] : nodes {
            let isOld = node.installation.format < .newest
            // Restarts all the time would leave no time for a leader of mixed versions.
            if world.hasFaults, world.random.happens(600_000) { continue }
            let mayDowngrade = node.disk.format < .newest
            guard isOld || world.hasFaults && world.random.happens(200_000) && mayDowngrade else { continue }
            world.counts.count(.versionChanged)
            processes.crash(node, isPower: false)
            node.installation.format = isOld ? .newest : .oldestServed
            world.line(node, isOld ? "is upgraded" : "is downgraded")
        }
    }

    /// The newest format of the version that starts. An older one would refuse a marked directory.
    func startingFormat(of node: Machine) -> FormatVersion {
        if !node.flags.join.isEmpty { node.installation.format = .newest }
        if plan.mixesVersions { node.installation.format = max(node.installation.format, node.disk.format) }
        node.installation.highestFormat = max(node.installation.highestFormat, node.installation.format)
        return node.installation.format
    }

    /// A log gets a format only if its node reads it, and if each member has run a version that does.
    func checkFormat(of members: Membership, on node: Machine) throws(Violation) {
        let format = members.roster.format
        guard format <= node.installation.format else {
            throw Violation("format: node \(node.id) has an entry of format \(format), which it cannot read")
        }
        // Dead members can be removed without them, and added ones may be of any version.
        guard plan.mixesVersions, !plan.hasMemberChanges else { return }
        for other in nodes where other.installation.highestFormat < format {
            throw Violation("format: \(format) is written, although node \(other.id) never could read it")
        }
    }

    /// The log's files get the newest format only when a crash would leave the directory marked.
    func checkMark(before action: DiskAction, on node: Machine) throws(Violation) {
        guard plan.mixesVersions, node.health == .healthy, case .write(.segment, _, let slices, _) = action
        else {
            return
        }
        let bytes = DurableState.bytes(of: slices)
        let isNewest = bytes.indices.contains {
            bytes[$0] == 0x22 && bytes[$0...].starts(with: Self.activation)
        }
        guard isNewest, node.disk.afterWorstLoss.markedFormat < .newest else { return }
        throw Violation(
            "format: node \(node.id) activates a format in a directory that older versions accept")
    }

    private static let activation = Array("\"format\":\(FormatVersion.newest),\"records\":".utf8)

    /// No client's write may be applied in a format that the release does not serve.
    func checkServedFormat(on node: Machine) throws(Violation) {
        guard let replica = node.process?.replica, replica.store.revision > .empty else { return }
        let configuration = replica.raft.configuration(at: replica.applied)
        let format = configuration.membership.roster.format
        guard plan.foundingFormat != nil, configuration.index > .zero, format < .oldestServed else { return }
        throw Violation("format: node \(node.id) has applied a write in format \(format)")
    }
}

extension SimulatedDisk {
    /// The format in `rast.json`.
    var markedFormat: FormatVersion {
        guard let bytes = try? read(.identity, offset: 0, count: pageBytes) else { return .first }
        return (try? Identity(bytes.span))?.format ?? .first
    }

    /// The highest format in `rast.json` and the snapshots. Older versions refuse either.
    var format: FormatVersion {
        var format = markedFormat
        for case (.snapshot(let id), _) in (try? snapshotFiles()) ?? [] {
            let line = Array(bytes(of: .snapshot(id)).prefix { $0 != 0x0A })
            guard let head = try? SnapshotHead(line.span) else { continue }
            format = max(format, head.configuration.membership.roster.format)
        }
        return format
    }
}
