// The replica's events as log messages for the operator: what has happened, and what to do.
internal import Logging
internal import RaftCore
internal import RastJSON
internal import RastKeyValue
internal import RastReplica
internal import RastWire

extension OperatorEvent {
    var level: Logger.Level {
        switch self {
        case .became, .recovered, .transferred, .snapshotTaken, .sendsSnapshot,
            .receivesSnapshot,
            .installedSnapshot, .membership, .stateRepaired, .clustersMatch:
            .info
        case .waitingFor, .members(.formatActive), .admits, .admitted, .rejoined, .majorityDiskFull(false),
            .storeBelowLimit,
            .lostData:
            .notice
        case .joinedCluster(_, let isNew): isNew ? .notice : .info
        // The list of warnings has the warning and the advice.
        case .storeFull, .noStateMajority, .members(.removed): .notice
        case .handsOver(let handover): handover.reason == .priority ? .notice : .warning
        case .refusedPeer, .divergedPeer, .readmitsRolledBack:
            .warning
        case .majorityDiskFull(true), .otherCluster, .conflictingClusters, .setsDataAside,
            .corruptedEntry, .invalidSnapshot, .divergedState:
            .error
        }
    }

    /// `urls`: those of the nodes that this one waits for.
    func message(urls: [String]) -> String {
        switch self {
        case .became(let role, let term, let leader):
            switch leader {
            case let leader? where role != .leader: "\(role) in term \(term) of leader \(leader)"
            default: "\(role) in term \(term)"
            }
        case .waitingFor(let nodes):
            """
            the first start needs all nodes in --peers: waiting for node \
            \(nodes.map(\.description).joined(separator: ", ")) at \(urls.joined(separator: ", "))
            """
        case .joinedCluster(let id, isNew: true):
            "created a new cluster, because the data directory was empty: member of cluster \(id)"
        case .joinedCluster(let id, isNew: false): "member of cluster \(id)"
        case .otherCluster, .conflictingClusters, .clustersMatch, .readmitsRolledBack, .setsDataAside:
            mismatchMessage
        case .lostData:
            "this node is new or has lost its data: it asks the leader to admit it"
        case .handsOver(let handover):
            "transferring leadership to node \(handover.successor): \(handover.reason.explanation)"
        case .majorityDiskFull(let lack): Self.message(othersLackSpace: lack)
        case .storeFull, .storeBelowLimit: storeMessage
        case .transferred(true): "leadership is transferred"
        case .transferred(false): "leadership could not be transferred"
        case .recovered: "this node's log is healthy again"
        case .refusedPeer(let node, let reason):
            "a message \(node.map { "of node \($0) " } ?? "")was refused: \(reason)"
        case .corruptedEntry(let index):
            """
            entry \(index) is corrupted on this node's disk, so this node steps down. Restart it: the other \
            nodes repair it
            """
        case .snapshotTaken(let id, let bytes): "snapshot at entry \(id): \(readable(bytes: bytes))"
        case .sendsSnapshot(let id, let peer):
            "node \(peer) needs entries that the log no longer has: sending the snapshot at entry \(id)"
        case .receivesSnapshot(let id, let node, let bytes):
            "node \(node) sends the snapshot at entry \(id): \(readable(bytes: bytes))"
        case .installedSnapshot(let id, let bytes):
            "installed the snapshot at entry \(id) (\(readable(bytes: bytes)))"
        case .invalidSnapshot(let id):
            "the snapshot at entry \(id) does not match its announcement: it is requested again"
        case .admits(let node, isMember: false):
            """
            node \(node) is listed in --peers and has no data: it becomes a learner, and a voter once it has \
            caught up
            """
        case .admits(let node, isMember: true):
            "node \(node) is new or has lost its data: it becomes a learner, and copies all data"
        case .admitted:
            "this node follows as a learner: it votes only once it has caught up and was promoted"
        case .rejoined: "this node has caught up"
        case .divergedState, .stateRepaired, .divergedPeer, .noStateMajority: stateMessage
        case .members(let event): event.message
        case .membership(let membership, let isCommitted): membership.message(isCommitted: isCommitted)
        }
    }
}

