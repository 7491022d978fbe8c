// Writes JSON to a byte array: literals, numbers, strings, Base64 (RFC 8259, RFC 4648 §4).

extension [UInt8] {
    /// Appends the bytes unchanged.
    @inlinable @inline(__always)
    public mutating func append(bytes: Span<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer { source in
            guard let start = source.baseAddress else { return }
            unsafe append(from: start, count: source.count)
        }
    }

    /// Appends the literal's UTF-8 unchanged. The compiler knows the length, so this takes a few machine
    /// instructions.
    @inlinable @inline(__always)
    public mutating func append(literal: StaticString) {
        unsafe append(from: literal.utf8Start, count: literal.utf8CodeUnitCount)
    }

    /// Appends `count` bytes from memory. For short parts of messages, the standard library's
    /// `append(contentsOf:)` takes several times as many instructions.
    @inlinable @inline(__always)
    @unsafe mutating func append(from start: UnsafePointer<UInt8>, count: Int) {
        append(addingCapacity: count) { out in
            unsafe out.withUnsafeMutableBufferPointer { buffer, initialized in
                guard let target = buffer.baseAddress else { return }
                unsafe UnsafeMutableRawPointer(target).copyMemory(from: start, byteCount: count)
                initialized = count
            }
        }
    }

    /// Appends the number in decimal digits.
    @inlinable
    public mutating func append(decimal: UInt64) { append("", decimal) }

    /// Appends a literal, which is usually the name of a member, and a number.
    @inlinable @inline(__always)
    public mutating func append(_ literal: StaticString, _ number: UInt64) {
        let start = literal.utf8CodeUnitCount
        var count = start &+ 1
        var bound: UInt64 = 10
        while number >= bound {
            count &+= 1
            // 10^19 is the last power of ten that fits.
            if count == start &+ 20 { break }
            bound &*= 10
        }
        append(addingCapacity: count) { out in
            unsafe out.withUnsafeMutableBufferPointer { buffer, initialized in
                guard let target = buffer.baseAddress else { return }
                unsafe UnsafeMutableRawPointer(target).copyMemory(from: literal.utf8Start, byteCount: start)
                var rest = number
                var index = count
                while index > start {
                    index &-= 1
                    let quotient = rest / 10
                    unsafe target[index] = 0x30 | UInt8(truncatingIfNeeded: rest &- quotient &* 10)
                    rest = quotient
                }
                initialized = count
            }
        }
    }

    /// Appends the elements with commas between them.
    @inlinable @inline(__always)
    public mutating func append<Item>(separated items: [Item], _ write: (Item, inout [UInt8]) -> Void) {
        items.span.forEachInPlace { index, item in
            if index > 0 { append(UInt8(ascii: ",")) }
            write(item, &self)
        }
    }

    /// Appends exactly sixteen lower-case hexadecimal digits.
    @inlinable
    public mutating func append(hexadecimal16 value: UInt64) {
        let high = hexadecimalText(of: UInt32(truncatingIfNeeded: value >> 32))
        let low = hexadecimalText(of: UInt32(truncatingIfNeeded: value))
        append(bytesOf: (high.bigEndian, low.bigEndian))
    }

    /// Appends exactly eight lower-case hexadecimal digits.
    @inlinable
    public mutating func append(hexadecimal8 value: UInt32) {
        append(bytesOf: hexadecimalText(of: value).bigEndian)
    }

    @inlinable @inline(__always)
    mutating func append(bytesOf words: some BitwiseCopyable) {
        unsafe Swift.withUnsafeBytes(of: words) { bytes in
            guard let start = bytes.baseAddress else { return }
            unsafe append(from: start.assumingMemoryBound(to: UInt8.self), count: bytes.count)
        }
    }

    /// Appends the text as a JSON string, quoted and escaped. The text must be valid UTF-8.
    @inlinable
    public mutating func append(jsonString text: Span<UInt8>) {
        if unescapedEnd(text, from: plainEnd(text, from: 0)) == text.count {
            append(plain: text)
        } else {
            append(escaping: text, to: jsonStringCount(text, from: 0, atMost: .max) ?? 6 * text.count + 2)
        }
    }

    public mutating func append(jsonText text: String) { append(jsonString: ContiguousArray(text.utf8).span) }

    /// Appends the text as a JSON string, if it is valid UTF-8 and the string has at most `countMax` bytes.
    ///
    /// - Returns: whether the string was appended.
    public mutating func append(jsonString text: Span<UInt8>, countMax: Int) -> Bool {
        guard let count = jsonStringCount(text, atMost: countMax) else { return false }
        if count == text.count + 2 { append(plain: text) } else { append(escaping: text, to: count) }
        return true
    }

