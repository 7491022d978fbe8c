// The warnings of members that are missing, outdated or too few, each with the step that helps (rule 46).
internal import RaftCore
internal import RastWire

extension Replica {
    /// The warnings of the cluster, as far as this node knows them. ``ownWarnings`` has the node's own.
    public var clusterWarnings: [NodeWarning] {
        if isRemoved {
            let (node, urls) = (settings.node, settings.urls)
            let peer = urls.peer == urls.client ? "" : " --peer-url \(urls.peer)"
            let warning = NodeWarning(
                .removed, node, "Node \(node) was removed from the cluster.",
                "Stop the node, or add it back to the cluster.",
                command: "rast members add \(node) --url \(urls.client)\(peer) --role voter")
            return [expectsRemoval ? warning.onceLasting : warning]
        }
        guard isRunning, knownConfiguration.index > .zero else { return vitalSurvey.warnings }
        let (survey, members) = (survey, latestMembership)
        let mayChange = knownLeader != nil && !cannotCallLeader
        let absent = members.all.compactMap { id in
            let warning = survey.warning(of: id, in: members, mayChange: mayChange)
            // Only a running member can refuse a handshake.
            guard warning?.code == .memberDown, gauges.refusedPeers.contains(id) else { return warning }
            return .linkDown(from: settings.node, to: id, at: contacts[id]?.peerURL)
        }
        let missing = [leaderlessWarning].compactMap { $0 } + absent
        let access = survey.protectionWarnings(about: members) + accessWarnings
        return missing + survey.warnings(of: members) + access + stuckWarnings
            + vitalSurvey.warnings + past.warnings + quotaWarnings
    }
}

extension MemberSurvey {
    fileprivate func warnings(of members: Membership) -> [NodeWarning] {
        var warnings: [NodeWarning] = []
        let count = members.voters.count
        let isGrowing = members.rising.contains { members.roster[$0]?.replaces == nil && isAnswering($0) }
        // If a voter is down, its own warning gives the command to run.
        if count % 2 == 0, members.outgoing.isEmpty, !isGrowing {
            let isComplete = members.voters.allSatisfy(isAnswering)
            let learner = members.learners.first(where: isAnswering)
            let addition = learner.map { "rast members promote \($0)" } ?? joinCommand + " --role voter"
            warnings.append(
                NodeWarning(
                    .evenVoters, nil,
                    "The number of voters is even: \(count) voters tolerate no more failures than "
                        + "\(count - 1).",
                    isComplete ? "Add or remove a voter." : "Fix the unreachable voter first.",
                    command: isComplete ? addition : nil))
        }
        for holder in holders(of: own.reads) {
            let step =
                switch holder.cause {
                case .oldVersion: "Upgrade the node."
                case .holdFormat:
                    "Once all nodes are upgraded, restart it without that flag. This prevents a downgrade."
                case .unreachable: "Start the node or remove it from the cluster."
                }
            warnings.append(
                NodeWarning(
                    .formatHeldBack, holder.id, "Format \(own.reads) is not active, because \(holder).", step)
            )
        }
        return warnings
    }

    private var joinCommand: String {
        "rast serve --join \(own.urls.peer) --listen HOST:PORT --data DIR" + serveOptions
    }

    /// `mayChange`: this node has a leader that could change the members.
    fileprivate func warning(of id: NodeID, in members: Membership, mayChange: Bool) -> NodeWarning? {
        guard id != raft.id else { return nil }
        if let reads = contacts[id]?.reads, reads < members.roster.format {
            let fact = "Node \(id) cannot read format \(members.roster.format), so it receives no data."
            return NodeWarning(.memberOutdated, id, fact, "Upgrade the node.")
        }
        if let record = members.roster[id], !record.hasStarted {
            let fact = "Node \(id) was added, but has never responded at \(record.urls.peer)."
            return NodeWarning(.memberNotStarted, id, fact, "Start it.", command: joinCommand + " --id \(id)")
        }
        // A leader that still sends heartbeats to this node gets a separate warning.
        let isHeard =
            id == raft.leader && now - (raft.lastLeaderContact ?? now) <= raft.settings.electionTimeout
        if !isAnswering(id), !isHeard { return warning(ofSilent: id, in: members, mayChange: mayChange) }
        guard !members.isVoter(id), raft.leadership != nil,
            let since = contacts[id]?.lag?.since, now - since > ReplicaTimes.catchUpWarning
        else { return nil }
        return NodeWarning(
            .learnerBehind, id,
            "Learner \(id) has not caught up for \((now - since).milliseconds / 1_000) s.",
            "Check its log, disk and network. If you no longer need the node, remove it:",
            command: "rast members remove \(id)")
    }

    private func warning(ofSilent id: NodeID, in members: Membership, mayChange: Bool) -> NodeWarning {
        if isRunningBehindFault(id) { return .linkDown(from: raft.id, to: id, at: contacts[id]?.peerURL) }
        let fact = "Node \(id) is unreachable."
        if let new = members.roster.records.first(where: { $0.replaces == id })?.id {
            return NodeWarning(.memberDown, id, fact, "Node \(new) will replace it.")
        }
        guard mayChange, members.isQuorum(where: isAnswering) else {
            return NodeWarning(
                .memberDown, id, fact,
                "Start it or check the network. If a majority is permanently lost, see `rast recover`.")
        }
        let isNeeded = members.isVoter(id) && members.voters.count % 2 == 1
        let action = isNeeded ? "replace" : "remove"
        return NodeWarning(
            .memberDown, id, fact,
            "Start it or check the network. If the machine is permanently lost, \(action) it:",
            command: "rast members \(action) \(id)" + (isNeeded ? " --url URL" : ""))
    }

    /// Whether a member that does not answer this node still calls it, or answers another one.
    func isRunningBehindFault(_ id: NodeID) -> Bool {
        guard let contact = contacts[id] else { return false }
        if contact.callsWithoutAnswering(at: now) { return true }
        return contact.isSilent(at: now, for: ReplicaTimes.silenceSpread)
            && contacts.all.contains {
                $0.id != id && isAnswering($0.id) && $0.vitals?.silent.contains(id) == false
            }
    }
}

extension NodeWarning {
    static func linkDown(from caller: NodeID, to member: NodeID, at url: String?) -> NodeWarning {
        NodeWarning(
            .linkDown, member,
            "Node \(member) is running, but node \(caller) cannot reach it at \(shellWord(url ?? "")).",
            "Check that address, the network between the two nodes, and their peer certificates or secret.")
    }

    static func leaderUnreachable(from node: NodeID, _ leader: NodeID, at url: String?) -> NodeWarning {
        NodeWarning(
            .leaderUnreachable, node,
            "Node \(node) receives heartbeats from leader \(leader), but cannot reach it at "
                + "\(shellWord(url ?? "")). Requests that need the leader fail on node \(node).",
            "Check that address, and look for a firewall, packet loss or a wrong MTU between the two nodes.")
    }
}
