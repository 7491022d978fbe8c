// Header fields: the known names, their values, and the parser of a field line (RFC 9112 §5).

/// The header fields that this server reads.
public enum Field: UInt8, Sendable, CaseIterable {
    case host, accept, expect, origin, ifMatch, connection, contentType, authorization, contentRange
    case ifNoneMatch, lastEventID, contentLength, idempotencyKey, contentEncoding, transferEncoding, location

    /// Whether several lines of it form one list (RFC 9110 §5.3). Other fields must not be repeated.
    @inlinable var isList: Bool {
        switch self {
        case .accept, .expect, .ifMatch, .ifNoneMatch, .connection, .contentEncoding: true
        case .host, .origin, .contentType, .authorization, .contentRange, .lastEventID, .contentLength,
            .idempotencyKey, .transferEncoding, .location:
            false
        }
    }

    /// The field of this name, if it is known.
    @inlinable @inline(__always)
    static func named(_ name: Span<UInt8>) -> Field? {
        switch name.count {
        case 4: name.equalsIgnoringCase("host") ? .host : nil
        case 6 where name.equalsIgnoringCase("accept"): .accept
        case 6 where name.equalsIgnoringCase("expect"): .expect
        case 6 where name.equalsIgnoringCase("origin"): .origin
        case 8 where name.equalsIgnoringCase("if-match"): .ifMatch
        case 8 where name.equalsIgnoringCase("location"): .location
        case 10 where name.equalsIgnoringCase("connection"): .connection
        case 12 where name.equalsIgnoringCase("content-type"): .contentType
        case 13 where name.equalsIgnoringCase("authorization"): .authorization
        case 13 where name.equalsIgnoringCase("if-none-match"): .ifNoneMatch
        case 13 where name.equalsIgnoringCase("content-range"): .contentRange
        case 13 where name.equalsIgnoringCase("last-event-id"): .lastEventID
        case 14 where name.equalsIgnoringCase("content-length"): .contentLength
        case 15 where name.equalsIgnoringCase("idempotency-key"): .idempotencyKey
        case 16 where name.equalsIgnoringCase("content-encoding"): .contentEncoding
        case 17 where name.equalsIgnoringCase("transfer-encoding"): .transferEncoding
        default: nil
        }
    }

    /// Whether proxies add a field of this name to the requests that they relay.
    @inlinable @inline(__always)
    static func isAddedByProxies(_ name: Span<UInt8>) -> Bool {
        switch name.count {
        case 3: name.equalsIgnoringCase("via")
        case 9: name.equalsIgnoringCase("forwarded") || name.equalsIgnoringCase("x-real-ip")
        default: name.begins(with: "x-forwarded-", ignoringCase: true)
        }
    }
}

/// The positions of the values of known fields.
public struct Fields: Sendable {
    /// The value of each field's first line, if bit n of `present` is set.
    @usableFromInline var values = InlineArray<16, PackedRange>(repeating: .none)
    /// Bit n: the field n is present.
    @usableFromInline var present: UInt16 = 0
    /// Bit n: the field n has several lines.
    @usableFromInline var repeated: UInt16 = 0
    /// The number of field lines.
    @usableFromInline var count: UInt16 = 0
    @usableFromInline var hasProxyField = false
    /// The start of the first field line.
    @usableFromInline var start = 0

    @inlinable init() {}

    /// The value of the field's first line, without whitespace around it, or nil.
    @inlinable @inline(__always)
    public subscript(field: Field) -> Range<Int>? {
        guard present &>> UInt16(field.rawValue) & 1 == 1 else { return nil }
        return values[Int(field.rawValue)].range
    }

    /// Whether the field has several lines.
    @inlinable public func isRepeated(_ field: Field) -> Bool { repeated &>> UInt16(field.rawValue) & 1 == 1 }

    /// The value of the first line of this field after `offset`, or nil. To iterate over all lines of a
    /// field, begin with `fields[field]`. This scans the head again, so it is only for repeated fields.
    public func next(_ field: Field, after offset: Int, in bytes: Span<UInt8>) -> Range<Int>? {
        var lines = LineScanner()
        lines.start = start
        lines.scanned = start
        while let line = try? lines.next(in: bytes), !line.isEmpty {
            guard line.lowerBound > offset, let parsed = try? FieldLine(line, in: bytes) else { continue }
            if parsed.field == field { return parsed.value }
        }
        return nil
    }

    /// Parses the line, and stores its value if the name is known.
    @inlinable
    mutating func add(_ line: Range<Int>, in bytes: Span<UInt8>) throws(MessageError) {
        let parsed = try FieldLine(line, in: bytes)
        count &+= 1
        guard let field = parsed.field else {
            if Field.isAddedByProxies(bytes.extracting(parsed.name)) { hasProxyField = true }
            return
        }
        let bit: UInt16 = 1 &<< UInt16(field.rawValue)
        if present & bit == 0 {
            present |= bit
            values[Int(field.rawValue)] = PackedRange(parsed.value)
        } else {
            guard field.isList else { throw MessageError(field.repetitionFlaw, at: line.lowerBound) }
            repeated |= bit
        }
    }
}

