// The clusters whose data the named peers hold, and whether this node may accept writes beside them.
public import RaftCore
internal import RastWire

/// Whether all named nodes belong to the same cluster.
public enum ClusterIdentity: Hashable, Sendable {
    case consistent
    /// This cluster has fewer members than were named, so it first asks these peers whether they hold other
    /// data.
    case checking([NodeID])
    /// These peers hold data of other clusters, and this node's cluster has no majority of the named nodes.
    /// At most one cluster can have one, so at most one accepts writes.
    case conflicting([NodeID])
}

/// The evidence of whether all peers belong to one cluster.
struct NodeIdentity: Sendable {
    private(set) var state = ClusterIdentity.consistent
    /// The last responses of peers about their data.
    private var responses: [Hello] = []
    /// The last requests of named peers. They identify a peer only together with its incarnation, which other
    /// senders do not know.
    private var requests: [Hello] = []
    /// Silent peers are waited for until then.
    var checkEnds: Instant?

    /// The reason why this node accepts no writes beside the named peers.
    @inline(__always)
    var unavailability: Unavailability? {
        switch state {
        case .consistent: nil
        case .checking(let peers): .starting(waitingFor: peers)
        case .conflicting: .otherCluster
        }
    }

    func lastHello(of node: NodeID, in incarnation: Incarnation) -> Hello? {
        (requests + responses).first { $0.node == node && $0.incarnation == incarnation }
    }

    mutating func note(request hello: Hello) {
        requests.removeAll { $0.node == hello.node }
        requests.append(hello)
    }

    mutating func note(response hello: Hello, in own: ClusterID?, _ out: inout [Effect]) {
        let before = responses.first { $0.node == hello.node }
        responses.removeAll { $0.node == hello.node }
        responses.append(hello)
        if let cluster = hello.cluster, let own, cluster != own, before?.cluster != cluster {
            out.append(.report(.otherCluster(hello.node, cluster)))
        }
    }

    mutating func enter(_ new: ClusterIdentity, _ out: inout [Effect]) {
        guard new != state else { return }
        if case .conflicting(let others) = new {
            out.append(.report(.conflictingClusters(others)))
        } else if case .conflicting = state {
            out.append(.report(.clustersMatch))
        }
        state = new
    }

    /// The state that the evidence leads to.
    func verdict(on replica: Replica) -> ClusterIdentity {
        guard let mine = replica.bootstrap.cluster else { return .consistent }
        let (node, members, known) = (
            replica.settings.node, replica.raft.membership, replica.knownConfiguration
        )
        // No configuration is committed without a sole voter. If a peer has a later one, this disk is older.
        if members.voters == [node], !replica.bootstrap.hasLostData,
            known.index > replica.raft.configuration.index
        {
            return .checking(known.membership.voters.filter { $0 != node })
        }
        let named = replica.namedPeers
        var (foreign, silent, own): ([NodeID], [NodeID], Int) = ([], [], 1)
        for peer in named where peer != node {
            guard let data = responses.first(where: { $0.node == peer }) else {
                silent.append(peer)
                continue
            }
            if data.cluster == mine { own += 1 } else if data.cluster != nil { foreign.append(peer) }
        }
        let mayAsk = !silent.isEmpty && (checkEnds.map { replica.now < $0 } ?? true)
        if !foreign.isEmpty, 2 * own <= named.count {
            return mayAsk ? .checking(silent) : .conflicting(foreign)
        }
        guard 2 * members.voters.count(where: named.contains) <= named.count else { return .consistent }
        // A peer gets the cluster's id after the entry that admits it. If this log lacks that entry, the disk
        // is an older one, and the peer's leader will contact this node.
        let unknown = responses.filter {
            $0.cluster == mine && named.contains($0.node) && !members.contains($0.node)
        }
        if !unknown.isEmpty { return .checking(unknown.map(\.node)) }
        return mayAsk ? .checking(silent) : .consistent
    }
}

extension Replica {
    /// Called after a peer's report, after a change of the membership, and while the state is `.checking`.
    mutating func updateIdentity() { identity.enter(identity.verdict(on: self), &effects) }
}
