// Encodes and decodes the commands that name a range and a point in the past: revert and purge.
internal import RastJSON

extension Command {
    /// Appends `{"at":123456,"revert":{"range":{…},"to":7}}`. A time is `"milliseconds":N` instead of
    /// `to`.
    public static func appendRevert(
        _ range: KeyRange, to point: PastPoint, idempotencyKey: IdempotencyKey? = nil, at: ClusterTime,
        to out: inout [UInt8]
    ) {
        append(at: at, idempotencyKey, to: &out)
        append(",\"revert\":{\"range\":{", range, point, to: &out)
    }

    /// Appends `{"at":123456,"forget":{"range":{…},"to":7}}`.
    public static func appendForget(
        _ range: KeyRange, through revision: Revision = .largest, at: ClusterTime, to out: inout [UInt8]
    ) {
        append(at: at, to: &out)
        append(",\"forget\":{\"range\":{", range, .revision(revision), to: &out)
    }

    private static func append(
        _ opening: StaticString, _ range: KeyRange, _ point: PastPoint, to out: inout [UInt8]
    ) {
        out.append(literal: opening)
        append(range, to: &out)
        switch point {
        case .revision(let revision): out.append("},\"to\":", revision.rawValue)
        case .time(let milliseconds): out.append("},\"milliseconds\":", UInt64(milliseconds))
        }
        out.append(literal: "}}")
    }
}

extension CommandReader {
    mutating func readPastRange(_ bytes: Span<UInt8>) throws(MalformedCommand) -> (KeyRange, PastPoint) {
        try expectObject(bytes)
        guard try nextName(bytes)?.equals("range", in: bytes) == true else { throw MalformedCommand() }
        let range = try readRange(bytes)
        guard let name = try nextName(bytes), case let number = try number(bytes), try nextName(bytes) == nil
        else { throw MalformedCommand() }
        if name.equals("to", in: bytes) { return (range, .revision(Revision(number))) }
        if name.equals("time", in: bytes) { return (range, .time(seconds: Int(number))) }
        guard name.equals("milliseconds", in: bytes) else { throw MalformedCommand() }
        return (range, .time(milliseconds: Int(number)))
    }
}
