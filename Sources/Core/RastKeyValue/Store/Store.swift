// The replicated state machine. Every node applies the same log to it, entry by entry (rules 20 to 25).

/// The store: keys in byte order, leases, tokens, events, versions, and replies under idempotency keys.
///
/// It has value semantics. `let frozen = store` takes a few retains. The copy can be read on another thread,
/// and later writes to `store` do not change it. `apply` depends only on the command and the store, so all
/// nodes get the same result.
public struct Store: Sendable {
    /// The store's revision: 1 while empty, plus one for each command that changes a key.
    public internal(set) var revision: Revision = .empty
    /// The latest stamp of an applied command.
    public internal(set) var clusterTime: ClusterTime = .zero
    /// The index of the last applied entry; 0 before the first.
    public internal(set) var appliedIndex: UInt64 = 0
    /// The bytes of all keys and values.
    public internal(set) var bytes = 0

    /// The format of the last applied entry.
    public var format: UInt64 { versions.rules.format }
    /// The rules of that format. The versions store them, because most rules concern eviction.
    public var rules: ReplayRules { versions.rules }

    /// The effort of all transactions, range deletes and expiries that this copy has applied, where a put has
    /// the effort 1. It does not belong to the state.
    public internal(set) var effort = 0
    /// The number of keys that range deletes have removed from a leaf that they had already changed. It is a
    /// lower bound, and does not belong to the state.
    public internal(set) var sameLeafDeleteCount = 0

    /// Nil until the first token is created. From then on, every write of a client needs one.
    public internal(set) var tokens: TokenSet?

    public internal(set) var quotas = QuotaSet()

    /// Set while entries behind lost data are applied: their authors' tokens may be lost too.
    public var mayLackTokens = false

    /// The latest events.
    public internal(set) var history = EventHistory(after: .empty)

    /// The last versions of keys, beyond the events.
    public internal(set) var versions = Versions()

    /// The names of the tokens in the stamps of records.
    public internal(set) var writers = WriterNames()
    /// The writer of the entry that is being applied.
    var writer: UInt64 = 0

    var tree = Tree()
    var leases = Leases()
    var storedReplies = IdempotencyTable()
    var stateHash = StateHash()
    /// A buffer for decoded strings while a command is applied. It is empty otherwise.
    var scratch: [UInt8] = []

    /// An empty store.
    public init() {}

    /// The number of keys.
    public var count: Int { tree.count }

    /// A hash of the effects of all applied entries. Equal stores have equal hashes (rule 25).
    public var hash: UInt64 { stateHash.value }

    /// The number of leases.
    public var leaseCount: Int { leases.count }

    /// The number of replies stored under idempotency keys.
    public var storedReplyCount: Int { storedReplies.count }

    /// A lease, if it exists. O(log n).
    public func lease(_ id: UInt64) -> Lease? { leases.lease(id) }

    /// The keys attached to a lease, in byte order.
    public func keys(of lease: UInt64) -> [[UInt8]] { leases.keys(of: lease) }

    /// Calls `body` with the leases after `id`, in the order of their ids, until it returns false.
    public func forEachLease(after id: UInt64 = 0, _ body: (Lease) -> Bool) {
        leases.forEach(after: id, body)
    }

    /// Calls `body` with the replies that are stored under idempotency keys, in the order of their entries,
    /// until it returns false. It begins after entry `index`. In a slot, `key` is the slot's name.
    public func forEachStoredReply(after index: UInt64 = 0, _ body: (_ key: [UInt8], StoredReply) -> Bool) {
        storedReplies.forEach(after: index, body)
    }

    /// The earliest expiry time of a key with a TTL; nil if there is none.
    public var nextExpiry: ClusterTime? { leases.nextExpiry }

    /// A copy with another state hash, like a store that has diverged; for tests and simulations.
    public var withOtherHash: Store {
        var other = self
        other.stateHash = StateHash(hash ^ 1)
        return other
    }

    /// The number of keys in a range. O(log n).
    public func count(in range: KeyRange) -> Int { tree.count(in: range) }

    /// All records. While this copy exists, writes copy only their paths in the tree, and not the history.
    public var records: Tree { tree }

    /// The record of a key, if it exists. O(log n).
    public func record(_ key: Span<UInt8>) -> Record? { tree.record(key) }

    /// Calls `body` with the records of a range, until it returns false or has received `limit` records. They
    /// come in byte order, or in reverse. O(log n), plus the records delivered.
    public func forEach<E: Error>(
        in range: KeyRange, reversed: Bool = false, limit: Int = .max,
        _ body: (Record) throws(E) -> Bool
    ) throws(E) {
        try tree.forEach(in: range, reversed: reversed, limit: limit, body)
    }
}
