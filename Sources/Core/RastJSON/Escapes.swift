// Escapes text for JSON strings, measures its escaped length, and validates UTF-8 (RFC 8259 §7).

/// The length of the text as a JSON string, with quotes and escapes. Nil if the text is not UTF-8, or if the
/// length exceeds `countMax`.
@inlinable
public func jsonStringCount(_ text: Span<UInt8>, atMost countMax: Int = .max) -> Int? {
    let plain = plainEnd(text, from: 0)
    guard plain == text.count else { return jsonStringCount(text, from: plain, atMost: countMax) }
    return plain &+ 2 <= countMax ? plain &+ 2 : nil
}

/// Whether the bytes are UTF-8.
@inlinable
public func isUTF8(_ bytes: Span<UInt8>) -> Bool { jsonStringCount(bytes) != nil }

/// Whether the text needs no escapes in a JSON string: UTF-8 without quotes, backslashes and control
/// characters.
@inlinable
public func isPlain(_ bytes: Span<UInt8>) -> Bool {
    let plain = plainEnd(bytes, from: 0)
    return plain == bytes.count || jsonStringCount(bytes, from: plain, atMost: bytes.count &+ 2) != nil
}

/// Same as ``jsonStringCount(_:atMost:)``, for a text whose bytes before `start` are plain ASCII.
@usableFromInline
func jsonStringCount(_ text: Span<UInt8>, from start: Int, atMost countMax: Int) -> Int? {
    unsafe utf8Transitions.withUnsafeBufferPointer { transitions in
        var count = text.count + 2
        var state = UTF8State.character.shift
        var offset = start
        while offset < text.count {
            let end = min(offset &+ 32, text.count)
            let (low, high) =
                end == offset &+ 32
                ? (sixteenBytes(text, at: offset), sixteenBytes(text, at: offset &+ 16))
                : lastBytes(text, from: offset)
            count &+= sum(escapeGrowths(low) &+ escapeGrowths(high))
            if count > countMax { return nil }
            if !isASCII(low | high) || state != UTF8State.character.shift {
                for index in offset..<end {
                    state = unsafe transitions[Int(text[unchecked: index])] &>> state
                }
                state &= 0x3F
                if state == UTF8State.invalid.shift { return nil }
            }
            offset = end
        }
        return state == UTF8State.character.shift && count <= countMax ? count : nil
    }
}

/// The last bytes of the text, fewer than 32. Filled up with letters.
@inline(never)
private func lastBytes(_ text: Span<UInt8>, from offset: Int) -> (SIMD16<UInt8>, SIMD16<UInt8>) {
    var last = (all(0x61), all(0x61))
    unsafe withUnsafeMutableBytes(of: &last) { last in
        unsafe text.extracting(offset...).withUnsafeBytes { unsafe last.copyMemory(from: $0) }
    }
    return last
}

/// The end of the non-ASCII characters that begin at `start`, after at most 4,096 bytes; `start` if the first
/// character is not valid UTF-8.
func nonASCIIEnd(_ bytes: Span<UInt8>, from start: Int) -> Int {
    unsafe utf8Transitions.withUnsafeBufferPointer { transitions in
        var state = UTF8State.character.shift
        var (end, offset) = (start, start)
        let last = min(bytes.count, start &+ 4_096)
        while offset < last, bytes[offset] >= 0x80 {
            state = unsafe transitions[Int(bytes[offset])] &>> state & 0x3F
            offset &+= 1
            if state == UTF8State.character.shift { end = offset }
            if state == UTF8State.invalid.shift { break }
        }
        return end
    }
}

/// Writes the escaped text without quotes, and returns its end. Overwrites up to seven bytes after the end.
func write(escaping text: Span<UInt8>, at start: UnsafeMutableRawPointer) -> UnsafeMutableRawPointer {
    unsafe escapes.withUnsafeBufferPointer { escapes in
        var target = unsafe start
        /// Stores eight bytes for every byte, and advances by the length of its escaped form.
        @inline(__always) func write(at index: Int) {
            let escape = unsafe escapes[Int(text[unchecked: index])]
            unsafe target.storeBytes(of: escape.littleEndian, as: UInt64.self)
            unsafe target += Int(escape &>> 56)
        }
        var offset = 0
        while offset &+ 16 <= text.count {
            let next = sixteenBytes(text, at: offset)
            if needEscapes(next) {
                // A constant count lets the compiler unroll the loop.
                for lane in 0..<16 { write(at: offset &+ lane) }
            } else {
                unsafe target.storeBytes(of: next, as: SIMD16<UInt8>.self)
                unsafe target += 16
            }
            offset &+= 16
        }
        for index in offset..<text.count { write(at: index) }
        return unsafe target
    }
}

