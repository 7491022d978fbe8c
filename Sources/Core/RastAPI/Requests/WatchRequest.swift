// Parses the parameters of watches, and of reads that wait for a change (http-api.md §2, §3).
internal import RastHTTP
internal import RastJSON
public import RastKeyValue

/// The format of a stream of events.
public enum WatchFormat: Int, CaseIterable, Sendable {
    /// Server-sent events.
    case events
    /// One JSON object per line.
    case lines
    /// The same, with the record that each event replaces or removes.
    case eventsWithPrevious, linesWithPrevious

    public var hasPrevious: Bool { self == .eventsWithPrevious || self == .linesWithPrevious }
    var isEventStream: Bool { self == .events || self == .eventsWithPrevious }
}

/// A request for a watch.
///
/// A class, so that other requests stay small. It is immutable.
public final class WatchRequest: Sendable {
    public let keys: WatchedKeys
    /// Where the events begin.
    public let start: WatchStart
    public let form: WatchFormat
    /// The client's interval for `progress` events, which then prove that the node is current.
    public let progressMilliseconds: UInt64?

    fileprivate static let progressMillisecondsRange: ClosedRange<UInt64> = 1_000...15_000

    init(_ keys: WatchedKeys, _ start: WatchStart, form: WatchFormat, progressMilliseconds: UInt64?) {
        self.keys = keys
        self.start = start
        self.form = form
        self.progressMilliseconds = progressMilliseconds
    }
}

/// Where the events of a watch begin.
public enum WatchStart: Sendable, Equatable {
    /// With the next change.
    case now
    /// With the current keys, and then the next change (`initial`).
    case currentKeys
    /// After this event (`since`). It may be a future one.
    case after(EventID)
    /// After this event, which the client has received (`Last-Event-ID`).
    case resume(after: EventID)
}

/// A read that is answered only when its key, or a key of its list, has changed (`wait`, `after`).
///
/// A class, for the same reason.
public final class WaitRequest: Sendable {
    public let milliseconds: UInt64
    /// A key must have changed after this revision of the store; nil means the current one.
    public let after: Revision?

    init(milliseconds: UInt64, after: Revision?) {
        self.milliseconds = milliseconds
        self.after = after
    }

    /// 10 minutes.
    static let millisecondsMax: UInt64 = 600_000
}

extension EventID {
    /// Parses an id as streams have it. `11` is the position after all events of that revision, and `11.0` is
    /// the position after its first one.
    public init?(text: Span<UInt8>) {
        var point = 0
        while point < text.count, text[point] != UInt8(ascii: ".") { point += 1 }
        guard let revision = unsignedInteger(0..<point, in: text) else { return nil }
        if point == text.count {
            // There are no events before the first revision.
            self = .end(of: max(Revision(revision), .empty))
            return
        }
        guard let index = unsignedInteger(point + 1..<text.count, in: text), index < UInt64(UInt32.max)
        else { return nil }
        self.init(Revision(revision), index: UInt32(index))
    }

    /// Appends the id as streams have it.
    func append(to out: inout [UInt8]) {
        out.append(decimal: revision.rawValue)
        if isEnd { return }
        out.append(UInt8(ascii: "."))
        out.append(decimal: UInt64(index))
    }
}

extension Request {
    /// Reads the parameters and the format of a watch.
    mutating func readWatch(_ head: borrowing RequestHead, in bytes: Span<UInt8>) throws(Refusal) {
        var parameters = ListParameters()
        _ = try readQuery(head, in: bytes, list: &parameters)
        guard !(parameters.hasPrefix && parameters.watchedKey != nil) else {
            throw Refusal.badRequest("Specify key or prefix, not both.")
        }
        guard !parameters.isInitial || parameters.since == nil else {
            throw Refusal.badRequest("Specify initial or since, not both.")
        }
        var start = parameters.isInitial ? WatchStart.currentKeys : .now
        if let since = parameters.since { start = .after(since) }
        // While a watch sends the current keys, their id is 0. Then they are sent again.
        if let field = head[.lastEventID], !field.isEmpty,
            !parameters.isInitial || !bytes.extracting(field).equals("0")
        {
            guard let id = EventID(text: bytes.extracting(field)) else {
                throw Refusal.badRequest("Last-Event-ID must be an event id, such as 11 or 11.0.")
            }
            start = .resume(after: id)
        }
        let accept = Accept(head)
        let isLines =
            accept.quality(of: "application/x-ndjson", in: bytes)
            > accept.quality(of: "text/event-stream", in: bytes)
        let keys = parameters.watchedKey.map { WatchedKeys.key($0) } ?? .prefix(parameters.prefix)
        var form: WatchFormat = isLines ? .lines : .events
        if parameters.hasPrevious { form = isLines ? .linesWithPrevious : .eventsWithPrevious }
        let progress = try Self.progressMilliseconds(head, in: bytes)
        details = .watch(WatchRequest(keys, start, form: form, progressMilliseconds: progress))
    }

    /// It is a header because a node rejects unknown parameters, and a client may reach an older release.
    private static func progressMilliseconds(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>
    ) throws(Refusal) -> UInt64? {
        guard let field = head.fields.next(named: "rast-progress", after: 0, in: bytes) else { return nil }
        guard let time = milliseconds(bytes.extracting(field)),
            WatchRequest.progressMillisecondsRange.contains(time)
        else { throw Refusal.badRequest("Rast-Progress must be a duration from 1s to 15s, such as 2s.") }
        return time
    }
}
