// Requests of a frontend to the service, one for each request of a client or a peer.
public import RaftCore
public import RastAPI
public import RastCollections
public import RastKeyValue
public import RastReplica
public import RastWire

/// A request for the service. The reply has the same ticket (``ServiceReply``).
///
/// Keys and values are references into the connection's buffer, so no byte is copied on the way. In return,
/// a connection does not write to its buffer until the service has taken the batch.
public struct ServiceRequest: Sendable {
    /// The connection that waits for the reply. An I/O thread adds its number.
    public var ticket: SlotToken
    /// When the client's time is over.
    public var deadline: Instant
    public var operation: ServiceOperation
    /// A write is checked against the cluster's tokens again when it is applied (rule 38).
    public let token: AccessToken?
    /// The request counts toward this client's shares, a write also with the size of its body.
    public let client: ClientID
    public let bodyBytes: UInt32
    /// Set for a write that takes turns with those of other clients. All other requests begin at once.
    public let source: WriteSource?
    /// Its client has chosen no timeout, and does not retry. Among bulk writes, it waits beyond the deadline.
    public let mayWaitLonger: Bool

    @inlinable
    public init(
        ticket: SlotToken, deadline: Instant, operation: ServiceOperation, token: AccessToken? = nil,
        client: ClientID = .node, bodyBytes: UInt32 = 0, source: WriteSource? = nil,
        mayWaitLonger: Bool = false
    ) {
        self.source = source
        self.mayWaitLonger = mayWaitLonger
        self.client = client
        self.bodyBytes = bodyBytes
        self.token = token
        self.ticket = ticket
        self.deadline = deadline
        self.operation = operation
    }
}

public enum ServiceOperation: Sendable {
    // Writes are answered by `.written`, or by `.failed`.
    case put(PutOperation)
    case delete(key: ByteSlice, Precondition, IdempotencyKey?)
    indirect case deleteRange(KeyRange, IdempotencyKey?)
    indirect case transact(Transaction, IdempotencyKey?)
    indirect case grant(LeaseRequest, IdempotencyKey?)
    /// `within`: the prefixes that all keys of the lease must have; nil for any keys.
    indirect case revoke(lease: UInt64, within: [[UInt8]]?, IdempotencyKey?)
    case administer(AdminCommand)
    /// The frontend knows no leader. Answered by `.failed`, with the reason.
    case requireLeader
    /// Whether a value of this size would be accepted now, so that its client may send it. Answered by
    /// `.accepted`, or by `.failed`.
    case offer(key: ByteSlice, valueBytes: Int)

    case read(ReadQuery, ReadGuarantee)
    /// A transaction that cannot write; answered by `.store`. For `requestsReadIndex`, see ``ReadGuarantee``.
    indirect case query(Transaction, requestsReadIndex: Bool)

    case status, readiness, members, metrics
    /// The node takes a snapshot; answered by `.snapshotStored`.
    case takeSnapshot
    /// Leadership goes to this member, or to any that has caught up; answered by `.members`.
    case transferLeadership(to: NodeID?)
    /// Answered by `.memberChange`.
    indirect case changeMembers(MemberRequest, isForced: Bool)

    /// A client's request that the leader is to execute. Answered by `.leaderResponse`, `.notForwarded` or
    /// `.leaderReplaced`. A write may also be answered as if this node had executed it.
    case forward(Forwarding)
    /// On the leader: a write that a follower has forwarded.
    indirect case forwardedWrite(ServiceOperation, RequestOrigin)

    /// A request of a peer, the given one on its connection; answered by `.peerResponse`, `.peerRefusal` or
    /// `.forwardedRequest`, now or later. The certificate is given if it is the sender's only proof.
    case peer(PeerCall, body: ByteSlice, number: UInt16, (any VerifiedCertificate)?)

    /// Whether it proposes a command of the store.
    public var isProposal: Bool {
        switch self {
        case .put, .delete, .deleteRange, .transact, .grant, .revoke, .administer: true
        case .requireLeader, .offer, .read, .query, .status, .readiness, .members, .metrics, .takeSnapshot,
            .transferLeadership, .changeMembers, .forward, .forwardedWrite, .peer:
            false
        }
    }
}

/// A rare write.
public enum AdminCommand: Sendable {
    case compact(before: Revision)
    case createToken(AccessToken)
    indirect case updateToken(TokenUpdate)
    case revokeToken(name: [UInt8])
    /// Also revokes the cluster's token of the same name.
    case revokeFileToken(AccessToken)
    indirect case revert(KeyRange, to: PastPoint, IdempotencyKey?)
    indirect case undo(Undo, IdempotencyKey?)
    indirect case forget(KeyRange)
    indirect case importKeys(KeyImport)
    /// Without `bytes`, it removes the quota.
    indirect case setQuota(prefix: [UInt8], bytes: Int?)

    func append(at time: ClusterTime, to out: inout [UInt8]) {
        switch self {
        case .compact(let revision): Command.appendCompact(before: revision, at: time, to: &out)
        case .createToken(let token): Command.appendCreate(token, at: time, to: &out)
        case .updateToken(let update): Command.append(update, at: time, to: &out)
        case .revokeToken(let name): Command.appendRevoke(token: name, at: time, to: &out)
        case .revokeFileToken(let token): Command.appendRevoke(fileToken: token, at: time, to: &out)
        case .revert(let range, let point, let key):
            Command.appendRevert(range, to: point, idempotencyKey: key, at: time, to: &out)
        case .undo(let undo, let key): Command.append(undo, idempotencyKey: key, at: time, to: &out)
        case .forget(let range): Command.appendForget(range, at: time, to: &out)
        case .setQuota(let prefix, let bytes): Command.appendQuota(prefix, bytes: bytes, at: time, to: &out)
        case .importKeys(let keys): Command.append(keys, at: time, to: &out)
        }
    }
}

