// Decodes JSON strings: unescapes them, compares them with literals, decodes Base64 (RFC 4648 §4).

extension JSONString {
    /// The string without its escapes.
    @inlinable
    public func unescaped(in bytes: Span<UInt8>) -> [UInt8] {
        guard isEscaped else {
            return unsafe bytes.extracting(range).withUnsafeBufferPointer { unsafe Array($0) }
        }
        var text: [UInt8] = []
        appendUnescaped(from: bytes, to: &text)
        return text
    }

    /// Calls `body` with the string without its escapes. Only a string that has escapes is copied.
    @inlinable @inline(__always)
    public func withUnescaped<Value>(in bytes: Span<UInt8>, _ body: (Span<UInt8>) -> Value) -> Value {
        guard isEscaped else { return body(bytes.extracting(range)) }
        let text = unescaped(in: bytes)
        return body(text.span)
    }

    /// Whether the unescaped string equals `literal`.
    @inlinable
    public func equals(_ literal: StaticString, in bytes: Span<UInt8>) -> Bool {
        if isEscaped { return equalsUnescaped(literal, in: bytes) }
        guard range.count == literal.utf8CodeUnitCount else { return false }
        for index in 0..<range.count {
            guard unsafe bytes[range.lowerBound &+ index] == literal.utf8Start[index] else { return false }
        }
        return true
    }

    /// Appends the unescaped string to `out`. `bytes` are the scanned bytes.
    @inlinable
    public func append(from bytes: Span<UInt8>, to out: inout [UInt8]) {
        if isEscaped {
            appendUnescaped(from: bytes, to: &out)
        } else {
            out.append(bytes: bytes.extracting(range))
        }
    }

    /// Decodes the string as strict Base64: the standard alphabet with padding, no unused bits set, no other
    /// characters.
    ///
    /// - Returns: whether the string is valid; if not, `out` is unchanged.
    public func appendBase64Decoded(from bytes: Span<UInt8>, to out: inout [UInt8]) -> Bool {
        // Some writers escape the slash, which is in the alphabet.
        if isEscaped {
            let plain = ContiguousArray(unescaped(in: bytes))
            return out.append(base64Decoding: plain.span)
        }
        return out.append(base64Decoding: bytes.extracting(range))
    }

    @usableFromInline
    func equalsUnescaped(_ literal: StaticString, in bytes: Span<UInt8>) -> Bool {
        // An escape has at most six bytes for one byte of text, so a longer string cannot be equal.
        guard range.count <= 6 * literal.utf8CodeUnitCount else { return false }
        let plain = ContiguousArray(unescaped(in: bytes))
        return plain.count == literal.utf8CodeUnitCount && matches(literal, in: plain.span, at: 0)
    }

    @usableFromInline
    func appendUnescaped(from bytes: Span<UInt8>, to out: inout [UInt8]) {
        let text = bytes.extracting(range)
        // Unescaping never lengthens a text. `write(unescaping:at:)` stores eight bytes at a time.
        out.append(addingCapacity: text.count + 8) { out in
            unsafe out.withUnsafeMutableBufferPointer { buffer, initialized in
                guard let start = UnsafeMutableRawPointer(buffer.baseAddress) else { return }
                initialized = unsafe write(unescaping: text, at: start) - start
            }
        }
    }
}

/// Writes the unescaped text, and returns its end. Overwrites up to eight bytes after the end.
private func write(unescaping text: Span<UInt8>, at start: UnsafeMutableRawPointer) -> UnsafeMutableRawPointer
{
    var target = unsafe start
    var offset = 0
    while offset < text.count {
        let byte = text[offset]
        guard byte == UInt8(ascii: "\\"), offset &+ 1 < text.count else {
            if offset &+ 8 <= text.count {
                let next = word(text, at: offset)
                let plain = backslashMask(next).trailingZeroBitCount &>> 3
                unsafe target.storeBytes(of: next.littleEndian, as: UInt64.self)
                unsafe target += plain
                offset &+= plain
            } else {
                unsafe target.storeBytes(of: byte, as: UInt8.self)
                unsafe target += 1
                offset &+= 1
            }
            continue
        }
        let escape = text[offset &+ 1]
        if escape == UInt8(ascii: "u"), var scalar = codeUnit(text, at: offset) {
            offset &+= 6
            if scalar & 0xFC00 == 0xD800, let low = codeUnit(text, at: offset) {
                scalar = 0x1_0000 + (scalar & 0x3FF) << 10 + (low & 0x3FF)
                offset &+= 6
            }
            unsafe target += write(utf8: scalar, at: target)
        } else {
            unsafe target.storeBytes(of: unescaped(escape), as: UInt8.self)
            unsafe target += 1
            offset &+= 2
        }
    }
    return unsafe target
}

/// The value of a short escape, such as `n` for a newline.
@inline(__always)
private func unescaped(_ escape: UInt8) -> UInt8 {
    switch escape {
    case UInt8(ascii: "b"): 0x08
    case UInt8(ascii: "t"): 0x09
    case UInt8(ascii: "n"): 0x0A
    case UInt8(ascii: "f"): 0x0C
    case UInt8(ascii: "r"): 0x0D
    default: escape
    }
}

/// The lowest set bit is in the first backslash; zero if there is no backslash.
@inline(__always)
private func backslashMask(_ word: UInt64) -> UInt64 {
    let differs = word ^ 0x5C5C_5C5C_5C5C_5C5C
    return (differs &- 0x0101_0101_0101_0101) & ~differs & 0x8080_8080_8080_8080
}

/// Writes a Unicode scalar as UTF-8, and returns its length.
@inline(__always)
private func write(utf8 scalar: UInt32, at target: UnsafeMutableRawPointer) -> Int {
    func rest(_ shift: UInt32) -> UInt32 { 0x80 | scalar &>> shift & 0x3F }
    let (bytes, count): (UInt32, Int) =
        switch scalar {
        case 0..<0x80: (scalar, 1)
        case 0x80..<0x800: (0xC0 | scalar &>> 6 | rest(0) &<< 8, 2)
        case 0x800..<0x1_0000: (0xE0 | scalar &>> 12 | rest(6) &<< 8 | rest(0) &<< 16, 3)
        default: (0xF0 | scalar &>> 18 | rest(12) &<< 8 | rest(6) &<< 16 | rest(0) &<< 24, 4)
        }
    unsafe target.storeBytes(of: bytes.littleEndian, as: UInt32.self)
    return count
}
