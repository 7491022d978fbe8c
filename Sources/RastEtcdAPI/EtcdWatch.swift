// One watch of etcd's API: its request, and its events as messages.
internal import RastAPI
internal import RastAccess
internal import RastKeyValue

/// One message in the body of a request for watches.
public enum EtcdWatchCommand: Sendable {
    case create(EtcdWatch)
    case cancel(id: Int64)
    case progress

    /// Whether its response depends on the latest writes and compactions.
    public var needsCurrentStore: Bool { if case .cancel = self { false } else { true } }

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
    /// The store's revision when it was created.
    var createdAt = Revision.empty
    /// An event without its previous record ends it. Before format 3, no event has one.
    var needsPrevious = false
    /// Its next event has lost the previous record that it wants.
    var lacksPrevious = false

    /// The maximum bytes of keys and values in a fragment, unless it has one event.
    private static let fragmentBytesMax = 2 << 20

    var permission: Permission { .range(keys.range, .read) }

    var memoryBytes: Int {
        switch keys {
        case .key(let key), .prefix(let key): 256 + key.count
        case .range(let range): 256 + range.start.count + (range.end?.count ?? 0)
        }
    }

    /// Reads whole revisions from the history, until `effort` is spent. Returns the events of each.
    mutating func nextEvents(in store: Store, effort: inout Int) -> [[Event]] {
        var revisions: [[Event]] = []
        store.history.forEach(after: .end(of: cursor)) { event in
            if event.revision > cursor, effort <= 0 { return false }
            let complete = Revision(event.revision.rawValue - 1)
            cursor = event.revision
            effort -= 1
            guard keys.contains(event.record), event.kind == .put ? !omitsPuts : !omitsDeletes else {
                return true
            }
            let isFirst = revisions.last?.last?.revision != event.revision
            if needsPrevious, event.previous == nil, event.kind != .put || event.record.version > 1 {
                if !isFirst { revisions.removeLast() }
                (cursor, lacksPrevious) = (complete, true)
                return false
            }
            if isFirst { revisions.append([]) }
            revisions[revisions.count - 1].append(event)
            effort -= 32 + bytes(of: event) / 4
            return true
        }
        return revisions
    }

    /// Joins the revisions before its creation, as etcd does.
    func joiningPast(_ revisions: [[Event]]) -> [[Event]] {
        let past = revisions.prefix { $0[0].revision <= createdAt }
        return past.count < 2 ? revisions : [Array(past.joined())] + revisions[past.count...]
    }

    private func bytes(of event: Event) -> Int {
        event.record.byteCount + (hasPrevious ? event.previous?.byteCount ?? 0 : 0)
    }

    /// Events as one message or as its fragments.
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
                    $0.field(2, "watch_id", signed: id)
                    $0.field(7, "fragment", !rest.isEmpty)
                    let shared = part.reduce(0) {
                        $0 + $1.record.storedBytes + ($1.previous?.storedBytes ?? 0)
                    }
                    $0.longArray("events", Array(part), sharedBytes: shared) { list, event in
                        list.object(11, nil) { write(event, to: &$0) }
                    }
                })
        }
        return messages
    }

    private func write(_ event: Event, to writer: inout EtcdWriter) {
        if event.kind == .put {
            writer.field(2, "kv", event.record)
        } else {
            writer.field(1, "type", choice: ("DELETE", 1))
            writer.object(2, "kv") { pair in
                event.record.withKey { pair.field(1, "key", $0) }
                pair.field(3, "mod_revision", event.revision.rawValue)
            }
        }
        if hasPrevious, let previous = event.previous { writer.field(3, "prev_kv", previous) }
    }
}

extension EtcdReader {
    /// Nil for a message without a request.
    mutating func watch(_ body: Span<UInt8>) throws(EtcdError) -> EtcdWatchCommand? {
        var command: EtcdWatchCommand?
        try message(body) { reader throws(EtcdError) in
            if reader.isField(1, "create_request", "createRequest", in: body) {
                command = .create(try reader.newWatch(body))
            } else if reader.isField(2, "cancel_request", "cancelRequest", in: body) {
                command = .cancel(id: try reader.integer(1, "watch_id", or: "watchId", body))
            } else if reader.isField(3, "progress_request", "progressRequest", in: body) {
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
            if reader.isField(3, "start_revision", "startRevision", in: body) {
                watch.start = try reader.integer(body)
            } else if reader.isField(7, "watch_id", "watchId", in: body) {
                watch.id = try reader.integer(body)
            } else if reader.isField(6, "prev_kv", "prevKv", in: body) {
                watch.hasPrevious = try reader.boolean()
            } else if reader.isField(4, "progress_notify", "progressNotify", in: body) {
                watch.wantsProgress = try reader.boolean()
            } else if reader.isField(8, "fragment", in: body) {
                watch.mayFragment = try reader.boolean()
            } else if reader.isField(5, "filters", in: body) {
                var omitted: [Event.Kind] = []
                try reader.elements(&omitted, mayBePacked: true, body) { reader throws(EtcdError) in
                    try reader.choice([("NOPUT", .put), ("NODELETE", .delete)], body)
                }
                if omitted.contains(.put) { watch.omitsPuts = true }
                if omitted.contains(.delete) { watch.omitsDeletes = true }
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
