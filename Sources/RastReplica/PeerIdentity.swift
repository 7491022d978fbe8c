// The clusters whose data the named peers hold, and whether this node may accept writes beside them.
public import RaftCore
internal import RastWire

/// The last report of a peer about its data.
struct PeerIdentity: Sendable {
    let node: NodeID
    let incarnation: Incarnation
    /// The cluster of the peer's data, or nil for an empty data directory.
    let cluster: ClusterID?
    /// The peer knows that its log is corrupted or its vote is lost. It neither votes nor campaigns.
    let isRecovering: Bool

    init(_ hello: Hello) {
        node = hello.node
        incarnation = hello.incarnation
        cluster = hello.cluster
        isRecovering = hello.isCorrupted || hello.hasLostData
    }
}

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
struct PeerIdentities: Sendable {
    /// The last reports of peers about their data.
    var reports: [PeerIdentity] = []
    /// The last requests of named peers. They identify a peer only together with its incarnation, which other
    /// senders do not know.
    var announcements: [PeerIdentity] = []
    /// Silent peers are waited for until then.
    var checkEnds: Instant?
}

extension Replica {
    /// Stores a peer's report about its data.
    mutating func note(_ hello: Hello) {
        guard hello.node != settings.node else { return }
        let before = identities.reports.first { $0.node == hello.node }
        identities.reports.removeAll { $0.node == hello.node }
        identities.reports.append(PeerIdentity(hello))
        if let cluster = hello.cluster, let mine = bootstrap.cluster, cluster != mine,
            before?.cluster != cluster
        {
            effects.append(.report(.otherCluster(hello.node, cluster)))
        }
        updateClusterIdentity()
    }

    /// Updates ``clusterIdentity``. Called after a peer's report, after a change of the membership,
    /// and while it is `.checking`.
    mutating func updateClusterIdentity() {
        let new = currentClusterIdentity
        guard new != clusterIdentity else { return }
        let wasDivided = if case .conflicting = clusterIdentity { true } else { false }
        clusterIdentity = new
        if case .conflicting(let others) = new {
            effects.append(.report(.conflictingClusters(others)))
        } else if wasDivided {
            effects.append(.report(.clustersMatch))
        }
    }

    private var currentClusterIdentity: ClusterIdentity {
        guard let mine = bootstrap.cluster else { return .consistent }
        // No configuration is committed without a sole voter. If a peer has a later one, this disk is older.
        if raft.membership.voters == [settings.node], !bootstrap.hasLostData,
            knownConfiguration.index > raft.configuration.index
        {
            return .checking(knownConfiguration.membership.voters.filter { $0 != settings.node })
        }
        let peers = namedPeers
        let named = peers.count
        var (foreign, silent, own): ([NodeID], [NodeID], Int) = ([], [], 1)
        for peer in peers where peer != settings.node {
            guard let data = identities.reports.first(where: { $0.node == peer }) else {
                silent.append(peer)
                continue
            }
            if data.cluster == mine { own += 1 } else if data.cluster != nil { foreign.append(peer) }
        }
        let mayAsk = !silent.isEmpty && (identities.checkEnds.map { now < $0 } ?? true)
        if !foreign.isEmpty, 2 * own <= named { return mayAsk ? .checking(silent) : .conflicting(foreign) }
        let members = raft.membership.voters.count { peers.contains($0) }
        guard 2 * members <= named else { return .consistent }
        // A peer gets the cluster's id after the entry that admits it. If this log lacks that entry, the disk
        // is an older one, and the peer's leader will contact this node.
        let unknown = identities.reports.filter {
            $0.cluster == mine && peers.contains($0.node) && !raft.membership.contains($0.node)
        }
        if !unknown.isEmpty { return .checking(unknown.map(\.node)) }
        return mayAsk ? .checking(silent) : .consistent
    }
}
