// One watch, long poll or wait for a lock: its keys, its position, and its unsent events (rule 24).
internal import DequeModule
internal import RastKeyValue

/// The part of an API that spells the messages of one subscription.
protocol EventReceiver: AnyObject {
    /// Sends the next events. Afterwards the subscriber has everything through `position`.
    func send(_ portion: EventPortion, through position: EventID, _ call: borrowing CallContext)
    /// The subscription has ended, because the history lacks the events after `position`.
    func fellBehind(after position: EventID, _ call: borrowing CallContext)
}

/// The events that a subscriber wants, and their form. It is a class, because each turn would copy it.
final class EventDelivery {
    let receiver: any EventReceiver
    let coding: any EventCoding
    let grouping: EventGrouping
    let omitsPuts: Bool
    let omitsDeletes: Bool
    /// The subscriber falls behind at an event without its previous record.
    let needsPrevious: Bool
    /// It ends if it begins before the history, even if its keys have had none of the dropped events.
    let endsBehindHistory: Bool
    /// Deliveries of the same form make the same small portions of a backlog.
    let form: Int

    init(
        receiver: any EventReceiver, coding: any EventCoding, grouping: EventGrouping,
        omitsPuts: Bool = false,
        omitsDeletes: Bool = false, needsPrevious: Bool = false, endsBehindHistory: Bool = false
    ) {
        self.receiver = receiver
        self.coding = coding
        self.grouping = grouping
        self.omitsPuts = omitsPuts
        self.omitsDeletes = omitsDeletes
        self.needsPrevious = needsPrevious
        self.endsBehindHistory = endsBehindHistory
        let kind =
            switch grouping {
            case .any: 0
            case .single: 1
            case .revisions(let areJoined, Int.max): areJoined ? 2 : 3
            case .revisions(let areJoined, _): areJoined ? 4 : 5
            }
        form = 16 * coding.number + 2 * kind + (needsPrevious ? 1 : 0)
    }
}

final class Subscription {
    enum Mode {
        /// It takes the new events of its topic in its turn.
        case live
        /// It continues from the history, once its backlog is sent and its call takes more.
        case behind
        /// It waits for a scan of the history.
        case queued
        case scanning
        /// The history no longer reaches its cursor. The kept versions tell whether it has missed an event.
        case overtaken
        case ended
    }

    let waiter: Waiter
    let topic: Topic
    /// Nil if it only waits for the first event.
    var delivery: EventDelivery?
    var mode = Mode.behind
    /// All its events up to here are sent, or in the backlog. It may be ahead of the store. While it is live,
    /// ``position`` says more.
    var cursor: EventID
    /// While it is live: the position of its next event in its topic.
    var position = 0
    /// Unsent events. The first revision may be sent in part.
    var backlog: ArraySlice<MatchedEvent> = []
    /// Whether the last revision of the backlog continues in ``retained``.
    var isBacklogCut = false
    /// The list that has its events after the cursor, and its index among the readers of that list.
    var retained: RetainedEvents?
    var readerIndex = 0
    /// Set while the backlog is a revision that other readers may need too.
    var sharedRevision: RetainedEvents.SharedRevision?
    /// The size of the events that were added while the backlog was not empty, or in the present scan.
    var backlogBytes = 0
    /// The memory of the backlog's array, unless other subscribers share that.
    private(set) var copiedBytes = 0
    /// Whether it is in ``Waiter/stalled``.
    var isStalled = false
    /// Whether it is in the hub's list of backlogs that expire.
    var hasExpiry = false
    /// Its index in its topic's ``SubscriptionSet``.
    fileprivate var index = 0

    /// Any number of events goes out together up to this size.
    private static let portionBytesMax = 256 << 10

    init(of waiter: Waiter, _ topic: Topic, after cursor: EventID, _ delivery: EventDelivery?) {
        self.waiter = waiter
        self.topic = topic
        self.cursor = cursor
        self.delivery = delivery
    }

    func wants(_ event: Event) -> Bool {
        event.id > cursor && (event.kind == .put ? delivery?.omitsPuts : delivery?.omitsDeletes) != true
    }

    /// The memory of an own array with this many events, which may have doubled.
    static func copiedBytes(ofEvents count: Int) -> Int { 2 * count * MemoryLayout<MatchedEvent>.stride }

    func countCopy(ofEvents count: Int, in memory: EventMemory) {
        let bytes = Self.copiedBytes(ofEvents: count)
        memory.copiedBytes += bytes - exchange(&copiedBytes, with: bytes)
    }

