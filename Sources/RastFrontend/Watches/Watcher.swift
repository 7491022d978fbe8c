// One watch or long poll: its position, and how it reads the store's history (http-api.md §3, rule 24).
internal import RaftCore
internal import RastAPI
internal import RastKeyValue
internal import RastService

/// A call that waits for the events of a topic.
final class Watcher {
    enum Mode {
        /// It has everything that was written, and takes new events in its turn.
        case live
        /// It gets the keys of this state, as fast as it takes them. The events after its cursor follow.
        indirect case currentKeys(CurrentKeys, Store)
        /// It gets the events after its cursor from the history, as fast as it takes them.
        case behind
        /// Its next events are to be found in the history.
        case scanning
        /// Its cursor is ahead of everything that was written.
        case ahead
        /// The key of a long poll has changed. It ends when the loop has time for it.
        case changed
        case ended
    }

    let id: CallID
    let topic: WatchTopic
    /// Nil: a long poll.
    let form: WatchFormat?
    /// The position at which it began.
    private let start: EventID
    /// It has everything up to here. Not updated while it is live.
    var cursor: EventID
    var mode = Mode.behind
    /// Of a live watcher: the number of the next chunk that it takes.
    var position = 0
    /// Of a live watcher: its index in its ``WatcherSet``.
    fileprivate var index = 0

    /// A quiet watch gets a progress event after this time.
    static let progressTime = Interval.milliseconds(15_000)

    init(_ id: CallID, _ topic: WatchTopic, _ form: WatchFormat?, after cursor: EventID) {
        self.id = id
        self.topic = topic
        self.form = form
        start = cursor
        self.cursor = cursor
    }

    /// Nil: a long poll.
    var feed: WatchFeed? { form.map { topic.feeds[$0.rawValue] } }
    var isLive: Bool { if case .live = mode { true } else { false } }
    var isScanning: Bool { if case .scanning = mode { true } else { false } }
    var hasCurrentKeys: Bool { if case .currentKeys = mode { true } else { false } }
    /// Whether it gets more as soon as the kernel has taken the last part.
    var isBehind: Bool { if case .behind = mode { true } else { hasCurrentKeys } }
    /// Whether it is a long poll whose key is known to have changed.
    var hasChanged: Bool { form == nil && topic.hasEvent(after: cursor) }

    /// The kernel has everything. A watcher that was blocked had more time: now its next progress event is
    /// due as usual.
    func noteSent(_ calls: inout CallTable) {
        if form != nil, calls[id].timer.deadline > calls.now + Self.progressTime.nanoseconds {
            calls.setDeadline(id, after: Self.progressTime)
        }
        if isBehind { calls.makeRunnable(id) }
    }

    /// Finds the next events up to a revision. `scansLeft` is reduced by the work.
    func nextEvents(in history: EventHistory, through revision: Revision, scansLeft: inout Int) -> FoundEvents
    {
        var walk = EventWalk(topic.keys, after: cursor, through: revision)
        var matches: [FoundEvents.Match] = []
        var (bytes, encodedBytes) = (0, 0)
        walk.forEach(in: history, scansMax: scansLeft) { event, isLast in
            matches.append(FoundEvents.Match(event: event, isLast: isLast))
            bytes += event.limitedBytes
            // Another thread encodes large events.
            if !event.isLarge(in: form ?? .lines) { encodedBytes += event.limitedBytes }
            // One event ends a long poll.
            return form != nil && bytes < ListStream.chunkBytes
        }
        scansLeft -= walk.scans + 8 * matches.count + encodedBytes / 128
        let found = FoundEvents(matches: matches, cursor: walk.cursor, isComplete: walk.isOver)
        if form == nil { topic.note(found, after: start) }
        return found
    }

    /// Sends the next of the current keys. After all of them, a progress event says so.
    func sendCurrentKeys(_ calls: inout CallTable) {
        guard case .currentKeys(var keys, let store) = mode, let form else { return }
        calls.scheduler.sendThrottled(id, &calls) { calls in
            let time = calls.service.clusterTime
            calls.scratch.removeAll(keepingCapacity: true)
            keys.append(form, from: store, now: time, bytesMax: ListStream.chunkBytes, to: &calls.scratch)
            mode = keys.isOver ? .behind : .currentKeys(keys, store)
            if keys.isOver {
                form.appendProgress(cursor, isOpening: false, to: &calls.scratch)
                calls[id].pin = nil
            }
            calls[id].sink.appendChunk(calls.scratch)
        }
    }
}

/// Live watchers in any order, with removal in O(1).
struct WatcherSet {
    private(set) var all: [Watcher] = []

    mutating func insert(_ watcher: Watcher) {
        watcher.index = all.count
        all.append(watcher)
    }

    mutating func remove(_ watcher: Watcher) {
        let last = all.removeLast()
        if last !== watcher { (all[watcher.index], last.index) = (last, watcher.index) }
    }
}

/// The events that a scan of the history has found.
struct FoundEvents {
    struct Match {
        let event: Event
        /// Whether it is the last of its revision that is watched.
        let isLast: Bool

        /// The position after this event.
        var cursor: EventID { isLast ? .end(of: event.revision) : event.id }
    }
    let matches: [Match]
    /// All up to here was found, or is of other keys.
    let cursor: EventID
    /// Whether the scan has come to its end.
    let isComplete: Bool
}

extension Event {
    /// Its size, as far as limits are concerned.
    var limitedBytes: Int { record.valueCount + record.keyCount + 128 }
}
