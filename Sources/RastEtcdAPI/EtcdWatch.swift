// One watch of etcd's API: its request, and its events as messages.
internal import RastAPI
internal import RastAccess
internal import RastKeyValue

/// One message in the body of a request for watches.
public enum EtcdWatchCommand: Sendable {
    case create(EtcdWatch)
    case cancel(id: Int64)
    case progress

    var permission: Permission? { if case .create(let watch) = self { watch.permission } else { nil } }
}

public struct EtcdWatch: Sendable {
    /// In a request, 0 lets the stream choose.
    var id: Int64 = 0
    var keys = WatchedKeys.key([])
    /// 0 for the next change.
    var start: Int64 = 0
    var omitsPuts = false
    var omitsDeletes = false
    var hasPrevious = false
    var wantsProgress = false
    var mayFragment = false
    /// The client has all events through this revision.
    var cursor = Revision.empty

    /// The maximum bytes of keys and values in a fragment, unless it has one event.
    private static let fragmentBytesMax = 2 << 20

    var permission: Permission { .range(keys.range, .read) }

    /// Reads whole revisions from the history, until `effort` is spent. Returns the events of each.
    mutating func nextEvents(in store: Store, effort: inout Int) -> [[Event]] {
        var revisions: [[Event]] = []
        store.history.forEach(after: .end(of: cursor)) { event in
            if event.revision > cursor, effort <= 0 { return false }
            cursor = event.revision
            effort -= 1
            guard keys.contains(event.record), event.kind == .put ? !omitsPuts : !omitsDeletes else {
                return true
            }
            if revisions.last?.last?.revision != event.revision { revisions.append([]) }
            revisions[revisions.count - 1].append(event)
            effort -= 32 + bytes(of: event) / 4
            return true
        }
        return revisions
    }

    private func bytes(of event: Event) -> Int {
        event.record.byteCount + (hasPrevious ? event.previous?.byteCount ?? 0 : 0)
    }

    /// The events of one revision, as one message or as its fragments.
    func messages(_ events: [Event], _ header: EtcdResponses) -> [EtcdMessage] {
        var messages: [EtcdMessage] = []
        var rest = events[...]
        while !rest.isEmpty {
            var size = 0
            let fitting = rest.prefix { event in
                size += bytes(of: event)
                return !mayFragment || size <= Self.fragmentBytesMax
            }
            let part = rest.prefix(max(1, fitting.count))
            rest.removeFirst(part.count)
            messages.append(
                header.streamed(bytes: part.reduce(0) { $0 + 128 + bytes(of: $1) }) { [rest] in
                    $0.field("watch_id", signed: id)
                    $0.field("fragment", !rest.isEmpty)
                    $0.longArray("events") { append(Array(part), to: &$0) }
                })
        }
        return messages
    }

    private func append(_ events: [Event], to text: inout PartedText) {
        let shared = events.reduce(0) { $0 + $1.record.storedBytes + ($1.previous?.storedBytes ?? 0) }
        text.append(events, sharedBytes: shared) { event, bytes in
            EtcdWriter.appendElement(to: &bytes) { $0.object(nil) { write(event, to: &$0) } }
        }
    }

    private func write(_ event: Event, to writer: inout EtcdWriter) {
        if event.kind == .put {
            writer.field("kv", event.record)
        } else {
            writer.field("type", text: "DELETE")
            writer.object("kv") { pair in
                event.record.withKey { pair.field("key", $0) }
                pair.field("mod_revision", event.revision.rawValue)
            }
        }
        if hasPrevious, let previous = event.previous { writer.field("prev_kv", previous) }
    }
}

extension EtcdReader {
    /// Nil for a message without a request.
    mutating func watch(_ body: Span<UInt8>) throws(EtcdError) -> EtcdWatchCommand? {
        var command: EtcdWatchCommand?
        try message(body) { reader throws(EtcdError) in
            if reader.isField("create_request", "createRequest", in: body) {
                command = .create(try reader.newWatch(body))
            } else if reader.isField("cancel_request", "cancelRequest", in: body) {
                command = .cancel(id: try reader.integer("watch_id", or: "watchId", body))
            } else if reader.isField("progress_request", "progressRequest", in: body) {
                try reader.message(body) { _ in false }
                command = .progress
            } else {
                return false
            }
            return true
        }
        return command
    }

    private mutating func newWatch(_ body: Span<UInt8>) throws(EtcdError) -> EtcdWatch {
        var watch = EtcdWatch()
        var keys = EtcdKeys()
        try message(body) { reader throws(EtcdError) in
            if reader.isField("start_revision", "startRevision", in: body) {
                watch.start = try reader.integer(body)
            } else if reader.isField("watch_id", "watchId", in: body) {
                watch.id = try reader.integer(body)
            } else if reader.isField("prev_kv", "prevKv", in: body) {
                watch.hasPrevious = try reader.boolean()
            } else if reader.isField("progress_notify", "progressNotify", in: body) {
                watch.wantsProgress = try reader.boolean()
            } else if reader.isField("fragment", in: body) {
                watch.mayFragment = try reader.boolean()
            } else if reader.isField("filters", in: body) {
                try reader.elements(body) { reader throws(EtcdError) in
                    let isPut = try reader.choice([("NOPUT", true), ("NODELETE", false)], body)
                    if isPut { watch.omitsPuts = true } else { watch.omitsDeletes = true }
                }
            } else {
                return try keys.read(&reader, body)
            }
            return true
        }
        // The smallest key stands in for a missing one.
        if keys.key.isEmpty { keys.key = [0] }
        let isPrefix = keys.range == KeyRange(prefix: keys.key)
        watch.keys = keys.end.isEmpty ? .key(keys.key) : isPrefix ? .prefix(keys.key) : .range(keys.range)
        return watch
    }
}
