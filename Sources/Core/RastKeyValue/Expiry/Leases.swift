// Leases, and the indexes of the keys that expire (http-api.md §4, rules 21 and 22).

/// A lease in the store. Only the leader knows its deadline.
public struct Lease: Hashable, Sendable {
    /// See ``isValid(id:)``.
    public let id: UInt64
    /// How long it lives without a keepalive.
    public let ttlMilliseconds: UInt64
    /// The number of keys attached to it.
    public let keyCount: Int
    /// The name of the token that has granted it, as UTF-8. Empty without a token, and before format 6.
    public let creator: [UInt8]

    /// The maximum number of keys per lease (rule 22).
    public static let keysMax = 10_000
    /// The allowed times to live: one second to one day.
    public static let ttlMilliseconds: ClosedRange<UInt64> = 1_000...86_400_000
    /// The largest id.
    public static let idMax = UInt64(Int64.max)
    /// The largest id that the cluster generates. JavaScript and jq read no larger number exactly.
    public static let generatedIDMax: UInt64 = (1 << 53) - 1
    /// The search for a free id tries this many consecutive ones, before it takes longer steps.
    public static let consecutiveIDsMax: UInt64 = 64
    /// The times to live that etcd's clients may request.
    public static let longTTLMilliseconds: ClosedRange<UInt64> = 1_000...9_000_000_000_000

    /// Ids are 1 to ``idMax``. From format 3 on, the negative ids of etcd's clients are stored as their bits,
    /// except for the lowest 2^54, which ``KeyExpiry`` needs for times.
    public static func isValid(id: UInt64) -> Bool { KeyExpiry(lease: id).lease != 0 }
}

/// All leases, and all keys that expire.
///
/// These are trees, so that copies of the store share them.
struct Leases: Sendable {
    /// By id: time to live, number of keys, and creator.
    private var leasesByID = Tree()
    private var keysByLease = ExpiryIndex()
    /// The keys with a TTL.
    private var keysByExpiry = ExpiryIndex()

    var count: Int { leasesByID.count }
    /// The memory of the trees, and of the leader's deadlines for these leases, in bytes.
    @inline(__always)
    var memoryBytes: Int {
        leasesByID.memoryBytes + leasesByID.count * MemoryUse.leaseDeadlineBytes
            + (keysByLease.count + keysByExpiry.count) * MemoryUse.expiryIndexBytes
    }

    func lease(_ id: UInt64) -> Lease? { leasesByID.record(Leases.bytes(id).span).map(Leases.lease) }

    /// Calls `body` with the leases after `id`, in the order of their ids, until it returns false.
    func forEach(after id: UInt64, _ body: (Lease) -> Bool) {
        let start = KeyRange.all.after(Leases.bytes(id))
        leasesByID.forEach(in: id == 0 ? .all : start) { body(Leases.lease($0)) }
    }

    /// Calls `body` with the keys of a lease from `start` on, in byte order, until it returns false.
    private func forEachKey(of id: UInt64, from start: [UInt8] = [], _ body: ([UInt8]) -> Bool) {
        keysByLease.forEach(from: KeyExpiry(lease: id), key: start) { $0.lease == id && body($0.key) }
    }

    /// The keys attached to a lease, in byte order.
    func keys(of id: UInt64) -> [[UInt8]] {
        var keys: [[UInt8]] = []
        forEachKey(of: id) {
            keys.append($0)
            return true
        }
        return keys
    }

    /// Whether all keys of a lease are covered. It reads one key for each range that contains any.
    func hasKeys(of id: UInt64, onlyIn coverage: KeyCoverage) -> Bool {
        var start: [UInt8] = []
        while true {
            var next: [UInt8]?
            forEachKey(of: id, from: start) {
                next = $0
                return false
            }
            guard let next else { return true }
            guard let range = coverage.range(around: next) else { return false }
            guard let end = range.end else { return true }
            start = end
        }
    }

    /// The keys with a TTL that have expired at `now`, earliest first, at most `limit`.
    func expired(by now: ClusterTime, limit: Int) -> [[UInt8]] {
        var keys: [[UInt8]] = []
        keysByExpiry.forEach(from: .none) { record in
            guard keys.count < limit, let end = record.expiry.end, end <= now else { return false }
            keys.append(record.key)
            return true
        }
        return keys
    }

