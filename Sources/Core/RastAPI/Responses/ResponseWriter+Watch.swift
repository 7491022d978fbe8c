// Writes watches: events as a stream in two formats, or an error if they are trimmed (http-api.md §3).
public import RastHTTP
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    static let eventStream: StaticString = """
        Cache-Control: no-store\r\nContent-Type: text/event-stream; charset=utf-8\r\n\
        Vary: Accept\r\nX-Accel-Buffering: no\r\n
        """
    private static let eventLines: StaticString = """
        Cache-Control: no-store\r\nContent-Type: application/x-ndjson; charset=utf-8\r\n\
        Vary: Accept\r\nX-Accel-Buffering: no\r\n
        """

    /// `200` and the head of a watch. Events follow in chunks, without an end.
    @discardableResult
    public func appendWatchHead(_ form: WatchFormat, storeRevision: Revision, to out: inout [UInt8]) -> Int {
        let status = beginStream(200, form.isEventStream ? Self.eventStream : Self.eventLines, to: &out)
        field("Rast-Revision: ", storeRevision.rawValue, to: &out)
        endStreamHead(to: &out)
        return status
    }

    /// `410`: the requested events are no longer in the history. `oldest` is the smallest `since` that is
    /// possible.
    @discardableResult
    public func appendCompacted(oldest: Revision, storeRevision: Revision, to out: inout [UInt8]) -> Int {
        let detail =
            "Events up to revision \(oldest) were compacted: list the keys, and watch from the "
            + "list's revision."
        return append(
            Refusal(410, .compacted, detail), oldest: oldest, storeRevision: storeRevision, to: &out)
    }

    /// `410`: the client has received an event after the last revision of this cluster. `oldest` is the
    /// smallest `since` that is possible.
    @discardableResult
    public func appendUnknownEvent(
        _ id: EventID, oldest: Revision, storeRevision: Revision, to out: inout [UInt8]
    ) -> Int {
        var event: [UInt8] = []
        id.append(to: &event)
        let detail = """
            Event \(String(decoding: event, as: UTF8.self)) is after revision \(storeRevision), the last of \
            this cluster: Last-Event-ID comes from another cluster, or from before a restore. List the keys, \
            and watch from the list's revision.
            """
        return append(
            Refusal(410, .compacted, detail), oldest: oldest, storeRevision: storeRevision, to: &out)
    }

    func append(_ refusal: Refusal, oldest: Revision, storeRevision: Revision, to out: inout [UInt8]) -> Int {
        appendProblem(refusal, storeRevision: storeRevision, to: &out) { $0.field("oldest", oldest.rawValue) }
    }
}

extension WatchFormat {
    /// Appends an event.
    ///
    /// - Parameters:
    ///   - event: the event.
    ///   - isLast: whether it is the last event of its revision in this stream. Its id is then the revision
    ///     alone.
    ///   - now: the cluster time, to calculate the remaining TTL.
    ///   - writers: the store's names of tokens, for the event's author.
    ///   - out: receives the event.
    public func append(
        _ event: Event, isLast: Bool, now: ClusterTime, writers: WriterNames, to out: inout [UInt8]
    ) {
        let kind: StaticString =
            switch event.kind {
            case .put: "put"
            case .delete: "delete"
            case .expire: "expire"
            }
        let id = isLast ? .end(of: event.revision) : event.id
        let start = out.count
        defer { out.escapeLineSeparators(from: start) }
        append(
            kind, id, event.revision, event.record, hasValue: event.kind == .put, now: now, to: &out)
        out.append(writerOf: event.record.stamp, writers)
        if hasPrevious, let previous = event.previous {
            out.append(literal: ",\"previous\":")
            out.append(record: previous, now: now)
        }
        end(to: &out)
    }

    /// Appends a current key as the put that wrote it.
    ///
    /// Its id is 0. A client that continues after it has not received all current keys, and gets them again.
    public func append(current record: Record, now: ClusterTime, writers: WriterNames, to out: inout [UInt8])
    {
        let start = out.count
        defer { out.escapeLineSeparators(from: start) }
        append("put", .end(of: Revision(0)), record.revision, record, hasValue: true, now: now, to: &out)
        out.append(writerOf: record.stamp, writers)
        end(to: &out)
    }

    private func append(
        _ kind: StaticString, _ id: EventID, _ revision: Revision, _ record: Record, hasValue: Bool,
        now: ClusterTime, to out: inout [UInt8]
    ) {
        begin(kind, id, hasID: true, to: &out)
        out.appendStart(of: kind, id, revision)
        out.append(literal: ",\"key\":")
        out.append(keyOf: record)
        if hasValue { out.append(restOf: record, now: now) }
    }

    /// Appends the time after which a client reconnects, where the format has it. An event must follow.
    public func appendRetry(to out: inout [UInt8]) {
        if isEventStream { out.append(literal: "retry: 1000\n") }
    }

