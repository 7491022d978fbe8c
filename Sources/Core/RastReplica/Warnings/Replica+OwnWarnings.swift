// The warnings about a node's own place in its cluster, each with the step that helps (rules 35, 37).
public import RaftCore
public import RastWire

extension Replica {
    /// The warnings that keep this node from serving, or that only it knows.
    public var ownWarnings: [NodeWarning] {
        if let copyWarning { return [copyWarning] }
        let warnings = [
            otherClusterWarning, lostMajorityWarning, admissionWarning, refusedNodeWarning, progressWarning,
            pathWarning, restoredMemberWarning,
        ]
        return warnings.compactMap { $0 } + duplicateWarnings
    }

    /// The alarms of this node, or those that a peer has reported within the last second or so.
    public func alarms(of member: NodeID) -> MemberAlarms {
        guard member == settings.node else {
            return survey.isAnswering(member) ? contacts[member]?.report?.alarms ?? [] : []
        }
        var alarms: MemberAlarms = isStoreFull ? .storeFull : []
        if raft.diskSpace != .plenty { alarms.insert(.diskFull) }
        if raft.votingStatus == .corrupted || stateIntegrity.unavailability == .divergedState {
            alarms.insert(.corrupted)
        }
        if cannotCallLeader { alarms.insert(.leaderUnreachable) }
        if raft.votingStatus != .healthy || disk.hasFailed { alarms.insert(.noVote) }
        if gauges.seemsSlow { alarms.insert(.slowSync) }
        if identity.state.isInConflict { alarms.insert(.otherCluster) }
        return alarms
    }

    private var copyWarning: NodeWarning? {
        guard let url = identity.duplicates.originalURL else { return nil }
        return NodeWarning(
            .otherCluster, settings.node,
            "The node at \(settings.urls.peer) runs on a copy of the data of node \(settings.node), which "
                + "responds at \(shellWord(url)). The copy rejects all requests.",
            "Stop the copy. To create a second cluster, restore a backup. "
                + "To move the member, stop it before you copy its data directory.")
    }

    private var duplicateWarnings: [NodeWarning] {
        func warning(_ node: NodeID, at url: String, _ otherURL: String?) -> NodeWarning? {
            guard let otherURL else { return nil }
            return NodeWarning(
                .duplicateNode, node,
                "Two processes are running as node \(node): one at \(shellWord(url)), and another that "
                    + "advertises \(shellWord(otherURL)).",
                "Stop the process that uses the copied data directory.")
        }
        let peers = contacts.all.map {
            warning($0.id, at: $0.peerURL ?? "", $0.incarnations.copyURL(at: now))
        }
        return ([warning(settings.node, at: settings.urls.peer, duplicateURL)] + peers).compactMap { $0 }
    }

    private var otherClusterWarning: NodeWarning? {
        guard let (other, isBlocking) = identity.otherCluster(for: self) else { return nil }
        let (node, url) = (settings.node, shellWord(other.url ?? ""))
        let text =
            other.calledAt == nil
            ? "Node \(node) does not belong to cluster \(other.id), which --join points to at \(url)."
            : "Cluster \(other.id) lists node \(node) as a member"
                + (other.url == nil ? "." : ", and connects from \(url).")
        if hasWrittenSinceRestore, !isBlocking, other.calledAt != nil {
            return NodeWarning(
                .otherCluster, node,
                text + " This node has accepted writes since its restore, and remains available.",
                Self.oldClusterStep)
        }
        let callers = other.url == nil ? "its nodes" : "its nodes, such as the one at \(url),"
        let correction =
            other.calledAt == nil ? "correct --join" : "stop \(callers) if that cluster is outdated"
        guard isBlocking || identity.state.isInConflict else {
            return NodeWarning(
                .otherCluster, node, text,
                "This node continues to serve its own cluster. To clear this warning, \(correction).")
        }
        let step = bootstrap.cluster == nil ? "restart it" : "move its data directory away, and restart it"
        return NodeWarning(
            .otherCluster, node, text + " This node rejects all requests.",
            "To join that cluster, \(step) with --join. Otherwise \(correction).",
            command: settings.urls.joinCommand(at: url) + survey.serveOptions)
    }

