// The part of a snapshot's header that the store does not know: cluster, last entry, members.
public import RaftCore

/// The cluster, last entry and members of a snapshot. `SnapshotHead.init(_:of:)` takes the rest of the header
/// from the store.
public struct SnapshotMetadata: Hashable, Sendable {
    public let cluster: ClusterID
    /// The last entry that was applied to the state.
    public let last: EntryID
    /// The membership in force at `last`.
    public let configuration: ClusterConfiguration

    public init(cluster: ClusterID, last: EntryID, configuration: ClusterConfiguration) {
        self.cluster = cluster
        self.last = last
        self.configuration = configuration
    }
}

extension SnapshotHead {
    public var metadata: SnapshotMetadata {
        SnapshotMetadata(cluster: cluster, last: last, configuration: configuration)
    }
}
