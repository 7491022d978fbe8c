// Finds the live subscribers of new events, and decides whose turn it is (rule 24).
internal import DequeModule
internal import RaftCore
internal import RastIO
internal import RastKeyValue

/// Passes new events to their topics, and gives the subscribers of those topics their turns, in rounds.
struct LiveFeed {
    /// The topics have all events through this revision.
    private(set) var served = Revision.empty
    /// The events that follow, as the store has applied them. So nothing that shortens the history takes them
    /// from live subscribers. Where the queue has a gap, the history fills it.
    private var queue: Deque<Event> = []
    private var queueBytes = 0
    /// The events that this iteration may still look at.
    private var effortLeft = Self.effortMax
    /// The topics with events for the next round, and the size of these events.
    private var touched: [Topic] = []
    private var touchedBytes = 0
    /// The topics of the present round, each with the position that all its subscribers reach in it.
    private var round: [(topic: Topic, end: Int)] = []
    private var roundBytes = 0
    private var turns: [Subscription] = []
    private var turnsTaken = 0
    /// The number of turns in all rounds so far.
    private(set) var turnCount = 0
    /// Writes keep their share of the loop.
    private var throttle = Throttle(onePartIn: 5, credit: FrontendTimes.fanOutCredit.nanoseconds)

    private static let effortMax = 8_192
    /// No further revision is passed on while the topics hold this many bytes.
    private static let heldBytesMax = 256 << 10

    // Events ----------------------------------------------------------------------------------------------

    private var isFull: Bool { touchedBytes + roundBytes >= Self.heldBytesMax }

    /// Whether events up to the store's revision wait, and can be passed on.
    func hasWork(through revision: Revision) -> Bool { served < revision && !isFull }

    /// Whether the next events are only in the history.
    func hasGap(through revision: Revision) -> Bool {
        served < revision && queue.first?.revision != served.next
    }

    /// Takes the events of an iteration. A queue that has grown beyond `bytesMax` is dropped first.
    mutating func take(_ events: [Event], bytesMax: Int) {
        if queueBytes > bytesMax { (queue, queueBytes) = ([], 0) }
        for event in events where event.revision > served {
            queue.append(event)
            queueBytes += event.limitedBytes(withPrevious: false)
        }
    }

    /// Passes on the events of the queue, up to a gap.
    mutating func match(_ index: TopicIndex) {
        while let event = queue.first, event.revision <= served.next, match(event, index) { dropFirst() }
        effortLeft = Self.effortMax
    }

    /// Passes on the events of a gap, which the history must have.
    mutating func fill(from history: EventHistory, _ index: TopicIndex) {
        let end = queue.first?.revision ?? .largest
        history.forEach(after: .end(of: served)) { $0.revision < end && match($0, index) }
    }

    /// Returns false if the event begins a revision that must wait.
    private mutating func match(_ event: Event, _ index: TopicIndex) -> Bool {
        if event.revision > served, isFull || effortLeft <= 0 { return false }
        served = event.revision
        effortLeft -= 1
        var matched: MatchedEvent?
        event.record.withKey { key in
            index.forEachTopic(of: key) { topic in
                if topic.live.all.isEmpty { return }
                let shared = matched ?? MatchedEvent(event)
                matched = shared
                topic.events.append(shared)
                if !exchange(&topic.isTouched, with: true) { touched.append(topic) }
            }
        }
        if matched != nil { touchedBytes += event.waitingBytes }
        return true
    }

    private mutating func dropFirst() {
        queueBytes -= queue.removeFirst().limitedBytes(withPrevious: false)
        // A large revision must not keep its memory.
        if queue.isEmpty, effortLeft < 0 { queue = [] }
    }

    /// Continues after this revision. No subscriber may be live.
    mutating func skip(to revision: Revision) {
        served = revision
        if !queue.isEmpty { (queue, queueBytes) = ([], 0) }
    }

    // Turns -----------------------------------------------------------------------------------------------

    var hasTurns: Bool { !turns.isEmpty || !touched.isEmpty }
    /// The number of turns in the present round.
    var roundLength: Int { turns.count }

    /// The next subscriber that may lack events; nil after each round. It may have stopped being live.
    mutating func nextTurn() -> Subscription? {
        if round.isEmpty { beginRound() }
        if turnsTaken < turns.count {
            turnsTaken += 1
            return turns[turnsTaken - 1]
        }
        for (topic, end) in round {
            // A new array, because the backlog of a slow subscriber may share the old one.
            topic.events = Array(topic.events[(end - topic.takenCount)...])
            topic.takenCount = end
        }
        round.removeAll(keepingCapacity: true)
        turns.removeAll(keepingCapacity: true)
        (turnsTaken, roundBytes) = (0, 0)
        return nil
    }

    private mutating func beginRound() {
        for topic in touched {
            topic.isTouched = false
            round.append((topic, topic.end))
            turns += topic.live.all
        }
        turnCount += turns.count
        touched.removeAll(keepingCapacity: true)
        roundBytes = exchange(&touchedBytes, with: 0)
    }

    /// When the next turns are due though nothing else happens.
    var serveAt: UInt64 { hasTurns ? throttle.resumesAt : .max }

    /// Throttles the turns after a slice. If a round would take too long, they get up to half of the time.
    ///
    /// - Parameters:
    ///   - spent: the processor time of the slice.
    ///   - moment: when it began.
    ///   - turns: the number of turns in it.
    ///   - length: the number of turns in a round.
    mutating func pause(after spent: UInt64, from moment: UInt64, turns: Int, of length: Int) {
        let share = UInt64(turns) * FrontendTimes.fanOutRound.nanoseconds / UInt64(max(length, 1))
        throttle.charge(spent, from: moment, periodMax: max(2 * spent, share))
    }
}
