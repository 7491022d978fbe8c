// The history of events, a part of the replicated state (rule 24).

/// The latest events in order, from the revision after ``floor`` to the last.
///
/// Applying an entry appends its events, and trims the oldest ones, a whole revision at a time. Each event
/// keeps the record that it has replaced, so a past state follows from reversing the later events. The
/// history is replicated state, and snapshots contain it. So a watcher can resume at any member, and all
/// members agree on whether a transaction with a past read fails.
///
/// Only the index by key, ``runs``, can differ between members: each builds it when it has time. A
/// transaction in the log therefore never uses it. It reverses the later events, up to a fixed limit of work.
///
/// Copies share memory. Events are in chunks that never change once they are full, so a write after a copy
/// duplicates at most the open chunk. Trimming moves an offset. A chunk is released when all its events are
/// trimmed; it is small, so little memory is held beyond the limits.
public struct EventHistory: Sendable {
    /// The limits. The last revision is kept even if it exceeds them.
    var limits: Store.HistoryLimits
    /// The history has all events after this revision, and no others.
    public private(set) var floor: Revision
    /// The revision of the last event, or ``floor`` if there is none. Revisions have no gaps.
    public private(set) var last: Revision
    /// The number of events.
    public private(set) var count = 0
    /// The bytes of their keys, content types and values.
    public private(set) var bytes = 0
    /// The events after this revision have their previous records. Nil until format 3 is active.
    public internal(set) var previousFloor: Revision?
    /// The bytes of those records. They have the same limit as ``bytes``, but their own: deleting large
    /// values must not take events from watchers.
    private(set) var previousBytes = 0
    /// The revision of the last compaction in format 4. The limits may have dropped later events too.
    public internal(set) var lastCompaction: Revision?
    /// The memory of all events that this copy has ever appended. It does not belong to the state.
    public private(set) var writtenBytes = 0

    private var fullChunks: [[Event]] = []
    private var openChunk: [Event] = []
    private var openChunkBytes = 0
    /// The number of trimmed events at the start of the oldest chunk.
    private var trimmedCount = 0
    /// The number of events in the last revision.
    private var countInLast: UInt32 = 0
    /// The number of chunks that were released. ``runs`` count chunks from the first one ever.
    private(set) var releasedChunks = 0
    /// The index by key, oldest first. It does not belong to the state, and may lack any chunk.
    private(set) var runs: [EventRun] = []

    /// A chunk is full at either of these limits.
    static let chunkEvents = 256
    static let chunkBytes = 256 << 10

    /// An empty history that begins after `floor`.
    init(after floor: Revision, limits: Store.HistoryLimits = .standard) {
        self.floor = floor
        self.limits = limits
        last = floor
    }

    /// Whether the history has all events after this position.
    public func holds(after id: EventID) -> Bool { id >= EventID.end(of: floor) }

    private var oldestChunk: [Event] { fullChunks.first ?? openChunk }
}

// MARK: - Writing

extension EventHistory {
    /// Adds the put of a record, at the record's revision.
    @inline(__always)
    mutating func append(_ record: Record, previous: Record?) {
        append(.put, record, previous: previous, at: record.revision)
    }

    /// Adds the deletion or the expiry of a key.
    mutating func append(_ kind: Event.Kind, key: Span<UInt8>, previous: Record?, at moment: WriteMoment) {
        let name = Record(
            key: key, value: Span(), contentType: Span(), revision: moment.revision,
            createdRevision: moment.revision, version: 0, stamp: moment.stamp)
        append(kind, name, previous: previous, at: moment.revision)
    }

    mutating func append(_ kind: Event.Kind, _ record: Record, previous: Record?, at revision: Revision) {
        if revision != last {
            last = revision
            countInLast = 0
        }
        let previous = revision > previousFloor ?? revision ? previous : nil
        previousBytes &+= previous?.byteCount ?? 0
        let event = Event(kind, record, previous: previous, at: revision, index: countInLast)
        countInLast &+= 1
        if openChunk.isEmpty { openChunk.reserveCapacity(Self.chunkEvents) }
        openChunk.append(event)
        count &+= 1
        bytes &+= Int(event.bytes)
        openChunkBytes &+= Int(event.bytes)
        writtenBytes &+= Int(event.bytes) &+ MemoryUse.eventBytes
        if openChunk.count >= Self.chunkEvents || openChunkBytes >= Self.chunkBytes { closeChunk() }
        if count > limits.historyEvents || max(bytes, previousBytes) > limits.historyBytes { trim() }
    }

