// A summary of a buffered version that lets a search skip it (rule 40).

/// A version's kind and the hash of its key, in 4 bytes. A search for one key scans the tags sequentially,
/// whereas loading each record would cause a cache miss.
struct VersionTag: Sendable {
    enum Kind: UInt8 {
        /// A record without a TTL or lease.
        case value
        /// A record with a TTL or lease that was overwritten, or removed.
        case rewrite, removal
        /// The key's earlier versions are discarded.
        case pastEnd
    }

    private let bits: UInt32

    private static var kindMask: UInt32 { 3 }

    @inline(__always)
    init(_ version: KeptVersion) {
        let expiring: Kind = version.end == .replaced ? .rewrite : .removal
        let kind: Kind = version.endsPast ? .pastEnd : version.hadExpiry ? expiring : .value
        bits = version.record.withKey(Self.hash) | UInt32(kind.rawValue)
    }

    var kind: Kind { Kind(rawValue: UInt8(bits & Self.kindMask)) ?? .value }
    var hash: UInt32 { bits & ~Self.kindMask }

    /// Each process has its own seed, so clients cannot choose keys that collide. No result depends on it.
    static func hash(of key: Span<UInt8>) -> UInt32 {
        var hasher = Hasher()
        unsafe key.withUnsafeBytes { unsafe hasher.combine(bytes: $0) }
        return UInt32(truncatingIfNeeded: hasher.finalize()) & ~kindMask
    }
}
