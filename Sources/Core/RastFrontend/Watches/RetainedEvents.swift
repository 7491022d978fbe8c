// The events that slow subscribers of a topic still need, in case the history drops them (rule 24).
internal import DequeModule
internal import RastKeyValue

/// Keeps the events of a topic for subscribers that have fallen behind, but are still reading. ``WatchHub``
/// defines the terms.
///
/// The node can produce events faster than any client reads them, as when many leases expire together. Such
/// a burst would push its own first events out of the history. So a live subscriber that falls behind becomes
/// a *reader* of this list, to which the ``LiveFeed`` adds each further event of the topic. All subscribers
/// of the topic that want the same events share one list. It has no encoded events, and previous records only
/// if its readers want them.
///
/// The list is only a fallback for the history. So the hub can discard it at any moment, and its readers then
/// fail only if the history lacks their events too.
///
/// For example, 300,000 keys expire in 5 s, and the history holds 100,000 events. A client reads 20,000
/// events per second. The list grows to 200,000 events, or about 28 MB, and is empty again 10 s later.
final class RetainedEvents {
    /// The events that the readers want, and their form.
    struct Selection: Equatable {
        let omitsPuts: Bool
        let omitsDeletes: Bool
        let hasPrevious: Bool

        init(of delivery: EventDelivery) {
            omitsPuts = delivery.omitsPuts
            omitsDeletes = delivery.omitsDeletes
            hasPrevious = delivery.coding.hasPrevious
        }
    }

    /// A revision that readers get as a whole. It exists while it is in the backlog of one of them.
    final class SharedRevision {
        let events: ArraySlice<MatchedEvent>

        fileprivate init(_ events: ArraySlice<MatchedEvent>) { self.events = events }
    }

    private struct WeakRevision {
        weak var revision: SharedRevision?
    }

    let selection: Selection
    /// The cursor of each reader is at or after ``floor``.
    private(set) var readers: [Subscription] = []
    /// The list has all selected events after this position, through the revision that the feed has served.
    private var floor: EventID
    private var events: Deque<Event> = []
    /// The largest number of events that the storage of ``events`` has held.
    private var slotCount = 0
    private var sharedRevisions: [WeakRevision] = []
    private let memory: EventMemory
    /// Its part of ``EventMemory/retainedBytes``. Records count even if the history still has them.
    private(set) var bytes = 0 { didSet { memory.retainedBytes += bytes - oldValue } }

    /// A deque grows by half of its size.
    private static let slotBytes = MemoryLayout<Event>.stride * 3 / 2

    init(_ selection: Selection, after floor: EventID, countedIn memory: EventMemory) {
        self.selection = selection
        self.floor = floor
        self.memory = memory
    }

    // Readers ---------------------------------------------------------------------------------------------

    /// Adds a subscriber that was live until now, so its topic still has the events after its cursor.
    func add(_ reader: Subscription) {
        (reader.retained, reader.readerIndex) = (self, readers.count)
        readers.append(reader)
        guard reader.cursor < floor else { return }
        prepend(reader.topic.deferred, after: reader.cursor)
        prepend(reader.topic.events, after: reader.cursor)
        floor = reader.cursor
    }

    /// The events are released with the last reader.
    func remove(_ reader: Subscription) {
        reader.retained = nil
        let last = readers.removeLast()
        if last !== reader { (readers[reader.readerIndex], last.readerIndex) = (last, reader.readerIndex) }
        guard readers.isEmpty else { return }
        reader.topic.retained.removeAll { $0 === self }
        (events, slotCount, bytes) = ([], 0, 0)
    }

    /// Takes over the backlog of a reader that is about to drop it. Its cursor must have moved back already.
    func takeBacklog(of reader: Subscription) {
        guard reader.cursor < floor else { return }
        prepend(reader.backlog, after: reader.cursor)
        floor = reader.cursor
    }

    // Events ----------------------------------------------------------------------------------------------

    func append(_ event: Event) {
        guard event.id > floor, let kept = selected(event) else { return }
        events.append(kept)
        count(kept)
    }

    private func prepend(_ earlier: some BidirectionalCollection<MatchedEvent>, after cursor: EventID) {
        for matched in earlier.reversed() {
            guard matched.id > cursor else { return }
            guard matched.id <= floor, let kept = selected(matched.event) else { continue }
            events.prepend(kept)
            count(kept)
        }
    }

    private func selected(_ event: Event) -> Event? {
        if event.kind == .put ? selection.omitsPuts : selection.omitsDeletes { return nil }
        return selection.hasPrevious ? event : event.withoutPrevious
    }

    private func count(_ event: Event) {
        let newSlots = max(0, events.count - slotCount)
        slotCount += newSlots
        bytes += event.recordMemoryBytes + newSlots * Self.slotBytes
    }

    /// Releases the events that all readers have taken.
    func trim() {
        guard let oldest = readers.lazy.map(\.cursor).min(), oldest > floor else { return }
        floor = oldest
        while let event = events.first, event.id <= floor {
            events.removeFirst()
            bytes -= event.recordMemoryBytes
        }
        guard events.count < slotCount / 2 else { return }
        events = Deque(Array(events))
        bytes -= (exchange(&slotCount, with: events.count) - events.count) * Self.slotBytes
    }

    // Reading ---------------------------------------------------------------------------------------------

    /// Moves the next events into the empty backlog of a reader. The feed has served this revision.
    func fillBacklog(of reader: Subscription, served: Revision) {
        let start = firstIndex(after: reader.cursor)
        var (end, backlogBytes) = (start, 0)
        while end < events.count, backlogBytes < HistoryScan.backlogBytesMax {
            backlogBytes += events[end].waitingBytes
            end += 1
        }
        var isCut = end < events.count && events[end].revision == events[end - 1].revision
        if isCut, reader.delivery?.grouping != .any {
            // A message has whole revisions. A large one begins a backlog, so that readers can share it.
            isCut = false
            let id = events[end].id
            end = firstIndex(after: .end(of: id.completeRevision))
            if end <= start {
                end = firstIndex(after: .end(of: id.revision))
                reader.sharedRevision = share(start..<end)
            }
        }
        reader.backlog = reader.sharedRevision?.events ?? matched(start..<end)
        (reader.backlogBytes, reader.isBacklogCut) = (0, isCut)
        let complete = end < events.count ? events[end].id.completeRevision : served
        reader.cursor = max(reader.cursor, isCut ? events[end - 1].id : .end(of: complete))
    }

    private func share(_ indices: Range<Int>) -> SharedRevision {
        sharedRevisions.removeAll { $0.revision == nil }
        let first = events[indices.lowerBound].id
        if let known = sharedRevisions.first(where: { $0.revision?.events.first?.id == first })?.revision {
            return known
        }
        let revision = SharedRevision(matched(indices))
        sharedRevisions.append(WeakRevision(revision: revision))
        return revision
    }

    private func matched(_ indices: Range<Int>) -> ArraySlice<MatchedEvent> {
        indices.map { MatchedEvent(events[$0], countedIn: memory) }[...]
    }

    private func firstIndex(after id: EventID) -> Int {
        var (low, high) = (0, events.count)
        while low < high {
            let middle = (low + high) / 2
            if events[middle].id > id { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
