// Comparison of byte strings, eight bytes at a time.

/// Negative, zero or positive, as the first bytes sort before the second ones, equal them, or sort after.
public func compareBytes(_ one: Span<UInt8>, _ other: Span<UInt8>) -> Int {
    unsafe one.withUnsafeBytes { a in
        unsafe other.withUnsafeBytes { b in
            guard let first = a.baseAddress, let second = b.baseAddress else { return a.count - b.count }
            let key = unsafe KeyBytes(start: first, count: a.count)
            return unsafe key.compare(KeyBytes(start: second, count: b.count))
        }
    }
}

/// The number of leading bytes that are equal.
func commonPrefixCount(_ one: Span<UInt8>, _ other: Span<UInt8>) -> Int {
    var count = 0
    while count < one.count, count < other.count, one[count] == other[count] { count += 1 }
    return count
}

/// The bytes of a key during a lookup. The memory is borrowed, and must outlive this value.
@unsafe struct KeyBytes {
    let start: UnsafeRawPointer
    let count: Int

    @inline(__always)
    init(start: UnsafeRawPointer, count: Int) {
        unsafe self.start = unsafe start
        unsafe self.count = count
    }

    /// Negative, zero or positive, as this key sorts before the other one, equals it, or sorts after it.
    ///
    /// The first `skipped` bytes of both are known to be equal.
    @inline(__always)
    func compare(_ other: KeyBytes, skipping skipped: Int = 0) -> Int {
        let shared = unsafe min(count, other.count)
        var i = skipped
        while i < shared, shared >= 8 {
            // The last word overlaps bytes that are known to be equal.
            i = min(i, shared &- 8)
            let a = unsafe start.loadUnaligned(fromByteOffset: i, as: UInt64.self)
            let b = unsafe other.start.loadUnaligned(fromByteOffset: i, as: UInt64.self)
            if a != b { return a.bigEndian < b.bigEndian ? -1 : 1 }
            i &+= 8
        }
        while i < shared {
            let a = unsafe start.load(fromByteOffset: i, as: UInt8.self)
            let b = unsafe other.start.load(fromByteOffset: i, as: UInt8.self)
            if a != b { return a < b ? -1 : 1 }
            i &+= 1
        }
        return unsafe count &- other.count
    }

    /// The number of leading bytes that both keys share, at most `limit`.
    @inline(__always)
    func commonPrefix(_ other: KeyBytes, limit: Int) -> Int {
        let end = unsafe min(count, other.count, limit)
        var i = 0
        while i < end, end >= 8 {
            // The last word overlaps bytes that are known to be equal.
            i = min(i, end &- 8)
            let a = unsafe start.loadUnaligned(fromByteOffset: i, as: UInt64.self)
            let b = unsafe other.start.loadUnaligned(fromByteOffset: i, as: UInt64.self)
            if a != b { return i &+ (a ^ b).littleEndian.trailingZeroBitCount / 8 }
            i &+= 8
        }
        while i < end {
            let a = unsafe start.load(fromByteOffset: i, as: UInt8.self)
            let b = unsafe other.start.load(fromByteOffset: i, as: UInt8.self)
            if a != b { return i }
            i &+= 1
        }
        return end
    }

    /// The eight bytes from `offset` on, as a number that sorts as they do. Missing bytes count as zeros.
    ///
    /// If two keys are equal before `offset`, the one with the smaller head sorts first. Equal heads decide
    /// nothing.
    @inline(__always)
    func head(at offset: Int) -> UInt64 {
        let left = unsafe count &- offset
        if left > 0, unsafe count >= 8 {
            // Near the end of the key, the word begins earlier, and the earlier bytes are shifted out.
            let excess = max(0, 8 &- left)
            let word = unsafe start.loadUnaligned(fromByteOffset: offset &- excess, as: UInt64.self)
            return word.bigEndian &<< UInt64(truncatingIfNeeded: 8 &* excess)
        }
        var head: UInt64 = 0
        var i = 0
        while i < left {
            let byte = unsafe start.load(fromByteOffset: offset &+ i, as: UInt8.self)
            head |= UInt64(byte) &<< UInt64(56 &- 8 &* i)
            i &+= 1
        }
        return head
    }
}
