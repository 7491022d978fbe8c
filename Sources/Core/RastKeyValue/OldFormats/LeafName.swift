// The names of the leaves in the index of eviction, and the bits at which they differ (rule 40).

/// The position of a leaf in the ``EvictionIndex``: a key, or the key's folder for a shared leaf.
struct LeafName {
    private let record: Record
    /// The name is this many leading bytes of the record's key.
    let count: Int
    let isShared: Bool

    init(of record: Record, isShared: Bool) {
        self.record = record
        self.isShared = isShared
        count = record.withKey { key in
            var count = key.count
            while isShared, count > 0, key[count - 1] != UInt8(ascii: "/") { count -= 1 }
            return count
        }
    }

    /// A record with this name as its key. It keeps no value in memory.
    var asKey: Record {
        record.withKey { key in
            Record(
                key: key.extracting(first: count), value: Span(), contentType: Span(), revision: .empty,
                createdRevision: .empty, version: 0)
        }
    }

    /// The number of slashes before an offset.
    func depth(before offset: Int) -> Int16 {
        record.withKey { EvictionIndex.depth(of: $0.extracting(first: offset)) }
    }

    fileprivate func commonCount(with other: LeafName) -> Int {
        record.withKey { key in
            other.record.withKey { commonPrefixCount(key.extracting(first: min(count, other.count)), $0) }
        }
    }

    /// Each byte has a ninth, highest bit, which is clear beyond the name's end. There, the lowest bit tells
    /// the folder `a/` from the key `a/`.
    fileprivate func bits(at offset: Int) -> UInt16 {
        guard offset < count else { return isShared ? 1 : 0 }
        return 0x100 | UInt16(record.withKey { $0[offset] })
    }
}

/// The position of a bit in the names of leaves.
struct KeyBit {
    private var byte: UInt16 = 0
    private var mask: UInt16 = 0

    init() {}

    /// Nil if the names are equal.
    init?(firstDifferenceOf one: LeafName, _ other: LeafName) {
        let offset = one.commonCount(with: other)
        let difference = one.bits(at: offset) ^ other.bits(at: offset)
        guard difference != 0 else { return nil }
        byte = UInt16(offset)
        mask = 0x8000 >> difference.leadingZeroBitCount
    }

    var offset: Int { Int(byte) }

    func isSet(in name: LeafName) -> Bool { name.bits(at: offset) & mask != 0 }
    func precedes(_ other: KeyBit) -> Bool { byte == other.byte ? mask > other.mask : byte < other.byte }
}
