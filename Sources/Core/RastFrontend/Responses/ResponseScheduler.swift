// Decides when large responses are made: postponed ones, long ones of other threads, and throttled lists.
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastKeyValue
internal import RastService

/// Owns the calls that wait for their turn, so that large responses do not delay small ones or writes.
///
/// A call that has waited reads the state again. That is newer, so the response is still linearizable. Some
/// calls in the lists may be closed. All times are nanoseconds.
final class ResponseScheduler {
    /// Calls that an earlier iteration had no time for, oldest first.
    private var postponed: Deque<CallID> = []
    /// The service reads their state again.
    private var resumed: [CallID] = []
    /// The number of resumed ones that were postponed once more. They keep their positions.
    private var returned = 0
    /// By the raw value of their kind.
    private var longQueues = LongWork.allCases.map { LongQueue($0) }
    /// The lists that pause, oldest first, and when the next one continues.
    private var paused: Deque<CallID> = []
    private var throttle = Throttle(onePartIn: 8, credit: FrontendTimes.listCredit.nanoseconds)
    /// The log's number of batches, and when it last changed.
    private var log: (batches: UInt64, writtenAt: UInt64) = (0, 0)

    var hasWork: Bool { hasPostponedWork || hasLongWork }
    var wakeAt: UInt64 { paused.isEmpty ? .max : throttle.resumesAt }
    private var hasPostponedWork: Bool { !postponed.isEmpty && resumed.isEmpty }
    private var hasLongWork: Bool { longQueues.contains { $0.canResume } }

    // Postponed responses ---------------------------------------------------------------------------------

    /// Leaves a large response to a later iteration if this one has no time for it. Returns whether it does.
    func postpones(_ id: CallID, _ calls: inout CallTable) -> Bool {
        guard calls.budget.isSpent else { return false }
        calls[id].phase.wait()
        postpone(id)
        return true
    }

    private func postpone(_ id: CallID) {
        guard resumed.contains(id) else { return postponed.append(id) }
        postponed.insert(id, at: returned)
        returned += 1
    }

    /// The oldest postponed calls, which must read their state again. Further ones follow once the service
    /// has replied.
    func resumePostponed(_ calls: inout CallTable) -> [CallID] {
        guard hasPostponedWork else { return [] }
        returned = 0
        // An I/O thread resumes several, because it waits for the replies.
        while resumed.count < (calls.identity.isOnMainThread ? 1 : 16), let id = postponed.popFirst() {
            if calls.isOpen(id), calls[id].phase.isWaiting, !timesOut(id, &calls) { resumed.append(id) }
        }
        return resumed
    }

    func noteAnswered(_ replies: [ServiceReply]) {
        if resumed.isEmpty { return }
        resumed.removeAll { id in replies.contains { $0.ticket == id } }
    }

    private func timesOut(_ id: CallID, _ calls: inout CallTable) -> Bool {
        guard calls[id].isTimedOut(at: calls.now) else { return false }
        calls.fail(id, .timedOut(.notApplied))
        return true
    }

    // Long responses --------------------------------------------------------------------------------------

    /// Leaves long work for later if other calls are doing that kind. Returns false if the work may
    /// begin now.
    func awaitsOthers(_ id: CallID, for work: LongWork, _ calls: inout CallTable) -> Bool {
        if work == .scan, calls[id].sender.isEnding {
            refuseScan(id, &calls)
            return true
        }
        if calls[id].turn != nil { return false }
        let index = Int(work.rawValue)
        if !longQueues[index].isFull, longQueues[index].waiting.isEmpty {
            begin(work, &calls[id])
            return false
        }
        calls[id].phase.wait()
        longQueues[index].waiting.append(id)
        return true
    }

    private func begin(_ work: LongWork, _ call: inout Call) {
        call.turn = longQueues[Int(work.rawValue)].beginTurn(of: call.clientID)
    }

    /// The call is answered or closed.
    func endLong(_ call: inout Call) {
        if let turn = call.turn.take() { longQueues[Int(turn.work.rawValue)].end(turn) }
    }

    /// Stops the scan that is being made for a call whose client has closed its side.
    func stopScan(_ id: CallID, _ calls: inout CallTable) {
        guard calls[id].turn?.work == .scan, let response = calls[id].phase.background else { return }
        response.end(id, &calls)
        refuseScan(id, &calls)
    }

    /// A half-close looks like a disconnect, so the scan fails with `429` in case the client still reads.
    /// The connection is closed, so that no later request receives the result of the scan.
    private func refuseScan(_ id: CallID, _ calls: inout CallTable) {
        let detail = "The client has closed its side of the connection, so this large query was cancelled."
        calls.refuse(id, Refusal(429, .overloaded, detail), closing: true)
    }

    /// Continues the calls whose turn has come. Those whose timeout is over fail.
    func resumeLong(_ calls: inout CallTable) {
        guard hasLongWork else { return }
        for (index, work) in LongWork.allCases.enumerated() where longQueues[index].canResume {
            let waiting = longQueues[index].waiting
            longQueues[index].waiting = waiting.filter { calls.isOpen($0) && !timesOut($0, &calls) }
            while longQueues[index].canResume {
                let id = longQueues[index].removeNext(calls)
                begin(work, &calls[id])
                postpone(id)
            }
        }
    }

    // Lists -----------------------------------------------------------------------------------------------

    /// Makes a list wait if the pause after the last chunk is not over. Returns whether it does.
    func pausesList(_ id: CallID, _ calls: inout CallTable) -> Bool {
        guard calls.now < throttle.resumesAt else { return false }
        if !exchange(&calls[id].isRunnable, with: true) { paused.append(id) }
        return true
    }

    /// Continues the list that has paused for the longest time.
    func resumeList(_ calls: inout CallTable) {
        if !paused.isEmpty, calls.now >= throttle.resumesAt {
            calls.schedule.runnable.append(paused.removeFirst())
        }
    }

    /// Sends a chunk of a list. While the log is being written, a pause follows.
    ///
    /// The loop makes several hundred megabytes of a list in a second, which few networks carry. Without
    /// pauses, a list would take all of its time.
    func sendThrottled(_ id: CallID, _ calls: inout CallTable, _ write: (inout CallTable) -> Void) {
        let now = calls.now
        if calls.service.logBatches != log.batches { log = (calls.service.logBatches, now) }
        let began = now < log.writtenAt + FrontendTimes.logIdle ? calls.clocks.threadNanoseconds : nil
        write(&calls)
        calls.flushLater(id)
        calls.sendIfLarge(id)
        guard let began else { return }
        throttle.charge(calls.clocks.threadNanoseconds - began, from: now)
    }
}
