// Conditions of the members that an operator should correct, each with the command that helps.
public import RaftCore
internal import RastWire

/// A warning in `/status`.
public struct MemberWarning: Hashable, Sendable {
    /// A stable name for programs.
    public let code: String
    public let member: NodeID?
    public let message: String
    public let command: String?

    public init(_ code: String, _ member: NodeID?, _ message: String, command: String? = nil) {
        self.code = code
        self.member = member
        self.message = message
        self.command = command
    }
}

extension Replica {
    public var warnings: [MemberWarning] {
        if isRemoved {
            let (node, urls) = (settings.node, settings.urls)
            let text = "Node \(node) was removed from the cluster. Stop it, or add it again."
            let peer = urls.peer == urls.client ? "" : " --peer-url \(urls.peer)"
            let command = "rast members add \(node) --url \(urls.client)\(peer) --role voter"
            return [MemberWarning("removed", node, text, command: command)]
        }
        guard isRunning, knownConfiguration.index > .zero else { return [] }
        let survey = survey
        return survey.warnings(about: latestMembership) + survey.protectionWarnings(about: latestMembership)
            + stuckMembers.filter { raft.membership.isVoter($0) && survey.isAnswering($0) }.map {
                let text = "Voter \($0) answers, but takes no entries. Check its log, disk and network."
                return MemberWarning("member_stuck", $0, text)
            } + past.warnings
    }
}

extension MemberSurvey {
    fileprivate func warnings(about members: Membership) -> [MemberWarning] {
        var warnings = members.all.compactMap { warning(about: $0, in: members) }
        let count = members.voters.count
        let isGrowing = members.rising.contains { members.roster[$0]?.replaces == nil && isAnswering($0) }
        if count % 2 == 0, members.outgoing.isEmpty, !isGrowing {
            let learner = members.learners.first(where: isAnswering)
            warnings.append(
                MemberWarning(
                    "even_voters", nil,
                    "An even number of voters, \(count), tolerates no more failures than \(count - 1). "
                        + "Add or remove one.",
                    command: learner.map { "rast members promote \($0)" } ?? joinCommand + " --role voter"))
        }
        for holder in holders(of: own.reads) {
            let text = "Format \(own.reads) is not active, because \(holder)."
            warnings.append(MemberWarning("format_held_back", holder.id, text))
        }
        return warnings
    }

    private var joinCommand: String {
        "rast serve --join \(own.urls.peer) --listen HOST:PORT --data DIR" + serveOptions
    }

    private func warning(about id: NodeID, in members: Membership) -> MemberWarning? {
        guard id != raft.id else { return nil }
        if let reads = contacts[id]?.reads, reads < members.roster.format {
            let text =
                "Member \(id) cannot read format \(members.roster.format), and gets no data. Upgrade it."
            return MemberWarning("member_outdated", id, text)
        }
        if let record = members.roster[id], !record.hasStarted {
            let text = "Member \(id) was added, but has never answered at \(record.urls.peer). Start it."
            return MemberWarning("member_not_started", id, text, command: joinCommand + " --id \(id)")
        }
        // The path to a leader that this node hears has a warning of its own.
        let isHeard =
            id == raft.leader && now - (raft.lastLeaderContact ?? now) <= raft.settings.electionTimeout
        if !isAnswering(id), !isHeard {
            if let new = members.roster.records.first(where: { $0.replaces == id })?.id {
                return MemberWarning(
                    "member_down", id, "Member \(id) does not answer. Member \(new) will replace it.")
            }
            guard members.isQuorum(where: { $0 == raft.id || isAnswering($0) }) else {
                let text =
                    "Member \(id) does not answer. Start it. If a majority is lost, see `rast recover`."
                return MemberWarning("member_down", id, text)
            }
            let (role, action) = members.isVoter(id) ? ("Voter", "replace") : ("Learner", "remove")
            return MemberWarning(
                "member_down", id, "\(role) \(id) does not answer. Start it, or \(action) it.",
                command: "rast members \(action) \(id)" + (members.isVoter(id) ? " --url URL" : ""))
        }
        guard !members.isVoter(id), raft.leadership != nil,
            let since = contacts[id]?.lag?.since, now - since > ReplicaTimes.catchUpWarning
        else { return nil }
        return MemberWarning(
            "learner_behind", id,
            "Learner \(id) has not caught up for \((now - since).milliseconds / 1_000) s. "
                + "Check its log, disk and network, or remove it.", command: "rast members remove \(id)")
    }
}
