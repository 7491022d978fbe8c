// Finds the command within the wrappers of a log entry.
internal import RastJSON

/// An object around a command, which is its member `do`. Each wrapper is optional, and they have a fixed
/// order:
///
/// ```json
/// {"origin":[2,5,17],"do":{"epoch":1800000000000,"keep":1024,"do":{"by":"16 hex","do":{"at":123456,…}}}}
/// ```
enum CommandWrapper {
    /// See ``WriteOrigin``, ``LeaderClock`` and ``Author``.
    case origin, clock, author

    /// Whether the bytes begin with this wrapper.
    @inline(__always)
    func begins(_ bytes: Span<UInt8>) -> Bool {
        switch self {
        case .origin: matches("{\"origin\":", in: bytes, at: 0)
        case .clock: matches("{\"epoch\":", in: bytes, at: 0)
        case .author: matches("{\"by\":", in: bytes, at: 0)
        }
    }
}

extension CommandReader {
    /// Calls `body` with the command within an entry's wrappers. A malformed wrapper stays.
    fileprivate static func withCommand<R>(ofEntry entry: Span<UInt8>, _ body: (Span<UInt8>) -> R) -> R {
        var command = entry.extracting(WriteOrigin.read(entry)?.command ?? entry.indices)
        if CommandWrapper.clock.begins(command), let (_, inner) = try? LeaderClock.read(command) {
            command = command.extracting(inner)
        }
        if CommandWrapper.author.begins(command), let (_, _, inner) = try? readAuthor(command) {
            command = command.extracting(inner)
        }
        return body(command)
    }

    /// The operation of an entry; nil if it is malformed.
    static func operation(ofEntry entry: Span<UInt8>) -> ParsedOperation? {
        withCommand(ofEntry: entry) { (try? read($0))?.operation }
    }
}

extension Command {
    /// The cluster time of an entry; zero if it has none. It decodes nothing after that first member.
    public static func stamp(of entry: Span<UInt8>) -> ClusterTime {
        CommandReader.withCommand(ofEntry: entry) { command in
            var offset = 0
            guard CommandReader.skip("{\"at\":", command, &offset),
                let number = CommandReader.number(command, &offset), number <= Revision.largest.rawValue
            else { return .zero }
            return ClusterTime(milliseconds: number)
        }
    }

    /// Whether an entry is a client's purge. A leader that drops versions for disk space names a revision
    /// instead of the largest one.
    public static func isPurge(_ entry: Span<UInt8>) -> Bool {
        guard endsWithLargestRevision(entry),
            case .forget(_, let point) = CommandReader.operation(ofEntry: entry)
        else { return false }
        return point == .revision(.largest)
    }

    /// Whether an entry compacts the watch history.
    public static func isCompaction(_ entry: Span<UInt8>) -> Bool {
        if case .compact = CommandReader.operation(ofEntry: entry) { true } else { false }
    }

    /// A start tests each entry of the log for a purge. This spares it from decoding the others twice.
    private static func endsWithLargestRevision(_ entry: Span<UInt8>) -> Bool {
        var end = entry.count
        while end > 0, entry[end &- 1] == UInt8(ascii: "}") { end &-= 1 }
        return end >= 16 && equals(entry.extracting(end - 16..<end), "9007199254740991")
    }
}
