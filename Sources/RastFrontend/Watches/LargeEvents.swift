// Large events: another thread encodes them once, and all watchers send the same bytes (http-api.md §3).
internal import RastAPI
internal import RastHTTP
internal import RastJSON
internal import RastKeyValue

/// An event with a large value in one format, as a complete chunk of a stream.
final class LargeEvent {
    /// Identifies it at the thread that encodes it.
    let number: UInt64
    let id: EventID
    /// Whether its encoding has a remaining TTL.
    fileprivate let hasTTL: Bool
    /// Its part of the feeds' limit. Several common events fit into a feed, but only one of the largest.
    let feedBytes: Int
    /// Whether it is the last event of its revision in the stream.
    let isLast: Bool
    let form: WatchFormat
    fileprivate let encodedAt: ClusterTime
    /// Nil while it is encoded.
    fileprivate(set) var chunk: [UInt8]?
    /// The memory that it takes. Until it is encoded, an estimate.
    fileprivate var bytes: Int
    /// The feeds that continue once it is encoded.
    var feeds: [WatchFeed] = []
    /// The watchers behind the live ones that get it once it is encoded, each with its position before it.
    var watchers: [(watcher: Watcher, cursor: EventID)] = []
    /// When it was last needed.
    fileprivate var neededAt: UInt64

    /// Events with smaller values are encoded by the loop.
    static let valueBytesMin = 64 << 10

    fileprivate init(
        _ event: Event, isLast: Bool, _ form: WatchFormat, bytes: Int, number: UInt64, at now: UInt64,
        _ time: ClusterTime
    ) {
        id = event.id
        hasTTL = event.record.expiry.end != nil
        feedBytes = max(32 << 10, event.record.valueCount / 64)
        self.isLast = isLast
        self.form = form
        self.bytes = bytes
        self.number = number
        encodedAt = time
        neededAt = now
    }

    /// The position after it.
    var cursor: EventID { isLast ? .end(of: id.revision) : id }
}

extension Event {
    func isLarge(in form: WatchFormat) -> Bool {
        record.valueCount + (form.hasPrevious ? previous?.valueCount ?? 0 : 0) >= LargeEvent.valueBytesMin
    }

    /// The most bytes that it takes in a stream.
    func encodedBytesMax(in form: WatchFormat) -> Int {
        record.encodedBytesMax + (form.hasPrevious ? previous?.encodedBytesMax ?? 0 : 0)
    }
}

extension Record {
    /// A control character takes six bytes, so a value may grow as much.
    fileprivate var encodedBytesMax: Int {
        let value = withValue { jsonStringCount($0) ?? ($0.count + 2) / 3 * 4 }
        return value + 6 * (keyCount + contentTypeCount) + 1_024
    }
}

/// The large events that watchers are sending, or may need soon.
struct LargeEvents {
    private var events: [LargeEvent] = []
    private var last: UInt64 = 0
    /// Events that the thread does not have yet. Only it keeps their records, which may leave the history.
    private var unencoded: [(number: UInt64, source: SingleChunk)] = []
    /// The memory of all events. Each counts once, however many connections send it.
    private(set) var bytes = 0

    /// Watchers that catch up need the same event within this time. (In nanoseconds.)
    private static let keptTime: UInt64 = 200_000_000

    /// The event in this format. If it is new, ``takeUnencoded()`` returns it next.
    mutating func event(
        _ event: Event, isLast: Bool, _ form: WatchFormat, bytesMax: Int? = nil, at now: UInt64,
        _ time: ClusterTime
    ) -> LargeEvent {
        if let known = known(event, isLast: isLast, form, at: now, time) { return known }
        last += 1
        let bytesMax = bytesMax ?? event.encodedBytesMax(in: form)
        let large = LargeEvent(event, isLast: isLast, form, bytes: bytesMax, number: last, at: now, time)
        events.append(large)
        bytes += large.bytes
        let source = SingleChunk {
            var (text, chunk) = ([UInt8](), [UInt8]())
            text.reserveCapacity(bytesMax)
            form.append(event, isLast: isLast, now: time, to: &text)
            chunk.reserveCapacity(text.count + 24)
            MessageWriter.appendChunk(text.span, to: &chunk)
            return chunk
        }
        unencoded.append((last, source))
        return large
    }

    /// The event in this format, if it was needed before.
    func known(
        _ event: Event, isLast: Bool, _ form: WatchFormat, at now: UInt64, _ time: ClusterTime
    ) -> LargeEvent? {
        // The remaining TTL in an older encoding would be wrong.
        let oldest = time.milliseconds - min(time.milliseconds, 1_000)
        for large in events.reversed()
        where large.id == event.id && large.isLast == isLast && large.form == form
            && (!large.hasTTL || large.encodedAt.milliseconds >= oldest)
        {
            large.neededAt = now
            return large
        }
        return nil
    }

    /// The events that are to be encoded now.
    mutating func takeUnencoded() -> [(number: UInt64, source: SingleChunk)] {
        exchange(&unencoded, with: [])
    }

    /// Takes the bytes of an event. Returns it, with everything that waits for it.
    mutating func receive(_ chunk: [UInt8], of number: UInt64, at now: UInt64) -> LargeEvent? {
        guard let large = events.first(where: { $0.number == number }) else { return nil }
        large.chunk = chunk
        large.neededAt = now
        bytes += chunk.count - large.bytes
        large.bytes = chunk.count
        return large
    }

    /// Releases encoded events that no feed and no connection has any more.
    ///
    /// - Parameters:
    ///   - now: the time.
    ///   - isMemoryShort: whether to release those, too, that further watchers may need soon.
    mutating func releaseUnused(at now: UInt64, isMemoryShort: Bool) {
        var index = 0
        while index < events.count {
            if events[index].chunk != nil,
                isMemoryShort || events[index].neededAt + Self.keptTime <= now,
                isKnownUniquelyReferenced(&events[index])
            {
                bytes -= events[index].bytes
                events.remove(at: index)
            } else {
                index += 1
            }
        }
    }
}
