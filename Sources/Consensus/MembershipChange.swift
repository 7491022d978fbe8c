// Changes of the membership, and the configurations that result from them (§6; thesis §4).

/// A change of the membership. Each changes the role of one node.
public enum MembershipChange: Hashable, Sendable {
    /// Adds a node that receives entries and does not vote. If it rises, the leader promotes it when it has
    /// caught up.
    case learner(NodeID, rises: Bool)
    /// Makes a learner that has caught up a voter.
    case promote(NodeID)
    /// Makes a voter a learner.
    case demote(NodeID, rises: Bool)
    case remove(NodeID)
    /// A member reports in this incarnation that it lost its data. Everything that it said before is void.
    ///
    /// A voter becomes a rising learner. The leader appends an entry for this even if the membership stays
    /// the same (rule 1).
    case readmit(NodeID, incarnation: Incarnation)
    /// A node without data that the operator has named becomes a rising learner. Its earlier messages are
    /// void too, because it may have been a member before.
    case admit(NodeID, incarnation: Incarnation)
}

/// The reason why the membership stays unchanged.
public enum MembershipChangeRefusal: Error, Hashable, Sendable {
    /// This node does not lead.
    case notLeader
    /// A leadership transfer is in progress.
    case transferring
    /// The leader has not committed an entry of its own term yet (Ongaro's bug of 2015).
    case notReady
    /// An earlier change is not committed yet, or joint consensus has not ended.
    case inProgress
    /// The learner is too far behind to become a voter.
    case notCaughtUp
    /// Too few voters of the new configuration have answered recently. The change might never be committed.
    case atRisk
    /// There is no such node, or it does not have the role that the change requires.
    case unknown
    /// The membership already is as requested.
    case noChange
}

extension MembershipChange {
    public var node: NodeID {
        switch self {
        case .learner(let id, _), .promote(let id), .demote(let id, _), .remove(let id), .readmit(let id, _),
            .admit(let id, _):
            id
        }
    }
}

extension Membership {
    /// The resulting membership. It is joint if the voters change (§6).
    ///
    /// - Throws: `.unknown`, `.noChange`, `.inProgress`, or `.atRisk` if no voter would be left.
    func changed(by change: MembershipChange) throws(MembershipChangeRefusal) -> Membership {
        guard outgoing.isEmpty else { throw .inProgress }
        switch change {
        case .learner(let id, let rises): return try withLearner(id, rises: rises)
        case .promote(let id):
            guard !voters.contains(id) else { throw .noChange }
            guard learners.contains(id) else { throw .unknown }
            return joint(
                voters: voters + [id], learners: learners.filter { $0 != id },
                rising: rising.filter { $0 != id })
        case .demote(let id, let rises):
            guard voters.contains(id) else { throw learners.contains(id) ? .noChange : .unknown }
            return try demoted(id, rises: rises)
        case .remove(let id):
            guard all.contains(id) else { throw .unknown }
            let left = voters.filter { $0 != id }
            guard !left.isEmpty else { throw .atRisk }
            return joint(
                voters: left, learners: learners.filter { $0 != id }, rising: rising.filter { $0 != id })
        case .readmit(let id, _):
            guard all.contains(id) else { throw .unknown }
            return voters.contains(id) ? try demoted(id, rises: true) : self
        case .admit(let id, _):
            guard !all.contains(id) else { throw .noChange }
            return try withLearner(id, rises: true)
        }
    }

    private func withLearner(_ id: NodeID, rises: Bool) throws(MembershipChangeRefusal) -> Membership {
        guard !voters.contains(id) else { throw .noChange }
        let isKnown = learners.contains(id)
        guard !isKnown || rising.contains(id) != rises else { throw .noChange }
        return Membership(
            voters: voters, learners: isKnown ? learners : learners + [id],
            rising: rising.filter { $0 != id } + (rises ? [id] : []))
    }

    private func demoted(_ id: NodeID, rises: Bool) throws(MembershipChangeRefusal) -> Membership {
        let left = voters.filter { $0 != id }
        guard !left.isEmpty else { throw .atRisk }
        return joint(voters: left, learners: learners + [id], rising: rising + (rises ? [id] : []))
    }

    /// Both sets of voters decide until the leader ends joint consensus. If both are the same, no joint
    /// consensus is needed.
    private func joint(voters: [NodeID], learners: [NodeID], rising: [NodeID]) -> Membership {
        Membership(
            voters: voters, outgoing: voters.sorted() == self.voters ? [] : self.voters, learners: learners,
            rising: rising)
    }

    /// The membership after joint consensus: the new voters decide alone.
    var final: Membership { Membership(voters: voters, learners: learners, rising: rising) }
}