// MARK: - Sixteen bytes at a time

/// The offset of the first quote, backslash, control character or non-ASCII byte at or after `start`; the
/// count if there is none.
@usableFromInline
func plainEnd(_ bytes: Span<UInt8>, from start: Int) -> Int {
    let last = bytes.count &- 16
    guard start <= last else { return shortPlainEnd(bytes, from: start) }
    var offset = start
    while true {
        let found = unsafe unsafeBitCast(specialBytes(bytes, at: offset), to: SIMD2<UInt64>.self)
        if found[0] != 0 { return offset &+ found[0].littleEndian.trailingZeroBitCount &>> 3 }
        if found[1] != 0 { return offset &+ 8 &+ found[1].littleEndian.trailingZeroBitCount &>> 3 }
        if offset == last { return bytes.count }
        offset &+= 16
        // Most texts are short, or have their next escape soon.
        if offset &- start == 128 { offset = plainBlocksEnd(bytes, from: offset) }
        // The last step overlaps bytes that are known to be plain.
        offset = min(offset, last)
    }
}

/// The same for fewer than sixteen bytes.
@inline(__always)
private func shortPlainEnd(_ bytes: Span<UInt8>, from start: Int) -> Int {
    var offset = start
    if offset &+ 8 <= bytes.count {
        let next = word(bytes, at: offset)
        let mask = escapeMask(next) | (next & 0x8080_8080_8080_8080)
        if mask != 0 { return offset &+ mask.trailingZeroBitCount &>> 3 }
        offset &+= 8
    }
    while offset < bytes.count {
        let byte = bytes[offset]
        if byte < 0x20 || byte == 0x22 || byte == 0x5C || byte >= 0x80 { break }
        offset &+= 1
    }
    return offset
}

/// Skips blocks of 32 ASCII bytes that need no escape. Returns the offset after the last one.
@inline(__always)
private func plainBlocksEnd(_ bytes: Span<UInt8>, from start: Int) -> Int {
    var offset = start
    while offset &+ 32 <= bytes.count {
        let found = specialBytes(bytes, at: offset) .| specialBytes(bytes, at: offset &+ 16)
        let words = unsafe unsafeBitCast(found, to: SIMD2<UInt64>.self)
        if words[0] | words[1] != 0 { break }
        offset &+= 32
    }
    return offset
}

/// Which of the sixteen bytes at `offset` need an escape, or are not ASCII.
@inline(__always)
private func specialBytes(_ bytes: Span<UInt8>, at offset: Int) -> SIMDMask<SIMD16<Int8>> {
    // As signed numbers, non-ASCII bytes are less than a space too.
    let next = unsafe unsafeBitCast(sixteenBytes(bytes, at: offset), to: SIMD16<Int8>.self)
    return (next .< SIMD16(repeating: 0x20)) .| (next .== SIMD16(repeating: 0x22))
        .| (next .== SIMD16(repeating: 0x5C))
}

/// The sixteen bytes at `offset`.
///
/// - Precondition: `offset + 16 <= bytes.count`, which is not checked here.
@inline(__always)
private func sixteenBytes(_ bytes: Span<UInt8>, at offset: Int) -> SIMD16<UInt8> {
    unsafe bytes.bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: SIMD16<UInt8>.self)
}

/// Sixteen times the same byte. Comparisons of a vector with a single number compile to slow loops.
@inline(__always)
private func all(_ byte: UInt8) -> SIMD16<UInt8> { SIMD16(repeating: byte) }

@inline(__always)
private func isASCII(_ bytes: SIMD16<UInt8>) -> Bool {
    let words = unsafe unsafeBitCast(bytes, to: SIMD2<UInt64>.self)
    return (words[0] | words[1]) & 0x8080_8080_8080_8080 == 0
}