extension Field {
    /// The error if the field is repeated.
    @usableFromInline var repetitionFlaw: Flaw {
        switch self {
        case .host: .secondHost
        case .contentLength: .secondLength
        case .transferEncoding: .badTransferEncoding
        default: .repeatedField
        }
    }
}

/// A range in a head, in eight bytes.
@usableFromInline
struct PackedRange: Sendable {
    @usableFromInline let start: UInt32
    @usableFromInline let end: UInt32

    /// No range. Optional ranges never begin at 0.
    @usableFromInline static var none: PackedRange { PackedRange(start: 0, end: 0) }

    @inlinable init(start: UInt32, end: UInt32) {
        self.start = start
        self.end = end
    }

    /// Heads are much shorter than 2^32 bytes.
    @inlinable init(_ range: Range<Int>) {
        self.init(
            start: UInt32(truncatingIfNeeded: range.lowerBound),
            end: UInt32(truncatingIfNeeded: range.upperBound))
    }

    @inlinable var range: Range<Int> { unsafe Range(uncheckedBounds: (Int(start), Int(end))) }
    @inlinable var optionalRange: Range<Int>? { start == 0 ? nil : range }
}

/// A field line: name, colon, value (RFC 9112 §5).
@usableFromInline
struct FieldLine {
    @usableFromInline let name: Range<Int>
    /// The field, if its name is known.
    @usableFromInline let field: Field?
    /// Without whitespace around it.
    @usableFromInline let value: Range<Int>

    @inlinable @inline(__always)
    init(_ line: Range<Int>, in bytes: Span<UInt8>) throws(MessageError) {
        let colon = colonOffset(line, in: bytes)
        let name = line.lowerBound..<colon
        self.name = name
        field = Field.named(bytes.extracting(name))
        if field == nil {
            // Known names are tokens. Other names must be checked.
            var offset = line.lowerBound
            while offset < colon, isTokenCharacter(bytes[offset]) { offset &+= 1 }
            guard offset == colon, colon < line.upperBound, !name.isEmpty else {
                throw FieldLine.error(line, at: offset, in: bytes)
            }
        } else {
            guard colon < line.upperBound else { throw MessageError(.missingColon, at: line.lowerBound) }
        }
        value = trimmed(colon &+ 1..<line.upperBound, in: bytes)
    }

    /// The reason why a line is malformed. Its name ends at `offset`.
    @usableFromInline
    static func error(_ line: Range<Int>, at offset: Int, in bytes: Span<UInt8>) -> MessageError {
        guard offset < line.upperBound else { return MessageError(.missingColon, at: line.lowerBound) }
        let byte = bytes[offset]
        let isSpace = byte == 0x20 || byte == 0x09
        if isSpace {
            return MessageError(offset == line.lowerBound ? .foldedLine : .spaceBeforeColon, at: offset)
        }
        return MessageError(.badFieldName, at: offset)
    }
}

extension Fields {
    /// A copy of the value of a rare field. The name must be lowercase.
    public func value(named name: StaticString, in bytes: Span<UInt8>) -> [UInt8]? {
        guard let range = next(named: name, after: 0, in: bytes) else { return nil }
        var value: [UInt8] = []
        for offset in range { value.append(bytes[offset]) }
        return value
    }

    /// The value of the first line after `offset` that has this field name, or nil. The name must be
    /// lowercase. This scans the head again, so it is only for fields that are rarely needed.
    public func next(named name: StaticString, after offset: Int, in bytes: Span<UInt8>) -> Range<Int>? {
        var lines = LineScanner()
        lines.start = start
        lines.scanned = start
        while let line = try? lines.next(in: bytes), !line.isEmpty {
            guard line.lowerBound > offset else { continue }
            let colon = colonOffset(line, in: bytes)
            guard colon < line.upperBound, matches(name, line.lowerBound..<colon, in: bytes) else { continue }
            return trimmed(colon + 1..<line.upperBound, in: bytes)
        }
        return nil
    }

    /// The value of a field in a request that cannot be parsed, or has not arrived completely.
    ///
    /// - Parameters:
    ///   - field: the field.
    ///   - bytes: the bytes that have arrived, from the request line on.
    /// - Returns: the value in the first line of this field; nil if there is none before the error.
    public static func value(of field: Field, inIncomplete bytes: Span<UInt8>) -> Range<Int>? {
        // (The request line is no field line, so it is skipped.)
        Fields().next(field, after: -1, in: bytes)
    }
}

/// The first member of a comma-separated list, without whitespace around it.
public func firstMember(of list: Range<Int>, in bytes: Span<UInt8>) -> Range<Int> {
    trimmed(list.lowerBound..<memberEnd(list, in: bytes), in: bytes)
}

/// Whether a comma-separated list has this member, ignoring the case of ASCII letters. `name` must be
/// lowercase.
public func hasMember(_ name: StaticString, _ list: Range<Int>, in bytes: Span<UInt8>) -> Bool {
    var start = list.lowerBound
    while start < list.upperBound {
        let end = memberEnd(start..<list.upperBound, in: bytes)
        if matches(name, trimmed(start..<end, in: bytes), in: bytes) { return true }
        start = end + 1
    }
    return false
}
