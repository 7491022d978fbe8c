// The tokens of a JSON text, and the error for an invalid one with its position (RFC 8259).

/// A syntax error in a JSON text.
public struct JSONSyntaxError: Error, Equatable, Sendable {
    /// The offset in the scanned bytes at which the problem begins.
    public let offset: Int
    public let problem: JSONProblem

    @inlinable public init(at offset: Int, _ problem: JSONProblem) {
        self.offset = offset
        self.problem = problem
    }
}

/// The kind of a syntax error in a JSON text.
public enum JSONProblem: UInt8, Equatable, Sendable {
    case unexpectedEnd, expectedValue, expectedName, expectedColon
    case expectedCommaOrBracket, expectedCommaOrBrace, trailingBytes
    case badNumber, badLiteral, badEscape, badUTF8, loneSurrogate, controlCharacter, tooDeep
    case stringTooLong

    /// A sentence for people.
    public var message: StaticString {
        switch self {
        case .unexpectedEnd: "unexpected end of input"
        case .expectedValue: "a value was expected"
        case .expectedName: "a name in double quotes was expected"
        case .expectedColon: "a colon was expected"
        case .expectedCommaOrBracket: "a comma or a closing bracket was expected"
        case .expectedCommaOrBrace: "a comma or a closing brace was expected"
        case .trailingBytes: "unexpected data after the value"
        case .badNumber: "a digit was expected"
        case .badLiteral: "true, false or null was expected"
        case .badEscape: "invalid escape sequence"
        case .badUTF8: "these bytes are not UTF-8"
        case .loneSurrogate: "a surrogate pair is incomplete"
        case .controlCharacter: "a control character must be escaped"
        case .tooDeep: "the nesting is too deep"
        case .stringTooLong: "the string exceeds the length limit"
        }
    }
}

/// A string in the scanned bytes, without its quotes.
public struct JSONString: Equatable, Sendable {
    /// The range of the escaped text in the scanned bytes.
    public let range: Range<Int>
    /// Whether the text contains escapes, and so differs from the string's value.
    public let isEscaped: Bool

    @inlinable init(range: Range<Int>, isEscaped: Bool) {
        self.range = range
        self.isEscaped = isEscaped
    }

    /// The empty string, in any bytes.
    @inlinable public static var empty: JSONString { JSONString(range: 0..<0, isEscaped: false) }

    /// The string whose opening quote is at `offset`, if it has only ASCII characters and no escape.
    @inlinable @inline(__always)
    public init?(plainAt offset: Int, in bytes: Span<UInt8>) {
        guard matches("\"", in: bytes, at: offset) else { return nil }
        let end = plainEnd(bytes, from: offset &+ 1)
        guard matches("\"", in: bytes, at: end) else { return nil }
        self.init(range: offset &+ 1..<end, isEscaped: false)
    }

    /// The first `count` bytes of the escaped text. The last character may be incomplete.
    public func prefix(_ count: Int) -> JSONString {
        JSONString(range: range.prefix(count), isEscaped: isEscaped)
    }
}

/// A token of a JSON text. Ranges refer to the scanned bytes.
public enum JSONToken: Equatable, Sendable {
    case objectStart, objectEnd, arrayStart, arrayEnd
    /// The name of an object's member. The scanner has already read the colon.
    case name(JSONString)
    case string(JSONString)
    case number(Range<Int>)
    case boolean(Bool)
    case null
    /// The end of the text. Only whitespace followed the value.
    case end
}

/// A position in a UTF-8 text. Lines and columns count from 1, and a column is a character.
public struct TextPosition: Sendable {
    public let line: Int
    public let column: Int

    public init(of offset: Int, in text: [UInt8]) {
        let before = text.prefix(offset)
        let start = before.lastIndex(of: 0x0A).map { $0 + 1 } ?? 0
        line = before.count { $0 == 0x0A } + 1
        // Bytes from 0x80 to 0xBF continue a character.
        column = before[start...].count { $0 & 0xC0 != 0x80 } + 1
    }
}