/// Whether any of the bytes needs an escape.
@inline(__always)
private func needEscapes(_ bytes: SIMD16<UInt8>) -> Bool {
    let found = (bytes .< all(0x20)) .| (bytes .== all(0x22)) .| (bytes .== all(0x5C))
    let words = unsafe unsafeBitCast(found, to: SIMD2<UInt64>.self)
    return words[0] | words[1] != 0
}

/// The number of bytes that escaping adds to each byte.
@inline(__always)
private func escapeGrowths(_ bytes: SIMD16<UInt8>) -> SIMD16<UInt8> {
    // Control characters with a short escape, such as \n: 0x08 to 0x0D, except 0x0B.
    let named = (bytes &- all(0x08) .< all(6)) .& (bytes .!= all(0x0B))
    return all(0)
        .replacing(with: 5, where: bytes .< all(0x20))
        .replacing(with: 1, where: named .| (bytes .== all(0x22)) .| (bytes .== all(0x5C)))
}

/// The sum of the bytes, which must be less than 256.
@inline(__always)
private func sum(_ bytes: SIMD16<UInt8>) -> Int {
    let words = unsafe unsafeBitCast(bytes, to: SIMD2<UInt64>.self)
    return Int(truncatingIfNeeded: ((words[0] &+ words[1]) &* 0x0101_0101_0101_0101) &>> 56)
}

// MARK: - Tables

/// The escaped form of each byte: up to six characters, the first in the lowest byte, and their number in the
/// highest byte.
private let escapes: [UInt64] = (UInt8.min...UInt8.max).map { byte in
    let text: [UInt8]
    switch byte {
    case UInt8(ascii: "\""), UInt8(ascii: "\\"): text = [UInt8(ascii: "\\"), byte]
    case 0x08: text = Array("\\b".utf8)
    case 0x09: text = Array("\\t".utf8)
    case 0x0A: text = Array("\\n".utf8)
    case 0x0C: text = Array("\\f".utf8)
    case 0x0D: text = Array("\\r".utf8)
    case 0..<0x20: text = Array("\\u00".utf8) + [hexadecimalDigit(byte >> 4), hexadecimalDigit(byte & 0xF)]
    default: text = [byte]
    }
    return text.reversed().reduce(0) { $0 << 8 | UInt64($1) } | UInt64(text.count) << 56
}

/// The transitions of a shift-based state machine that validates UTF-8: one word for each byte.
///
/// The six bits at the ``UTF8State/shift`` of a state contain the shift of the next state. So each byte costs
/// one shift, and no branch.
private let utf8Transitions: [UInt64] = (UInt8.min...UInt8.max).map { byte in
    UTF8State.allCases.reduce(0) { $0 | $1.after(byte).shift << $1.shift }
}

/// The bytes that must follow in valid UTF-8 (RFC 3629 §4).
private enum UTF8State: UInt64, CaseIterable {
    /// The beginning of a character.
    case character
    /// This number of continuation bytes (80 to BF).
    case one, two, three
    /// Continuation bytes; the lead byte restricts the first of them.
    case twoAfterE0, twoAfterED, threeAfterF0, threeAfterF4
    /// The text is not valid UTF-8.
    case invalid

    var shift: UInt64 { 6 * rawValue }

    func after(_ byte: UInt8) -> UTF8State {
        switch (self, byte) {
        case (.character, 0..<0x80), (.one, 0x80...0xBF): .character
        case (.character, 0xC2...0xDF), (.two, 0x80...0xBF), (.twoAfterE0, 0xA0...0xBF),
            (.twoAfterED, 0x80...0x9F):
            .one
        case (.character, 0xE0): .twoAfterE0
        case (.character, 0xED): .twoAfterED
        case (.character, 0xE1...0xEF), (.three, 0x80...0xBF), (.threeAfterF0, 0x90...0xBF),
            (.threeAfterF4, 0x80...0x8F):
            .two
        case (.character, 0xF0): .threeAfterF0
        case (.character, 0xF1...0xF3): .three
        case (.character, 0xF4): .threeAfterF4
        default: .invalid
        }
    }
}
