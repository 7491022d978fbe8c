// The one engine behind watches, long polls, locks and elections: its subscriptions (rule 24).
internal import DequeModule
internal import RastKeyValue
internal import RastService

/// Owns the calls that wait for changes. It finds their events, and decides when their streams begin and end.
/// An API only spells the messages.
final class WatchHub {
    var index = TopicIndex()
    var feed = LiveFeed()
    var scan: HistoryScan
    /// The subscriptions that the history has overtaken, oldest first. Some may have ended.
    private var overtaken: Deque<Subscription> = []
    /// The number of subscriptions.
    private(set) var count = 0
    /// Oldest first. Up to half of them may have ended.
    private(set) var waiters: [Waiter] = []
    private(set) var waiterCount = 0
    /// The waiters that are to report their progress.
    var reporting: [Waiter] = []
    /// The subscriptions whose calls did not take their backlog, and since when.
    var expiring: Deque<(subscription: Subscription, since: UInt64)> = []
    /// How long a backlog may wait. It is shorter while the events take too much memory.
    var backlogTime = FrontendTimes.watchBacklog
    /// The waiters with unflushed events of the present slice.
    var unflushed: [Waiter] = []
    /// The last small portion, whose slice keeps its whole backlog alive. The next subscriber mostly needs
    /// the same.
    var lastPortion: EventPortion?
    var lastBacklog: BacklogKey?
    var health = StreamHealth()

    init() { scan = HistoryScan(feed.memory) }

    /// Subscriptions refer to their topics and waiters, and these to them.
    deinit { for waiter in waiters { leave(waiter) } }

    var wakeAt: UInt64 {
        let expiry = expiring.first.map { $0.since + backlogTime } ?? .max
        return min(feed.serveAt, expiry, waiterCount > 0 ? health.wakeAt : .max)
    }

    /// Whether events wait that only the history has.
    func needsHistory(_ service: ServiceState) -> Bool {
        count > 0 && (scan.hasWork || needsStore || feed.hasGap(through: service.revision))
    }

    /// Whether subscribers wait for a look at the kept versions.
    var needsStore: Bool { !overtaken.isEmpty }

    /// Whether there is something to do though no write comes.
    func hasWork(_ service: ServiceState) -> Bool {
        count > 0 && (scan.hasWork || needsStore || feed.hasWork(through: service.revision))
    }

    // Beginning -------------------------------------------------------------------------------------------

    /// Makes a call one that waits for changes.
    func admit(_ id: CallID, _ terms: StreamTerms?, _ calls: inout CallTable) -> Waiter {
        if let waiter = calls[id].waiter { return waiter }
        let waiter = Waiter(id, terms)
        waiter.account = calls.attributeToToken(id)
        calls[id].waiter = waiter
        waiters.append(waiter)
        waiterCount += 1
        health.noteNewWaiter()
        return waiter
    }

    /// Subscribes a call to the events after `cursor`. Without a delivery, the first of them wakes the call,
    /// and ends the subscription.
    func subscribe(
        _ waiter: Waiter, to keys: WatchedKeys, after cursor: EventID, _ delivery: EventDelivery?,
        _ service: ServiceState
    ) -> Subscription {
        if count == 0 { feed.skip(to: service.revision) }
        let subscription = Subscription(of: waiter, index.join(keys.range), after: cursor, delivery)
        waiter.subscriptions.append(subscription)
        waiter.openCount += 1
        count += 1
        // The feed may still have events that were purged, and a new subscriber must not get them.
        if cursor < .end(of: max(feed.served, service.historyFloor)) {
            scan.add(subscription)
        } else {
            beginLive(subscription)
        }
        return subscription
    }

    func beginLive(_ subscription: Subscription) {
        (subscription.mode, subscription.position) = (.live, subscription.topic.end)
        subscription.topic.live.insert(subscription)
    }

    /// A live subscriber falls behind, and keeps its backlog.
    func endLive(_ subscription: Subscription) {
        guard subscription.mode == .live else { return }
        subscription.cursor = subscription.takenPosition(served: feed.served)
        subscription.mode = .behind
        subscription.topic.live.remove(subscription)
    }

    /// A live subscriber falls behind after the events that its topic has ready.
    func continueFromHistory(_ subscription: Subscription, _ calls: inout CallTable) {
        _ = takeNewEvents(subscription)
        endLive(subscription)
        continueLater(subscription, &calls)
    }

