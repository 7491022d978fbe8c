// The files of the first node of a restored cluster (docs/internals/storage-format.md).
public import RaftCore
public import RastJournal
public import RastKeyValue
public import RastSnapshot
public import RastWire

/// A node as after a first start: the only voter, without a vote in term 1, and with a log that begins after
/// its snapshot.
public struct RestoredNode {
    /// The entry that the snapshot ends with. It represents everything that the old cluster had applied.
    public let id: EntryID
    /// All files besides the snapshot.
    public private(set) var files: [(file: File, bytes: [UInt8])] = []
    public let snapshot: SnapshotEncoder

    /// - Parameters:
    ///   - store: the state of the backup.
    ///   - cluster: the new cluster's id.
    ///   - node: the node that the files are for.
    ///   - revision: the new store's revision, at least the backup's.
    ///   - microseconds: the time since 1970.
    ///   - random: any number.
    public init(
        _ store: Store, cluster: ClusterID, node: NodeID, revision: Revision, microseconds: UInt64,
        random: UInt64
    ) {
        // Indexes skip those of the old cluster as revisions do, so that its members see they are outdated.
        let last = min(store.appliedIndex, maxSafeInteger / 2)
        let bump = RestoredRevision.bump(
            after: Revision(last), most: (maxSafeInteger - last) / 2, microseconds: microseconds,
            random: random)
        id = EntryID(term: Term(1), index: LogIndex(last + bump))
        var members = Membership(voters: [node])
        members.roster.format = .oldestServed
        let metadata = SnapshotMetadata(
            cluster: cluster, last: id, configuration: .init(index: .zero, membership: members))
        snapshot = SnapshotEncoder(metadata, of: store.forNewCluster(at: revision))

        // Random, so that it differs from those of an earlier disk (rule 2).
        let incarnation = Incarnation(1 + random >> 13)
        files = [(.identity, []), (.vote, []), (.segment(1), [])]
        Identity(cluster: cluster, node: node, format: members.roster.format).encode(into: &files[0].bytes)
        for count: UInt64 in 1...2 {
            VoteSlot(count: count, term: id.term, vote: nil, incarnation: incarnation, hasLostData: false)
                .encode(into: &files[1].bytes)
        }
        SegmentHead(
            cluster: cluster, node: node, incarnation: incarnation, segment: 1, after: 0, durable: 0, base: id
        )
        .encode(into: &files[2].bytes)
    }
}
