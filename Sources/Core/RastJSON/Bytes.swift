// Finds the end of plain text, compares literals, and parses integers, eight bytes at a time where possible.

/// The eight bytes at `offset`, the first in the lowest bits.
///
/// - Precondition: `offset + 8 <= bytes.count`, which is not checked here.
@inlinable @inline(__always)
func word(_ bytes: Span<UInt8>, at offset: Int) -> UInt64 {
    UInt64(
        littleEndian: unsafe bytes.bytes.unsafeLoadUnaligned(
            fromUncheckedByteOffset: offset, as: UInt64.self))
}

/// Whether `literal` comes next at `offset`.
@inlinable @inline(__always)
public func matches(_ literal: StaticString, in bytes: Span<UInt8>, at offset: Int) -> Bool {
    let count = literal.utf8CodeUnitCount
    guard bytes.count &- offset >= count else { return false }
    return unsafe bytes.withUnsafeBytes { bytes in
        guard let start = bytes.baseAddress else { return false }
        let expected = unsafe UnsafeRawPointer(literal.utf8Start)
        var index = 0
        while index &+ 8 <= count {
            let word = unsafe start.loadUnaligned(fromByteOffset: offset &+ index, as: UInt64.self)
            if unsafe word != expected.loadUnaligned(fromByteOffset: index, as: UInt64.self) { return false }
            index &+= 8
        }
        while index < count {
            let byte = unsafe start.load(fromByteOffset: offset &+ index, as: UInt8.self)
            if unsafe byte != expected.load(fromByteOffset: index, as: UInt8.self) { return false }
            index &+= 1
        }
        return true
    }
}

/// Sets the high bit of each byte that is a quote, a backslash or a control character. Only the lowest set
/// bit is reliable, because the subtractions borrow from higher bytes.
@inlinable @inline(__always)
func escapeMask(_ word: UInt64) -> UInt64 {
    let ones: UInt64 = 0x0101_0101_0101_0101
    let quote = word ^ 0x2222_2222_2222_2222
    let backslash = word ^ 0x5C5C_5C5C_5C5C_5C5C
    let found =
        ((quote &- ones) & ~quote) | ((backslash &- ones) & ~backslash)
        | ((word &- 0x2020_2020_2020_2020) & ~word)
    return found & 0x8080_8080_8080_8080
}

/// The offset of the first quote, backslash or control character at or after `start`; the count if there is
/// none.
@inlinable
func unescapedEnd(_ bytes: Span<UInt8>, from start: Int) -> Int {
    var offset = start
    while offset &+ 8 <= bytes.count {
        let mask = escapeMask(word(bytes, at: offset))
        if mask != 0 { return offset &+ mask.trailingZeroBitCount &>> 3 }
        offset &+= 8
    }
    while offset < bytes.count {
        let byte = bytes[offset]
        if byte < 0x20 || byte == 0x22 || byte == 0x5C { break }
        offset &+= 1
    }
    return offset
}

/// The largest integer that every JSON reader represents exactly: 2^53−1 (RFC 8259 §6).
@inlinable
var maxSafeInteger: UInt64 { (1 << 53) - 1 }

/// The value of a number token that is a plain integer from 0 to 2^53−1. Nil for other values, and for tokens
/// with a sign, fraction or exponent.
@inlinable
public func unsignedInteger(_ range: Range<Int>, in bytes: Span<UInt8>) -> UInt64? {
    guard !range.isEmpty, range.count <= 16 else { return nil }
    var value: UInt64 = 0
    for offset in range {
        let digit = bytes[offset] &- 0x30
        guard digit < 10 else { return nil }
        value = value &* 10 &+ UInt64(digit)
    }
    guard value <= maxSafeInteger else { return nil }
    return value
}