    // Events ----------------------------------------------------------------------------------------------

    /// Takes the events that the store has applied since the last call.
    func take(_ events: [Event], _ calls: borrowing CallTable) {
        if count > 0 { feed.take(events, bytesMax: calls.shares.queuedEventBytesMax) }
    }

    /// Continues the feed across a gap, and the subscribers that are behind. `store` is that of the history.
    func read(_ history: EventHistory, of store: Store?, _ calls: inout CallTable) {
        let revision = calls.service.revision
        guard calls.service.endOfStreams?.lacksOnlyLeader != false else { return }
        if feed.hasGap(through: revision), history.holds(after: .end(of: feed.served)) {
            feed.fill(from: history, index)
        } else if feed.hasGap(through: revision) {
            // A newer state has replaced the store's. The subscribers learn that when they catch up.
            for subscription in waiters.flatMap(\.subscriptions) where subscription.mode == .live {
                continueFromHistory(subscription, &calls)
            }
            feed.skip(to: revision)
        }
        if let store { reviewOvertaken(in: store, &calls) }
        let (found, lost) = scan.advance(in: history, through: feed.served, index)
        for subscription in found {
            if subscription.cursor >= .end(of: feed.served) { beginLive(subscription) }
            // There may be thousands, so later iterations send their events.
            if subscription.mode != .live || !subscription.backlog.isEmpty {
                continueLater(subscription, &calls)
            }
        }
        for subscription in lost {
            guard subscription.delivery?.endsBehindHistory == false else {
                lose(subscription, &calls)
                continue
            }
            subscription.mode = .overtaken
            overtaken.append(subscription)
        }
    }

    /// Lets subscribers skip the dropped events if none of them was theirs. So a quiet watch can resume
    /// after a purge of other keys, or after many writes to them.
    private func reviewOvertaken(in store: Store, _ calls: inout CallTable) {
        var effort = 0
        while effort < Self.reviewEffortMax, let subscription = overtaken.popFirst() {
            guard subscription.mode == .overtaken else { continue }
            effort += Self.effortOfReview
            let (range, cursor) = (subscription.topic.range, subscription.cursor)
            if let later = store.skipQuietRevisions(of: range, after: cursor, effort: &effort) {
                subscription.cursor = later
                scan.add(subscription)
            } else {
                lose(subscription, &calls)
            }
        }
    }

    /// An iteration looks at about this many keys and gaps.
    private static let reviewEffortMax = 8_192
    /// Each subscriber counts as this many further keys.
    private static let effortOfReview = 16

    // Ending ----------------------------------------------------------------------------------------------

    func cancel(_ subscription: Subscription) {
        if subscription.mode == .ended { return }
        endLive(subscription)
        scan.remove(subscription)
        (subscription.mode, subscription.delivery) = (.ended, nil)
        subscription.clearBacklog(in: feed.memory)
        index.leave(subscription.topic)
        count -= 1
        if count == 0 {
            (scan, overtaken) = (HistoryScan(feed.memory), [])
            feed.skip(to: feed.served)
        }
        let waiter = subscription.waiter
        waiter.openCount -= 1
        if waiter.subscriptions.count > 2 * waiter.openCount {
            waiter.subscriptions.removeAll { $0.mode == .ended }
        }
    }

    /// The history lacks the next events of a subscriber. A long poll finds out itself what has changed.
    func lose(_ subscription: Subscription, _ calls: inout CallTable) {
        let (id, position) = (subscription.waiter.id, subscription.sentPosition(served: feed.served))
        guard subscription.mode != .ended, calls.isOpen(id) else { return }
        let receiver = subscription.delivery?.receiver
        cancel(subscription)
        guard let receiver else { return calls.wake(id) }
        calls.withCall(id) { receiver.fellBehind(after: position, $0) }
    }

    /// Ends all subscriptions of a call.
    func leave(_ waiter: Waiter) {
        if exchange(&waiter.isEnded, with: true) { return }
        for subscription in exchange(&waiter.subscriptions, with: []) { cancel(subscription) }
        (waiter.stalled, waiter.awaitedProgress, waiter.awaitedPortion) = ([], nil, nil)
        waiterCount -= 1
        if waiters.count > 2 * waiterCount { waiters.removeAll { $0.isEnded } }
    }
}