    func clearBacklog(in memory: EventMemory) {
        backlog = []
        (isBacklogCut, sharedRevision) = (false, nil)
        if copiedBytes > 0 { countCopy(ofEvents: 0, in: memory) }
    }

    /// The position through which its backlog has everything. The feed has served this revision.
    func takenPosition(served: Revision) -> EventID {
        guard mode == .live else { return cursor }
        let next = position < topic.end ? topic.events[position - topic.takenCount] : topic.deferred.first
        return max(cursor, .end(of: next?.id.completeRevision ?? served))
    }

    /// The position through which everything is sent.
    func sentPosition(served: Revision) -> EventID {
        backlog.isEmpty ? takenPosition(served: served) : backlog[backlog.startIndex].id.previous
    }

    /// The first events of the backlog, which must not be empty. Nil if they lack a previous record.
    func nextPortion(_ delivery: EventDelivery) -> EventPortion? {
        let hasPrevious = delivery.coding.hasPrevious
        func size(_ index: Int) -> Int { backlog[index].event.limitedBytes(withPrevious: hasPrevious) }
        let first = backlog.startIndex
        var (end, bytes) = (first + 1, size(first))
        switch delivery.grouping {
        case .single: break
        case .any where bytes >= LargePortion.bytesMin: break
        case .any:
            while end < backlog.endIndex, bytes < Self.portionBytesMax, size(end) < LargePortion.bytesMin {
                bytes += size(end)
                end += 1
            }
            return portion(upTo: end, isMessage: false, isLarge: false)
        case .revisions(let areJoined, let fragmentBytes):
            (end, bytes) = (first, 0)
            repeat {
                let revision = backlog[end].event.revision
                let events = backlog[end...].prefix { $0.event.revision == revision }
                let count = events.indices.reduce(0) { $0 + size($1) }
                if delivery.needsPrevious, events.contains(where: { $0.event.lacksPrevious }) { break }
                if end > first, bytes + count >= LargePortion.bytesMin { break }
                (end, bytes) = (events.endIndex, bytes + count)
            } while areJoined && end < backlog.endIndex
            if end == first { return nil }
            while bytes > fragmentBytes, end > first + 1 {
                end -= 1
                bytes -= size(end)
            }
            return portion(upTo: end, isMessage: true, isLarge: bytes >= LargePortion.bytesMin)
        }
        return portion(upTo: end, isMessage: false, isLarge: bytes >= LargePortion.bytesMin)
    }

    private func portion(upTo end: Int, isMessage: Bool, isLarge: Bool) -> EventPortion {
        let isEnd =
            end == backlog.endIndex ? !isBacklogCut : backlog[end].id.revision != backlog[end - 1].id.revision
        return EventPortion(
            backlog[..<end], endsRevision: isEnd, isMessage: isMessage, isLarge: isLarge)
    }
}

/// Subscriptions in any order, with removal in O(1). Each is in one set at most.
struct SubscriptionSet {
    private(set) var all: [Subscription] = []

    mutating func insert(_ subscription: Subscription) {
        subscription.index = all.count
        all.append(subscription)
    }

    mutating func remove(_ subscription: Subscription) {
        let last = all.removeLast()
        if last !== subscription { (all[subscription.index], last.index) = (last, subscription.index) }
    }
}

/// The conditions on which a stream goes on.
enum StreamTerms {
    /// It ends with the node's health (rule 37).
    case healthy
    /// It outlasts the loss of the leader, unless its client has said that it needs one (rule 42).
    case sound(needsLeader: Bool)
}

/// A call that waits for changes, with its subscriptions.
final class Waiter {
    let id: CallID
    /// Nil while the call has sent nothing of its response, as a long poll.
    let terms: StreamTerms?
    /// Oldest first. Up to half of them may have ended.
    var subscriptions: [Subscription] = []
    var openCount = 0 { didSet { account?.addWatches(openCount - oldValue) } }
    /// It is set before the first subscription.
    var account: ClientAccount?
    /// The subscriptions that continue once the call takes more, in turn.
    var stalled: Deque<Subscription> = []
    /// The large portion that is encoded for it. Nothing releases that before the call has had its turn.
    var awaitedPortion: LargePortion?
    /// The stream is to report its progress, once it has everything through this revision.
    var awaitedProgress: (revision: Revision, allowsAhead: Bool)?
    /// The index of the subscription that has last kept it from that.
    var laggard = 0
    /// The present slice of turns has written to its call, and not flushed it.
    var isUnflushed = false
    var isEnded = false

    init(_ id: CallID, _ terms: StreamTerms?) {
        self.id = id
        self.terms = terms
    }
}