    private var restoredMemberWarning: NodeWarning? {
        guard let (id, at) = identity.restoredMember, now - at <= ReplicaTimes.callerTimeout else {
            return nil
        }
        return NodeWarning(
            .otherCluster, id,
            "Node \(id) was restored or recovered as a new cluster, but node \(settings.node) still runs in "
                + "the old one.",
            "If that was a mistake, stop node \(id), move its data directory away, and restart it with "
                + "--join. Otherwise keep that directory, and retire the old cluster. " + Self.oldClusterStep)
    }

    private static let oldClusterStep =
        "Stop the nodes of the old cluster, after taking a backup if clients have written to it. Then move "
        + "their data directories away, and restart them with --join."

    /// This node has no data, and the members that it has learned do not lead to it.
    private var admissionWarning: NodeWarning? {
        guard bootstrap.hasLostData, !bootstrap.isComplete, !isRemoved, let reported = contacts.reported
        else {
            return nil
        }
        let (node, members) = (settings.node, reported.configuration.membership)
        let known = members.roster[node]?.urls
        if members.contains(node),
            known.map({ $0.peer == settings.urls.peer || $0.client == settings.urls.client }) ?? true
        {
            return nil
        }
        return .notAdmitted(node, at: settings.urls.client, insteadOf: known?.peer)
    }

    /// On the leader: a node without data keeps asking in vain.
    private var refusedNodeWarning: NodeWarning? {
        guard let (hello, since, until) = leading.admissions.refused,
            until - since >= ReplicaTimes.refusedAdmission, now - until <= ReplicaTimes.refusedAdmission
        else { return nil }
        let known =
            raft.membership.contains(hello.node) ? contacts[hello.node]?.peerURL ?? settings.urls.peer : nil
        return .notAdmitted(hello.node, at: String(decoding: hello.url, as: UTF8.self), insteadOf: known)
    }

    private var pathWarning: NodeWarning? {
        guard let leader = knownLeader else { return nil }
        if cannotCallLeader || leaderPath.cannotForward(at: now) {
            return .leaderUnreachable(from: settings.node, leader, at: contacts[leader]?.peerURL)
        }
        guard leaderPath.isForwardingLate(at: now) else { return nil }
        return NodeWarning(
            .linkDown, leader,
            "Writes forwarded from node \(settings.node) to leader \(leader) are timing out.",
            "Check the bandwidth between the two nodes, or reduce the load. If the leader's link is the "
                + "bottleneck, transfer leadership.", command: "rast transfer-leader")
    }

    /// No leader can ever be elected, because too many voters run without their data.
    private var lostMajorityWarning: NodeWarning? {
        guard knownLeader == nil, knownConfiguration.index > .zero, !isRemoved else { return nil }
        let (members, survey) = (latestMembership, survey)
        // The last leader may have begun to make an empty voter a learner.
        let running = members.all.filter(survey.isAnswering)
        let empty = running.filter { id in
            guard id != settings.node else { return bootstrap.hasLostData && !bootstrap.isComplete }
            return contacts[id]?.report.map { $0.cluster == nil } ?? false
        }
        guard !members.isQuorum(where: { !empty.contains($0) }) else { return nil }
        // A learner may have newer entries than any remaining voter.
        let rest = members.all.filter { !empty.contains($0) }
        let recovery =
            rest.count == 1
            ? "run `rast recover --data DIR --yes` on \(rest.names),"
            : "run `rast recover --data DIR` on each node, repeat it with --yes on the node with the newest "
                + "entry, empty the other data directories,"
        return NodeWarning(
            .majorityLost, nil,
            "No leader can be elected, because these members have lost their data: \(namesWithHosts(empty)).",
            "If their volumes still exist, mount them and restart these nodes. Otherwise stop all nodes, "
                + "\(recovery) and start all nodes again. Writes missing from the recovered node are lost.",
            command: "rast recover --data DIR")
    }

