// Work of connections that waits for a later moment, and the time that an iteration has for it.
internal import DequeModule
internal import RastIO
internal import RastService

/// Connections with deferred work, by the moment at which it is continued.
struct Schedule {
    /// Their output is flushed at the end of the iteration.
    var unflushed: [UInt32] = []
    /// Their output is large, and is sent in parts: each iteration continues the oldest ones.
    var sending: Deque<SlotToken> = []
    /// They are continued in the next iteration, before new events.
    var runnable: [SlotToken] = []
    var postponed = PostponedResponses()
    var held = HeldRequests()
    var timers = Timers()
    /// Responses that another thread is still to write.
    var long = LongResponses()
    /// They got a response, and have a further request in their buffer. They are continued in the same
    /// iteration, if the service is still to take requests in it.
    var answered: [SlotToken] = []
    /// Peers' connections whose requests the service is taking. They are continued as soon as it has them.
    var submitting: [SlotToken] = []
    /// Responses to requests that peers have forwarded. They are delivered at the end of the iteration.
    var forwardedResponses: [SlotToken] = []

    /// Peers' connections that are not registered with the urgent poller yet.
    var newPeers: [SlotToken] = []
    /// Peers' connections that an I/O thread passes to the main thread in this iteration.
    var departing: [SlotToken] = []
    /// The most connections that an iteration continues, and the most whose time is over: as many as the
    /// poller reports at once.
    static let continuedMax = 512

    /// The list that is being worked off, kept for its memory.
    var running: [SlotToken] = []

    var isEmpty: Bool {
        unflushed.isEmpty && sending.isEmpty && runnable.isEmpty && !postponed.isDue && submitting.isEmpty
            && forwardedResponses.isEmpty && !long.isDue
    }
}

/// Large responses that an earlier iteration had no time for.
struct PostponedResponses {
    /// Oldest first.
    private var waiting: Deque<SlotToken> = []
    /// The service reads their state again.
    var resumed: [SlotToken] = []
    /// The number of resumed ones that were postponed once more. They keep their places.
    private var returned = 0

    var isDue: Bool { !waiting.isEmpty && resumed.isEmpty }

    mutating func append(_ token: SlotToken) {
        guard resumed.contains(token) else { return waiting.append(token) }
        waiting.insert(token, at: returned)
        returned += 1
    }

    mutating func popFirst() -> SlotToken? {
        returned = 0
        return waiting.popFirst()
    }

    mutating func noteAnswered(_ replies: [ServiceReply]) {
        if resumed.isEmpty { return }
        resumed.removeAll { token in replies.contains { $0.ticket == token } }
    }
}

/// How much time an iteration has for clients. Peers, probes and small requests get through while many
/// clients request much.
struct TimeBudget {
    private let clocks: any Clocks
    /// After this moment, no further large response is begun.
    private var largeEnd: UInt64 = .max
    /// After this moment, no further request is processed, except those of peers.
    private var end: UInt64 = .max
    private var isPastLargeEnd = false
    private var hasMadeLarge = false
    private var hasReadLarge = false
    private var steps = 0
    private(set) var isOver = false

    private static let largeTime: UInt64 = 2_000_000
    /// An iteration sends parts of large responses for this long.
    static let sendingTime: UInt64 = 2_000_000
    private static let time: UInt64 = 10_000_000
    /// A request takes about three steps.
    private static let stepsPerCheck = 8
    /// A value of this many bytes makes a response large. Lists and metrics always do.
    static let largeBytes = ServiceResult.largeBytes
    /// Another thread copies larger values into their responses.
    static let copiedBytesMax = 1 << 20
    /// Another thread writes pages of this many entries.
    static let largePageEntries = ServiceResult.largeEntries

    init(_ clocks: any Clocks) { self.clocks = clocks }

    /// An iteration begins.
    mutating func begin(at start: UInt64) {
        (largeEnd, end, steps) = (start + Self.largeTime, start + Self.time, 0)
        (isPastLargeEnd, hasMadeLarge, hasReadLarge, isOver) = (false, false, false, false)
    }

    /// Whether a further large response is left to a later iteration. Each iteration makes one at least.
    var isSpent: Bool { hasMadeLarge && isPastLargeEnd }

    mutating func noteLargeResponse() {
        hasMadeLarge = true
        checkClock()
    }

    /// Whether a further part of a large body may be read now. Each iteration reads one at least.
    mutating func allowsLargeRead() -> Bool {
        checkClock()
        defer { hasReadLarge = true }
        return !hasReadLarge || !isPastLargeEnd
    }

    /// Checks the clock after every few steps.
    mutating func noteStep() {
        steps += 1
        if steps % Self.stepsPerCheck == 0 { checkClock() }
    }

    mutating func checkClock() {
        let now = clocks.monotonicNanoseconds
        isPastLargeEnd = isPastLargeEnd || now >= largeEnd
        isOver = isOver || now >= end
    }
}
