// The state that the core publishes to frontends in each iteration.
internal import RaftCore
internal import RastAPI
internal import RastKeyValue
internal import RastWire

/// The state of the core as frontends know it: a copy from its last iteration.
///
/// It decides how a request is handled, never whether it may be executed: the core checks that itself.
struct CoreState: Sendable {
    var isLeader = false
    /// This node is no longer a member, so no leader will contact it.
    var isRemoved = false
    /// The leader, if it is another node and was heard within the election timeout.
    var otherLeader: NodeID?
    /// That leader cannot change the members.
    var followsFirstRelease = false
    /// Writes are refused for lack of disk space, here or on a majority of the members.
    var lacksDiskSpace = false
    /// The newest format that requests may use.
    var format = FormatVersion.first
    /// A part of the cluster's id, or 0 while it has none, and the current term.
    var cluster: UInt64 = 0
    var term: UInt64 = 0
    var revision = Revision.empty
    /// The history has the events after this revision.
    var historyFloor = Revision.empty
    /// For the remaining lives of keys.
    var clusterTime = ClusterTime.zero
    /// This node's state differs from the majority's, so no watch and no long poll goes on; nil: it does not.
    var divergence: NoLeader?
    /// The number of log batches that this node has synced. Lists are throttled while it rises.
    var logBatches: UInt64 = 0
}
