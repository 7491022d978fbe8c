// The state that the service publishes to frontends in each iteration.
public import RaftCore
public import RastAPI
public import RastKeyValue
internal import RastWire

/// The state of the service as frontends know it: a copy from its last iteration.
///
/// It decides how a request is handled, never whether it may be executed: the service checks that itself.
public struct ServiceState: Sendable {
    public internal(set) var isLeader = false
    /// This node is no longer a member, so no leader will contact it.
    public internal(set) var isRemoved = false
    /// The leader, if it is another node and was heard within the election timeout.
    public internal(set) var otherLeader: NodeID?
    /// Writes are refused for lack of disk space, here or on a majority of the members.
    public internal(set) var lacksDiskSpace = false
    /// The newest format that requests may use.
    public internal(set) var format = FormatVersion.first
    /// The data have an older format than any that this node serves (rule 29).
    public internal(set) var isOpening = false
    /// A part of the cluster's id, or 0 while it has none, and the current term.
    public internal(set) var cluster: UInt64 = 0
    public internal(set) var term: UInt64 = 0
    public internal(set) var commit = LogIndex.zero
    public internal(set) var revision = Revision.empty
    /// The store may lack any part of the cluster's past: this node has no data yet, or has lost them.
    public internal(set) var lacksPast = true
    /// The history has the events after this revision.
    public internal(set) var historyFloor = Revision.empty
    /// The events after this revision have their previous records; nil while the store is empty.
    public internal(set) var previousFloor: Revision?
    /// The revision before which a client of etcd's API has compacted the history; 0 if none has.
    public internal(set) var lastCompaction = Revision(0)
    public var isCompacted: Bool { lastCompaction > .empty }
    /// The number of purges since the node has started.
    public internal(set) var purgeCount = 0
    /// For the remaining lives of keys.
    public internal(set) var clusterTime = ClusterTime.zero
    /// The reason why no watch and no long poll goes on at this node (rule 37); nil if they do.
    public internal(set) var endOfStreams: NoLeader?
    /// Why this node has no leader; nil if it has one.
    public internal(set) var leaderlessReason: NoLeaderReason?
    /// This node has long had no leader that it can call, and the other voters may serve without it.
    public internal(set) var mayBeCutOff = false
    /// This node has been ready at some time since its start.
    public internal(set) var hasJoined = false
    /// The limit of the store that a leader enforces (rule 34).
    public internal(set) var storeBytesMax = Int.max
    /// The budget for versions that this node would write to the log as the leader (rule 40).
    public internal(set) var versionBudget = 0
    /// The cluster's tokens, as far as this node has applied them.
    public internal(set) var tokens: TokenSet?
    /// The names of the authors of all events up to ``revision``.
    public internal(set) var writers = WriterNames()
    /// Clients need a token, even if this node knows none (rule 39).
    public internal(set) var requiresTokens = false
    /// This node is the only member of its cluster, so it needs no peers.
    public internal(set) var isOnlyMember = false
    /// The number of log batches that this node has synced. Lists are throttled while it rises.
    public internal(set) var logBatches: UInt64 = 0

    var doubtsMembers = true
    /// The last review of the node's health vouches for its store until then.
    var currentUntil = Instant(nanoseconds: 0)

    public var hasLeader: Bool { isLeader || otherLeader != nil }

    /// Whether the store follows the cluster's writes (rule 37). This expires, because an I/O thread keeps
    /// its copy of the state while the main thread hangs.
    public func isCurrent(at now: Instant) -> Bool { hasLeader && now < currentUntil }

    /// Set while this node's store and members may be those of another cluster than its clients mean (rule
    /// 35).
    public var otherCluster: NoLeader? { endOfStreams?.reason == .otherCluster ? endOfStreams : nil }

    /// Why this node lists no members. Clients take them for their endpoints.
    public var unknownMembers: NoLeader? {
        guard doubtsMembers else { return nil }
        return otherCluster ?? NoLeader(reason: .election, reachable: [], missing: [], lastLeader: nil)
    }

    public init() {}
}
