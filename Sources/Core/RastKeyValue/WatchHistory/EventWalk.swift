// Reads the history for one watcher, a limited number of events at a time (http-api.md §3).

/// The keys that a watch covers.
public enum WatchedKeys: Hashable, Sendable {
    case key([UInt8])
    /// All keys with this prefix.
    case prefix([UInt8])
    case range(KeyRange)

    /// Whether the record's key is watched.
    public func contains(_ record: Record) -> Bool {
        switch self {
        case .key(let key):
            guard record.keyCount == key.count else { return false }
            return record.withKey { Self.begins($0, with: key.span) }
        case .prefix(let prefix):
            guard record.keyCount >= prefix.count else { return false }
            return record.withKey { Self.begins($0, with: prefix.span) }
        case .range(let range): return record.withKey { range.contains($0) }
        }
    }

    /// The same keys as a range.
    public var range: KeyRange {
        switch self {
        case .key(let key): KeyRange(start: key, end: key + [0])
        case .prefix(let prefix): KeyRange(prefix: prefix)
        case .range(let range): range
        }
    }

    private static func begins(_ key: Span<UInt8>, with prefix: Span<UInt8>) -> Bool {
        for index in prefix.indices where key[index] != prefix[index] { return false }
        return true
    }
}

/// Finds the events of one watcher, and remembers its position in the history.
public struct EventWalk: Sendable {
    private let keys: WatchedKeys
    private let end: Revision
    /// All events up to this position were delivered, or are of other keys.
    public private(set) var cursor: EventID
    /// The number of events examined.
    public private(set) var scans = 0
    /// Whether all events up to the end were examined.
    public private(set) var isOver = false

    /// - Parameters:
    ///   - keys: the watched keys.
    ///   - cursor: the starting position. The history must have all events after it.
    ///   - end: the last revision to examine.
    public init(_ keys: WatchedKeys, after cursor: EventID, through end: Revision) {
        self.keys = keys
        self.cursor = cursor
        self.end = end
    }

    /// Calls `body` with the watcher's events until it returns false.
    ///
    /// - Parameters:
    ///   - history: the store's history.
    ///   - scansMax: the maximum number of events to examine. After a match, the rest of its revision is
    ///     examined too.
    ///   - body: receives an event, and whether it is the watcher's last one in its revision.
    public mutating func forEach(
        in history: EventHistory, scansMax: Int, _ body: (Event, _ isLast: Bool) -> Bool
    ) {
        // Only the following events show whether a match is the last one in its revision.
        var pendingMatch: Event?
        var isStopped = false
        let limit = scans + scansMax
        history.forEach(after: cursor) { event in
            if event.revision > end { return false }
            if let match = pendingMatch, match.revision != event.revision {
                pendingMatch = nil
                isStopped = !deliver(match, isLast: true, body)
            }
            if pendingMatch == nil, scans >= limit { isStopped = true }
            if isStopped {
                // All earlier revisions were examined, and may be trimmed.
                if event.index == 0 { cursor = max(cursor, .end(of: event.id.completeRevision)) }
                return false
            }
            scans += 1
            guard keys.contains(event.record) else {
                if pendingMatch == nil { cursor = event.id }
                return true
            }
            if let match = pendingMatch {
                pendingMatch = nil
                isStopped = !deliver(match, isLast: false, body)
                if isStopped { return false }
            }
            pendingMatch = event
            return true
        }
        if isStopped { return }
        if let match = pendingMatch { _ = deliver(match, isLast: true, body) }
        isOver = true
        cursor = max(cursor, .end(of: end))
    }

    private mutating func deliver(
        _ event: Event, isLast: Bool, _ body: (Event, Bool) -> Bool
    ) -> Bool {
        cursor = isLast ? .end(of: event.revision) : event.id
        return body(event, isLast)
    }
}
