// The expiry of keys: never, with a lease, or at a cluster time (http-api.md §2, §4).

/// When a key expires, in one word.
public struct KeyExpiry: Hashable, Sendable {
    @usableFromInline let rawValue: UInt64

    /// The key does not expire.
    public static let none = KeyExpiry(rawValue: 0)

    @usableFromInline init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The key expires with a lease, whose id must be valid.
    @inlinable public init(lease: UInt64) { rawValue = lease }

    /// The key expires at this cluster time.
    @inlinable public init(end: ClusterTime) { rawValue = end.milliseconds | KeyExpiry.endBit }

    @usableFromInline static let endBit: UInt64 = 1 << 63

    /// The lease's id; 0 for none.
    @inlinable public var lease: UInt64 { isEnd ? 0 : rawValue }

    /// A time has at most 54 bits.
    @inlinable var isEnd: Bool { rawValue >> 54 == 1 << 9 }

    /// The cluster time at which the key expires; nil for none.
    @inlinable public var end: ClusterTime? {
        isEnd ? ClusterTime(milliseconds: rawValue & ~KeyExpiry.endBit) : nil
    }
}

/// The expiry that a write requests for its key.
public enum Lifetime: Hashable, Sendable {
    case unbounded
    /// The key expires with this lease.
    case lease(UInt64)
    /// The key expires this long after the write is applied.
    case ttl(milliseconds: UInt64)
    /// The key keeps its TTL or lease. An absent key gets none.
    case kept

    /// The allowed TTLs: one second to ten years.
    public static let ttlMilliseconds: ClosedRange<UInt64> = 1_000...315_360_000_000
}
