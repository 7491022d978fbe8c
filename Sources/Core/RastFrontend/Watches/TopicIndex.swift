// The watched ranges of keys, so that an event finds its subscribers without looking at the others.
internal import DequeModule
internal import RastKeyValue

/// The subscribers of one key, one prefix or one range.
final class Topic {
    let range: KeyRange
    /// The subscribers that get new events, and those that take part in the present scan of the history.
    var live = SubscriptionSet()
    var scanning = SubscriptionSet()
    /// The events for subscribers that have fallen behind: one list for each selection.
    var retained: [RetainedEvents] = []
    /// The new events that not all live subscribers have taken, and the number of those before them.
    private(set) var events: [MatchedEvent] = []
    private(set) var takenCount = 0
    /// Their ``Event/waitingBytes``.
    private(set) var eventBytes = 0
    /// The whole revisions that follow a full ``events``, and their memory.
    private(set) var deferred: Deque<MatchedEvent> = []
    private(set) var deferredBytes = 0
    /// Its events in the revision that the scan is reading.
    var scanned: [MatchedEvent] = []
    /// The size of its next or present round of turns; 0 if it has no events.
    var plannedTurns = 0

    /// A turn takes no further revision beyond this size.
    private static let eventBytesMax = 256 << 10

    /// The number of all its subscribers.
    fileprivate var count = 0
    fileprivate var left: Topic?
    fileprivate var right: Topic?
    fileprivate var height = 1
    /// The highest end of a range in its subtree; nil if one has no end.
    fileprivate var reach: [UInt8]?

    fileprivate init(_ range: KeyRange) {
        self.range = range
        reach = range.end
    }

    /// The position after its last event.
    var end: Int { takenCount + events.count }

    private func hasRoom(for event: MatchedEvent) -> Bool {
        eventBytes < Self.eventBytesMax || events.last?.id.revision == event.id.revision
    }

    /// Adds a new event. Returns the growth of ``deferredBytes``.
    func add(_ event: MatchedEvent) -> Int {
        guard deferred.isEmpty, hasRoom(for: event) else {
            deferred.append(event)
            deferredBytes += event.recordBytes
            return event.recordBytes
        }
        events.append(event)
        eventBytes += event.waitingBytes
        return 0
    }

    /// Replaces the events that all have taken by deferred ones. Returns the decrease of ``deferredBytes``.
    func removeEvents(before end: Int, bytes: Int) -> Int {
        // A new array, because the backlog of a slow subscriber may share the old one.
        events = Array(events[(end - takenCount)...])
        takenCount = end
        eventBytes -= bytes
        if deferred.isEmpty { return 0 }
        let before = deferredBytes
        while let event = deferred.first, hasRoom(for: event) {
            events.append(deferred.removeFirst())
            eventBytes += event.waitingBytes
            deferredBytes -= event.recordBytes
        }
        if deferred.isEmpty { deferred = [] }
        return before - deferredBytes
    }

    /// Returns the decrease of ``deferredBytes``.
    func dropDeferred() -> Int {
        deferred = []
        return exchange(&deferredBytes, with: 0)
    }
}

/// An interval tree: an AVL tree by the start of each range, whose nodes know how far their subtrees reach.
struct TopicIndex {
    private var root: Topic?

    /// Adds a subscriber, and returns its topic. O(log n).
    mutating func join(_ range: KeyRange) -> Topic {
        var node = root
        while let topic = node, case let order = range.order(topic.range), order != 0 {
            node = order < 0 ? topic.left : topic.right
        }
        let topic = node ?? Topic(range)
        if node == nil { root = Self.insert(topic, below: root) }
        topic.count += 1
        return topic
    }

    /// Removes a subscriber. O(log n).
    mutating func leave(_ topic: Topic) {
        topic.count -= 1
        guard topic.count == 0 else { return }
        root = Self.remove(topic, below: root)
        (topic.left, topic.right) = (nil, nil)
    }

    /// Visits the topics that contain the key. O(log n) for each of them.
    func forEachTopic(of key: Span<UInt8>, _ body: (Topic) -> Void) { Self.visit(root, key, body) }

    private static func visit(_ top: Topic?, _ key: Span<UInt8>, _ body: (Topic) -> Void) {
        var node = top
        while let topic = node, isBefore(key, end: topic.reach) {
            let start = topic.range.start
            guard compareBytes(key, start.span) >= 0 else {
                node = topic.left
                continue
            }
            visit(topic.left, key, body)
            if isBefore(key, end: topic.range.end) { body(topic) }
            node = topic.right
        }
    }

    private static func isBefore(_ key: Span<UInt8>, end: [UInt8]?) -> Bool {
        guard let end else { return true }
        return compareBytes(key, end.span) < 0
    }

    // Changes: each function returns the new top of the subtree --------------------------------------------

    private static func insert(_ topic: Topic, below top: Topic?) -> Topic {
        guard let top else { return topic }
        if topic.range.order(top.range) < 0 {
            top.left = insert(topic, below: top.left)
        } else {
            top.right = insert(topic, below: top.right)
        }
        return balance(top)
    }

    private static func remove(_ topic: Topic, below top: Topic?) -> Topic? {
        guard let top else { return nil }
        if top === topic {
            guard var next = top.right else { return top.left }
            while let smaller = next.left { next = smaller }
            next.right = remove(next, below: top.right)
            next.left = top.left
            return balance(next)
        }
        if topic.range.order(top.range) < 0 {
            top.left = remove(topic, below: top.left)
        } else {
            top.right = remove(topic, below: top.right)
        }
        return balance(top)
    }

    private static func balance(_ top: Topic) -> Topic {
        if top.lean > 1, let left = top.left {
            if left.lean < 0 { top.left = rotateLeft(left) }
            return rotateRight(top)
        }
        if top.lean < -1, let right = top.right {
            if right.lean > 0 { top.right = rotateRight(right) }
            return rotateLeft(top)
        }
        return summarize(top)
    }

    private static func rotateLeft(_ top: Topic) -> Topic {
        guard let right = top.right else { return top }
        top.right = right.left
        right.left = summarize(top)
        return summarize(right)
    }

    private static func rotateRight(_ top: Topic) -> Topic {
        guard let left = top.left else { return top }
        top.left = left.right
        left.right = summarize(top)
        return summarize(left)
    }

    private static func summarize(_ top: Topic) -> Topic {
        top.height = 1 + max(top.left?.height ?? 0, top.right?.height ?? 0)
        var reach = top.range.end
        if let left = top.left, order(ends: left.reach, reach) > 0 { reach = left.reach }
        if let right = top.right, order(ends: right.reach, reach) > 0 { reach = right.reach }
        top.reach = reach
        return top
    }
}

extension Topic {
    fileprivate var lean: Int { (left?.height ?? 0) - (right?.height ?? 0) }
}

extension KeyRange {
    /// Negative if this range sorts before the other: by its start, and then by its end.
    fileprivate func order(_ other: KeyRange) -> Int {
        let starts = compareBytes(start.span, other.start.span)
        return starts != 0 ? starts : RastFrontend.order(ends: end, other.end)
    }
}

private func order(ends one: [UInt8]?, _ other: [UInt8]?) -> Int {
    guard let one, let other else { return (one == nil ? 1 : 0) - (other == nil ? 1 : 0) }
    return compareBytes(one.span, other.span)
}
