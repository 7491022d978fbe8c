// Explains a node's own problems with its cluster, each with the step that helps (rules 35, 37).
public import RaftCore
public import RastWire

extension Replica {
    /// The texts are constant while a problem lasts, so that each is logged once.
    public var problems: [MemberWarning] {
        if let copyProblem { return [copyProblem] }
        return [otherClusterProblem, admissionProblem, refusedNodeProblem, progressProblem, pathProblem]
            .compactMap { $0 } + duplicateProblems
    }

    /// The alarms of this node, or those that a peer has reported within the last second or so.
    public func alarms(of member: NodeID) -> MemberAlarms {
        guard member == settings.node else {
            return survey.isAnswering(member) ? contacts[member]?.report?.alarms ?? [] : []
        }
        var alarms: MemberAlarms = isStoreFull ? .storeFull : []
        if raft.diskSpace != .plenty { alarms.insert(.diskFull) }
        if raft.votingStatus == .corrupted || stateIntegrity != .trusted { alarms.insert(.corrupted) }
        if activeFormat >= .pathAlarms, cannotCallLeader { alarms.insert(.leaderUnreachable) }
        return alarms
    }

    private var copyProblem: MemberWarning? {
        guard let url = identity.duplicates.originalURL else { return nil }
        return MemberWarning(
            "other_cluster", settings.node,
            "The node at \(settings.urls.peer) runs on a copy of the data of node \(settings.node), which "
                + "has answered at \(shellWord(url)). The copy serves nothing: stop it. "
                + "For a second cluster, restore a backup. "
                + "To move the member, stop it before you copy its data directory.")
    }

    private var duplicateProblems: [MemberWarning] {
        func warning(_ node: NodeID, at url: String, _ otherURL: String?) -> MemberWarning? {
            guard let otherURL else { return nil }
            return MemberWarning(
                "duplicate_node", node,
                "Two processes run as node \(node): one at \(shellWord(url)), and another that advertises "
                    + "\(shellWord(otherURL)). Stop the one with the copied data directory.")
        }
        let peers = contacts.all.map {
            warning($0.id, at: $0.peerURL ?? "", $0.incarnations.copyURL(at: now))
        }
        return ([warning(settings.node, at: settings.urls.peer, duplicateURL)] + peers).compactMap { $0 }
    }

    private var otherClusterProblem: MemberWarning? {
        guard let (other, isBlocking) = identity.otherCluster(for: self) else { return nil }
        let (node, url) = (settings.node, shellWord(other.url ?? ""))
        var text =
            other.calledAt == nil
            ? "Node \(node) holds data of another cluster than \(other.id), which --join names at \(url)."
            : "Cluster \(other.id) expects node \(node) as its member"
                + (other.url == nil ? "." : ", and calls from \(url).")
        let correction = other.calledAt == nil ? "correct --join" : "stop that cluster if it is outdated"
        guard isBlocking || identity.state.isInConflict else {
            return MemberWarning(
                "other_cluster", node, text + " This node goes on in its own cluster: \(correction).")
        }
        let step = bootstrap.cluster == nil ? "restart it" : "move its data directory away, and restart it"
        text +=
            " This node serves nothing. To join that cluster, \(step) with --join. Otherwise \(correction)."
        return MemberWarning(
            "other_cluster", node, text, command: settings.urls.joinCommand(at: url) + survey.serveOptions)
    }

    /// This node has no data, and the members that it has learned do not lead to it.
    private var admissionProblem: MemberWarning? {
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
    private var refusedNodeProblem: MemberWarning? {
        guard let (hello, since, until) = leading.admissions.refused,
            until - since >= ReplicaTimes.refusedAdmission, now - until <= ReplicaTimes.refusedAdmission
        else { return nil }
        let known =
            raft.membership.contains(hello.node) ? contacts[hello.node]?.peerURL ?? settings.urls.peer : nil
        return .notAdmitted(hello.node, at: String(decoding: hello.url, as: UTF8.self), insteadOf: known)
    }

    private var pathProblem: MemberWarning? {
        guard cannotCallLeader, let leader = knownLeader else { return nil }
        let url = shellWord(contacts[leader]?.peerURL ?? "")
        return MemberWarning(
            "leader_unreachable", settings.node,
            "Node \(settings.node) hears leader \(leader), but gets no answers from it at \(url). So its "
                + "writes and linearizable reads fail. Check that address, and the firewall on the way."
        )
    }

    private var progressProblem: MemberWarning? {
        let (node, leader) = (settings.node, knownLeader)
        let obstacle = obstacle
        if obstacle == .outdatedDisk {
            let url = contacts.all.first { $0.id == leader ?? $0.id }?.peerURL ?? "URL"
            return MemberWarning(
                "outdated_disk", node,
                "Node \(node) runs with a data directory that another one has replaced, so the cluster "
                    + "ignores it. Restart it with the newer directory, or with an empty one.",
                command: settings.urls.joinCommand(at: shellWord(url)) + survey.serveOptions)
        }
        if obstacle == .stalled {
            return MemberWarning(
                "writes_stalled", leader,
                "Writes do not commit on leader \(leader ?? node). Check its warnings, and the network and "
                    + "the disks of the members that lag.", command: "rast status")
        }
        guard obstacle == .behind else { return nil }
        return MemberWarning(
            "behind", node,
            "Node \(node) is behind its leader. If it does not catch up, check its network and its disk.")
    }
}

extension MemberWarning {
    fileprivate static func notAdmitted(
        _ node: NodeID, at text: String, insteadOf known: String?
    ) -> MemberWarning {
        let url = shellWord(text)
        let start = "An empty node at \(url) runs as node \(node), and gets no data: "
        guard let known else {
            return MemberWarning(
                "not_admitted", node, start + "it is no member. Add it, or stop it.",
                command: "rast members add \(node) --url \(url) --role voter")
        }
        guard known != text else {
            return MemberWarning(
                "not_admitted", node,
                start + "the leader cannot reach it there. Check the name and the network.")
        }
        return MemberWarning(
            "not_admitted", node,
            start + "it does not answer at that member's address, \(shellWord(known)). Correct its --id. Or "
                + "replace the member, and restart the node with --join in place of --id and --peers.",
            command: "rast members replace \(node) --url \(url)")
    }
}

extension MemberURLs {
    /// Starts a node at this address as a member of the cluster at `url`.
    fileprivate func joinCommand(at url: String) -> String {
        "rast serve --join \(url) --listen \(client.drop { $0 != "/" }.dropFirst(2)) --data DIR"
    }
}

/// URLs come from other nodes, and end up in commands that people paste.
private func shellWord(_ url: String) -> String {
    let isPlain = url.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ":/.-_[]".contains($0)) }
    return isPlain && !url.isEmpty ? url : "URL"
}