    /// This node has no leader, and no lost data explain that.
    var leaderlessWarning: NodeWarning? {
        guard knownLeader == nil, !isClosing, lostMajorityWarning == nil else { return nil }
        let (node, members, survey) = (settings.node, latestMembership, survey)
        let missing = members.all.filter { id in
            guard members.isVoter(id) else { return false }
            guard id != node else { return raft.votingStatus != .healthy }
            return !survey.isAnswering(id) || contacts[id]?.report.map { $0.cluster == nil } == true
                || !alarms(of: id).isDisjoint(with: [.noVote, .corrupted])
        }
        guard members.isQuorum(where: { !missing.contains($0) }) else {
            return NodeWarning(
                .noLeader, nil,
                "Node \(node) has no leader, because the quorum is lost. These voters are unreachable or "
                    + "cannot vote: \(namesWithHosts(missing)).",
                "Start them with their existing data, or fix the network. Use `rast recover` only if they "
                    + "are permanently lost."
            ).onceLasting
        }
        // An election can take several rounds.
        guard isLeaderOverdue else { return nil }
        return NodeWarning(
            .noLeader, nil, "Node \(node) has no leader, although it can reach a majority of the voters.",
            "Check for slow disks and one-way network failures."
        ).onceLasting
    }

    private var progressWarning: NodeWarning? {
        let (node, leader) = (settings.node, knownLeader)
        let obstacle = obstacle
        if obstacle == .outdatedDisk {
            let url = contacts.all.first { $0.id == leader ?? $0.id }?.peerURL ?? "URL"
            return NodeWarning(
                .outdatedDisk, node,
                "Node \(node) is using an outdated data directory, so the cluster ignores it.",
                "Restart the node with its current data directory, or with an empty one.",
                command: settings.urls.joinCommand(at: shellWord(url)) + survey.serveOptions)
        }
        if obstacle == .stalled {
            return NodeWarning(
                .writesStalled, leader,
                "Leader \(leader ?? node) cannot commit writes.",
                "Check the leader's other warnings, the disks of lagging nodes, the network and the MTU.",
                command: "rast status")
        }
        if obstacle == .noStateMajority {
            return NodeWarning(
                .statesDiffer, nil,
                "The nodes' data has diverged and no majority agrees, so writes are rejected.",
                "Take a local backup of each node, compare the backups, and restore the correct one.")
        }
        guard obstacle == .behind else { return nil }
        return NodeWarning(
            .behind, node,
            "Node \(node) is lagging behind the leader.",
            "If it does not catch up, check its network and disk.")
    }
}

extension NodeWarning {
    fileprivate static func notAdmitted(
        _ node: NodeID, at text: String, insteadOf known: String?
    ) -> NodeWarning {
        let url = shellWord(text)
        let start = "An empty node at \(url) claims to be node \(node), but was not admitted: "
        guard let known else {
            return NodeWarning(
                .notAdmitted, node, start + "it is not a member.", "Stop the node, or add it to the cluster.",
                command: "rast members add \(node) --url \(url) --role voter")
        }
        guard known != text else {
            return NodeWarning(
                .notAdmitted, node,
                start + "the leader cannot reach it there.", "Check the host name and the network.")
        }
        return NodeWarning(
            .notAdmitted, node,
            start + "it does not respond at that member's address, \(shellWord(known)).",
            "Correct its --id. If it is meant to replace that member, run the following command and restart "
                + "the node with --join instead of --id and --peers.",
            command: "rast members replace \(node) --url \(url)")
    }
}

extension [NodeID] {
    var names: String { map { "node \($0)" }.joined(separator: ", ") }
}

extension MemberURLs {
    /// Starts a node at this address as a member of the cluster at `url`.
    fileprivate func joinCommand(at url: String) -> String {
        "rast serve --join \(url) --listen \(client.drop { $0 != "/" }.dropFirst(2)) --data DIR"
    }
}
