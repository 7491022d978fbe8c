// Finds the live subscribers of new events, and decides whose turn it is (rule 24).
internal import DequeModule
internal import RaftCore
internal import RastCollections
internal import RastKeyValue

/// Passes new events to their topics, and decides the order in which live subscribers get them. ``WatchHub``
/// defines the terms.
///
/// Sending one event to 1,000 subscribers takes milliseconds. Sent in the order of their revisions, such
/// events would delay the watchers of all other keys, and the writes too. So the feed separates two steps.
/// *Matching* appends each event to the topics that contain its key, and never waits for a topic. ``served``
/// is the revision through which matching is complete; its events may still be unsent.
///
/// Sending proceeds for each topic by itself. In a *turn*, one subscriber moves all events that its topic has
/// ready to its backlog, and writes them to its call. A *round* gives each live subscriber of a topic one
/// turn. A topic has about 256 KiB of events ready. Later revisions are *deferred* until a round has ended.
/// For each subscriber, a round costs the bytes of its events plus 4 KiB. It is *small* up to a cost of
/// 64 KiB, and otherwise *crowded*.
///
/// A *slice* is the time that one iteration of the loop spends on turns: 0.5 ms, or as long as the iteration
/// has taken so far if that is longer. Small rounds go first, but crowded ones get at least half of the
/// slice. A key with many watchers therefore delays only its own events. Pauses between the slices limit the
/// turns to 1/5 of the loop's time. They get up to 1/2 if the planned turns would otherwise not end within 12
/// ms.
///
/// For example, 1,000 clients watch `config/`, and 2 watch `jobs/`. A transaction writes a small value below
/// each prefix. The round of `config/` costs about 4 MiB, and that of `jobs/` about 8 KiB. So both watchers
/// of `jobs/` get their event first. If a turn takes 5 µs, the other round needs about ten slices, and the
/// loop serves requests between them.
struct LiveFeed {
    /// One turn for each live subscriber of a topic.
    private struct Round {
        let topic: Topic
        let turns: [Subscription]
        var turnsTaken = 0
        /// The position that all its subscribers reach in it, and the size of the events before that.
        let end: Int
        let bytes: Int

        var isCrowded: Bool { turns.count * (bytes + LiveFeed.bytesPerSend) > LiveFeed.smallRoundBytesMax }

        mutating func nextTurn() -> Subscription? {
            guard turnsTaken < turns.count else { return nil }
            turnsTaken += 1
            return turns[turnsTaken - 1]
        }
    }

    let memory = EventMemory()
    /// The topics have all events through this revision.
    private(set) var served = Revision.empty
    /// The events that follow, as the store has applied them. So nothing that shortens the history takes them
    /// from live subscribers. Where the queue has a gap, the history fills it.
    private var queue: Deque<Event> = []
    private var queueBytes = 0
    /// The events that this iteration may still look at.
    private var effortLeft = Self.effortMax
    /// The topics that wait for their next round.
    private var touched: Deque<Topic> = []
    /// The rounds that have begun. Each slice of time continues another crowded one.
    private var smallRound: Round?
    private var crowdedRounds: Deque<Round> = []
    /// The sum of ``Topic/plannedTurns``.
    private(set) var plannedTurns = 0
    /// The sum of ``Topic/deferredBytes``.
    private var deferredBytes = 0
    /// The number of turns in all rounds so far.
    private(set) var turnCount = 0
    /// Writes keep their share of the loop.
    private var throttle = Throttle(onePartIn: 5, credit: FrontendTimes.fanOutCredit.nanoseconds)

    private static let effortMax = 8_192
    /// Several rounds of this size fit into a slice. A send costs as much as copying `bytesPerSend`.
    private static let smallRoundBytesMax = 64 << 10
    private static let bytesPerSend = 4 << 10

    // Events ----------------------------------------------------------------------------------------------

    /// Whether events up to the store's revision wait to be passed on.
    func hasWork(through revision: Revision) -> Bool { served < revision }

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
        if event.revision > served, effortLeft <= 0 { return false }
        served = event.revision
        effortLeft -= 1
        var matched: MatchedEvent?
        event.record.withKey { key in
            index.forEachTopic(of: key) { topic in
                for list in topic.retained { list.append(event) }
                if topic.live.all.isEmpty { return }
                let shared = matched ?? MatchedEvent(event, countedIn: memory)
                matched = shared
                deferredBytes += topic.add(shared)
                if topic.plannedTurns == 0 { planRound(of: topic) }
            }
        }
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

    /// The topic with the most deferred events, if those of all topics exceed `bytesMax`.
    func laggingTopic(beyond bytesMax: Int) -> Topic? {
        // Both sums are upper bounds: topics may share an event, and the memory includes the backlogs.
        guard min(deferredBytes, memory.bytes) > bytesMax else { return nil }
        let topics = Array(touched) + crowdedRounds.map(\.topic) + [smallRound?.topic].compactMap(\.self)
        return topics.max { $0.deferredBytes < $1.deferredBytes }
    }

    /// None of the topic's subscribers may be live.
    mutating func dropDeferredEvents(of topic: Topic) { deferredBytes -= topic.dropDeferred() }

    // Turns -----------------------------------------------------------------------------------------------

    var hasTurns: Bool { plannedTurns > 0 }
    var hasCrowdedRounds: Bool { !crowdedRounds.isEmpty }

    private mutating func planRound(of topic: Topic) {
        topic.plannedTurns = max(1, topic.live.all.count)
        plannedTurns += topic.plannedTurns
        touched.append(topic)
    }

    /// The next subscriber of a small round; nil if there is none. It may have stopped being live.
    mutating func nextSmallTurn() -> Subscription? {
        while true {
            if let turn = smallRound?.nextTurn() { return turn }
            if let round = smallRound.take() { finish(round) }
            guard let topic = touched.popFirst() else { return nil }
            let round = Round(topic: topic, turns: topic.live.all, end: topic.end, bytes: topic.eventBytes)
            turnCount += round.turns.count
            if round.isCrowded { crowdedRounds.append(round) } else { smallRound = round }
        }
    }

    /// The same for the crowded rounds.
    mutating func nextCrowdedTurn() -> Subscription? {
        while !crowdedRounds.isEmpty {
            if let turn = crowdedRounds[0].nextTurn() { return turn }
            finish(crowdedRounds.removeFirst())
        }
        return nil
    }

    /// Lets the next crowded round continue.
    mutating func rotateCrowdedRounds() {
        if crowdedRounds.count > 1 { crowdedRounds.append(crowdedRounds.removeFirst()) }
    }

    private mutating func finish(_ round: Round) {
        let topic = round.topic
        deferredBytes -= topic.removeEvents(before: round.end, bytes: round.bytes)
        plannedTurns -= exchange(&topic.plannedTurns, with: 0)
        if !topic.events.isEmpty { planRound(of: topic) }
    }

    /// When the next turns are due though nothing else happens.
    var serveAt: UInt64 { hasTurns ? throttle.resumesAt : .max }

    /// Throttles the turns after a slice. If a round would take too long, they get up to half of the time.
    ///
    /// - Parameters:
    ///   - spent: the processor time of the slice.
    ///   - moment: when it began.
    ///   - turns: the number of turns in it.
    ///   - length: the number of planned turns.
    mutating func pause(after spent: UInt64, from moment: UInt64, turns: Int, of length: Int) {
        let share = UInt64(turns) * FrontendTimes.fanOutRound.nanoseconds / UInt64(max(length, 1))
        throttle.charge(spent, from: moment, periodMax: max(2 * spent, share))
    }
}