    /// Appends a text that needs no escapes, in quotes.
    @inlinable @inline(__always)
    mutating func append(plain text: Span<UInt8>) {
        append(addingCapacity: text.count &+ 2 &+ spareCapacity(after: text)) { out in
            unsafe out.withUnsafeMutableBufferPointer { buffer, initialized in
                guard let start = UnsafeMutableRawPointer(buffer.baseAddress) else { return }
                let end = unsafe start + text.count + 1
                unsafe start.storeBytes(of: UInt8(ascii: "\""), as: UInt8.self)
                unsafe text.withUnsafeBytes { text in
                    guard let source = text.baseAddress else { return }
                    unsafe (start + 1).copyMemory(from: source, byteCount: text.count)
                }
                unsafe end.storeBytes(of: UInt8(ascii: "\""), as: UInt8.self)
                initialized = text.count &+ 2
            }
        }
    }

    /// Appends the text as a JSON string of at most `count` bytes. Copies plain text sixteen bytes at a time,
    /// and looks other bytes up in a table.
    @usableFromInline
    mutating func append(escaping text: Span<UInt8>, to count: Int) {
        append(addingCapacity: count + 8 + spareCapacity(after: text)) { out in
            unsafe out.withUnsafeMutableBufferPointer { buffer, initialized in
                guard let start = UnsafeMutableRawPointer(buffer.baseAddress) else { return }
                unsafe start.storeBytes(of: UInt8(ascii: "\""), as: UInt8.self)
                let end = unsafe write(escaping: text, at: start + 1)
                unsafe end.storeBytes(of: UInt8(ascii: "\""), as: UInt8.self)
                initialized = unsafe end + 1 - start
            }
        }
    }

    /// Appends the bytes in Base64 with padding, without quotes.
    public mutating func append(base64 bytes: Span<UInt8>) {
        let groups = bytes.count / 3
        append(addingCapacity: 4 * groups) { out in
            unsafe out.withUnsafeMutableBufferPointer { buffer, initialized in
                guard let target = UnsafeMutableRawPointer(buffer.baseAddress) else { return }
                unsafe write(base64: bytes, at: target)
                initialized = 4 * groups
            }
        }
        let rest = bytes.extracting((3 * groups)..<bytes.count)
        if rest.isEmpty { return }
        let bits = UInt32(rest[0]) << 16 | (rest.count == 2 ? UInt32(rest[1]) << 8 : 0)
        append(base64Digit(bits >> 18))
        append(base64Digit(bits >> 12))
        append(rest.count == 2 ? base64Digit(bits >> 6) : UInt8(ascii: "="))
        append(UInt8(ascii: "="))
    }
}

/// The capacity to reserve after a string. More members usually follow, and growing the array for them would
/// copy a long string again.
@inlinable @inline(__always)
func spareCapacity(after text: Span<UInt8>) -> Int { text.count < 65_536 ? 0 : 1_024 }

/// The lower-case digit for a number below 16.
@inlinable @inline(__always)
func hexadecimalDigit(_ value: UInt8) -> UInt8 {
    value < 10 ? UInt8(ascii: "0") &+ value : UInt8(ascii: "a") &+ value &- 10
}

/// The eight lower-case digits of a number, the first in the highest byte.
@inlinable @inline(__always)
func hexadecimalText(of value: UInt32) -> UInt64 {
    // Spreads the digits over the bytes of one word, and converts them together.
    var digits = UInt64(value)
    digits = (digits | digits &<< 16) & 0x0000_FFFF_0000_FFFF
    digits = (digits | digits &<< 8) & 0x00FF_00FF_00FF_00FF
    return hexadecimalText(digits: (digits | digits &<< 4) & 0x0F0F_0F0F_0F0F_0F0F)
}

/// The lower-case digits for the eight bytes of a word, each of which is below 16.
@inlinable @inline(__always)
func hexadecimalText(digits: UInt64) -> UInt64 {
    let letters = (digits &+ 0x0606_0606_0606_0606) &>> 4 & 0x0101_0101_0101_0101
    return digits &+ 0x3030_3030_3030_3030 &+ letters &* UInt64(UInt8(ascii: "a") - UInt8(ascii: ":"))
}

let base64Alphabet: StaticString = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

@inline(__always)
private func base64Digit(_ bits: UInt32) -> UInt8 {
    unsafe base64Alphabet.utf8Start[Int(bits & 0x3F)]
}

/// The two characters for each number of twelve bits, in little-endian order.
private let base64Pairs: [UInt16] = (0..<4_096 as Range<UInt32>).map {
    UInt16(base64Digit($0 >> 6)) | UInt16(base64Digit($0)) << 8
}

/// Writes four characters for each complete group of three bytes.
private func write(base64 bytes: Span<UInt8>, at target: UnsafeMutableRawPointer) {
    unsafe base64Pairs.withUnsafeBufferPointer { pairs in
        for group in 0..<bytes.count / 3 {
            let first = unsafe bytes.bytes.unsafeLoadUnaligned(
                fromUncheckedByteOffset: 3 &* group, as: UInt16.self)
            let bits = unsafe Int(UInt16(bigEndian: first)) &<< 8 | Int(bytes[unchecked: 3 &* group &+ 2])
            let characters = unsafe UInt32(pairs[bits &>> 12]) | UInt32(pairs[bits & 0xFFF]) &<< 16
            unsafe (target + 4 &* group).storeBytes(of: characters.littleEndian, as: UInt32.self)
        }
    }
}
