// Finds the past events of all subscribers that are behind, in one pass over the history (rule 24).
internal import RastKeyValue

/// Fills the backlogs of the subscribers that are behind. ``WatchHub`` defines the terms.
///
/// When a node restarts, thousands of watches resume at other nodes, each from its own revision. A search of
/// the history for each would visit the same events thousands of times. So they share one *walk*, or pass,
/// from the oldest cursor to the revision that the ``LiveFeed`` has served. A subscriber joins when the walk
/// reaches its cursor. It leaves at the end, or when its backlog has 48 KiB. In that case it sends the
/// backlog, and is queued for the next walk. A walk takes as many iterations of the loop as its effort
/// requires.
///
/// For example, two watches resume after the revisions 100 and 150, and the feed has served 200. The walk
/// visits 101 to 150 for the first watch, and 151 to 200 once for both. Then both are live.
struct HistoryScan {
    private let memory: EventMemory
    /// The subscribers of the next pass, and those that join this one later, with the oldest cursor last.
    private var queued: [Subscription] = []
    private var upcoming: [Subscription] = []
    /// The subscribers that have joined this pass, and the number of those that have not left.
    private var joined: [Subscription] = []
    private var scanningCount = 0
    /// The walk has passed this revision.
    private var position = Revision.empty

    /// The work of an iteration: the events that are looked at, and more for those that are found.
    private static let effortMax = 16_384
    /// A backlog is full at the end of the revision that reaches this size.
    static let backlogBytesMax = 48 << 10

    init(_ memory: EventMemory) { self.memory = memory }

    var hasWork: Bool { !queued.isEmpty || !upcoming.isEmpty || scanningCount > 0 }

    mutating func add(_ subscription: Subscription) {
        subscription.mode = .queued
        queued.append(subscription)
    }

    /// Takes a subscriber out of the walk. Its cursor is the walk's position afterwards.
    mutating func remove(_ subscription: Subscription) {
        guard subscription.mode == .scanning else { return }
        subscription.topic.scanning.remove(subscription)
        subscription.cursor = max(subscription.cursor, .end(of: position))
        (subscription.mode, subscription.backlogBytes) = (.behind, 0)
        scanningCount -= 1
        if scanningCount == 0 { joined = [] }
    }

    /// Walks on for one iteration. Returns the subscribers that have left the walk, and those whose next
    /// events the history does not have. All of them are behind.
    mutating func advance(
        in history: EventHistory, through served: Revision, _ index: TopicIndex
    ) -> (found: [Subscription], lost: [Subscription]) {
        var (found, lost, effort) = ([Subscription](), [Subscription](), Self.effortMax)
        while effort > 0, hasWork {
            if scanningCount == 0 {
                if upcoming.isEmpty {
                    upcoming = exchange(&queued, with: []).sorted { $0.cursor > $1.cursor }
                }
                position = upcoming.last?.cursor.completeRevision ?? position
            }
            while let next = upcoming.last, next.cursor.completeRevision <= position {
                upcoming.removeLast()
                effort -= 1
                guard next.mode == .queued else { continue }
                if history.holds(after: next.cursor) { join(next) } else { lost.append(next) }
            }
            let end = min(served, upcoming.last?.cursor.completeRevision ?? served)
            // The history may have lost the next events since the last iteration.
            let isHeld = history.holds(after: .end(of: position))
            if isHeld { found += walk(history, through: end, index, &effort) }
            guard position >= served || !isHeld else { continue }
            for subscription in joined where subscription.mode == .scanning {
                remove(subscription)
                found.append(subscription)
            }
        }
        for subscription in lost { subscription.mode = .behind }
        return (found, lost)
    }

    private mutating func join(_ subscription: Subscription) {
        (subscription.mode, subscription.backlogBytes) = (.scanning, 0)
        subscription.topic.scanning.insert(subscription)
        joined.append(subscription)
        scanningCount += 1
    }

    /// Stops only between revisions. Returns the subscribers that have left.
    private mutating func walk(
        _ history: EventHistory, through end: Revision, _ index: TopicIndex, _ effort: inout Int
    ) -> [Subscription] {
        var (left, touched, isStopped) = ([Subscription](), [Topic](), false)
        var current = position
        history.forEach(after: .end(of: position)) { event in
            if event.revision != current {
                effort -= pass(current, to: exchange(&touched, with: []), &left)
                isStopped = position >= end || effort <= 0 || scanningCount == 0
                if isStopped { return false }
                current = event.revision
            }
            effort -= 1
            var matched: MatchedEvent?
            event.record.withKey { key in
                index.forEachTopic(of: key) { topic in
                    if topic.scanning.all.isEmpty { return }
                    let shared = matched ?? MatchedEvent(event, countedIn: memory)
                    matched = shared
                    if topic.scanned.isEmpty { touched.append(topic) }
                    topic.scanned.append(shared)
                }
            }
            return true
        }
        guard !isStopped else { return left }
        effort -= pass(current, to: touched, &left)
        position = max(position, end)
        return left
    }

    /// Gives the events of a revision to their subscribers, and moves past it. Returns the effort.
    ///
    /// Subscribers with an empty backlog share the array of these events. Any other one needs a copy. It
    /// leaves the walk instead if the events are large, or if there is no memory for the copy.
    private mutating func pass(_ revision: Revision, to topics: [Topic], _ left: inout [Subscription]) -> Int
    {
        var (full, effort) = ([Subscription](), 0)
        for topic in topics {
            var events = SharedEvents(exchange(&topic.scanned, with: [])[...])
            let bytes = events.all.reduce(0) { $0 + $1.waitingBytes }
            for subscription in topic.scanning.all {
                let wanted = events.wanted(by: subscription)
                effort += 8
                if wanted.isEmpty { continue }
                if subscription.backlog.isEmpty {
                    subscription.backlog = wanted
                } else if bytes < Self.backlogBytesMax, memory.mayCopy(wanted.count, for: subscription) {
                    subscription.backlog += wanted
                    subscription.countCopy(ofEvents: subscription.backlog.count, in: memory)
                    effort += wanted.count
                } else {
                    remove(subscription)
                    left.append(subscription)
                    continue
                }
                subscription.backlogBytes += bytes
                // One event ends a long poll.
                if subscription.backlogBytes >= Self.backlogBytesMax || subscription.delivery == nil {
                    full.append(subscription)
                }
            }
        }
        position = revision
        for subscription in full { remove(subscription) }
        left += full
        return effort
    }
}

/// Events of one topic. Subscribers with the same filter get the same array.
private struct SharedEvents {
    let all: ArraySlice<MatchedEvent>
    private lazy var puts = all.filter { $0.event.kind == .put }[...]
    private lazy var others = all.filter { $0.event.kind != .put }[...]

    init(_ all: ArraySlice<MatchedEvent>) { self.all = all }

    mutating func wanted(by subscription: Subscription) -> ArraySlice<MatchedEvent> {
        let omits = (subscription.delivery?.omitsPuts == true, subscription.delivery?.omitsDeletes == true)
        let events = omits.0 ? (omits.1 ? [] : others) : omits.1 ? puts : all
        return events.drop { $0.event.id <= subscription.cursor }
    }
}
