// The store's replies to applied commands, the same on every node.

/// The result of one applied command.
public enum Reply: Equatable, Sendable {
    /// The value was stored. `created` says whether the key was absent before.
    case written(created: Bool, revision: Revision, createdRevision: Revision, version: UInt64)
    /// Keys were deleted. `revision` is the store's revision after that, unchanged if there were none.
    case deleted(count: Int, revision: Revision)
    /// A condition failed, and nothing changed. `current` is the key's revision, if it exists.
    case conditionFailed(current: Revision?)
    /// A transaction took effect, with one of its branches.
    case transacted(TransactionReply)
    /// One revision would change too many keys, and nothing changed. For a transaction, `count` includes the
    /// operations up to the one that exceeds the limit.
    case tooManyKeys(count: Int, at: Transaction.OperationPosition?)
    /// The lease has the maximum number of keys, and nothing changed.
    case leaseFull(at: Transaction.OperationPosition?)
    /// The results of a transaction exceed the maximum size of a response, and nothing changed. Before format
    /// 10, an idempotency key lowers that size to the maximum of a stored reply.
    case answerTooLarge(at: Transaction.OperationPosition)
    /// The response of a transaction exceeds ``IdempotencyKey/largeBytesMax``, and nothing changed.
    case tooLargeToKeep(bytes: Int, bytesMax: Int)
    /// The same, but only together with the large replies that are kept now.
    case largeRepliesFull
    /// An operation has failed, and nothing changed.
    case failed(OperationFailure, at: Transaction.OperationPosition?)
    /// A lease was granted.
    case granted(lease: UInt64, ttlMilliseconds: UInt64)
    /// The requested id belongs to another lease.
    case leaseExists
    /// The lease does not exist, and nothing changed.
    case leaseNotFound(at: Transaction.OperationPosition?)
    /// The lease was revoked, and its keys were deleted. `revision` is the store's revision after that.
    case revoked(lease: UInt64, deleted: Int, revision: Revision)
    /// A revert or an undo took effect.
    indirect case reverted(RevertReply)
    indirect case undoRefused(UndoRefusal)
    /// The lease has a key that the sender may not write, and nothing changed.
    case leaseForbidden
    case tokenRefused(TokenRefusal)
    /// The write was applied before. This is the stored reply, with the store's revision at that time.
    indirect case replayed(Reply, revision: Revision)
    /// The idempotency key belongs to another request, and nothing changed.
    case keyReused
    /// Another write has used the slot with the same or a higher sequence, and nothing changed.
    case superseded
    /// The idempotency table is full, and nothing changed.
    case keysFull
    /// The entry had no operation, like a new leader's first entry.
    case none
    /// The command is malformed, and nothing changed.
    case malformed
}

extension Reply {
    /// ``TransactionReply/answerBytes`` for a transaction or its repetition, and 0 for any other reply.
    public var answerBytes: Int {
        if case .replayed(let first, _) = self { return first.answerBytes }
        if case .transacted(let transaction) = self { return transaction.answerBytes }
        return 0
    }
}

/// The reason why an operation fails.
public enum OperationFailure: Error, Equatable, Sendable {
    /// The key whose value or expiry is to be kept is absent.
    case keyNotFound
    /// So is the lease that it was to get. etcd's API reports one or the other, depending on the request.
    case keyAndLeaseNotFound
    case notANumber, counterOverflow
    /// The comparison with this index needs a counter, and the value is none.
    case comparedNotANumber(comparison: UInt16)
    /// The revision is before the history, or after the store's.
    case compacted, futureRevision
    /// The ranges of a transaction have too many keys.
    case tooManyScans
    /// The write would take a held lock or election off its lease.
    case lockLosesLease
}

/// The result of a transaction.
///
/// A class, so that other replies stay small. It is immutable.
public final class TransactionReply: Sendable, Equatable {
    /// The result of one operation.
    public enum Result: Equatable, Sendable {
        case put(Record)
        case got(Record?)
        case listed(ListedRecords, isMore: Bool)
        case deleted(Int)
        /// The counter's new record.
        case added(Record)
        /// The key's new record.
        case expirySet(Record)
        case counted(Int)
        case selected(RangeSelection)
        case nested(succeeded: Bool, [Result])
        indirect case withPrevious(Result, [Record])
    }

    /// Whether all comparisons held.
    public let succeeded: Bool
    /// The store's revision after it.
    public let revision: Revision
    /// The cluster time when it took effect. Remaining TTLs are relative to it, so that a repeated response
    /// is the same.
    public let at: ClusterTime
    /// One for each operation of the branch; none if no client waits for them.
    public let results: [Result]
    /// Whether this is a stored reply whose results were too large to store, or are no longer kept.
    public let hasDroppedResults: Bool
    /// The maximum size of the response; 0 if the reply was decoded from the idempotency table.
    public let answerBytes: Int

    /// Creates a reply. `results` is nil if they were dropped.
    public init(
        succeeded: Bool, revision: Revision, at: ClusterTime, results: [Result]?, answerBytes: Int = 0
    ) {
        self.answerBytes = answerBytes
        self.succeeded = succeeded
        self.revision = revision
        self.at = at
        self.results = results ?? []
        hasDroppedResults = results == nil
    }

    public static func == (a: TransactionReply, b: TransactionReply) -> Bool {
        a.succeeded == b.succeeded && a.revision == b.revision && a.at == b.at && a.results == b.results
            && a.hasDroppedResults == b.hasDroppedResults
    }
}

extension ListedRecords: Equatable {
    public static func == (a: Self, b: Self) -> Bool { a.count == b.count && a.elementsEqual(b) }
}

extension Record: Equatable {
    /// Records are compared by their content.
    public static func == (a: Self, b: Self) -> Bool {
        a.revision == b.revision && a.createdRevision == b.createdRevision && a.version == b.version
            && a.expiry == b.expiry && a.key == b.key && a.value == b.value && a.contentType == b.contentType
    }
}
