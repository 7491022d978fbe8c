// Writes that change many keys wait for each other, and small writes pass them (rule 50).
internal import RaftCore
internal import RastAPI
internal import RastKeyValue
internal import RastReplica

/// The part of the write queue that holds *bulk writes*: range deletes, revocations, reverts and undos that
/// change more than a few keys.
///
/// Such a request has a few bytes, so the ``WriteWindow`` would admit thousands of them together. But each
/// may change 100,000 keys, and a node does nothing else while it applies one. An entry cannot be overtaken
/// once it is in the log, so every later write and linearizable read would wait for the whole series.
///
/// So a bulk write has a *weight*: its cost, plus that of one operation for each key in its ``WriteScope``.
/// The bulk writes in flight are either a single one, or together weigh no more than
/// ``Replica/Options/bulkKeysMax`` keys.
///
/// Other writes pass this queue, unless an earlier write of their connection waits in it. A follower limits
/// its own bulk writes in flight as well. Otherwise they would fill its window while they wait at the leader.
///
/// For example, 30 deletes of 100,000 small keys arrive together. Each one enters the log when the previous
/// one has been applied, so a put that arrives meanwhile waits for one delete instead of 30.
struct BulkQueue: ~Copyable {
    /// The end of the last bulk write in flight.
    fileprivate enum LastWrite {
        case entry(LogIndex)
        case forwarded(number: UInt64)
    }

    /// They take turns by their weights on arrival.
    fileprivate var waiting = FairQueue<QueuedWrite>()
    /// The sum of the waiting writes' own costs, which stand for their memory.
    fileprivate(set) var cost = 0
    fileprivate var inFlight: (weight: Int, last: LastWrite)?

    /// A write that changes more keys is a bulk write. The window limits smaller ones well enough.
    fileprivate static let smallKeysMax = 16

    var count: Int { waiting.count }
    var isEmpty: Bool { waiting.isEmpty }

    mutating func remove(where isRemoved: (QueuedWrite) -> Bool) -> [QueuedWrite] {
        let removed = waiting.remove(where: isRemoved)
        for write in removed { cost -= write.cost }
        return removed
    }

    /// The writes in flight may never complete after a change of the leader.
    mutating func forgetWritesInFlight() { inFlight = nil }

    /// Call this after the iteration's writes have begun, so that the next bulk write waits for one more
    /// iteration. The leader may have to try that write on a copy of its store, which stalls it. It must
    /// first send its heartbeats, and the replies to the writes that it has just applied.
    mutating func endWritesInFlight(through applied: LogIndex) {
        if case .entry(let index) = inFlight?.last, index <= applied { inFlight = nil }
    }

    fileprivate mutating func append(_ write: QueuedWrite, weight: Int) {
        waiting.append(write, cost: weight, on: write.request.queuePath)
        cost += write.cost
    }

    fileprivate mutating func removeFirst() { cost -= waiting.popFirst()?.cost ?? 0 }
}

extension Service {
    /// Begins a bulk write or has it wait, and likewise a write behind one. Returns false for any other
    /// write.
    @inline(never)
    mutating func admit(ifBulk request: ServiceRequest, cost: Int, _ claims: WriteClaims) -> Bool {
        let weight = bulkWeight(of: request, cost: cost)
        guard weight != nil || bulk.waiting.hasElements(on: request.queuePath) else { return false }
        let request = request.withPatience(at: now)
        if let weight, bulk.isEmpty, mayBegin(bulk: request, weight: weight) {
            begin(bulk: request, cost: cost, weight: weight, claims)
        } else {
            let write = QueuedWrite(request, cost: cost, claims, at: now)
            bulk.append(write, weight: weight ?? cost)
            announce(write)
        }
        return true
    }

    var isBulkWriteDue: Bool { !bulk.isEmpty && dueWrite != nil }

    /// The next write, if it may leave this queue. It is weighed again, because its keys may have changed.
    private var dueWrite: (write: QueuedWrite, weight: Int?)? {
        guard let write = bulk.waiting.next else { return nil }
        guard let weight = bulkWeight(of: write.request, cost: write.cost) else { return (write, nil) }
        return mayBegin(bulk: write.request, weight: weight) ? (write, weight) : nil
    }

    /// Begins the bulk writes whose turn has come, and passes other writes on to the window's queue.
    mutating func continueBulkWrites() {
        while let (write, weight) = dueWrite {
            bulk.removeFirst()
            guard let weight else {
                queue.waiting.append(write, cost: write.cost, on: write.request.queuePath)
                continue
            }
            if let request = endWait(of: write) {
                begin(bulk: request, cost: write.cost, weight: weight, write.claims)
            }
        }
    }

    /// Nil unless it is a bulk write.
    private func bulkWeight(of request: ServiceRequest, cost: Int) -> Int? {
        guard let scope = request.operation.scope else { return nil }
        let keyCount = replica.store.keyCount(in: scope)
        return keyCount > BulkQueue.smallKeysMax ? cost + keyCount * ServiceOperation.overheadBytes : nil
    }

    private func mayBegin(bulk request: ServiceRequest, weight: Int) -> Bool {
        // A new leader must first apply the entries of its predecessor, which may contain bulk writes.
        if replica.raft.role == .leader, replica.appliedTerm != replica.raft.term { return false }
        // Earlier writes of its connection go first.
        guard !queue.waiting.hasElements(on: request.queuePath) else { return false }
        let (taken, limit) = (
            bulkWeightInFlight, replica.settings.bulkKeysMax * ServiceOperation.overheadBytes
        )
        return taken == 0 || taken + weight <= limit
    }

    private var bulkWeightInFlight: Int {
        guard let (weight, last) = bulk.inFlight else { return 0 }
        switch last {
        case .entry: return weight
        case .forwarded(let number): return forwards.contains(number) ? weight : 0
        }
    }

    private mutating func begin(bulk request: ServiceRequest, cost: Int, weight: Int, _ claims: WriteClaims) {
        let (total, index, number) = (
            bulkWeightInFlight + weight, replica.raft.log.lastIndex, forwards.lastNumber
        )
        begin(request, cost: cost, claims)
        if replica.raft.log.lastIndex > index {
            bulk.inFlight = (total, .entry(replica.raft.log.lastIndex))
        } else if forwards.lastNumber > number {
            bulk.inFlight = (total, .forwarded(number: forwards.lastNumber))
        }
    }
}

extension ServiceOperation {
    /// Nil for a write that names all the keys that it changes.
    @inline(__always)
    var scope: WriteScope? {
        if case .put = self { return nil }
        return scopeOfOtherWrite
    }

    private var scopeOfOtherWrite: WriteScope? {
        switch self {
        case .deleteRange(let range, _): .deletion(of: [range])
        case .transact(let transaction, _): transaction.scope
        case .revoke(let lease, _, _): .revocation(lease: lease)
        case .administer(.revert(let range, _, _)): .revert(range)
        case .administer(.undo(let undo, _)): .undo(undo.revisions)
        case .forward(let order): order.scope
        case .forwardedWrite(let write, _): write.scope
        default: nil
        }
    }
}

extension ServiceRequest {
    /// The request with the longest timeout, if its client has chosen none and would not retry.
    fileprivate func withPatience(at now: Instant) -> ServiceRequest {
        guard mayWaitLonger else { return self }
        let timeout = Interval.milliseconds(Request.timeoutMillisecondsMax)
        var request = self
        request.deadline = now + timeout
        if case .forward(var order) = operation {
            order.timeout = timeout
            request.operation = .forward(order)
        }
        return request
    }
}
