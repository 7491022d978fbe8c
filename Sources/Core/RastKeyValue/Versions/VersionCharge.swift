// The frozen sizes by which versions and gaps count against their budget (rules 25 and 40).

/// What a version or a gap is *charged*, in bytes.
///
/// Charges decide when a buffer is sealed and which versions a merge drops, so they decide the results of
/// logged undos and reverts, and their sum is part of the state hash. **These numbers must never change**,
/// even if records become smaller. Different charges need a new format. ``MemoryUse`` has the estimates of
/// real memory, which may change at any time.
enum VersionCharge {
    /// A record with this many bytes of key, content type and value: 67 more, rounded up to a multiple of 16.
    @inline(__always)
    static func record(_ byteCount: Int) -> Int { (67 + byteCount + 15) & ~15 }

    /// A ``KeptVersion`` or a ``KeyGap``, without its records.
    static let version = 32
    static let gap = 40
}

extension Record {
    @inline(__always)
    var charge: Int { VersionCharge.record(keyCount + contentTypeCount + valueCount) }
}
