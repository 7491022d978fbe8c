// Writes events to the feeds of the live watchers, and decides whose turn it is (http-api.md §3, rule 24).
internal import RastAPI
internal import RastKeyValue

/// The topics of all watchers, and how far their feeds are written and served.
struct WatchFeeds {
    var table = WatchTable()
    /// Events up to here were written to the feeds, or are held by their topics.
    private(set) var written = EventID.end(of: .empty)
    /// Feeds with members that lack something, and the one whose turn comes next.
    private var active: [WatchFeed] = []
    private var next = 0
    /// The size of all chunks that the feeds hold.
    private var bytesHeld = 0
    var large = LargeEvents()
    /// When the time is made up for that serving took so far.
    private var repaidAt: UInt64 = 0
    /// When writing pauses until the next iteration; 0: it has not begun in this one.
    private var writesUntil: UInt64 = 0
    /// Writing continues in the next iteration, because this one has no more time for it.
    private(set) var hasMoreToWrite = false
    /// The topics that the current batch has events for, and those with a held event.
    private var touched: [WatchTopic] = []
    private var holding: [WatchTopic] = []
    /// The last events that were encoded, by format and by whether they were the last of their revision.
    private var encoded: [(id: EventID, bytes: [UInt8])?] =
        Array(repeating: nil, count: 2 * WatchFormat.allCases.count)

    /// No further events are written while the feeds hold this many bytes.
    private static let heldBytesMax = 256 << 10
    /// A batch ends with the event that reaches this size.
    private static let batchBytes = 32 << 10

    /// The memory of the feeds beyond their limit: one batch of events is written for all its topics.
    var excessBytes: Int { max(0, bytesHeld - Self.heldBytesMax) }

    /// Adds a watcher. Returns its topic.
    mutating func join(_ keys: WatchedKeys) -> WatchTopic { table.join(keys, written: written.revision) }

    // Writing ---------------------------------------------------------------------------------------------

    /// All events up to this revision were written.
    var served: Revision { written.completeRevision }

    /// Whether a further batch is written in this iteration. `revision` is the store's.
    mutating func mayWrite(through revision: Revision, _ clocks: any Clocks) -> Bool {
        hasMoreToWrite = false
        guard served < revision, bytesHeld < Self.heldBytesMax else { return false }
        let now = clocks.monotonicNanoseconds
        if writesUntil == 0 { writesUntil = now + Self.writingTime }
        hasMoreToWrite = now >= writesUntil
        return !hasMoreToWrite
    }

    /// Writes the next events for their topics. Returns the long polls whose keys have changed.
    mutating func writeBatch(
        from history: EventHistory, through revision: Revision, at now: UInt64, _ time: ClusterTime
    ) -> [Watcher] {
        let table = table
        var (bytes, end) = (0, EventID.end(of: revision))
        history.forEach(after: written) { event in
            if bytes >= Self.batchBytes {
                end = event.revision == written.revision ? written : .end(of: written.revision)
                return false
            }
            bytes += event.limitedBytes
            if event.revision != written.revision { closeRevision(at: now, time) }
            written = event.id
            event.record.withKey { key in
                table.forEachTopic(of: key) { hold(event, for: $0, at: now, time) }
            }
            return true
        }
        if end.isEnd { closeRevision(at: now, time) }
        written = end
        var polls: [Watcher] = []
        for topic in touched {
            topic.isTouched = false
            polls += topic.polls.all
            for feed in topic.feeds {
                bytesHeld += feed.closeChunk()
                activate(feed)
            }
        }
        touched.removeAll(keepingCapacity: true)
        return polls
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

    /// There are no watchers.
    mutating func idle(at revision: Revision) {
        while let feed = active.popLast() { feed.isActive = false }
        skip(to: revision)
    }

    /// Watchers were served, so the feeds may take further events.
    mutating func endIteration(at revision: Revision) {
        hasMoreToWrite = served < revision && bytesHeld < Self.heldBytesMax
        writesUntil = 0
        for index in encoded.indices { encoded[index] = nil }
    }

    private mutating func touch(_ topic: WatchTopic) {
        if !exchange(&topic.isTouched, with: true) { touched.append(topic) }
    }

    private mutating func hold(_ event: Event, for topic: WatchTopic, at now: UInt64, _ time: ClusterTime) {
        touch(topic)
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
            touch(topic)
        }
        holding.removeAll(keepingCapacity: true)
    }