    /// Appends a `progress` event: the client has received everything up to `id`.
    ///
    /// The first one, with `isOpening`, also tells the client how long to wait before it reconnects.
    /// `milliseconds` confirms the interval that the client has asked for.
    public func appendProgress(
        _ id: EventID, isOpening: Bool, every milliseconds: UInt64? = nil, to out: inout [UInt8]
    ) {
        if isOpening { appendRetry(to: &out) }
        begin("progress", id, hasID: true, to: &out)
        out.appendStart(of: "progress", id, id.completeRevision)
        if let milliseconds { out.append(",\"intervalMs\":", milliseconds) }
        end(to: &out)
    }

    /// Appends a `lagging` event: the client was too slow, and missed the events after `id`. It keeps its
    /// last id.
    public func appendLagging(_ id: EventID, oldest: Revision, to out: inout [UInt8]) {
        begin("lagging", id, hasID: false, to: &out)
        out.appendStart(of: "lagging", id, id.completeRevision)
        out.append(",\"oldest\":", oldest.rawValue)
        end(to: &out)
    }

    private func begin(_ kind: StaticString, _ id: EventID, hasID: Bool, to out: inout [UInt8]) {
        guard isEventStream else { return }
        if hasID {
            out.append(literal: "id: ")
            id.append(to: &out)
            out.append(UInt8(ascii: "\n"))
        }
        out.append(literal: "event: ")
        out.append(literal: kind)
        out.append(literal: "\ndata: ")
    }

    private func end(to out: inout [UInt8]) {
        out.append(literal: isEventStream ? "}\n\n" : "}\n")
    }
}

extension [UInt8] {
    /// `{"event":"put","id":"11","revision":11`
    fileprivate mutating func appendStart(of kind: StaticString, _ id: EventID, _ revision: Revision) {
        append(literal: "{\"event\":\"")
        append(literal: kind)
        append(literal: "\",\"id\":\"")
        id.append(to: &self)
        append("\",\"revision\":", revision.rawValue)
    }

    /// Appends the members of `format=json`, except key and revision.
    fileprivate mutating func append(restOf record: Record, now: ClusterTime) {
        append(valueOf: record)
        append(contentTypeOf: record)
        append(",\"createdRevision\":", record.createdRevision.rawValue)
        append(",\"version\":", record.version)
        append(holdOf: record, now: now)
    }
}

extension ResponseOptions {
    /// Whether a request for a watch comes from an `EventSource`, or from another client that names
    /// `text/event-stream` and prefers it.
    ///
    /// Other clients get the same errors as for all requests: their `Accept` is absent, or `*/*`.
    public static func isEventSource(_ head: borrowing RequestHead, in bytes: Span<UInt8>) -> Bool {
        guard bytes.extracting(head.path).equals("/watch") else { return false }
        let accept = Accept(head)
        return accept.names("text/event-stream", in: bytes)
            && accept.quality(of: "text/event-stream", in: bytes)
                >= accept.quality(of: "application/x-ndjson", in: bytes)
    }
}

extension Refusal {
    /// Whether the same request may succeed a little later, at this node or at another one.
    var isTemporary: Bool { status == 429 || status == 503 || status == 504 }
}

extension ResponseWriter {
    /// `200` with a complete stream that has no event: it sets the time after which the client reconnects,
    /// and has the reason in a comment. An error status would end an EventSource for good
    /// (WHATWG HTML §9.2.3).
    func appendRetry(after refusal: Refusal, to out: inout [UInt8]) -> Int {
        let milliseconds = 1_000 * max(refusal.retryAfterSeconds ?? 1, 1)
        var body = Array("retry: \(milliseconds)\n: \(refusal.status) \(refusal.code.rawValue): ".utf8)
        // A line's end in the text would end the comment, too.
        body += refusal.detail.utf8.map { $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 }
        return append(200, Self.eventStream, body + "\n\n".utf8, to: &out)
    }
}

/// The current keys of a watch as events, and the position among them.
public struct CurrentKeys: Sendable {
    private var range: KeyRange
    /// Whether all keys were appended.
    public private(set) var isOver = false

    public init(_ keys: WatchedKeys) { range = keys.range }

    /// Appends events until `out` has about `bytesMax` bytes, and at least one if a key is left.
    public mutating func append(
        _ form: WatchFormat, from store: borrowing Store, now: ClusterTime, writers: WriterNames,
        bytesMax: Int, to out: inout [UInt8]
    ) {
        var last: Record?
        var isStopped = false
        store.forEach(in: range) { record in
            isStopped = last != nil && out.count >= bytesMax
            if isStopped { return false }
            form.append(current: record, now: now, writers: writers, to: &out)
            last = record
            return true
        }
        isOver = !isStopped
        if let last { range = range.after(last.key) }
    }
}
