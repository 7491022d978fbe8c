// Effects: the actions that a member requests from its shell, in order.
public import RaftCore
public import RastKeyValue
public import RastWire

/// Identifies a waiting client. The shell's number includes a generation, so a response never reaches another
/// client on a reused descriptor.
public struct Ticket: Hashable, Sendable, CustomStringConvertible {
    public let rawValue: UInt64
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public var description: String { "t\(rawValue)" }
}

/// The connection to a peer that a message takes. Heartbeats and read rounds never wait behind entries or a
/// disk.
public enum PeerChannel: UInt8, Hashable, Sendable, CaseIterable {
    case appends, votes, quick
    /// Chunks of snapshots, which are large and not urgent.
    case snapshots
    /// `announce`, whose round trip is measured, so it must not wait behind other requests.
    case announcements
}

/// A request to a peer. `head` and `body` together are the HTTP body.
public struct PeerRequest: Sendable {
    public let to: NodeID
    public let channel: PeerChannel
    public let route: PeerRoute
    public let head: [UInt8]
    public let body: [ByteSlice]
    public init(to: NodeID, channel: PeerChannel, route: PeerRoute, head: [UInt8], body: [ByteSlice] = []) {
        self.to = to
        self.channel = channel
        self.route = route
        self.head = head
        self.body = body
    }
    public var count: Int { body.reduce(head.count) { $0 + $1.count } }
}

/// The reason why no leader can accept a request.
public enum Unavailability: CaseIterable, Sendable {
    /// An election is in progress.
    case election
    /// No majority has answered for an election timeout.
    case noQuorum
    /// The first start: not all named nodes have answered yet.
    case starting
    /// This node lost its data, or is new. It must not vote yet.
    case lostData
    /// This node's log is corrupted, and not repaired yet.
    case corrupted
    /// This node's state differs from the majority's after the same entries (rule 25).
    case divergedState
    /// On the leader: no majority of the members has the same state.
    case noStateMajority
    /// Named peers hold data of another cluster, or one claims this node.
    case otherCluster
    /// A write or sync has failed. This process no longer writes.
    case diskFailed
    /// This node is shutting down.
    case closing
    /// This node is no longer a member.
    case removed
    /// The cluster has admitted another disk for this member since, and ignores this one.
    case outdatedDisk
    /// This node lacks entries that its leader committed long ago.
    case behind
    /// The leader's entries do not commit.
    case stalled
    /// This node hears its leader, but cannot call it.
    case unreachable
}

/// The reason why a request failed. Except for `timedOut(.unknown)`, a write was certainly not applied.
public enum RequestFailure: Error, Hashable, Sendable {
    /// Another node leads.
    case notLeader(NodeID)
    /// No leader is known.
    case noLeader(Unavailability)
    /// The deadline has passed.
    case timedOut(WriteOutcome)
    /// Too many requests are in progress.
    case overloaded
    /// The disk of this node or of a majority is full.
    case diskFull
    /// The store would exceed its memory limit.
    case storeFull(bytes: Int, bytesMax: Int)
    /// The keys with a prefix would exceed their quota.
    indirect case quotaExceeded(QuotaUse)
    /// The store is full, and so is the memory for idempotency keys.
    case idempotencyFull
    /// The snapshot could not be written.
    case snapshotFailed
}

/// The reason why a peer's request gets an HTTP error instead of a protocol response.
public enum PeerRefusal: Hashable, Sendable {
    /// `400`: the body is invalid. The text says where.
    case malformed(String)
    /// `409` `wrong_cluster`: the request is for another cluster or another node.
    case wrongCluster(String)
    /// `503` `not_ready`: this node cannot answer yet, because it has no cluster id or lost its data.
    case notReady(String)
}