    private mutating func write(
        _ event: Event, isLast: Bool, for topic: WatchTopic, at now: UInt64, _ time: ClusterTime
    ) {
        for form in WatchFormat.allCases {
            let feed = topic.feeds[form.rawValue]
            if feed.members.all.isEmpty { continue }
            if event.isLarge(in: form) {
                bytesHeld += feed.write(large.event(event, isLast: isLast, form, at: now, time))
                continue
            }
            let index = 2 * form.rawValue + (isLast ? 1 : 0)
            if let encoded = encoded[index], encoded.id == event.id {
                feed.write(encoded.bytes, of: event, isLast: isLast)
            } else {
                var bytes: [UInt8] = []
                form.append(event, isLast: isLast, now: time, to: &bytes)
                feed.write(bytes, of: event, isLast: isLast)
                encoded[index] = (event.id, bytes)
            }
        }
    }

    /// A large event is encoded, and live watchers can take it.
    mutating func receive(_ chunk: [UInt8], ofEvent number: UInt64, at now: UInt64) -> LargeEvent? {
        guard let event = large.receive(chunk, of: number, at: now) else { return nil }
        for feed in exchange(&event.feeds, with: []) {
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
    func cursor(of watcher: Watcher) -> EventID {
        guard watcher.isLive else { return watcher.cursor }
        return watcher.feed?.cursor(before: watcher.position, served: served) ?? .end(of: served)
    }

    var liveWatchers: [Watcher] {
        var watchers: [Watcher] = []
        table.forEachTopic { watchers += $0.feeds.flatMap(\.members.all) + $0.polls.all }
        return watchers
    }

    /// Adds a watcher that has everything that was written.
    func beginLive(_ watcher: Watcher) {
        watcher.mode = .live
        guard let feed = watcher.feed else { return watcher.topic.polls.insert(watcher) }
        watcher.position = feed.end
        feed.members.insert(watcher)
    }

    /// A live watcher has the chunks before this one.
    mutating func advance(_ watcher: Watcher, in feed: WatchFeed, to position: Int) {
        bytesHeld -= feed.releaseChunks(watcher.position..<position)
        watcher.position = position
    }

    /// A live watcher falls behind, and continues at its cursor.
    mutating func endLive(_ watcher: Watcher) {
        guard watcher.isLive else { return }
        (watcher.cursor, watcher.mode) = (cursor(of: watcher), .behind)
        guard let feed = watcher.feed else { return watcher.topic.polls.remove(watcher) }
        advance(watcher, in: feed, to: feed.end)
        feed.members.remove(watcher)
    }

    // Turns -----------------------------------------------------------------------------------------------

    var isActive: Bool { !active.isEmpty }

    /// The number of live watchers of all active feeds.
    var activeMembers: UInt64 { active.reduce(0) { $0 + UInt64($1.members.all.count) } }

    /// The next live watcher that lacks something, with its feed; nil if the feed whose turn it was has
    /// nothing more.
    mutating func takeTurn() -> (watcher: Watcher, feed: WatchFeed)? {
        if next >= active.count { next = 0 }
        let feed = active[next]
        guard let watcher = feed.takeTurn() else {
            feed.isActive = false
            active.swapAt(next, active.count - 1)
            active.removeLast()
            return nil
        }
        next += 1
        return (watcher, feed)
    }

    /// When live watchers are served next though nothing else happens.
    var serveAt: UInt64 { active.isEmpty ? .max : repaidAt - min(repaidAt, Self.aheadTime) }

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
}
