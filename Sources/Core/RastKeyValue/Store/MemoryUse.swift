// Estimates the store's memory from lengths alone, so that equal stores have equal sizes.
internal import RastJSON

/// Estimates in bytes, measured with glibc's allocator on 64-bit Linux.
///
/// The leader's limits and quotas use them, but no applied entry does, so they can change without a new
/// format. Versions count by ``VersionCharge`` instead.
enum MemoryUse {
    /// A record with this many bytes of key, content type and value. It is one allocation.
    ///
    /// The allocator adds 8 bytes, and rounds up to a multiple of 16.
    @inline(__always)
    static func record(_ byteCount: Int) -> Int { (recordHeadBytes + byteCount + 8 + 15) & ~15 }

    /// The offset of a record's bytes, after the object's header (16 bytes) and ``RecordHeader``.
    ///
    /// The true one is 64, and ``nodeBytesPerRecord`` has enough margin for the difference. A higher estimate
    /// would put stores that are full today over their limit.
    private static let recordHeadBytes = 59

    /// A record's share of its tree node. A node has about 1,100 bytes, and 31 to 63 records.
    static let nodeBytesPerRecord = 32

    /// A key's entry in an ``ExpiryIndex``. A leaf has about 1,100 bytes, and 32 to 64 entries.
    static let expiryIndexBytes = 28

    /// A lease's deadline, which the leader keeps outside the store.
    static let leaseDeadlineBytes = 112

    /// An event without its key, content type and value: the record's header, and the entries in the history
    /// and in its index.
    static let eventBytes = 120
}

extension Record {
    /// Its memory in bytes.
    @inline(__always)
    var memoryBytes: Int { MemoryUse.record(keyCount + contentTypeCount + valueCount) }

    /// Its part of ``Store/memoryBytes``, with its entry in the index of expiring keys.
    @inline(__always)
    var countedBytes: Int {
        let indexBytes = expiry == .none ? 0 : MemoryUse.expiryIndexBytes
        return memoryBytes + MemoryUse.nodeBytesPerRecord + indexBytes
    }
}

extension Store {
    /// The memory of keys, leases and stored replies, in bytes. O(1).
    ///
    /// The history is not included: see ``EventHistory/memoryBytes``. So a delete lowers this number at once,
    /// although an event may still hold the old value.
    @inline(__always)
    public var memoryBytes: Int { tree.memoryBytes + leases.memoryBytes + storedReplies.memoryBytes }

    /// The part of ``memoryBytes`` that belongs to keys and leases.
    @inline(__always)
    public var dataMemoryBytes: Int { tree.memoryBytes + leases.memoryBytes }

    /// The part of ``memoryBytes`` that belongs to a key; 0 if it is absent. O(log n).
    public func memoryBytes(ofKey key: Span<UInt8>) -> Int {
        record(key)?.countedBytes ?? 0
    }

    /// The part of ``memoryBytes`` that belongs to replies stored under idempotency keys.
    @inline(__always)
    public var storedReplyMemoryBytes: Int { storedReplies.memoryBytes }
}

extension EventHistory {
    /// The maximum memory of the events in bytes. It includes values that are still current.
    public var memoryBytes: Int {
        Store.HistoryLimits(historyEvents: count, historyBytes: max(bytes, previousBytes)).memoryBytes
    }
}

extension Store.HistoryLimits {
    /// The maximum memory that a history within these limits adds to that of a full store, in bytes.
    ///
    /// Previous records add nothing to it: each is the record of an earlier event, or was in the store before
    /// the first event.
    public var memoryBytes: Int { historyBytes + historyEvents * MemoryUse.eventBytes }
}

/// The maximum by which a write increases ``Store/memoryBytes``, known before it is proposed.
public struct StoreGrowth: Hashable, Sendable {
    /// The increase from its keys and leases.
    public internal(set) var bytes = 0
    /// The increase from its stored reply, if it has an idempotency key.
    public internal(set) var answerBytes = 0
    /// The part of ``bytes`` by which existing counters can grow, when they get more digits.
    public private(set) var digitBytes = 0

    /// A write that only reads and deletes.
    public init(idempotencyKey: IdempotencyKey?) {
        answerBytes = Self.answerBytes(idempotencyKey, replyBytes: Self.replyBytes)
    }

    /// A put of one key, whether it exists or not.
    public init(
        keyCount: Int, contentTypeCount: Int, valueCount: Int, lifetime: Lifetime = .unbounded,
        idempotencyKey: IdempotencyKey?
    ) {
        self.init(idempotencyKey: idempotencyKey)
        addPut(keyCount: keyCount, byteCount: contentTypeCount + valueCount, lifetime)
    }

