// Readmits peers whose disks went back in time, like peers that lost their data (rule 1).
internal import RaftCore

/// A peer that lacks acknowledged entries, and perhaps votes.
struct RolledBackPeer: Sendable {
    let node: NodeID
    let incarnation: Incarnation
    /// The leader's last index when it noticed this. A peer that holds everything up to here again has
    /// recovered.
    let goal: LogIndex
}

extension Replica {
    /// RaftCore has found that a peer started from an older state of its disk.
    mutating func noteRollback(by peer: NodeID, incarnation: Incarnation) {
        rolledBackPeers.removeAll { $0.node == peer }
        rolledBackPeers.append(RolledBackPeer(node: peer, incarnation: incarnation, goal: raft.log.lastIndex))
    }

    /// Makes such a peer a learner, by an entry that does not count it, and a voter again when it has caught
    /// up. If too few other members are active for that, the peer recovers as it is.
    mutating func readmitRolledBackPeers() {
        guard !rolledBackPeers.isEmpty, now >= nextReadmission else { return }
        nextReadmission = now + settings.heartbeat
        guard let leadership = raft.leadership else { return rolledBackPeers.removeAll() }
        rolledBackPeers.removeAll { one in
            guard let peer = leadership.peers.first(where: { $0.id == one.node }) else { return true }
            return peer.incarnation != one.incarnation || peer.match >= one.goal
        }
        for one in rolledBackPeers {
            // Each incarnation of a peer reports its data. A peer that knows about its loss recovers by other
            // rules.
            let identity = (identities.announcements + identities.reports).first {
                $0.node == one.node && $0.incarnation == one.incarnation
            }
            guard let identity else { continue }
            if identity.isRecovering {
                rolledBackPeers.removeAll { $0.node == one.node }
                return
            }
            let change = MembershipChange.readmit(one.node, incarnation: one.incarnation)
            proposedChange = change
            step(.changeMembership(change))
            return
        }
    }
}
