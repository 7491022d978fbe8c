// A streaming JSON scanner: reads tokens in place, without a tree and without allocation (RFC 8259).

/// Reads one JSON value, token by token, from any offset in a buffer.
///
/// The scanner stores its position and the nesting. Callers pass the same bytes to each call. It accepts
/// exactly RFC 8259 in UTF-8, without a byte order mark and without unpaired surrogates, and limits the
/// nesting. Do not use a scanner after it has thrown.
public struct JSONScanner: Sendable {
    /// The grammar's next element.
    @usableFromInline enum Expectation: UInt8, Sendable {
        case value, firstElement, firstName, separator
    }

    /// The offset after the last token.
    @inlinable public var position: Int { cursor }
    @usableFromInline var cursor: Int
    @usableFromInline var expectation = Expectation.value
    /// The number of open objects and arrays, at most 64.
    @usableFromInline var depth = 0
    @usableFromInline let depthMax: Int
    /// One bit for each open object (1) or array (0), the innermost in the lowest bit.
    @usableFromInline var nesting: UInt64 = 0
    /// The maximum length of an unescaped string. The scanner checks only strings with escapes or non-ASCII
    /// characters, because plain ASCII takes a fraction of the time.
    public var stringBytesMax = Int.max

    /// Creates a scanner for the value that begins at `offset`. It throws if more than `depthMax` objects and
    /// arrays (at most 64) are open.
    @inlinable public init(at offset: Int = 0, depthMax: Int = 64) {
        cursor = offset
        self.depthMax = min(depthMax, 64)
    }

    /// Reads the next token.
    ///
    /// After the value, every call returns `.end`. To read one of several values, as in NDJSON, stop at the
    /// value's last token: ``position`` is then the end of the value.
    @inlinable
    public mutating func next(in bytes: Span<UInt8>) throws(JSONSyntaxError) -> JSONToken {
        var byte = try skipWhitespace(in: bytes)
        switch expectation {
        case .value:
            return try value(byte, in: bytes)
        case .firstElement:
            return byte == UInt8(ascii: "]") ? close(.arrayEnd) : try value(byte, in: bytes)
        case .firstName:
            return byte == UInt8(ascii: "}") ? close(.objectEnd) : try name(byte, in: bytes)
        case .separator:
            guard depth > 0 else {
                guard cursor >= bytes.count else { throw JSONSyntaxError(at: cursor, .trailingBytes) }
                return .end
            }
            let isObject = nesting & 1 == 1
            if byte == UInt8(ascii: ",") {
                cursor &+= 1
                byte = try skipWhitespace(in: bytes)
                return isObject ? try name(byte, in: bytes) : try value(byte, in: bytes)
            }
            if isObject {
                guard byte == UInt8(ascii: "}") else {
                    throw JSONSyntaxError(at: cursor, .expectedCommaOrBrace)
                }
                return close(.objectEnd)
            }
            guard byte == UInt8(ascii: "]") else {
                throw JSONSyntaxError(at: cursor, .expectedCommaOrBracket)
            }
            return close(.arrayEnd)
        }
    }

    /// Skips the next value. If the next element is a member of an object, skips its name and value.
    @inlinable
    public mutating func skipValue(in bytes: Span<UInt8>) throws(JSONSyntaxError) {
        let outside = depth
        repeat {
            let token = try next(in: bytes)
            if case .name = token { _ = try next(in: bytes) }
            if depth < outside || token == .end { throw JSONSyntaxError(at: cursor, .expectedValue) }
        } while depth > outside
    }

    /// Whether one more object or array may be opened.
    @inlinable public var mayNest: Bool { depth < depthMax }

    /// Continues after a member of the open object, which the caller has read and validated itself.
    @inlinable
    public mutating func endMember(at offset: Int) {
        cursor = offset
        expectation = .separator
    }

    /// Moves to the next byte that is not whitespace, and returns it. Returns 0 at the end of the text, and
    /// throws if the value is incomplete there.
    @inlinable @inline(__always)
    mutating func skipWhitespace(in bytes: Span<UInt8>) throws(JSONSyntaxError) -> UInt8 {
        while cursor < bytes.count {
            let byte = bytes[cursor]
            guard byte <= 0x20, byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 else {
                return byte
            }
            cursor &+= 1
            // Skip indentation eight spaces at a time.
            while cursor &+ 8 <= bytes.count, word(bytes, at: cursor) == 0x2020_2020_2020_2020 {
                cursor &+= 8
            }
        }
        if depth == 0, expectation == .separator { return 0 }
        throw JSONSyntaxError(at: bytes.count, .unexpectedEnd)
    }

    @inlinable @inline(__always)
    mutating func open(_ token: JSONToken, object: Bool) throws(JSONSyntaxError) -> JSONToken {
        guard depth < depthMax else { throw JSONSyntaxError(at: cursor, .tooDeep) }
        cursor &+= 1
        depth &+= 1
        nesting = nesting &<< 1 | (object ? 1 : 0)
        expectation = object ? .firstName : .firstElement
        return token
    }

    @inlinable @inline(__always)
    mutating func close(_ token: JSONToken) -> JSONToken {
        cursor &+= 1
        depth &-= 1
        nesting &>>= 1
        expectation = .separator
        return token
    }

    @inlinable
    mutating func value(_ byte: UInt8, in bytes: Span<UInt8>) throws(JSONSyntaxError) -> JSONToken {
        switch byte {
        case UInt8(ascii: "\""):
            let text = try string(in: bytes)
            expectation = .separator
            return .string(text)
        case UInt8(ascii: "{"): return try open(.objectStart, object: true)
        case UInt8(ascii: "["): return try open(.arrayStart, object: false)
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
            let range = try number(in: bytes)
            expectation = .separator
            return .number(range)
        case UInt8(ascii: "t"): return try literal("true", .boolean(true), in: bytes)
        case UInt8(ascii: "f"): return try literal("false", .boolean(false), in: bytes)
        case UInt8(ascii: "n"): return try literal("null", .null, in: bytes)
        default: throw JSONSyntaxError(at: cursor, .expectedValue)
        }
    }

    @inlinable
    mutating func name(_ byte: UInt8, in bytes: Span<UInt8>) throws(JSONSyntaxError) -> JSONToken {
        guard byte == UInt8(ascii: "\"") else { throw JSONSyntaxError(at: cursor, .expectedName) }
        let text = try string(in: bytes)
        expectation = .value
        guard try skipWhitespace(in: bytes) == UInt8(ascii: ":") else {
            throw JSONSyntaxError(at: cursor, .expectedColon)
        }
        cursor &+= 1
        return .name(text)
    }

    @inlinable
    mutating func literal(
        _ word: StaticString, _ token: JSONToken, in bytes: Span<UInt8>
    ) throws(JSONSyntaxError) -> JSONToken {
        let length = word.utf8CodeUnitCount
        for index in 0..<length {
            guard cursor &+ index < bytes.count else {
                throw JSONSyntaxError(at: bytes.count, .unexpectedEnd)
            }
            guard unsafe bytes[cursor &+ index] == word.utf8Start[index] else {
                throw JSONSyntaxError(at: cursor, .badLiteral)
            }
        }
        cursor &+= length
        expectation = .separator
        return token
    }
}
