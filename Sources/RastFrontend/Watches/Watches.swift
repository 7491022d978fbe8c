// All watchers: their positions, and the events that are written for the live ones (http-api.md §3, rule 24).
internal import DequeModule
internal import RastAPI
internal import RastIO
internal import RastKeyValue

/// The position of one watcher or long poll.
struct WatchPosition {
    enum Mode {
        /// It has everything that was written, and takes new events in its turn. This is its place in its
        /// feed, or among the polls of its topic.
        case live(Int)
        /// It gets the current keys, as fast as it takes them. The events after its cursor follow.
        case currentKeys(CurrentKeysStream)
        /// It gets the events after its cursor from the history, as fast as it takes them.
        case behind
        /// It is in ``Watches/scanning``.
        case scanning
        /// Its cursor is ahead of everything that was written.
        case ahead
        /// The key of a long poll has changed. It ends when the loop has time for it.
        case changed
    }

    let topic: WatchTopic
    /// Nil: a long poll.
    let form: WatchFormat?
    /// The position at which it began.
    let start: EventID
    /// It has everything up to here. Not updated while it is live.
    var cursor: EventID
    private(set) var mode = Mode.behind
    /// Of a live watcher: the number of the next chunk that it takes.
    var position = 0

    init(_ topic: WatchTopic, _ form: WatchFormat?, after cursor: EventID) {
        self.topic = topic
        self.form = form
        start = cursor
        self.cursor = cursor
    }

    /// Swift 6.3 does not release the old mode in `connection.watcher?.mode = …`; see `Rules+Leaks.swift`.
    mutating func enter(_ mode: Mode) { self.mode = mode }

    /// Nil: a long poll.
    var feed: WatchFeed? { form.map { topic.feeds[$0.rawValue] } }
    var isPoll: Bool { form == nil }
    /// Whether it gets more as soon as the kernel has taken the last part.
    var isBehind: Bool {
        switch mode {
        case .currentKeys, .behind: true
        case .live, .scanning, .ahead, .changed: false
        }
    }
    var isScanning: Bool { if case .scanning = mode { true } else { false } }
}

/// All watchers, and how far they are served.
struct Watches {
    var table = WatchTable()
    /// Events up to here were written to the feeds, or are held by their topics.
    private(set) var written = EventID.end(of: .empty)
    /// Feeds with members that lack something, and the one whose turn comes next.
    private(set) var active: [WatchFeed] = []
    private var next = 0
    /// The size of all chunks that the feeds hold.
    var bytesHeld = 0
    var large = LargeEvents()
    /// When the time is made up for that serving took so far.
    private var repaidAt: UInt64 = 0
    /// When writing pauses until the next iteration; 0: it has not begun in this one.
    private var writesUntil: UInt64 = 0
    /// Writing continues in the next iteration, because this one has no more time for it.
    private(set) var hasMoreToWrite = false
    /// Watchers whose cursor is ahead of `served`, or that wait for its next revision to be complete. Some
    /// may have ended.
    var ahead: [SlotToken] = []
    /// Watchers whose next events are to be found in the history, oldest first. Some may have ended.
    var scanning: Deque<SlotToken> = []
    /// Topics that got events since ``clearTouched()``, and those among them with a held event.
    private(set) var touched: [WatchTopic] = []
    private var holding: [WatchTopic] = []
    /// The last events that were encoded, by format and by whether they were the last of their revision.
    private var encoded: [(id: EventID, bytes: [UInt8])?] =
        Array(repeating: nil, count: 2 * WatchFormat.allCases.count)

    /// No further events are written while the feeds hold this many bytes.
    private static let heldBytesMax = 256 << 10

    /// The memory of the feeds beyond their limit: one batch of events is written for all its topics.
    var excessBytes: Int { max(0, bytesHeld - Self.heldBytesMax) }

    /// Adds a watcher. Answers its topic.
    mutating func join(_ keys: WatchedKeys) -> WatchTopic { table.join(keys, written: written.revision) }

    // Writing ---------------------------------------------------------------------------------------------

    /// All events up to this revision were written.
    var served: Revision { written.completeRevision }

    /// The position after which events are written next; nil: none are in this iteration. `revision` is the
    /// store's.
    mutating func nextBatch(through revision: Revision, _ clocks: any Clocks) -> EventID? {
        hasMoreToWrite = false
        guard served < revision, bytesHeld < Self.heldBytesMax else { return nil }
        let now = clocks.monotonicNanoseconds
        if writesUntil == 0 { writesUntil = now + Self.writingTime }
        hasMoreToWrite = now >= writesUntil
        return hasMoreToWrite ? nil : written
    }

    /// Writes a batch of events for their topics.
    mutating func write(_ batch: EventBatch, at now: UInt64, _ time: ClusterTime) {
        let table = table
        for event in batch.events {
            if event.revision != written.revision { closeRevision(at: now, time) }
            written = event.id
            event.record.withKey { key in
                table.forEachTopic(of: key) { hold(event, for: $0, at: now, time) }
            }
        }
        if batch.through.isEnd { closeRevision(at: now, time) }
        written = batch.through
        for topic in touched {
            for feed in topic.feeds {
                bytesHeld += feed.closeChunk()
                activate(feed)
            }
        }
    }

    /// Events are missing: everything up to this revision counts as served.
    mutating func skip(to revision: Revision) {
        if !holding.isEmpty {
            for topic in holding { topic.held = nil }
            holding.removeAll(keepingCapacity: true)
        }
        // A topic may have had an event that is missing.
        table.forEachTopic { $0.resetQuiet(after: revision) }
        written = .end(of: revision)
        hasMoreToWrite = false
    }

    mutating func clearTouched() {
        for topic in touched { topic.isTouched = false }
        touched.removeAll(keepingCapacity: true)
    }