    /// The earliest expiry time of a key with a TTL.
    var nextExpiry: ClusterTime? {
        var first: ClusterTime?
        keysByExpiry.forEach(from: .none) {
            first = $0.expiry.end
            return false
        }
        return first
    }

    /// Moves the first leases of a range to new allocations. Returns the rest of the range, or nil.
    mutating func relocate(_ range: KeyRange) -> KeyRange? {
        leasesByID.replaceFirst(in: range) { $0.relocated }
    }

    /// Why a write cannot attach its key to a lease.
    enum AttachError: Error { case leaseNotFound, leaseFull }

    /// The expiry for a key's next record, from the lifetime that a write requests. A TTL does not depend on
    /// the current record, so the key is not looked up for it.
    func expiry(
        _ lifetime: Lifetime, for current: @autoclosure () -> Record?, now: ClusterTime
    ) -> Result<KeyExpiry, AttachError> {
        switch lifetime {
        case .unbounded: return .success(.none)
        case .kept: return .success(current()?.expiry ?? .none)
        case .ttl(let milliseconds):
            return .success(KeyExpiry(end: ClusterTime(milliseconds: now.milliseconds + milliseconds)))
        case .lease(let id):
            guard let lease = lease(id) else { return .failure(.leaseNotFound) }
            guard lease.keyCount < Lease.keysMax || current()?.lease == id else {
                return .failure(.leaseFull)
            }
            return .success(KeyExpiry(lease: id))
        }
    }

    /// Adds a lease without keys.
    mutating func grant(_ id: UInt64, ttlMilliseconds: UInt64, by creator: [UInt8]) {
        set(id, ttlMilliseconds, keyCount: 0, creator)
    }

    /// Removes a lease, but not its keys.
    mutating func remove(_ id: UInt64) { leasesByID.remove(Leases.bytes(id).span) }

    /// Must follow each change of a key's record, even if its expiry stays the same, because the indexes
    /// would otherwise keep the old record in memory.
    @inline(__always)
    mutating func updateIndexes(from old: Record?, to new: Record?) {
        let (before, after) = (old?.expiry ?? .none, new?.expiry ?? .none)
        if let old, before != .none, before != after { removeEntry(old) }
        if let new, after != .none { putEntry(new, isNew: before != after) }
    }

    @inline(never)
    private mutating func putEntry(_ record: Record, isNew: Bool) {
        guard record.lease != 0 else { return keysByExpiry.put(record) }
        keysByLease.put(record)
        if isNew { count(record.lease, by: 1) }
    }

    @inline(never)
    private mutating func removeEntry(_ record: Record) {
        guard record.lease != 0 else { return keysByExpiry.remove(record) }
        keysByLease.remove(record)
        count(record.lease, by: -1)
    }

    /// Adds `change` to the number of a lease's keys, if the lease exists.
    mutating func count(_ id: UInt64, by change: Int) {
        guard let lease = lease(id) else { return }
        set(id, lease.ttlMilliseconds, keyCount: lease.keyCount + change, lease.creator)
    }

    private mutating func set(_ id: UInt64, _ ttlMilliseconds: UInt64, keyCount: Int, _ creator: [UInt8]) {
        let value = Leases.bytes(ttlMilliseconds) + Leases.bytes(UInt64(keyCount)) + creator
        let key = Leases.bytes(id)
        leasesByID.put(
            Record(
                key: key.span, value: value.span, contentType: Span(), revision: .empty,
                createdRevision: .empty, version: 1))
    }
}

extension Leases {
    private static func lease(_ record: Record) -> Lease {
        let value = record.value
        return Lease(
            id: number(record.key[...]), ttlMilliseconds: number(value.prefix(8)),
            keyCount: Int(number(value[8..<16])), creator: Array(value[16...]))
    }

    /// The number in big-endian bytes, which sort as the numbers do.
    static func bytes(_ number: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        append(number, to: &bytes)
        return bytes
    }

    static func append(_ number: UInt64, to bytes: inout [UInt8]) {
        bytes.append(addingCapacity: 8) { out in
            for shift in 1...8 { out.append(UInt8(truncatingIfNeeded: number >> UInt64(64 - 8 * shift))) }
        }
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }
}
