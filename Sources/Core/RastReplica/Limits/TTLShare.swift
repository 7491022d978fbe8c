// The part of the store that keys with their own TTL may not fill (rule 34).
internal import RastKeyValue

extension StoreLimit {
    /// The last eighth of the store is kept for permanent and leased keys. Visitors create sessions and rate
    /// limits in any number, and those must not block locks, registrations and configuration.
    @inline(__always)
    var reserveBytes: Int { bytesMax / 8 }

    /// The size up to which keys with their own TTL may enlarge the store.
    @inline(__always)
    var bytesMaxWithTTL: Int { bytesMax - reserveBytes }

    /// Whether a write certainly fits if the store has at most `bytes` afterwards.
    @inline(__always)
    func hasRoom(for keys: GrowingKeys, upTo bytes: Int) -> Bool {
        bytes <= bytesMaxWithTTL || bytes <= bytesMax && !keys.mayHaveTTL
    }
}

extension GrowingKeys {
    /// The key of a put.
    init(_ lifetime: Lifetime) { self = lifetime.mayBeTTL ? .ownKeyWithTTL : .ownKey }

    /// Whether the write may create or enlarge a key with its own TTL. Reverts, undos and imports from etcd
    /// write no such keys.
    fileprivate var mayHaveTTL: Bool {
        switch self {
        case .ownKey, .unknown: false
        case .ownKeyWithTTL: true
        case .of(let transaction): transaction.mayWriteTTL
        }
    }

    /// Whether a trial has created a key with its own TTL, or has enlarged such keys by more than the digits
    /// of counters. `key` is the key of a put.
    ///
    /// Giving an existing key a TTL does not count, because a refusal would only keep that key forever.
    func enlargeKeysWithTTL(_ key: Span<UInt8>, from before: Store, to after: Store, digitBytes: Int) -> Bool
    {
        var (isCreated, addedBytes) = (false, 0)
        func measure(_ key: Span<UInt8>) {
            guard let new = after.record(key), new.expiry.end != nil else { return }
            guard let old = before.record(key) else {
                isCreated = true
                return
            }
            guard new.valueCount + new.contentTypeCount > old.valueCount + old.contentTypeCount else {
                return
            }
            addedBytes += after.memoryBytes(ofKey: key) - before.memoryBytes(ofKey: key)
        }
        switch self {
        case .ownKey, .unknown: return false
        case .ownKeyWithTTL: measure(key)
        case .of(let transaction): StoreGrowth.forEachKey(of: transaction) { key, _ in measure(key.span) }
        }
        return isCreated || addedBytes > digitBytes
    }
}

extension Lifetime {
    fileprivate var mayBeTTL: Bool {
        switch self {
        case .ttl, .kept: true
        case .unbounded, .lease: false
        }
    }
}

extension Transaction {
    fileprivate var mayWriteTTL: Bool {
        then.contains(where: \.mayWriteTTL) || otherwise.contains(where: \.mayWriteTTL)
    }
}

extension Transaction.Step {
    fileprivate var mayWriteTTL: Bool {
        switch self {
        case .put(_, _, _, let lifetime), .add(_, _, let lifetime), .setExpiry(_, let lifetime):
            lifetime.mayBeTTL
        case .update(_, _, let lifetime): (lifetime ?? .kept).mayBeTTL
        case .withPrevious(let step), .conditional(_, _, let step): step.mayWriteTTL
        case .nested(let transaction): transaction.mayWriteTTL
        case .get, .list, .select, .count, .delete, .deleteAll, .deleteRange: false
        }
    }
}