    private mutating func closeChunk() {
        fullChunks.append(openChunk)
        openChunk = []
        openChunkBytes = 0
    }

    /// Drops the oldest revisions, each as a whole, until the limits hold or one revision is left.
    mutating func trim() {
        while count > limits.historyEvents || bytes > limits.historyBytes, floor.next < last {
            dropOldestRevision()
        }
        while previousBytes > limits.historyBytes { dropOldestPrevious() }
    }

    /// Drops all events before a revision, and the previous records of its own.
    ///
    /// - Precondition: `first` is after ``floor``, and at most ``last``.
    mutating func compact(before first: Revision) {
        while floor.next < first { dropOldestRevision() }
        if previousFloor ?? floor < first { dropOldestPrevious() }
    }

    private mutating func dropOldestRevision() {
        floor = floor.next
        while true {
            let chunk = oldestChunk
            while trimmedCount < chunk.count, chunk[trimmedCount].revision == floor {
                chunk.prefetch(trimmedCount &+ 4)
                count &-= 1
                bytes &-= Int(chunk[trimmedCount].bytes)
                let dropped = chunk[trimmedCount].previous?.byteCount ?? 0
                previousBytes &-= dropped
                // A chunk's size does not count previous records, so large ones must not wait for its end.
                if dropped > Self.chunkBytes / 16 { dropPrevious(inChunk: 0, at: trimmedCount) }
                trimmedCount &+= 1
            }
            guard trimmedCount == chunk.count, !fullChunks.isEmpty else { return }
            trimmedCount = 0
            fullChunks.removeFirst()
            if runs.first?.chunks.lowerBound == releasedChunks { runs.removeFirst() }
            releasedChunks += 1
        }
    }

    /// Drops the previous records of the oldest revision that has them.
    private mutating func dropOldestPrevious() {
        let start = EventID.end(of: max(previousFloor ?? floor, floor))
        previousFloor = start.revision.next
        for at in firstChunk(after: start)...fullChunks.count {
            let indexes = Self.index(after: start, in: chunk(at))..<chunk(at).count
            for index in indexes {
                guard chunk(at)[index].revision == previousFloor else { return }
                previousBytes -= chunk(at)[index].previous?.byteCount ?? 0
                dropPrevious(inChunk: at, at: index)
            }
        }
    }

    private mutating func dropPrevious(inChunk at: Int, at index: Int) {
        if at < fullChunks.count {
            fullChunks[at][index].previous = nil
        } else {
            openChunk[index].previous = nil
        }
    }
}

// MARK: - Upkeep

extension EventHistory {
    /// Indexes the next `count` full chunks by key. Returns false if there are not that many.
    mutating func index(chunks count: Int) -> Bool {
        let indexed = (runs.last?.chunks.upperBound ?? 0) - releasedChunks
        guard let previousFloor, indexed + count <= fullChunks.count else { return false }
        // The first readable chunk may begin with events that lack their previous records.
        let first = max(indexed, firstChunk(after: .end(of: max(previousFloor, floor))) + 1)
        guard first + count <= fullChunks.count else { return false }
        runs.append(EventRun(fullChunks[first..<first + count], first: first + releasedChunks))
        return true
    }

    /// Replaces the events after a position in one chunk by equal ones. Returns the last one's id, or nil if
    /// there is none.
    mutating func replaceChunk(after id: EventID, _ equal: (Event) -> Event) -> EventID? {
        let at = firstChunk(after: id)
        var events = chunk(at)
        let start = max(at == 0 ? trimmedCount : 0, Self.index(after: id, in: events))
        guard start < events.count else { return nil }
        for index in start..<events.count { events[index] = equal(events[index]) }
        if at < fullChunks.count { fullChunks[at] = events } else { openChunk = events }
        return events.last?.id
    }
}

// MARK: - Reading

