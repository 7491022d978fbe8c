// Processes completed and failed disk operations, and reports results in order (rule 10). Also the shutdown.
public import RaftCore
internal import RastWire

extension Journal {
    /// The disk has completed an operation, or has failed to.
    ///
    /// The result of an operation is reported when all operations before it have completed too. Reports of
    /// unknown operations are ignored.
    public mutating func completed(
        _ operation: UInt64, failure: DiskFailure?, into completions: inout [JournalCompletion],
        operations: inout [DiskOperation]
    ) {
        guard self.failure == nil, let index = queue.operations.firstIndex(where: { $0.id == operation })
        else { return }
        if let failure {
            guard tolerate(failure, of: queue.operations[index].milestone, into: &completions) else {
                fail(failure, into: &completions)
                return
            }
        } else if case .prepared(let number, let from) = queue.operations[index].milestone {
            prepared(number, from: from, failure: nil)
        }
        queue.operations[index].isDone = true
        while let first = queue.operations.first, first.isDone {
            queue.operations.removeFirst()
            reach(first.milestone, into: &completions)
        }
        continueCleanup(into: &operations)
        continueShutdown(into: &completions, operations: &operations)
    }

    /// Writes all pending entries, then records where the log ends. Reported as `.stopped`. The journal
    /// takes no writes after this call.
    ///
    /// - Parameters:
    ///   - commit: the commit index that the next start is to find.
    ///   - completions: receives `.stopped`, if there is nothing to write.
    ///   - operations: receives the disk operations.
    public mutating func stop(
        commit: LogIndex, into completions: inout [JournalCompletion], operations: inout [DiskOperation]
    ) {
        guard shutdown == .none, failure == nil else { return }
        batches.commit = max(batches.commit, commit)
        replaceKeptLog(into: &operations)
        shutdown = .requested
        cleanup.steps.removeAll()
        continueShutdown(into: &completions, operations: &operations)
    }

    private mutating func continueShutdown(
        into completions: inout [JournalCompletion], operations: inout [DiskOperation]
    ) {
        guard shutdown == .requested || shutdown == .recordingEnd, batches.inFlight == 0 else { return }
        if isStarted, files.active != nil {
            if !pendingWrites.isEmpty { return writePending(into: &operations) }
            if isEmptyBatchDue || batches.commit > batches.recordedCommit {
                return writeEmptyBatch(into: &operations)
            }
        }
        guard queue.operations.isEmpty else { return }
        if shutdown == .requested, StorageRules(format).recordsLogEnd, let active = files.active {
            shutdown = .recordingEnd
            var page: [UInt8] = []
            LogEnd(segment: active.number, batch: batches.sequence, last: end).encode(into: &page)
            enqueue(
                .write(.logEnd, offset: 0, [ByteSlice(page)], isSynced: true), reaching: .storedLogEnd,
                to: &operations)
            return enqueue(.syncFolder(.root), to: &operations)
        }
        shutdown = .complete
        completions.append(.stopped)
    }

    /// Handles the failures that ``DiskAction/mayFail(by:)`` allows. A spare without space is not a failed
    /// write: nothing promised depends on it, and later writes extend the file.
    ///
    /// - Returns: false if the failure is fatal.
    private mutating func tolerate(
        _ failure: DiskFailure, of milestone: Milestone, into completions: inout [JournalCompletion]
    ) -> Bool {
        switch milestone {
        case .prepared(let number, let from):
            guard failure.reason == .full else { return false }
            prepared(number, from: from, failure: failure)
        case .received(_, let transfer):
            guard failure.reason == .full else { return false }
            // Later chunks of the same transfer fail too. Report only the first failure.
            guard transfer == incoming.transfer else { return true }
            incoming = IncomingTransfer(transfer: transfer + 1, hasLeftoverFile: true)
            completions.append(.notReceived(failure))
        case .cleanedUp(let file), .removed(let file):
            if failure.reason != .absent { completions.append(.notRemoved(file, failure)) }
        case .retired(let file): notRetired(file)
        case .kept(let file): cleanup.filesNotKept.append(file)
        case .storedLogEnd: break
        case .intermediate, .started, .batch, .stored, .storedIdentity, .storedCorruption, .clearedCorruption,
            .persisted, .syncedCleanup:
            return false
        }
        return true
    }

    private mutating func prepared(_ number: UInt64, from: UInt64, failure: DiskFailure?) {
        space.failure = failure
        if failure != nil { space.preparation = .afterRetryInterval }
        guard let spare = files.spare, spare.number == number else { return }
        files.spare?.isInFlight = false
        // The failed part is prepared again.
        if failure != nil, from < spare.prepared { files.spare?.prepared = from }
    }

    private mutating func fail(_ failure: DiskFailure, into completions: inout [JournalCompletion]) {
        self.failure = failure
        queue.operations.removeAll()
        pendingWrites.removeAll()
        cleanup.steps.removeAll()
        completions.append(.failed(failure))
    }

    private mutating func reach(_ milestone: Milestone, into completions: inout [JournalCompletion]) {
        switch milestone {
        case .intermediate, .prepared, .removed, .retired, .kept, .storedLogEnd:
            break
        case .started:
            isStarted = true
            batches.durable = max(batches.durable, batches.sequence)
            completions.append(.started)
        case .batch(let sequence, let write):
            batches.durable = sequence
            batches.inFlight -= 1
            if let write { completions.append(.persisted(write)) }
        case .persisted(let write):
            completions.append(.persisted(write))
        case .received(let next, let transfer):
            if transfer == incoming.transfer { completions.append(.received(next: next)) }
        case .cleanedUp:
            cleanup.isInFlight = false
        case .syncedCleanup(let through):
            cleanup.isInFlight = false
            if let through { completions.append(.compacted(through: through)) }
        case .stored(let hardState):
            completions.append(.stored(hardState))
        case .storedIdentity:
            completions.append(.storedIdentity)
        case .storedCorruption:
            completions.append(.storedCorruption)
        case .clearedCorruption:
            isCorrupted = false
            completions.append(.clearedCorruption)
        }
    }
}

public enum JournalCompletion: Hashable, Sendable {
    /// Everything that must be durable before the first message to a peer is durable (rule 10).
    case started
    /// The entries of this write, and of all earlier ones, are durable.
    case persisted(WriteID)
    /// Term and vote are durable.
    case stored(HardState)
    /// The id of the cluster is durable. The journal accepts entries.
    case storedIdentity
    /// The record of the log's corruption is durable.
    case storedCorruption
    /// The record of the log's corruption is removed durably.
    case clearedCorruption
    /// The log no longer contains entries up to this one. A durable snapshot covers them (rule 26).
    case compacted(through: LogIndex)
    /// The incoming snapshot is written up to this offset. After the last chunk, it is also synced.
    case received(next: UInt64)
    /// The disk has no space for the incoming snapshot. The transfer must start over.
    case notReceived(DiskFailure)
    /// A file that is no longer needed could not be removed. The next start tries again.
    case notRemoved(File, DiskFailure)
    /// All operations after `stop` have completed.
    case stopped
    /// The disk has failed. The journal reports this once, and nothing after it (rule 10).
    case failed(DiskFailure)
}
