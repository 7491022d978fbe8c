// Parses the body of POST /undo/check (http-api.md §2).
internal import RastJSON
public import RastKeyValue

/// The keys that a client is about to overwrite or delete.
public struct UndoCheckRequest: Sendable {
    public private(set) var ranges: [KeyRange] = []
    /// The size of the new values that an undo in several steps replaces before its last step.
    public private(set) var undoBytes = 0

    /// Reads `{"keys":["a"],"ranges":[{"prefix":"app/"}]}`.
    ///
    /// - Throws: an error that says what is wrong, and where.
    public init(reading body: Span<UInt8>) throws(Refusal) {
        var reader = TransactionReader(valueBytesMax: 0)
        var seen = TransactionReader.SeenNames()
        try reader.begin(body)
        try reader.expectObject(body, #"{"keys":["a"],"ranges":[{"prefix":"app/"}]}"#)
        while let name = try reader.nextName(body, of: ["keys", "ranges", "undoBytes"], &seen) {
            if name == 2 {
                // The limit exceeds any budget, and prevents an overflow.
                undoBytes = Int(min(try reader.number(body), 1 << 60))
            } else {
                ranges += try name == 0 ? reader.keyRanges(body) : reader.ranges(body)
            }
        }
        // The scanner throws if anything follows the object.
        _ = try reader.next(body)
        guard seen.has(0) || seen.has(1) else { throw reader.bad("keys or ranges is missing") }
    }
}

extension TransactionReader {
    fileprivate mutating func keyRanges(_ body: Span<UInt8>) throws(Refusal) -> [KeyRange] {
        guard try next(body) == .arrayStart else { throw bad("an array of keys was expected") }
        var ranges: [KeyRange] = []
        while case let token = try next(body), token != .arrayEnd {
            ranges.append(KeyRange(key: try blob(from: token, body)))
        }
        return ranges
    }

    fileprivate mutating func ranges(_ body: Span<UInt8>) throws(Refusal) -> [KeyRange] {
        try elements(body, atMost: .max, "") { reader throws(Refusal) in
            var (range, seen) = (KeyRange.all, SeenNames())
            while let name = try reader.nextName(body, of: ["prefix", "start", "end"], &seen) {
                range = try reader.narrow(range, by: name, body)
            }
            return range
        }
    }
}
