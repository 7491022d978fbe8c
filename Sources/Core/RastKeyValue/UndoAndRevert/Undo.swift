// The command that takes back single revisions, and its replies (rule 40).
internal import RastJSON

/// A request to take back the changes of some revisions, and no others.
public struct Undo: Sendable {
    /// In ascending order, each once.
    public let revisions: [Revision]
    /// The keys that its sender may change; nil for all.
    let allowed: KeyCoverage?

    public static let revisionsMax = 1_000

    /// The response reveals whether values were equal, so the token must be able to read the keys too.
    public init(_ revisions: [Revision], by token: AccessToken? = nil) {
        let keys = token.map { $0.writable.intersection($0.readable) }
        self.init(revisions, allowed: keys?.contains(KeyRange.all) == true ? nil : keys)
    }

    fileprivate init(_ revisions: [Revision], allowed: KeyCoverage?) {
        (self.revisions, self.allowed) = (Set(revisions).sorted(), allowed)
    }
}

/// When a revision was written, and by which token.
public struct ChangeStamp: Equatable, Sendable {
    public let revision: Revision
    /// Since 1970; 0 if it is not known.
    public let seconds: UInt64
    /// The name of the token; empty without one.
    public let writer: [UInt8]
}

extension ChangeStamp {
    init(_ moment: WriteMoment, _ writers: WriterNames) {
        self.init(
            revision: moment.revision, seconds: UInt64(moment.stamp.seconds),
            writer: writers.name(of: moment.stamp) ?? [])
    }
}

/// Why an undo changes nothing.
public enum UndoRefusal: Error, Equatable, Sendable {
    public struct LaterWrite: Equatable, Sendable {
        public let key: [UInt8]
        /// The last one of the key that the undo does not name.
        public let origin: ChangeStamp
    }

    case futureRevision
    case forbidden
    /// `count` keys have changed since. The list has the first ones.
    case changed([LaterWrite], count: Int)
    /// Not all keys of this revision are known, or not their values before it.
    case unknown(Revision)
    /// Neither a key nor a version has this revision.
    case notFound(Revision)
    /// The revision precedes the start of the versions, or an import.
    case beforeVersions(Revision)
    /// Before format 10, the revision lies beyond the events, and the store has too many keys to search them.
    case tooManyScans(Revision)
    case tooManyKeys
}

extension Command {
    /// Appends a command: `{"at":123456,"undo":{"revisions":[7,9],"within":[{"start":…}]}}`.
    public static func append(
        _ undo: Undo, idempotencyKey: IdempotencyKey? = nil, at: ClusterTime, to out: inout [UInt8]
    ) {
        append(at: at, idempotencyKey, to: &out)
        out.append(literal: ",\"undo\":{\"revisions\":[")
        out.append(separated: undo.revisions) { $1.append(decimal: $0.rawValue) }
        if let allowed = undo.allowed {
            out.append(literal: "],\"within\":[")
            out.append(separated: allowed.ranges) { range, out in
                out.append(literal: "{")
                append(range, to: &out)
                out.append(literal: "}")
            }
        }
        out.append(literal: "]}}")
    }
}

extension CommandReader {
    mutating func readUndo(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Undo {
        try expectObject(bytes)
        guard try nextName(bytes)?.equals("revisions", in: bytes) == true, try next(bytes) == .arrayStart
        else { throw MalformedCommand() }
        var revisions: [Revision] = []
        while case let token = try next(bytes), token != .arrayEnd {
            guard case .number(let digits) = token, let number = unsignedInteger(digits, in: bytes),
                number > 0, revisions.count < Undo.revisionsMax
            else { throw MalformedCommand() }
            revisions.append(Revision(number))
        }
        guard let name = try nextName(bytes) else { return Undo(revisions, allowed: nil) }
        guard name.equals("within", in: bytes), try next(bytes) == .arrayStart else {
            throw MalformedCommand()
        }
        var ranges: [KeyRange] = []
        while try nextElement(bytes) { ranges.append(try readRangeMembers(bytes)) }
        guard try nextName(bytes) == nil else { throw MalformedCommand() }
        return Undo(revisions, allowed: KeyCoverage(ranges))
    }

    /// Reads the rest of a stored reply: `[revision,seconds,writer]` for each undone change.
    mutating func readOrigins(_ bytes: Span<UInt8>) throws(MalformedCommand) -> [ChangeStamp] {
        var origins: [ChangeStamp] = []
        while case let token = try next(bytes), token != .arrayEnd {
            guard token == .arrayStart else { throw MalformedCommand() }
            origins.append(
                ChangeStamp(
                    revision: Revision(try number(bytes)), seconds: try number(bytes), writer: try blob(bytes)
                ))
            guard try next(bytes) == .arrayEnd else { throw MalformedCommand() }
        }
        return origins
    }
}
