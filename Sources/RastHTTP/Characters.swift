// Character classes (RFC 9110 §5.6), and a scanner for lines that reads eight bytes at a time.

/// The eight bytes at `offset` as a little-endian number.
@inlinable @inline(__always)
func word(_ bytes: Span<UInt8>, at offset: Int) -> UInt64 {
    // The callers have checked offset + 8 <= count.
    UInt64(
        littleEndian: unsafe bytes.bytes.unsafeLoadUnaligned(
            fromUncheckedByteOffset: offset, as: UInt64.self))
}

/// The first offset from `start` on of a control character (0 to 31, 127), or the count.
@inlinable
func controlOffset(_ bytes: Span<UInt8>, from start: Int) -> Int {
    var offset = start
    while offset &+ 8 <= bytes.count {
        let next = word(bytes, at: offset)
        let delete = next ^ 0x7F7F_7F7F_7F7F_7F7F
        // Only the lowest set bit is reliable, because the subtractions borrow from higher bytes.
        let mask =
            (((next &- 0x2020_2020_2020_2020) & ~next) | ((delete &- 0x0101_0101_0101_0101) & ~delete))
            & 0x8080_8080_8080_8080
        if mask != 0 { return offset &+ mask.trailingZeroBitCount &>> 3 }
        offset &+= 8
    }
    while offset < bytes.count {
        let byte = bytes[offset]
        if byte < 0x20 || byte == 0x7F { break }
        offset &+= 1
    }
    return offset
}

/// The classes of a character. Bit 0: tokens (RFC 9110 §5.6.2). Bit 1: the Host field, with its name, IP
/// literal and port (RFC 3986 §3.2.2). Bit 2: request targets, which are visible ASCII without `#`, because a
/// fragment is never sent (RFC 9110 §7.1).
///
/// The table is a string literal, because that needs no initialization.
@inlinable @inline(__always)
func characterClass(_ byte: UInt8) -> UInt8 {
    let classes: StaticString = """
        @@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@GDAGGGGFFGGFGGDGGGGGGGGGGFFDFDD\
        DGGGGGGGGGGGGGGGGGGGGGGGGGGFDFEGEGGGGGGGGGGGGGGGGGGGGGGGGGGDEDG@\
        @@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@\
        @@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@
        """
    // The literal has 256 characters.
    return unsafe classes.utf8Start[Int(byte)]
}

/// Whether the byte may be in a token (RFC 9110 §5.6.2).
@inlinable @inline(__always)
func isTokenCharacter(_ byte: UInt8) -> Bool { characterClass(byte) & 1 != 0 }

/// Whether the byte may be in the Host field.
@inlinable @inline(__always)
func isHostCharacter(_ byte: UInt8) -> Bool { characterClass(byte) & 2 != 0 }

/// Whether the byte may be in a request target.
@inlinable @inline(__always)
func isTargetCharacter(_ byte: UInt8) -> Bool { characterClass(byte) & 4 != 0 }

/// The end of the token that begins at `start` (RFC 9110 §5.6.2).
@inlinable
public func tokenEnd(_ text: Span<UInt8>, from start: Int) -> Int {
    var end = start
    while end < text.count, isTokenCharacter(text[end]) { end &+= 1 }
    return end
}

/// The value of a hexadecimal digit, or nil.
@inlinable @inline(__always)
func hexadecimalValue(_ byte: UInt8) -> UInt8? {
    if byte &- 0x30 < 10 { return byte &- 0x30 }
    let letter = (byte | 0x20) &- UInt8(ascii: "a")
    return letter < 6 ? letter &+ 10 : nil
}

/// Whether the bytes of `range` are equal to `literal`, ignoring the case of ASCII letters. `literal` must be
/// lowercase.
@inlinable
public func matches(_ literal: StaticString, _ range: Range<Int>, in bytes: Span<UInt8>) -> Bool {
    let count = literal.utf8CodeUnitCount
    guard range.count == count else { return false }
    var index = 0
    while index < count {
        let byte = bytes[range.lowerBound &+ index]
        let lower = byte &- 0x41 < 26 ? byte | 0x20 : byte
        guard unsafe lower == literal.utf8Start[index] else { return false }
        index &+= 1
    }
    return true
}

/// The first offset of a colon in the range, or its end.
@inlinable
func colonOffset(_ range: Range<Int>, in bytes: Span<UInt8>) -> Int {
    var offset = range.lowerBound
    while offset &+ 8 <= range.upperBound {
        let colon = word(bytes, at: offset) ^ 0x3A3A_3A3A_3A3A_3A3A
        let mask = (colon &- 0x0101_0101_0101_0101) & ~colon & 0x8080_8080_8080_8080
        if mask != 0 { return offset &+ mask.trailingZeroBitCount &>> 3 }
        offset &+= 8
    }
    while offset < range.upperBound, bytes[offset] != UInt8(ascii: ":") { offset &+= 1 }
    return offset
}

/// The range without spaces and tabs at its ends.
@inlinable
func trimmed(_ range: Range<Int>, in bytes: Span<UInt8>) -> Range<Int> {
    var start = range.lowerBound
    var end = range.upperBound
    while start < end, bytes[start] == 0x20 || bytes[start] == 0x09 { start &+= 1 }
    while end > start, bytes[end &- 1] == 0x20 || bytes[end &- 1] == 0x09 { end &-= 1 }
    return start..<end
}

/// Finds the lines of a head. It scans each byte only once, even if the bytes arrive in parts.
@usableFromInline
struct LineScanner: Sendable {
    /// The start of the current line.
    @usableFromInline var start = 0
    /// The current line does not end before this offset.
    @usableFromInline var scanned = 0

    @inlinable init() {}

    /// The next line without its CR LF, or nil if its end has not arrived.
    @inlinable
    mutating func next(in bytes: Span<UInt8>) throws(MessageError) -> Range<Int>? {
        while true {
            scanned = controlOffset(bytes, from: scanned)
            guard scanned < bytes.count else { return nil }
            switch bytes[scanned] {
            case 0x09:
                scanned &+= 1
            case 0x0D:
                guard scanned &+ 1 < bytes.count else { return nil }
                guard bytes[scanned &+ 1] == 0x0A else {
                    throw MessageError(.bareCarriageReturn, at: scanned)
                }
                let line = start..<scanned
                scanned &+= 2
                start = scanned
                return line
            case 0x0A:
                throw MessageError(.bareLineFeed, at: scanned)
            default:
                throw MessageError(.controlCharacter, at: scanned)
            }
        }
    }
}