    /// Watchers were served, so the feeds may take further events.
    mutating func resumeWriting(through revision: Revision) {
        hasMoreToWrite = served < revision && bytesHeld < Self.heldBytesMax
    }

    /// Releases what was kept to encode each event once.
    mutating func finishWriting() {
        writesUntil = 0
        for place in encoded.indices { encoded[place] = nil }
    }

    private mutating func hold(_ event: Event, for topic: WatchTopic, at now: UInt64, _ time: ClusterTime) {
        if !topic.isTouched {
            topic.isTouched = true
            touched.append(topic)
        }
        if let held = topic.held {
            // Only this event shows that the one before is not the last of its revision.
            write(held, isLast: false, for: topic, at: now, time)
        } else {
            holding.append(topic)
        }
        topic.held = event
        topic.noteEvent(at: event.revision)
    }

    /// Writes the last events of a revision.
    private mutating func closeRevision(at now: UInt64, _ time: ClusterTime) {
        for topic in holding {
            if let held = topic.held { write(held, isLast: true, for: topic, at: now, time) }
            topic.held = nil
            // An earlier batch may have touched it.
            if !topic.isTouched {
                topic.isTouched = true
                touched.append(topic)
            }
        }
        holding.removeAll(keepingCapacity: true)
    }

    private mutating func write(
        _ event: Event, isLast: Bool, for topic: WatchTopic, at now: UInt64, _ time: ClusterTime
    ) {
        for form in WatchFormat.allCases {
            let feed = topic.feeds[form.rawValue]
            if feed.members.isEmpty { continue }
            if event.isLarge(in: form) {
                bytesHeld += feed.write(large.event(event, isLast: isLast, form, at: now, time))
                continue
            }
            let place = 2 * form.rawValue + (isLast ? 1 : 0)
            if let encoded = encoded[place], encoded.id == event.id {
                feed.write(encoded.bytes, of: event, isLast: isLast)
            } else {
                var bytes: [UInt8] = []
                form.append(event, isLast: isLast, now: time, to: &bytes)
                feed.write(bytes, of: event, isLast: isLast)
                encoded[place] = (event.id, bytes)
            }
        }
    }

    /// A large event is encoded, and live watchers can take it.
    mutating func take(_ chunk: [UInt8], of number: UInt64, at now: UInt64) -> LargeEvent? {
        guard let event = large.take(chunk, of: number, at: now) else { return nil }
        for feed in event.feeds {
            feed.noteEncoded()
            activate(feed)
        }
        return event
    }

    private mutating func activate(_ feed: WatchFeed) {
        guard !feed.isActive, feed.hasUntaken else { return }
        feed.isActive = true
        active.append(feed)
    }

    // Positions -------------------------------------------------------------------------------------------

    /// The position up to which a watcher has everything.
    func cursor(of watcher: WatchPosition) -> EventID {
        guard case .live = watcher.mode else { return watcher.cursor }
        return watcher.feed?.cursor(before: watcher.position, served: served) ?? .end(of: served)
    }

    /// Removes a live watcher from its place. Answers the one that has the place now.
    mutating func removeLive(_ watcher: WatchPosition, at place: Int) -> SlotToken? {
        if let feed = watcher.feed {
            bytesHeld -= feed.releaseChunks(watcher.position..<feed.end)
            return feed.leave(place)
        }
        let topic = watcher.topic
        topic.polls.swapAt(place, topic.polls.count - 1)
        topic.polls.removeLast()
        return place < topic.polls.count ? topic.polls[place] : nil
    }

    // Turns -----------------------------------------------------------------------------------------------

    /// The number of live watchers of all active feeds.
    var activeMembers: UInt64 { active.reduce(0) { $0 + UInt64($1.members.count) } }

    /// The next live watcher that lacks something, with its feed; nil if the feed whose turn it was has
    /// nothing more.
    mutating func takeTurn() -> (watcher: SlotToken, feed: WatchFeed)? {
        if next >= active.count { next = 0 }
        let feed = active[next]
        guard let token = feed.takeTurn() else {
            feed.isActive = false
            active.swapAt(next, active.count - 1)
            active.removeLast()
            return nil
        }
        next += 1
        return (token, feed)
    }

    /// When live watchers are served next though nothing else happens.
    var serveAt: UInt64? { active.isEmpty ? nil : repaidAt - min(repaidAt, Self.aheadTime) }

    /// A slice took this much processor time: serving pauses until that is made up for.
    ///
    /// - Parameters:
    ///   - spent: the processor time of the slice.
    ///   - moment: when it began.
    ///   - turns: how many watchers had their turn in it.
    ///   - members: how many there are.
    mutating func pause(after spent: UInt64, from moment: UInt64, turns: UInt64, of members: UInt64) {
        let share = members == 0 ? 0 : turns * Self.roundTime / members
        repaidAt = max(repaidAt, moment) + max(2 * spent, min(share, Self.timeParts * spent))
    }

    // All times are nanoseconds.

    /// An iteration writes events for this long.
    private static let writingTime: UInt64 = 2_000_000
    /// One slice takes this long, or as long as the rest of the iteration before it.
    static let sliceTime: UInt64 = 500_000
    /// Serving takes one part in this many of the loop's time. If a round over all watchers would take longer
    /// than `roundTime`, it takes more, up to one half.
    private static let timeParts: UInt64 = 5
    private static let roundTime: UInt64 = 12_000_000
    /// Serving may begin this long before the last slice is made up for, so that a single event is not
    /// delayed.
    private static let aheadTime: UInt64 = 10_000_000

    mutating func deactivateFeeds() {
        for feed in active { feed.isActive = false }
        active.removeAll(keepingCapacity: true)
    }
}
