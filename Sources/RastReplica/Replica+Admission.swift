// Nodes without data join as learners, by an entry that does not count them (rule 1).
internal import RaftCore
internal import RastWire

/// A node without data that has sent this leader a `Hello`.
struct Admission: Sendable {
    let node: NodeID
    /// The incarnation that sent it. Another loss of data needs another admission.
    let incarnation: Incarnation
    /// The entry proposed for this node.
    var entry: LogIndex?
    /// The committed entry that makes the node a learner.
    var index: LogIndex?
}

extension Replica {
    /// Admits a node that lost its data. Returns the entry that admits it, or zero while this is not decided.
    ///
    /// Only an entry that this leader proposed after it heard from this incarnation is valid. Its majority
    /// does not include the node's lost votes and acknowledgements.
    mutating func admission(of node: NodeID, incarnation: Incarnation) -> EntryID {
        let isMember = raft.membership.contains(node)
        // A node that `--peers` names is admitted even if the log does not name it, so that a restored
        // cluster can grow. While the named nodes belong to several clusters, an empty node must not decide
        // between them.
        guard isRunning, raft.role == .leader, clusterIdentity == .consistent,
            isMember || namedPeers.contains(node)
        else {
            return .zero
        }
        // A late `Hello` of an earlier incarnation must not replace a later one that is already active. A
        // node that really restarted sends it again, and soon no other incarnation answers.
        let peer = raft.leadership?.peers.first { $0.id == node }
        if let peer, let known = peer.incarnation, known != incarnation,
            now - peer.lastHeard <= settings.electionTimeout
        {
            return .zero
        }
        admissions.removeAll { $0.node == node && $0.incarnation != incarnation }
        if let known = admissions.first(where: { $0.node == node }) {
            if let index = known.index { return EntryID(term: raft.term, index: index) }
        } else {
            admissions.append(Admission(node: node, incarnation: incarnation))
            effects.append(.report(.admits(node, isMember: isMember)))
        }
        if admissions.contains(where: { $0.node == node && $0.entry == nil }) {
            // RaftCore refuses this while another change is in progress. The node asks again.
            let change =
                isMember
                ? MembershipChange.readmit(node, incarnation: incarnation)
                : .admit(node, incarnation: incarnation)
            proposedChange = change
            step(.changeMembership(change))
        }
        return .zero
    }

    /// The requested change is now entry `index` of the log, and not committed yet.
    mutating func noteChange(_ change: MembershipChange, at index: LogIndex) {
        let (node, incarnation): (NodeID, Incarnation)
        switch change {
        case .readmit(let id, let reported), .admit(let id, let reported):
            (node, incarnation) = (id, reported)
        case .learner, .promote, .demote, .remove, .become: return
        }
        if rolledBackPeers.contains(where: { $0.node == node && $0.incarnation == incarnation }) {
            rolledBackPeers.removeAll { $0.node == node }
            effects.append(.report(.readmitsRolledBack(node)))
        }
        for at in admissions.indices
        where admissions[at].node == node && admissions[at].incarnation == incarnation {
            admissions[at].entry = index
        }
    }

    /// A configuration is committed. Nodes that it makes learners may join.
    mutating func admit(under configuration: ClusterConfiguration) {
        for at in admissions.indices where admissions[at].index == nil {
            guard let entry = admissions[at].entry, entry <= configuration.index,
                !configuration.membership.isVoter(admissions[at].node)
            else { continue }
            admissions[at].index = configuration.index
        }
    }
}
