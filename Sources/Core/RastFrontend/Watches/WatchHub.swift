// The one engine behind watches, long polls, locks and elections: its subscriptions (rule 24).
internal import DequeModule
internal import RastKeyValue
internal import RastService

/// Delivers the store's events to watches, long polls, locks and elections, and decides when their streams
/// begin and end. An API only encodes the messages.
///
/// One write can concern thousands of clients, and some of them read slowly or not at all. Each client must
/// get its events in order and without a gap, or learn that it has missed some. Yet sending must not delay
/// writes, and unsent events must not exhaust the memory. So the hub keeps events only for clients that keep
/// up. For any other client it keeps a position, and reads the events again from the store's history. While
/// there is memory, ``RetainedEvents`` extend the history for clients that fall behind but keep reading.
///
/// A *waiter* is a call that waits for changes. It has one *subscription*, also called a subscriber, for each
/// key or range that it watches. Subscriptions to the same range share a *topic*. The *backlog* of a
/// subscription has the events that were found for it, and are not yet written to its call. Its *cursor* is
/// the position after which the search for further events continues.
///
/// A backlog is filled in one of two ways:
///
/// - A *live* subscription gets events from the ``LiveFeed``, which has them as the store applies them. So a
///   purge or a compaction takes none from it, unless the feed has dropped its queue for lack of memory. The
///   feed defines *round*, *turn* and *slice*.
/// - A subscription that is *behind* gets them from the ``HistoryScan``, and becomes live when it reaches the
///   feed. It is *overtaken* if the history has dropped events after its cursor. It then continues only if
///   these events are retained, or if the store's `Versions` prove that none of them was for its keys.
///
/// The hub writes a backlog to its call in *portions*: runs of events that are encoded and sent together. A
/// subscription is *stalled* while it waits to continue, usually because its call takes no further portion.
/// It delays no other call. Searches for events count their *effort*, which is about the number of events or
/// keys that they visit. At a fixed effort, they leave the rest to the next iteration of the loop.
///
/// For example, 1,000 clients watch `config/`, so 1,000 subscriptions share one topic. A write's event is
/// added to that topic once, encoded once for each format, and written to each call. Now one client stops
/// reading. Its socket fills, and with 64 KiB unsent in its call, its subscription stalls. After 256 KiB of
/// further events, the subscription falls behind; large values count less than their size here. After 1 s, or
/// 0.1 s if memory is short, it also drops its backlog, and moves its cursor back to the last event that was
/// written. When the client reads again, the scan continues from there.
final class WatchHub {
    var index = TopicIndex()
    var feed = LiveFeed()
    var scan: HistoryScan
    var retention = EventRetention()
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
    /// The small portion that was encoded last, and the backlog that it came from. The next subscriber of the
    /// topic usually has the same backlog, and reuses the bytes. The portion's `ArraySlice` retains all
    /// events of that backlog, so the object identifiers in the key cannot be reused by other events.
    var lastPortion: EventPortion?
    var lastBacklog: BacklogKey?
    var health = StreamHealth()

    init() { scan = HistoryScan(feed.memory) }

    /// Subscriptions refer to their topics and waiters, and these to them.
    deinit { for waiter in waiters { leave(waiter) } }

    var wakeAt: UInt64 {
        let expiry = expiring.first.map { $0.since + backlogTime } ?? .max
        return min(feed.serveAt, expiry, retention.wakeAt, waiterCount > 0 ? health.wakeAt : .max)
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
        subscription.retained?.remove(subscription)
        (subscription.mode, subscription.position) = (.live, subscription.topic.end)
        subscription.topic.live.insert(subscription)
    }

    /// A subscriber stops taking events from the feed, and keeps its backlog.
    func endLive(_ subscription: Subscription) {
        guard subscription.mode == .live else { return }
        subscription.cursor = subscription.takenPosition(served: feed.served)
        subscription.mode = .behind
        subscription.topic.live.remove(subscription)
    }

    /// A live subscriber falls behind after the events that its topic has ready.
    func continueFromHistory(_ subscription: Subscription, _ calls: inout CallTable) {
        _ = takeNewEvents(subscription)
        fallBehind(subscription, &calls)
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
            // A snapshot has replaced the store, or the history lacks the events of a dropped queue. The
            // subscribers learn that when they catch up.
            for subscription in waiters.flatMap(\.subscriptions) where subscription.mode == .live {
                continueFromHistory(subscription, &calls)
            }
            endRetention()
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
        for subscription in lost where subscription.retained != nil { continueLater(subscription, &calls) }
        for subscription in lost where subscription.retained == nil {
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
        subscription.retained?.remove(subscription)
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