    /// A transaction, by its larger branch.
    public init(_ transaction: Transaction, idempotencyKey: IdempotencyKey?) {
        let isIdempotent = idempotencyKey != nil
        let then = Self(transaction.then, isIdempotent: isIdempotent)
        let otherwise = Self(transaction.otherwise, isIdempotent: isIdempotent)
        bytes = max(then.bytes, otherwise.bytes)
        digitBytes = max(then.digitBytes, otherwise.digitBytes)
        if isIdempotent {
            let replyBytes = Self.replyBytes + max(then.answerBytes, otherwise.answerBytes)
            answerBytes = Self.answerBytes(
                idempotencyKey, replyBytes: min(replyBytes, IdempotencyKey.answerBytesMax))
        }
    }

    /// A new lease.
    public static func lease(idempotencyKey: IdempotencyKey?, hasCreator: Bool = false) -> StoreGrowth {
        var growth = StoreGrowth(idempotencyKey: idempotencyKey)
        let record = MemoryUse.record(24 + (hasCreator ? AccessToken.nameBytesMax : 0))
        growth.bytes = record + MemoryUse.nodeBytesPerRecord + MemoryUse.leaseDeadlineBytes
        return growth
    }

    /// Calls `body` with each key that a transaction may write, in either branch, and its maximum growth.
    public static func forEachKey(of transaction: Transaction, _ body: ([UInt8], _ bytes: Int) -> Void) {
        transaction.forEachOperation { step in
            guard let key = step.putKey else { return }
            var growth = StoreGrowth(idempotencyKey: nil)
            growth.add(step, isIdempotent: false)
            body(key, growth.bytes)
        }
    }

    /// The operations of one branch. `answerBytes` is the size of their results as JSON.
    private init(_ steps: [Transaction.Step], isIdempotent: Bool) {
        steps.span.forEachInPlace { add($1, isIdempotent: isIdempotent) }
    }

    private mutating func add(_ step: Transaction.Step, isIdempotent: Bool) {
        switch step {
        case .put(let key, let value, let contentType, let lifetime):
            addPut(keyCount: key.count, byteCount: contentType.count + value.count, lifetime)
            if isIdempotent { answerBytes += Self.replyBytes + Command.jsonCount(key.span) }
        case .update(let key, let value, let lifetime):
            addPut(keyCount: key.count, byteCount: value?.count ?? 0, lifetime ?? .unbounded)
            answerBytes += Self.replyBytes + 6 * key.count
        case .setExpiry(let key, let lifetime):
            if lifetime != .unbounded { bytes += MemoryUse.expiryIndexBytes }
            answerBytes += Self.replyBytes + 6 * key.count
        case .add(let key, _, let lifetime):
            addPut(keyCount: key.count, byteCount: "text/plain\(Int64.min)".utf8.count, lifetime)
            digitBytes += 32
            answerBytes += 2 * (Self.replyBytes + Command.contentTypeBytesMax) + 6 * key.count
        case .delete, .deleteAll, .deleteRange, .count: answerBytes += Self.replyBytes
        // The size of the values is unknown before they are read.
        case .get, .list, .select: answerBytes += IdempotencyKey.answerBytesMax
        case .withPrevious(let step):
            add(step, isIdempotent: isIdempotent)
            answerBytes += IdempotencyKey.answerBytesMax
        case .conditional(_, _, let step): add(step, isIdempotent: isIdempotent)
        case .nested(let transaction): bytes += Self(transaction, idempotencyKey: nil).bytes
        }
    }

    private mutating func addPut(keyCount: Int, byteCount: Int, _ lifetime: Lifetime) {
        bytes += MemoryUse.record(keyCount + byteCount) + MemoryUse.nodeBytesPerRecord
        if lifetime != .unbounded { bytes += MemoryUse.expiryIndexBytes }
    }

    private static func answerBytes(_ idempotencyKey: IdempotencyKey?, replyBytes: Int) -> Int {
        guard let idempotencyKey else { return 0 }
        let nameCount = idempotencyKey.slotNameCount
        let keyBytes = nameCount > 0 ? nameCount + IdempotencyTable.slotBytes : idempotencyKey.keyCount
        return MemoryUse.record(IdempotencyTable.headBytes + keyBytes + replyBytes)
            + MemoryUse.nodeBytesPerRecord
            + MemoryLayout<Record>.stride
    }

    /// The maximum size of a reply as JSON, or of one result of a transaction. A key is counted separately.
    private static let replyBytes = 128
}
