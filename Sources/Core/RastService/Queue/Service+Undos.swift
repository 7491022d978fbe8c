// A leader checks an undo before it proposes it, so that a refused one costs no other member time (rule 40).
internal import RaftCore
internal import RastCollections
internal import RastKeyValue
internal import RastReplica
internal import RastWire

/// The undos whose check is not complete. One is checked at a time, and clients take turns.
struct UndoQueue: ~Copyable {
    fileprivate var current: (write: QueuedWrite, check: UndoCheck)?
    fileprivate var waiting = FairQueue<(write: QueuedWrite, check: UndoCheck)>()
    fileprivate var throttle = Throttle(onePartIn: 4, credit: 2_000_000)

    /// Work is counted, not timed, so that simulations repeat.
    fileprivate static let nanosecondsPerEffort: UInt64 = 1_000

    var count: Int { waiting.count + (current == nil ? 0 : 1) }
    var isEmpty: Bool { count == 0 }

    /// When the next step may begin, if a check waits for that.
    func wakeAt(after now: Instant) -> Instant? {
        isEmpty || throttle.resumesAt <= now.nanoseconds ? nil : Instant(nanoseconds: throttle.resumesAt)
    }

    mutating func remove(where isRemoved: (QueuedWrite) -> Bool) -> [QueuedWrite] {
        let removed = waiting.remove { isRemoved($0.write) }.map(\.write)
        guard let write = current?.write, isRemoved(write) else { return removed }
        current = nil
        return [write] + removed
    }
}

extension Service {
    private var mayCheckUndo: Bool { now.nanoseconds >= undos.throttle.resumesAt }

    @inline(never)
    mutating func check(_ undo: Undo, of request: ServiceRequest) {
        guard replica.acceptsUndos else { return execute(admitted: request) }
        var check = UndoCheck(undo)
        if undos.isEmpty, mayCheckUndo, advance(&check) { return conclude(check, of: request) }
        let write = QueuedWrite(request, cost: request.cost, WriteClaims(), at: now)
        undos.waiting.append((write, check), cost: 1, on: request.queuePath)
        announce(write)
    }

    mutating func continueUndos() {
        while mayCheckUndo, var next = undos.current.take() ?? undos.waiting.popFirst() {
            if !advance(&next.check) {
                undos.current = next
            } else if let request = endWait(of: next.write) {
                conclude(next.check, of: request)
            }
        }
    }

    /// Returns whether the check is complete.
    private mutating func advance(_ check: inout UndoCheck) -> Bool {
        let effort = UInt64(check.advance(in: replica.store))
        undos.throttle.charge(effort * UndoQueue.nanosecondsPerEffort, from: now.nanoseconds)
        return check.isComplete
    }

    private mutating func conclude(_ check: UndoCheck, of request: ServiceRequest) {
        guard let refusal = check.refusal else { return admit(write: request) }
        replied(.undoRefused(refusal), revision: replica.store.revision, to: request.ticket)
    }
}
