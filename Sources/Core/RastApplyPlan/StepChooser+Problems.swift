// Describes the differences and risks that remain when no further step is safe.

extension StepChooser {
    var problems: [String] {
        let unknown = state.members.filter { !isKnown($0) }.map {
            "Member \($0.id) at \($0.url) is unknown to \(desired.path), and is left alone. Use the latest "
                + "copy of the directory, or remove the member with `rast members remove \($0.id)`."
        }
        let unstopped = retiredNodes.filter(mayBeRunning).compactMap { node in
            state.failures[node.host].map {
                "\($0.summary(for: node.host))\nThe removed node \(node.id) was not stopped. If you "
                    + "stop it yourself, delete \(node.id) from \"started\" in admin/history/cluster.json."
            }
        }
        return unknown + desired.nodes.compactMap(problem) + leavingMembers.map(problem(ofLeaving:))
            + unstopped + (state.isBackupTokenRejected ? [rejectedBackupToken] : [])
    }

    func warnings(isInaccessible: Bool) -> [String] {
        let full = state.members.filter(\.isFull).map { "the disk of node \($0.id) is full." }
        let links = state.cutLinksOfReadyMembers.map {
            "node \($0.from) cannot reach node \($0.to), although both are running. Check the network."
        }
        let hidden = isInaccessible ? ["the cluster is running, but this machine cannot access it."] : []
        return hidden + full + links + [mixedVersions].compactMap { $0 }
    }

    private var mixedVersions: String? {
        let known = state.members.compactMap { member in member.version.map { (id: member.id, version: $0) } }
        guard known.contains(where: { $0.version != known[0].version }) else { return nil }
        let list = known.sorted { $0.id < $1.id }.map { "node \($0.id): \($0.version)" }.joined(
            separator: ", ")
        return "the nodes run different versions (\(list)). "
            + (desired.managesHosts ? "To finish an upgrade, add --package FILE.deb." : "Finish the upgrade.")
    }

    private var rejectedBackupToken: String {
        "The cluster rejects the token in backup.env, so backups fail. "
            + (desired.managesHosts ? "Replace" : "If all nodes have the current tokens.json, replace")
            + " the token with `rast init \(desired.path) --update --rotate-backup`."
    }

    private func problem(ofLeaving node: Node) -> String {
        let subject = "\(node.host): node \(node.id) remains a member"
        guard desired.voters.allSatisfy(state.isSettled), state.member(node.id)?.role == .voter,
            let quorum = [finalQuorum, quorum(afterRemoving: node)].first(where: { !$0.canWrite })
        else { return "\(subject) until the other nodes are ready." }
        return "\(subject), because \(reason(quorum))"
    }

    private func reason(_ quorum: Quorum) -> String {
        "the other voters could not accept writes without it: \(quorum.obstacles.joined(separator: ", "))."
    }

    var notes: [String] {
        retiredNodes.compactMap { node in
            guard case .unreachable = state.failures[node.host], !mayBeRunning(node) else { return nil }
            return "\(node.host) is unreachable, so the removed node \(node.id) cannot be stopped. If the "
                + "host comes back, run `rast apply \(desired.path)` again."
        }
    }

    private func mayBeRunning(_ node: Node) -> Bool {
        guard case .failed = state.failures[node.host] else { return false }
        return desired.startedNodes.contains(node.id)
    }

    private func problem(of node: Node) -> String? {
        if let failure = state.failures[node.host] { return failure.advice(for: node.host, in: desired) }
        let subject = "\(node.host): node \(node.id)"
        guard let member = state.member(node.id), isKnown(member) else {
            guard state.removed.contains(node.id) else { return "\(subject) cannot be added yet." }
            return "\(subject) was removed from the cluster. Use the latest copy of the directory, or add "
                + "the node again with `rast members add`."
        }
        if pendingUpdate(of: node) != nil {
            if isServingOnFullDisk(node) {
                return "\(subject) cannot restart, because its disk is full. Free some space first."
            }
            return "\(subject) cannot restart, because \(reason(quorum(whileRestarting: node)))"
        }
        if !node.isVoter, member.role != .replica {
            return "\(subject) should be a read replica. Demote it with `rast members demote \(node.id)`."
        }
        return state.isSettled(node) ? nil : "\(subject) is not ready at \(node.url)."
    }
}
