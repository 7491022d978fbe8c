// The reply to a revert or an undo, and its stored form (rule 40).
internal import RastJSON

/// The result of a revert.
public struct RevertReply: Equatable, Sendable {
    /// The store's revision after it.
    public var revision: Revision
    public var restoredCount = 0
    public var deletedCount = 0
    /// The changed keys that were left alone, because they are or were locks, or had a TTL or a lease.
    public var skippedCount = 0
    /// The first ones of them.
    public var skippedKeys: [[UInt8]] = []
    /// The first revisions that an undo has taken back.
    public var undone: [ChangeStamp] = []

    static let keyBytesMax = 8 << 10
    static let undoneMax = 10
}

extension RevertReply {
    func append(to out: inout [UInt8]) {
        out += "{\"reverted\":[\(revision),\(restoredCount),\(deletedCount),\(skippedCount),[".utf8
        out.append(separated: skippedKeys) { Command.append(bytes: $0, to: &$1) }
        out.append(literal: "]")
        for origin in undone {
            out += ",[\(origin.revision),\(origin.seconds),".utf8
            Command.append(bytes: origin.writer, to: &out)
            out.append(literal: "]")
        }
        out.append(literal: "]}")
    }
}

extension CommandReader {
    /// Reads a stored reply: `[revision,restored,deleted,skipped,[keys]]`. An undo has further elements.
    mutating func readRevertReply(_ bytes: Span<UInt8>) throws(MalformedCommand) -> RevertReply {
        guard try next(bytes) == .arrayStart else { throw MalformedCommand() }
        return RevertReply(
            revision: Revision(try number(bytes)), restoredCount: Int(try number(bytes)),
            deletedCount: Int(try number(bytes)), skippedCount: Int(try number(bytes)),
            skippedKeys: try readPrefixes(bytes), undone: try readOrigins(bytes))
    }
}
