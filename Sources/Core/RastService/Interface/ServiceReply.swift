// Replies of the service to a frontend's requests.
public import RaftCore
public import RastAPI
public import RastCollections
public import RastKeyValue
public import RastWire

/// The reply to the ``ServiceRequest`` with the same ticket.
///
/// Records and stores are shared with the service, not copied. A frontend releases a store before the next
/// batch is applied wherever it can: while it holds one, writes copy the parts of the tree that they change.
public struct ServiceReply: Sendable {
    public let ticket: SlotToken
    public let result: ServiceResult

    @inlinable
    public init(ticket: SlotToken, result: ServiceResult) {
        self.ticket = ticket
        self.result = result
    }
}

/// (The large and rare results are indirect, so that those of a PUT and a GET stay small.)
public enum ServiceResult: Sendable {
    /// A write was applied; `revision` is the store's after it.
    case written(Reply, revision: Revision)
    /// The write waits for its turn. `.dequeued` or `.failed` follows.
    case queued(QueuePlace)
    /// Its turn has come. Its result follows.
    case dequeued
    /// The request may go on.
    case accepted
    /// The request was not executed, or its outcome is not known.
    indirect case failed(ServiceFailure)

    /// A key's record, if it exists, at the store's revision. `staleness`: of a local read.
    case record(Record?, revision: Revision, staleness: Staleness?)
    /// The same for all keys. ``ReadGroups`` turns it into a `.record` for each read.
    indirect case records(Tree, revision: Revision, staleness: Staleness?)
    case changed
    /// The key has not changed after `since`; the store has reached `revision`.
    case unchanged(since: Revision, revision: Revision, exists: Bool)
    /// The history tells whether keys have changed after `since`.
    case hasEvents(since: Revision)
    /// The frozen state. `staleness`: of a local read.
    indirect case store(Store, staleness: Staleness?)
    indirect case backup(BackupStream, Store, staleness: Staleness?)
    indirect case leases(Store, LeaseTimes)
    case leaseNotFound(revision: Revision)
    /// The lease of each keepalive; nil where it is gone.
    case keptAlive([Lease?], revision: Revision)
    /// A result with a copy of the store, or with many of its records.
    indirect case pinned(ServiceResult, StorePin)

    /// A watch begins after this event.
    case watch(after: EventID, revision: Revision)
    /// A watch begins with the keys of this state.
    indirect case currentState(Store)
    /// The watch cannot begin where it should: the history has only events after `oldest`.
    case compacted(oldest: Revision, revision: Revision)
    /// The client has received an event after the cluster's last revision, so it is of another cluster.
    indirect case unknownEvent(EventID, oldest: Revision, revision: Revision)

    indirect case status(Status)
    indirect case readiness([Readiness.Check])
    indirect case members([Status.Member])
    indirect case memberChange(MemberChangeResponse)
    indirect case metrics(Metrics)
    case snapshotStored(index: UInt64, bytes: UInt64)

    /// The leader's response to a forwarded request.
    case leaderResponse(ForwardedResponse)
    /// There is no response of the leader. `wasSent`: it may have received the request.
    indirect case notForwarded(wasSent: Bool, NoLeader)
    /// A forwarded request may go to the new leader: it is repeatable, or can never be applied.
    case leaderReplaced

    /// The response to a peer's request, the given one on its connection.
    case peerResponse([UInt8], number: UInt16)
    indirect case peerRefusal(Refusal, number: UInt16)
    /// A peer has forwarded this request of its client, as HTTP: it is to be executed as one of this node's.
    case forwardedRequest(ByteSlice, number: UInt16, RequestOrigin?)

    /// From these sizes on, another thread writes the response, and so the result is pinned.
    public static let largeBytes = 64 << 10
    public static let largeEntries = 2_000
}

/// Why a request got no answer from the store.
public enum ServiceFailure: Sendable {
    /// Another node leads; nothing was applied. `url` is nil if it is not known. A client that may not be
    /// redirected gets `noLeader`.
    case notLeader(NodeID, url: String?, NoLeader)
    /// Nothing was applied.
    case noLeader(NoLeader)
    case timedOut(WriteOutcome)
    case storeFull(bytes: Int, bytesMax: Int)
    case refused(Refusal)
}

/// How long leases live without a further keepalive, at one moment.
public struct LeaseTimes: @unchecked Sendable {
    // The closure of `Replica.remainingTimes` captures values only.
    private let remaining: (UInt64) -> Interval?

    init(_ remaining: @escaping (UInt64) -> Interval?) { self.remaining = remaining }

    public func milliseconds(_ lease: UInt64) -> UInt64 { remaining(lease)?.milliseconds ?? 0 }
}
