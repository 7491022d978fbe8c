// Finds rare header fields, which are not stored when a head is parsed, and members of their lists.

extension Fields {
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