public enum Effect: Sendable {
    /// A write was applied. `revision` is the store's revision after it.
    case replied(Ticket, Reply, revision: Revision)
    /// The client's linearizable read may use the store now, while the shell carries out the effects of this
    /// iteration.
    case readable(Ticket)
    case failed(Ticket, RequestFailure)
    /// A change of the members is committed, or was refused.
    indirect case changedMembers(Ticket, Result<MemberOutcome, MemberRefusal>)
    /// A request to a peer. The shell reports the response by `receivedResponse(from:route:body:)`,
    /// and a broken connection by `connectionLost(_:_:)`.
    case send(PeerRequest)
    /// The response to a peer's request, with status 200.
    case answer(Exchange, [UInt8])
    case refuse(Exchange, PeerRefusal)
    /// Writes the lines of entries `first` to `last` to the journal.
    case persist(WriteID, [ByteSlice], first: LogIndex, last: EntryID)
    case storeVote(HardState)
    case storeIdentity(ClusterID)
    /// Marks the data directory for a newer format, before all later writes.
    case storeFormat(FormatVersion)
    /// Records durably that this node lost its data, before it is readmitted. A restart must not forget this.
    case storeDataLoss
    /// Records whether this node has inherited the requirement for tokens, before all later writes.
    case storeRequirementFile(Bool)
    case clearCorruption
    /// A peer has reported the URL at which clients reach it.
    case learnURL(NodeID, [UInt8])
    /// Reads the lines after `after` up to `through` from disk, for a peer. Answered by `loaded`, `notLoaded`
    /// or `foundCorruption`.
    case load(after: LogIndex, through: LogIndex, for: NodeID)
    /// Writes a snapshot of this frozen store on a separate thread. Answered by `snapshotTaken` or
    /// `snapshotFailed`.
    ///
    /// (The cases with a store are indirect: effects are copied often, and these are rare and large.)
    indirect case takeSnapshot(SnapshotMetadata, Store)
    /// The snapshot that a client requested is durable.
    case snapshotted(Ticket, StoredSnapshot)
    /// Removes snapshots and log segments that this durable snapshot replaces. Answered by
    /// `compacted(through:)`.
    case compact(EntryID)
    /// Reads bytes of a durable snapshot for a peer. Answered by `loadedChunk`.
    case loadChunk(EntryID, offset: UInt64, count: Int, for: NodeID)
    /// Writes received bytes of a snapshot to the journal. Answered by `received(upTo:)` or `notReceived`.
    case receiveChunk([UInt8], offset: UInt64, isLast: Bool)
    /// Reads and verifies the received snapshot on a separate thread. Answered by `opened`.
    case openSnapshot(EntryID)
    /// The received snapshot is now this node's state. The journal stores that as the given write.
    case installSnapshot(EntryID, discardsLog: Bool, WriteID)
    /// Frees a store that is no longer needed. This may take long for a large one.
    indirect case release(Store)
    /// This node was readmitted after it lost its data. From now on its votes count.
    case rejoined(HardState)
    /// This node's data contradicts the cluster's. The shell renames the data directory, and the node starts
    /// without data.
    case setDataAside
    /// This member prevents the activation of a served format. The node exits, and tells its operator.
    case refuseToOpen(FormatHolder)
    /// Logs an event for the operator.
    case report(OperatorEvent)
}

/// An event that a member reports to its operator.
public enum OperatorEvent: Hashable, Sendable {
    case became(Role, Term, leader: NodeID?)
    case waitingFor([NodeID])
    /// `isNew`: this node is one of those that have just created the cluster.
    case joinedCluster(ClusterID, isNew: Bool)
    /// A peer belongs to another cluster.
    case otherCluster(NodeID, ClusterID)
    /// These named peers hold data of other clusters, and this node's cluster has no majority of the named
    /// nodes.
    case conflictingClusters([NodeID])
    /// The named peers no longer hold data of other clusters.
    case clustersMatch
    /// On the leader: a member started from an older state of its disk, and becomes a learner.
    case readmitsRolledBack(NodeID)
    /// The majority's leader lacks entries that this node has committed, up to `commit`.
    case setsDataAside(leader: NodeID, commit: LogIndex)
    /// This node has no data while a peer has a history, or it lost its term and vote.
    case lostData
    /// On the leader: another voter should lead (rule 45).
    case handsOver(Handover)
    /// On the leader: whether the disks of a majority are full, while this node's is not.
    case majorityDiskFull(Bool)
    /// On the leader: the store is full, and writes are refused from now on. `storeBelowLimit` ends this.
    case storeFull(bytes: Int, bytesMax: Int)
    case storeBelowLimit
    /// A leadership transfer has ended. The value says whether it succeeded.
    case transferred(Bool)
    case recovered
    /// A peer's message was invalid, or not for this node.
    case refusedPeer(NodeID?, String)
    /// A corrupted entry was found while it was read for a peer.
    case corruptedEntry(LogIndex)
    /// This node's state after that entry differs from the majority's.
    case divergedState(at: LogIndex)
    /// This node's state matches the majority's again, and is durable.
    case stateRepaired
    /// A peer reports that its state differs from the majority's.
    case divergedPeer(NodeID)
    /// No majority of the members has the same state after that entry.
    case noStateMajority(at: LogIndex)
    case snapshotTaken(EntryID, bytes: UInt64)
    /// A peer needs entries that the log no longer has.
    case sendsSnapshot(EntryID, to: NodeID)
    case receivesSnapshot(EntryID, from: NodeID, bytes: UInt64)
    case installedSnapshot(EntryID, bytes: UInt64)
    /// The received snapshot differs from the announced one.
    case invalidSnapshot(EntryID)
    /// The leader readmits a member that lost its data, or admits a new node that `--peers` names.
    case admits(NodeID, isMember: Bool)
    /// This node was readmitted as a learner. It votes again after it has caught up and was promoted.
    case admitted
    /// This node durably holds the entry that readmitted it.
    case rejoined
    indirect case membership(Membership, isCommitted: Bool)
    case members(MemberEvent)
}

/// An event about the cluster's format, or this node's place in the cluster.
public enum MemberEvent: Hashable, Sendable {
    case formatActive(FormatVersion)
    /// This node has learned that it was removed.
    case removed
}