/// A value to be stored under a key.
public struct PutOperation: Sendable {
    public let key: ByteSlice
    public let value: ByteSlice
    /// Empty: `application/octet-stream`.
    public let contentType: ByteSlice
    public let lifetime: Lifetime
    private let conditions: Conditions

    /// One word, because a request is moved several times, and beyond 128 bytes each move is a call.
    private enum Conditions: Sendable {
        case none
        case key(IdempotencyKey)
        indirect case precondition(Precondition, IdempotencyKey?)
    }

    public init(
        key: ByteSlice, value: ByteSlice, contentType: ByteSlice = ByteSlice([]),
        precondition: Precondition = .none, lifetime: Lifetime = .unbounded, idempotencyKey: IdempotencyKey?
    ) {
        self.key = key
        self.value = value
        self.contentType = contentType
        self.lifetime = lifetime
        if precondition.isEmpty {
            conditions = idempotencyKey.map { .key($0) } ?? Conditions.none
        } else {
            conditions = .precondition(precondition, idempotencyKey)
        }
    }

    public var precondition: Precondition {
        if case .precondition(let precondition, _) = conditions { precondition } else { .none }
    }

    public var idempotencyKey: IdempotencyKey? {
        switch conditions {
        case .none: nil
        case .key(let key): key
        case .precondition(_, let key): key
        }
    }
}

/// The part of the state that a read needs.
public enum ReadQuery: Sendable {
    /// Only the tokens in ``ServiceState``; answered by `.accepted`.
    case tokens
    /// The record of a key; answered by `.record`.
    case record(key: ByteSlice)
    /// The records of all keys, for a group of reads; answered by `.records`.
    case records
    /// Whether a key has changed after this revision, or after the current one; answered by `.changed` or
    /// `.unchanged`.
    case change(key: ByteSlice, after: Revision?)
    /// Whether the history has all events after this revision, or after the current one; answered by
    /// `.hasEvents` or `.changed`.
    case events(after: Revision?)
    /// Where a watch begins that knows all up to this event, or up to now; answered by `.watch` or
    /// `.compacted`.
    case watch(after: EventID?)
    /// As `.watch`, for a client that has received this event; also answered by `.unknownEvent`.
    case resumedWatch(after: EventID)
    /// The state that a watch begins with; answered by `.currentState`.
    case currentState
    /// The whole store, for a page or a stream of lines; answered by `.store`.
    case store
    /// The store and its metadata; answered by `.backup`.
    case backup
    /// The store, and how long leases live, which only the leader knows; answered by `.leases`.
    case leases
    /// As `.leases`, with the time of one lease. While a frontend has all times, a keepalive copies them.
    case lease(UInt64)
    /// A lease is kept alive from the moment of its client's request; answered by `.leases` or
    /// `.leaseNotFound`.
    case keepAlive(lease: UInt64, since: Instant)
    /// The same for many leases, with one round to the quorum; answered by `.keptAlive`.
    case keepAlives([UInt64], since: Instant)
    /// A request for a lock still waits at the place with this key; answered by `.record`.
    case keepPlace([UInt8], since: Instant)
}

/// How current the state is that a read is answered from.
public enum ReadGuarantee: Equatable, Sendable {
    /// It has everything that was acknowledged before the request, and this revision at least (rule 15). With
    /// `requestsReadIndex`, a follower gets a read index from the leader; otherwise it fails with the
    /// leader's name.
    case linearizable(atLeast: Revision, requestsReadIndex: Bool)
    /// It is this node's own, from this revision on.
    case local(atLeast: Revision)
    /// It is this node's own if that is at most so old. Otherwise the leader is asked (rule 31).
    case bounded(atLeast: Revision, age: Interval)
    /// An earlier reply to the same request had the guarantee, and its response was postponed.
    case confirmed(isLocal: Bool)
    /// It is this node's own, and has all writes that this node has answered.
    case afterOwnWrites
    /// The same, and it has all writes in this node's log.
    case afterKnownWrites

    /// Linearizable, for state that only the leader has.
    public static var onLeader: Self { .linearizable(atLeast: Revision(0), requestsReadIndex: false) }
    /// Linearizable on any node.
    public static var current: Self { .linearizable(atLeast: Revision(0), requestsReadIndex: true) }
}

extension SlotToken {
    /// Slots of connections have 24 bits. In a ticket, the next seven are the number of the frontend.
    private static let frontendShift: UInt32 = 24

    /// A ticket whose reply is ignored: no frontend has so many connections.
    public static var withoutConnection: SlotToken { SlotToken(slot: 1 << frontendShift - 1, generation: 0) }

    /// The frontend that has this ticket's connection. Number 0 runs on the main thread.
    public var frontend: Int { Int(slot >> Self.frontendShift) }

    /// The same connection with the number of a frontend. With 0, it is a key of that frontend's table.
    public func with(frontend: Int) -> SlotToken {
        let own = slot & (1 << Self.frontendShift - 1)
        return SlotToken(slot: own | UInt32(frontend) << Self.frontendShift, generation: generation)
    }
}
