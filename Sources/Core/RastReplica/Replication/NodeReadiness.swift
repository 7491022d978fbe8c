// Decides whether this node is ready. /readyz, streams and the choice of the leader use the result (rule 37).
internal import RaftCore

/// The faults that keep a node from serving. Several can apply at once.
public struct NodeReadiness: Sendable {
    /// Why this node has no leader that it can call.
    public fileprivate(set) var leader: Unavailability?
    /// The most serious fault of its disk or its data.
    public fileprivate(set) var data: Unavailability?
    /// Why its store does not follow the cluster's writes. Streams end if this lasts.
    public fileprivate(set) var obstacle: Unavailability?
    /// The number of committed entries that are not applied, if there are too many.
    public fileprivate(set) var backlog: UInt64?

    fileprivate static let backlogMax: UInt64 = 1_000
}

extension Replica {
    public var readiness: NodeReadiness {
        var result = NodeReadiness(data: dataFault)
        if raft.commit > applied + NodeReadiness.backlogMax { result.backlog = raft.commit - applied }
        guard knownLeader != nil, !isRemoved else {
            result.leader = unavailability
            result.obstacle = result.leader
            return result
        }
        if cannotCallLeader { result.leader = .unreachable }
        // A node applies entries while the leader repairs its log.
        let isBeingRepaired = result.data == .lostData || result.data == .corrupted
        result.obstacle = (isBeingRepaired ? nil : result.data) ?? identity.unavailability ?? progressFault
        return result
    }

    public var obstacle: Unavailability? { readiness.obstacle }

    public var isReady: Bool {
        let found = readiness
        return (found.leader ?? found.data ?? found.obstacle) == nil && found.backlog == nil && !isClosing
    }

    private var dataFault: Unavailability? {
        if disk.hasFailed { return .diskFailed }
        if identity.state == .claimed { return .otherCluster }
        if hasOutdatedDisk { return .outdatedDisk }
        if bootstrap.hasLostData { return .lostData }
        if raft.votingStatus == .corrupted { return .corrupted }
        if stateIntegrity.unavailability == .divergedState { return .divergedState }
        return identity.state.isInConflict ? .otherCluster : nil
    }

    private var progressFault: Unavailability? {
        if leading.hashCheck.lacksMajority { return .noStateMajority }
        return health.isStalled ? .stalled : health.isBehind ? .behind : stateIntegrity.unavailability
    }
}
