// Decides whether the event loop writes a batch itself, or wakes the disk thread for it (decision 24).
internal import RastJournal
internal import RastWire

/// The recent work of disk and loop. It predicts whether anything would wait while the loop syncs.
struct DiskDispatch {
    /// The batch that the loop writes at the end of this iteration.
    var ownWrite: DiskOperation?
    /// The loop has written a batch, and has not taken its outcome yet.
    var hasOwnOutcome = false
    /// Requests since the last batch, except appends. Those wait for the disk in any case.
    var requests = 0
    /// Operations without an outcome.
    private var pending = 0
    /// A moving average, in nanoseconds. A disk counts as slow until it has been measured.
    private var syncTime = LoopStandby.patience

    private static let ownBytesMax = 256 << 10

    /// Keeps a lone, small batch for the loop, and passes all other operations to the disk thread.
    ///
    /// - Parameters:
    ///   - operations: the journal's new operations. The array is emptied.
    ///   - disk: the disk thread.
    ///   - requestsMax: the number of requests since the last batch up to which the loop counts as idle; nil
    ///     if it is busy.
    mutating func submit(_ operations: inout [DiskOperation], to disk: DiskThread, requestsMax: Int?) {
        if operations.isEmpty { return }
        release(to: disk)
        let isIdle = pending == 0 && requests <= requestsMax ?? -1
        pending += operations.count
        requests = 0
        if isIdle, syncTime < LoopStandby.patience, operations.count == 1,
            case .write(.segment, _, let slices, isSynced: true) = operations[0].action,
            slices.reduce(0, { $0 + $1.count }) <= Self.ownBytesMax
        {
            ownWrite = operations.removeLast()
        } else {
            disk.carryOut(&operations)
        }
    }

    /// Passes the batch that was kept for the loop to the disk thread.
    mutating func release(to disk: DiskThread) {
        guard let operation = ownWrite.take() else { return }
        var operations = [operation]
        disk.carryOut(&operations)
    }

    mutating func note(_ outcome: DiskOutcome) {
        pending -= 1
        if outcome.syncNanoseconds > 0 { syncTime = (7 * syncTime + outcome.syncNanoseconds) / 8 }
    }
}
