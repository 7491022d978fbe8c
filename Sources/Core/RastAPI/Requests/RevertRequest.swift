// Parses the body of POST /revert, and points in the past (http-api.md §2).
internal import RastJSON
public import RastKeyValue

/// A request to make keys what they were.
public struct RevertRequest: Sendable {
    public let keys: WatchedKeys
    public let range: KeyRange
    public let point: PastPoint
    public let isDryRun: Bool
    /// The dry run plans the revert that would undo a deletion of the keys. ``point`` is then unused.
    public let isAfterDelete: Bool

    /// Reads `{"prefix":"app/","to":41}`.
    ///
    /// - Throws: an error that says what is wrong, and where.
    public init(reading body: Span<UInt8>) throws(Refusal) {
        var reader = TransactionReader(valueBytesMax: 0)
        var seen = TransactionReader.SeenNames()
        var (key, prefix, point): ([UInt8]?, [UInt8]?, PastPoint?)
        var (isDryRun, isForAll, isAfterDelete, isPartial) = (false, false, false, false)
        try reader.begin(body)
        try reader.expectObject(body, "{\"prefix\":\"app/\",\"to\":41}")
        while let name = try reader.nextName(
            body, of: ["key", "prefix", "to", "dryRun", "afterDelete", "partial", "all"], &seen)
        {
            switch name {
            case 0: key = try reader.key(body)
            case 1: prefix = try reader.blob(body)
            case 2: point = try reader.pastPoint(body)
            case 3: isDryRun = try reader.boolean(body)
            case 4: isAfterDelete = try reader.boolean(body)
            case 5: isPartial = try reader.boolean(body)
            default: isForAll = try reader.boolean(body)
            }
        }
        // The scanner throws if anything follows the object.
        _ = try reader.next(body)
        guard !isAfterDelete || isDryRun && point == nil else {
            throw reader.bad("afterDelete requires dryRun, and cannot be combined with to")
        }
        guard let point = isAfterDelete ? .revision(.empty) : point else { throw reader.bad("to is missing") }
        guard key == nil || prefix == nil else { throw reader.bad("specify key or prefix, not both") }
        // A script's unset variable must not revert everything.
        guard key != nil || prefix?.isEmpty == false || isForAll else {
            throw .badRequest("Specify the key or prefix to revert, or \"all\":true for all keys.")
        }
        if !isPartial { try Refusal.requireSeparator(endingPrefix: prefix ?? [], or: #""partial":true"#) }
        keys = key.map(WatchedKeys.key) ?? .prefix(prefix ?? [])
        range = key.map { KeyRange(key: $0) } ?? KeyRange(prefix: prefix ?? [])
        (self.point, self.isDryRun, self.isAfterDelete) = (point, isDryRun, isAfterDelete)
    }
}

extension PastPoint {
    static let forms = "a revision from 1, or a time such as 2027-01-04T09:30:00Z"

    /// Reads a revision, or a time of RFC 3339. A query turns the `+` of its offset into a space.
    init?(_ text: [UInt8]) {
        let string = String(decoding: text, as: UTF8.self).replacing(" ", with: "+")
        if let revision = Revision(tag: text.span) {
            self = .revision(revision)
        } else if let time = Timestamp(string) {
            self = .time(milliseconds: time.seconds * 1_000 + (Timestamp.millisecond(in: string) ?? 999))
        } else {
            return nil
        }
    }
}

extension TransactionReader {
    fileprivate mutating func pastPoint(_ body: Span<UInt8>) throws(Refusal) -> PastPoint {
        let token = try next(body)
        if case .string(let text) = token, let point = PastPoint(text.unescaped(in: body)) { return point }
        if case .number(let digits) = token, let number = integer(digits, in: body), number > 0 {
            return .revision(Revision(number))
        }
        throw bad("\(PastPoint.forms) was expected")
    }
}
