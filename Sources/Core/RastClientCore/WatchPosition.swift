// Where a watch resumes, and the lines of its stream, for the command and `RastClient` (http-api.md §3).

/// The place of a watch in the cluster's events.
///
/// A watch resumes with `Last-Event-ID` if it has an ``id``. Unlike `since`, that fails on a cluster that was
/// restored to an earlier revision. Otherwise it begins again at its ``start``.
package struct WatchPosition: Sendable {
    /// The event or revision to start after, as the user gave it. It may lie in the future.
    package let start: [UInt8]?
    /// The last event or progress notification; nil until the cluster is known to have reached the start.
    package private(set) var id: [UInt8]?

    package init(after start: [UInt8]?) { self.start = start }

    /// The revision of ``id``, as 11 for `11.0`.
    package var revision: UInt64? { id.flatMap(Self.revision) }

    /// Notes the revision of a node that has accepted the watch.
    package mutating func reach(_ revision: UInt64) {
        if id == nil, let wanted = start.flatMap(Self.revision), wanted <= revision { id = start }
    }

    /// Moves behind a complete event or progress notification.
    package mutating func advance(to next: [UInt8], isProgress: Bool) {
        // Current keys have the id 0. If their transfer is interrupted, it starts again.
        if next == [UInt8(ascii: "0")] { return }
        // A watch that waits for a future revision has no event to resume after.
        if isProgress, id == nil, let wanted = start.flatMap(Self.revision),
            Self.revision(next) ?? 0 <= wanted
        {
            return
        }
        id = next
    }

    private static func revision(_ id: [UInt8]) -> UInt64? {
        UInt64(String(decoding: id.prefix { $0 != UInt8(ascii: ".") }, as: UTF8.self))
    }
}

/// Splits the stream of one connection into lines. An incomplete last line is never an event.
///
/// Only the stream itself shows that it works, because a load balancer may send any other request to another
/// node. So a watch asks for frequent progress events, which a node sends only while it is current.
package struct WatchLines: Sendable {
    private var incomplete: [UInt8] = []
    private var hasFrequentProgress = false

    /// The header that asks for frequent progress events.
    package static let progressField: (name: StaticString, value: String) = ("Rast-Progress", "2s")

    /// After a longer silence, a watch resumes elsewhere. Unless a node has confirmed the interval, it may be
    /// sending the current keys, or send progress events only every 15 s.
    package var silentSecondsMax: UInt64 { hasFrequentProgress ? 4 : 20 }

    package init() {}

    package var incompleteCount: Int { incomplete.count }

    /// Returns the lines that these bytes complete, without their newlines.
    package mutating func append(_ bytes: ArraySlice<UInt8>) -> [[UInt8]] {
        var (lines, rest) = ([[UInt8]](), bytes)
        while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
            incomplete += rest[..<end]
            if !hasFrequentProgress, incomplete.starts(with: #"{"event":"progress""#.utf8) {
                hasFrequentProgress = JSONValue(incomplete)?["intervalMs"]?.number != nil
            }
            lines.append(exchange(&incomplete, with: []))
            rest = rest[(end + 1)...]
        }
        incomplete += rest
        return lines
    }
}