extension OperatorEvent {
    private static func message(othersLackSpace lack: Bool) -> String {
        lack
            ? """
            the disks of too many members are full, so no write could be committed: writes are refused with \
            507, and reads continue. /status lists the members: free some space there, or enlarge their \
            volumes
            """ : "a majority has disk space again: writes are accepted"
    }

    /// The store's size in memory.
    private var storeMessage: String {
        switch self {
        case .storeFull(let bytes, let bytesMax):
            """
            the store is full: it uses \(readable(bytes: bytes)) of its limit of \
            \(readable(bytes: bytesMax)), of which keys with their own TTL may fill 7/8. Writes that do not \
            fit are refused with 507; reads and deletes continue
            """
        default: "the store is no longer full: all writes are accepted"
        }
    }

    /// Data that do not fit together: of another cluster, older ones, and those of a majority.
    private var mismatchMessage: String {
        switch self {
        case .otherCluster(let node, let id):
            """
            node \(node) holds data of another cluster, \(id): correct --peers or --join. If both are \
            meant to be one cluster, first find out which has the right data: it may not be this node
            """
        case .conflictingClusters(let nodes):
            """
            node \(nodes.map(\.description).joined(separator: ", ")) and this one are configured as peers, \
            and hold data of different clusters: this node accepts no writes until that is corrected. Keep \
            the data directory of the node whose data you want, empty those of the others, and start these \
            again
            """
        case .clustersMatch: "peers of another cluster no longer prevent this node from accepting writes"
        case .readmitsRolledBack(let node):
            """
            node \(node) started from an older state of its disk, and lacks what it had acknowledged: it \
            becomes a learner, and a voter again once it has caught up. Was a copy or a snapshot of its \
            volume restored?
            """
        case .setsDataAside(let leader, let commit):
            """
            leader \(leader) was elected without entries that are committed here, up to \(commit): a \
            majority of the members has lost data. This node moves its own data aside and takes the leader's \
            state. To get the lost entries back, read them there with `rast log`
            """
        default: ""
        }
    }

    /// The comparison of the members' states.
    private var stateMessage: String {
        switch self {
        case .divergedState(let index):
            """
            this node's state after entry \(index) differs from the majority's: it neither leads nor serves \
            until it has installed the snapshot of a member of that majority. The repair is automatic, but \
            check this machine's memory
            """
        case .divergedPeer(let node):
            "node \(node) has found that its state differs from the majority's: sending it this node's "
                + "snapshot"
        case .noStateMajority(let index):
            "no majority of the members has the same state after entry \(index)"
        default: "this node's state matches the majority's again"
        }
    }
}

extension MemberEvent {
    fileprivate var message: String {
        switch self {
        case .formatActive(let format):
            "format \(format) is active: versions of rast that do not read it refuse this data directory"
        case .removed: "this node was removed from the cluster"
        }
    }
}

extension Membership {
    fileprivate func message(isCommitted: Bool) -> String {
        func list(_ nodes: [NodeID]) -> String { nodes.map(\.description).joined(separator: ", ") }
        var text = "members \(isCommitted ? "are" : "become"): voters \(list(voters))"
        if !outgoing.isEmpty { text += ", together with the previous voters, \(list(outgoing))" }
        if !learners.isEmpty { text += "; learners \(list(learners))" }
        return text
    }
}

extension Handover.Reason {
    fileprivate var explanation: String {
        switch self {
        case .fullDisk: "this node's disk is full"
        case .capacity: "it can serve a voter that is cut off from this node"
        case .slowDisk: "this node's disk is slow, and syncs much later than that node's"
        case .priority: "it has a higher --leader-priority"
        }
    }
}