extension EventHistory {
    /// Calls `body` with the events after a position, in order, until it returns false. O(log n), plus the
    /// events delivered. If ``holds(after:)`` is false, it begins with the oldest event.
    public func forEach<E: Error>(after id: EventID, _ body: (Event) throws(E) -> Bool) throws(E) {
        let low = firstChunk(after: id)
        for at in low...fullChunks.count {
            let chunk = chunk(at)
            var index = at == 0 ? trimmedCount : 0
            if at == low { index = max(index, Self.index(after: id, in: chunk)) }
            while index < chunk.count {
                guard try body(chunk[index]) else { return }
                index += 1
            }
        }
    }

    /// The same for the events of a range of keys. It skips the ``runs`` that have none of them.
    ///
    /// - Returns: the number of events that it has visited.
    @discardableResult
    func forEach(after id: EventID, in range: KeyRange, _ body: (Event) -> Bool) -> Int {
        var (at, visits) = (firstChunk(after: id), 0)
        var runs = self.runs.drop { $0.chunks.upperBound <= at + releasedChunks }
        while at <= fullChunks.count {
            if runs.first?.chunks.contains(at + releasedChunks) == true, let run = runs.popFirst(),
                !run.hasKeys(in: range, of: self)
            {
                at = run.chunks.upperBound - releasedChunks
                continue
            }
            let chunk = chunk(at)
            for index in max(at == 0 ? trimmedCount : 0, Self.index(after: id, in: chunk))..<chunk.count {
                visits += 1
                if chunk[index].record.withKey({ range.contains($0) }), !body(chunk[index]) { return visits }
            }
            at += 1
        }
        return visits
    }

    /// The revision of the last event that is early enough; nil if there is none. O(log n).
    func lastRevision(where isEarly: (Event) -> Bool) -> Revision? {
        var (low, high) = (floor.rawValue, last.rawValue)
        while low < high {
            let middle = high - (high - low) / 2
            forEach(after: .end(of: Revision(middle - 1))) { event in
                if isEarly(event) { low = middle } else { high = middle - 1 }
                return false
            }
        }
        return low > floor.rawValue ? Revision(low) : nil
    }

    /// The number of events with this revision. O(log n).
    func eventCount(at revision: Revision) -> Int {
        let at = firstChunk(after: .end(of: revision))
        let next = Self.index(after: .end(of: revision), in: chunk(at))
        let last = next > 0 ? chunk(at)[next - 1] : at > 0 ? chunk(at - 1).last : nil
        return last.map { $0.revision == revision ? Int($0.index) + 1 : 0 } ?? 0
    }

    /// The number of the open chunk.
    var lastChunk: Int { fullChunks.count }

    func chunk(_ number: Int) -> [Event] {
        number < fullChunks.count ? fullChunks[number] : openChunk
    }

    /// The number of the first chunk whose last event is after the position.
    func firstChunk(after id: EventID) -> Int {
        var (low, high) = (0, fullChunks.count)
        while low < high {
            let middle = (low + high) / 2
            if let end = fullChunks[middle].last, end.id > id { high = middle } else { low = middle + 1 }
        }
        return low
    }

    private static func index(after id: EventID, in chunk: [Event]) -> Int {
        var (low, high) = (0, chunk.count)
        while low < high {
            let middle = (low + high) / 2
            if chunk[middle].id > id { high = middle } else { low = middle + 1 }
        }
        return low
    }

    /// Stops the process if an invariant is broken. O(n).
    public func checkInvariants() {
        var expected = EventID(floor.next, index: 0)
        var (count, bytes, previousBytes) = (0, 0, 0)
        forEach(after: .end(of: Revision(0))) { event in
            let isNext = event.id == expected || event.id == EventID(expected.revision.next, index: 0)
            precondition(isNext, "revisions and positions have no gaps")
            precondition(count == 0 ? event.id == expected : true, "the first event follows the floor")
            precondition(event.kind != .put || event.record.revision == event.revision)
            expected = EventID(event.revision, index: event.index + 1)
            count += 1
            previousBytes += event.previous?.byteCount ?? 0
            bytes += Int(event.bytes)
            return true
        }
        precondition(count == self.count && bytes == self.bytes, "count and bytes match the events")
        precondition(count > 0 ? expected.revision == last : last == floor, "last is the last revision")
        precondition(previousBytes == self.previousBytes && previousBytes <= limits.historyBytes)
        let isOne = last.rawValue == floor.rawValue + 1
        precondition(isOne || count <= limits.historyEvents && bytes <= limits.historyBytes)
    }
}