extension UInt32 {
    /// Parses the eight lower-case hexadecimal digits at `offset`.
    @inlinable
    public init?(hexadecimal8 bytes: Span<UInt8>, at offset: Int) {
        guard offset >= 0, bytes.count &- offset >= 8 else { return nil }
        let text = word(bytes, at: offset).byteSwapped
        // Letters have bit 6, and their low bits count from 1 instead of 10.
        var digits = (text & 0x0F0F_0F0F_0F0F_0F0F) &+ 9 &* (text &>> 6 & 0x0101_0101_0101_0101)
        // Other characters also yield a number, but that number is written differently.
        guard digits & 0xF0F0_F0F0_F0F0_F0F0 == 0, hexadecimalText(digits: digits) == text else { return nil }
        digits = (digits | digits &>> 4) & 0x00FF_00FF_00FF_00FF
        digits = (digits | digits &>> 8) & 0x0000_FFFF_0000_FFFF
        self.init(truncatingIfNeeded: digits | digits &>> 16)
    }
}

/// The value of a number token as an integer. `10`, `10.0` and `1e1` are equal (RFC 8259 §6).
///
/// - Parameters:
///   - range: the range of the token.
///   - bytes: the scanned bytes.
///   - power: the value is multiplied by ten to this power; 3 returns thousandths.
///   - cutsFraction: whether to cut off a remaining fraction. Otherwise the result is nil.
/// - Returns: the product, if it is an integer from 0 to 2^53−1; otherwise nil.
public func integer(
    _ range: Range<Int>, in bytes: Span<UInt8>, timesTenTo power: Int = 0, cutsFraction: Bool = false
) -> UInt64? {
    let value = magnitude(
        range, in: bytes, timesTenTo: power, cutsFraction: cutsFraction, atMost: maxSafeInteger)
    return value == 0 || bytes[range.lowerBound] != UInt8(ascii: "-") ? value : nil
}

/// The value of a number token, in any notation, if it is a signed integer of 64 bits.
public func signedInteger(_ range: Range<Int>, in bytes: Span<UInt8>) -> Int64? {
    let isNegative = !range.isEmpty && bytes[range.lowerBound] == UInt8(ascii: "-")
    let most = (isNegative ? Int64.min : .max).magnitude
    return magnitude(range, in: bytes, timesTenTo: 0, cutsFraction: false, atMost: most)
        .map { Int64(bitPattern: isNegative ? 0 &- $0 : $0) }
}

private func magnitude(
    _ range: Range<Int>, in bytes: Span<UInt8>, timesTenTo power: Int, cutsFraction: Bool, atMost most: UInt64
) -> UInt64? {
    // The value is significand × 10^places. The significand has no trailing zeros.
    var significand: UInt64 = 0
    var places = power
    var zeros = 0
    var isFraction = false
    var offset = range.lowerBound
    if offset < range.upperBound, bytes[offset] == UInt8(ascii: "-") { offset += 1 }
    while offset < range.upperBound, bytes[offset] | 0x20 != UInt8(ascii: "e") {
        let digit = bytes[offset] &- 0x30
        offset += 1
        guard digit < 10 else {
            isFraction = true
            continue
        }
        if isFraction { places -= 1 }
        zeros += 1
        guard digit > 0 else { continue }
        guard let shifted = times(significand, tenTo: zeros, atMost: most), shifted <= most - UInt64(digit)
        else {
            if cutsFraction { continue }
            return nil
        }
        significand = shifted + UInt64(digit)
        zeros = 0
    }
    if significand == 0 { return 0 }
    places += zeros
    if offset < range.upperBound { places += exponent(bytes.extracting(offset + 1..<range.upperBound)) }
    if places >= 0 { return times(significand, tenTo: places, atMost: most) }
    guard cutsFraction else { return nil }
    while places < 0, significand > 0 {
        significand /= 10
        places += 1
    }
    return significand
}

private func times(_ number: UInt64, tenTo power: Int, atMost most: UInt64) -> UInt64? {
    var (product, left) = (number, power)
    while left > 0, product > 0 {
        guard product <= most / 10 else { return nil }
        product *= 10
        left -= 1
    }
    return product
}

/// The exponent after the `e` of a number, limited to ±10^15, which exceeds the number of digits in any text.
private func exponent(_ text: Span<UInt8>) -> Int {
    var exponent = 0
    for offset in text.indices where text[offset] &- 0x30 < 10 {
        exponent = min(exponent * 10 + Int(text[offset] &- 0x30), 1_000_000_000_000_000)
    }
    return text[0] == UInt8(ascii: "-") ? -exponent : exponent
}
