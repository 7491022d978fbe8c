// Events on their way to subscribers: how an API wants them encoded and grouped, and their shared bytes.
internal import RastKeyValue

/// An API's spelling of an event.
protocol EventCoding: Sendable {
    /// Codings with the same number write the same bytes.
    var number: Int { get }
    var hasPrevious: Bool { get }
    /// `isLast`: no further event of its revision, or of its message, follows.
    func append(_ event: Event, isLast: Bool, now: ClusterTime, writers: WriterNames, to out: inout [UInt8])
    func encodedBytesMax(of event: Event) -> Int
}

/// The events that a subscriber gets at a time.
enum EventGrouping: Equatable {
    /// Any number of them.
    case any
    case single
    /// All events of a revision. Small revisions may be joined, and one of more than `fragmentBytes` is
    /// split.
    case revisions(areJoined: Bool, fragmentBytes: Int)
}

/// The memory of the events that wait for the subscribers of one frontend.
final class EventMemory {
    /// Of all ``MatchedEvent``s. Each counts once, however many subscribers wait for it.
    fileprivate var eventBytes = 0
    /// The sum of ``Subscription/copiedBytes``.
    var copiedBytes = 0
    /// The sum of ``RetainedEvents/bytes``. It is no part of ``bytes``, and has its own limit.
    var retainedBytes = 0
    /// This frontend's part of ``MemoryBudget/backlogBytesMax``.
    var shareBytes = Int.max

    /// A backlog of this many events is no larger than its subscription, so it may always be copied.
    private static let smallCopyEventsMax = 16

    var bytes: Int { eventBytes + copiedBytes }

    /// Whether a subscriber may have its own array for its backlog and `count` further events.
    func mayCopy(_ count: Int, for subscription: Subscription) -> Bool {
        let total = subscription.backlog.count + count
        let growth = Subscription.copiedBytes(ofEvents: total) - subscription.copiedBytes
        return total <= Self.smallCopyEventsMax || copiedBytes + growth <= shareBytes
    }
}

/// An event that has subscribers. It is encoded once for each coding, when the first of them needs that.
final class MatchedEvent {
    let event: Event
    /// Reading it from the event would copy that.
    let id: EventID
    /// Its size before it is encoded. The history may have dropped its records.
    let recordBytes: Int
    let waitingBytes: Int
    private var encodings: [(key: Int, bytes: [UInt8])] = []
    private let memory: EventMemory
    private var encodedBytes = 0

    /// The two arrays of an encoding, without its bytes.
    private static let encodingOverheadBytes = 96

    init(_ event: Event, countedIn memory: EventMemory) {
        (self.event, id, self.memory) = (event, event.id, memory)
        (recordBytes, waitingBytes) = (event.limitedBytes(withPrevious: true), event.waitingBytes)
        memory.eventBytes += recordBytes
    }

    deinit { memory.eventBytes -= recordBytes + encodedBytes }

    func encoded(in coding: any EventCoding, isLast: Bool, now: ClusterTime, writers: WriterNames) -> [UInt8]
    {
        let key = 2 * coding.number + (isLast ? 1 : 0)
        for encoding in encodings where encoding.key == key { return encoding.bytes }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(event.limitedBytes(withPrevious: coding.hasPrevious))
        coding.append(event, isLast: isLast, now: now, writers: writers, to: &bytes)
        encodings.append((key, bytes))
        encodedBytes += bytes.capacity + Self.encodingOverheadBytes
        memory.eventBytes += bytes.capacity + Self.encodingOverheadBytes
        return bytes
    }
}

/// The first events of a backlog, which are encoded together, and written to a call as one part of its
/// stream.
///
/// The API's ``EventGrouping`` decides how many events a portion has. An event of 64 KiB or more makes a
/// *large* portion, and so does a revision of that size that must stay together. Another thread encodes a
/// large portion, and all calls send the same bytes. The loop encodes a *small* one itself, and reuses it for
/// subscribers with the same backlog.
final class EventPortion {
    let events: ArraySlice<MatchedEvent>
    /// Whether the subscriber has no further event in the last one's revision.
    let endsRevision: Bool
    /// Whether the events are those of one message, and may have several revisions.
    let isMessage: Bool
    /// Another thread encodes them.
    let isLarge: Bool
    /// That of the last event.
    let revision: Revision
    /// The encoded events.
    var bytes: [UInt8] = []
    /// The owner of the bytes of a large portion.
    var large: LargePortion?

    init(_ events: ArraySlice<MatchedEvent>, endsRevision: Bool, isMessage: Bool, isLarge: Bool) {
        self.events = events
        self.endsRevision = endsRevision
        self.isMessage = isMessage
        self.isLarge = isLarge
        revision = events[events.endIndex - 1].event.revision
    }

    var last: Event { events[events.endIndex - 1].event }

    /// The value of `isLast` for the event at this index.
    func isLast(_ index: Int) -> Bool {
        if index == events.endIndex - 1 { return endsRevision || isMessage }
        return !isMessage && events[index].event.revision != events[index + 1].event.revision
    }

    func encoded(in coding: any EventCoding, now: ClusterTime, writers: WriterNames) -> [UInt8] {
        func part(_ index: Int) -> [UInt8] {
            events[index].encoded(in: coding, isLast: isLast(index), now: now, writers: writers)
        }
        if events.count == 1 { return part(events.startIndex) }
        // No spare capacity, because a send buffer counts only the bytes.
        let parts = events.indices.map(part)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(parts.reduce(0) { $0 + $1.count })
        for part in parts { bytes += part }
        return bytes
    }
}

/// Identifies a backlog and its form, as long as its events live. Of two backlogs of a topic with the same
/// ends, one is a part of the other.
struct BacklogKey: Equatable {
    private let topic, first, last: ObjectIdentifier
    private let indices: Range<Int>
    private let form: Int

    @inline(__always)
    init(_ backlog: borrowing ArraySlice<MatchedEvent>, of topic: Topic, form: Int) {
        self.topic = ObjectIdentifier(topic)
        first = ObjectIdentifier(backlog[backlog.startIndex])
        last = ObjectIdentifier(backlog[backlog.endIndex - 1])
        indices = backlog.startIndex..<backlog.endIndex
        self.form = form
    }
}

extension Event {
    /// Its size, as far as limits are concerned.
    func limitedBytes(withPrevious: Bool) -> Int {
        record.valueCount + record.keyCount + 128 + (withPrevious ? previous?.byteCount ?? 0 : 0)
    }

    /// The size that it counts as in the limits of topics and backlogs. An event of 64 KiB or more counts as
    /// 1/64 of its size, but at least 32 KiB, so that several large values fit within those limits.
    var waitingBytes: Int {
        let bytes = limitedBytes(withPrevious: false)
        return bytes < LargePortion.bytesMin ? bytes : max(LargePortion.bytesMin / 2, bytes / 64)
    }

    /// Whether it replaces or removes a record that the history no longer has.
    var lacksPrevious: Bool { previous == nil && (kind != .put || record.version > 1) }
}

extension EventID {
    /// The position before this event and after the previous one.
    var previous: EventID {
        index == 0
            ? .end(of: Revision(max(revision.rawValue, 1) - 1)) : EventID(revision, index: index - 1)
    }
}
