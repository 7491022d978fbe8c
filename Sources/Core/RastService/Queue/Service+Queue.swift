// Writes that exceed the window wait before the log, or before the link to the leader (rule 50).
internal import DequeModule
internal import RaftCore
internal import RastCollections
internal import RastReplica

struct AdmissionQueue: ~Copyable {
    var window = WriteWindow()
    var waiting = FairQueue<QueuedWrite>()
    fileprivate var pause = RefusalPause()
    /// The leader's flights. Those of a follower are in ``PendingForwards``.
    fileprivate var proposed: Deque<(index: LogIndex, flight: WriteWindow.Flight)> = []
    /// All flights and waiting writes are for this leadership.
    fileprivate var leadership: (term: Term, leader: NodeID?) = (.zero, nil)
    fileprivate var nextReview = Instant(nanoseconds: 0)
    /// The cost that the memory allows. Larger writes wait here, where small ones and reads can pass them.
    fileprivate var affordableCost = Int.max
    /// The number of writes that had to wait.
    fileprivate(set) var delayedCount: UInt64 = 0

    /// Each search for expired and withdrawn writes visits all that wait.
    fileprivate static let reviewInterval = Interval.milliseconds(10)
    /// An iteration begins waiting writes up to this cost, so that heartbeats go on.
    fileprivate static let iterationBytesMax = 2 << 20
    /// A larger burst would exceed a client's share of the link to the leader.
    fileprivate static let forwardedBytesMax = 8 << 20

    /// Whether the next waiting write may begin.
    fileprivate var isDue: Bool { waiting.nextCost.map { admits($0) } ?? false }
    var hasWork: Bool { isDue || pause.isDue }
    var wakeAt: Instant? { pause.endsAt }
    var waitsForMemory: Bool { waiting.nextCost.map { $0 > affordableCost } ?? false }

    fileprivate func admits(_ cost: Int) -> Bool {
        pause.isActive || cost > affordableCost ? window.isExpress(cost) : window.admits(cost)
    }
}

extension Service {
    /// Whether writes wait that have not begun.
    public var hasQueuedWrites: Bool { !queue.waiting.isEmpty || !bulk.isEmpty || !undos.isEmpty }

    /// Begins a client's write, has it wait, or refuses it.
    mutating func admit(write request: consuming ServiceRequest) {
        let isForward = if case .forward = request.operation { true } else { false }
        // A write that can only fail or be redirected need not wait for that.
        guard isForward != (replica.raft.role == .leader), !replica.isClosing else {
            return execute(admitted: consume request)
        }
        if case .peer = request.source { replica.noteForwardingWorks() }
        let cost = request.cost
        guard let claims = claimShares(forWriteOf: cost, by: request.client) else {
            return fail(request.ticket, .overloaded)
        }
        if !bulk.isEmpty || request.operation.scope != nil, admit(ifBulk: request, cost: cost, claims) {
            return
        }
        if queue.waiting.isEmpty ? queue.admits(cost) : mayOvertake(request, cost: cost) {
            return begin(consume request, cost: cost, claims)
        }
        let write = QueuedWrite(request, cost: cost, claims, at: now)
        queue.waiting.append(write, cost: cost, on: write.request.queuePath)
        announce(write)
    }

    private func mayOvertake(_ request: ServiceRequest, cost: Int) -> Bool {
        queue.window.isExpress(cost) && !queue.waiting.hasElements(on: request.queuePath)
    }

    mutating func announce(_ write: QueuedWrite) {
        queue.delayedCount += 1
        reply(.queued(write.place), to: write.request.ticket)
    }

    @inline(__always)
    mutating func begin(_ request: consuming ServiceRequest, cost: Int, _ claims: WriteClaims) {
        let (index, number) = (replica.raft.log.lastIndex.next, forwards.lastNumber)
        execute(admitted: consume request)
        if replica.raft.log.lastIndex >= index {
            queue.proposed.append((index, queue.window.begin(cost, at: now)))
            queue.affordableCost &-= cost
            shares.keep(claims, until: index)
        } else if forwards.lastNumber > number {
            forwards.attachToLast(queue.window.begin(cost, at: now))
        } else if !queue.window.isExpress(cost) {
            // Small writes pass a pause, so a flood of them could prolong it for ever.
            queue.pause.noteRefusal(ofCost: cost)
        }
    }

    /// A forwarded write has its outcome, or has lost its connection.
    mutating func endFlight(ofForwarded number: UInt64, isApplied: Bool) {
        guard let flight = forwards.takeFlight(of: number) else { return }
        queue.window.end(flight, isApplied: isApplied, at: now)
    }

    /// Ends the flights of applied entries, and begins the writes whose turn has come.
    mutating func continueQueue() {
        if queue.leadership != (replica.raft.term, replica.raft.leader) { restartQueue() }
        while let first = queue.proposed.first, first.index <= replica.applied {
            queue.window.end(queue.proposed.removeFirst().flight, isApplied: true, at: now)
        }
        queue.window.isNarrowed = replica.hasOverrunFollower
        queue.pause.advance(to: now)
        queue.affordableCost = affordableWriteBytes
        if hasQueuedWrites { serveQueue() }
        bulk.endWritesInFlight(through: replica.applied)
    }

    @inline(never)
    private mutating func serveQueue() {
        if now >= queue.nextReview {
            queue.nextReview = now + AdmissionQueue.reviewInterval
            let late = removeQueued { [now] in $0.place.isOver(at: now) }
            for write in late { fail(write.request.ticket, .overloaded) }
        }
        continueUndos()
        continueBulkWrites()
        var bytesLeft = AdmissionQueue.iterationBytesMax
        while bytesLeft > 0, queue.isDue, let write = queue.waiting.popFirst() {
            bytesLeft -= write.cost
            if let request = endWait(of: write) { begin(request, cost: write.cost, write.claims) }
        }
    }

    /// Passes all waiting writes on again. Without a leader for them, they fail as new ones would.
    @inline(never)
    mutating func restartQueue() {
        queue.leadership = (replica.raft.term, replica.raft.leader)
        queue.proposed.removeAll(keepingCapacity: true)
        bulk.forgetWritesInFlight()
        queue.window.restart(bytesMax: replica.raft.role == .leader ? .max : AdmissionQueue.forwardedBytesMax)
        let requests = removeQueued { _ in true }.compactMap { endWait(of: $0) }
        for request in requests { execute(request) }
    }

    /// The request of a write that has left its queue; nil if it has failed instead.
    mutating func endWait(of write: QueuedWrite) -> ServiceRequest? {
        guard !write.place.isOver(at: now) else {
            fail(write.request.ticket, .overloaded)
            return nil
        }
        reply(.dequeued, to: write.request.ticket)
        return write.request(at: now)
    }

    private mutating func removeQueued(where isRemoved: (QueuedWrite) -> Bool) -> [QueuedWrite] {
        queue.waiting.remove(where: isRemoved) + bulk.remove(where: isRemoved)
            + undos.remove(where: isRemoved)
    }
}
