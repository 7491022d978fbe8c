// Fits snapshots, segments and the retained log to the size of the store (decision 26).
internal import RaftCore
internal import RastJournal
internal import RastReplica

/// The state from which the sizes of the log are derived.
struct LogSizeRecord {
    fileprivate var early = EarlySnapshots()
    fileprivate var nextReview = Instant(nanoseconds: 0)
    /// The disk space of the log that the last snapshot has covered.
    fileprivate var lastIntervalBytes = 0
    /// Whether the next snapshot is an early one, and whether the last one that began was.
    fileprivate var isNextEarly = false
    fileprivate var isLastEarly = false
    fileprivate var stop = Stop.none

    fileprivate enum Stop { case none, begun, hasTakenSnapshot }
}

extension Service {
    /// A sparse log grows by less than 1 MiB in this time.
    private static let logReviewInterval = Interval.milliseconds(10)
    /// A segment, and the log that is retained behind an early snapshot, are this fraction of an interval.
    private static let partsPerInterval = 4

    /// Sets the size of the next segment, and requests an early snapshot if one is due.
    mutating func reviewLogSize() {
        guard now >= logSize.nextReview, logSize.stop == .none else { return }
        logSize.nextReview = now + Self.logReviewInterval
        let log = replica.uncoveredLog
        if settings.scalesSegments {
            let interval = max(logSize.lastIntervalBytes, log.diskBytes, Int(replica.snapshot?.bytes ?? 0))
            journal.limitSegments(to: UInt64(interval / Self.partsPerInterval))
        }
        guard let bytesMin = settings.earlySnapshotBytes,
            logSize.early.isDue(log, bytesMin: bytesMin, at: now),
            replica.requestSnapshot()
        else { return }
        logSize.isNextEarly = true
    }

    /// Shortens the log of a stopping node for its next start. Returns whether that is still in progress.
    public mutating func shortenLog() -> Bool {
        guard let bytesMin = settings.earlySnapshotBytes, journal.isOpen, replica.mayScrub else {
            return false
        }
        if logSize.stop == .none { logSize.stop = .begun }
        if logSize.stop == .begun, EarlySnapshots.isDueAtStop(replica.uncoveredLog, bytesMin: bytesMin),
            replica.requestSnapshot()
        {
            (logSize.isNextEarly, logSize.stop) = (true, .hasTakenSnapshot)
        }
        return logSize.isNextEarly
            || logSize.isLastEarly && (replica.isSnapshotPending || !journal.isCleanupComplete)
    }

    mutating func noteSnapshotBegan() {
        logSize.early.begin(at: now)
        logSize.lastIntervalBytes = replica.uncoveredLog.diskBytes
        logSize.isLastEarly = exchange(&logSize.isNextEarly, with: false)
    }

    mutating func noteSnapshotEnded() { logSize.early.end(at: now) }

    /// The log that stays for peers, although the snapshot at `index` covers it. A full disk keeps none.
    ///
    /// After an early snapshot, the whole tail stays only for a peer that needs it now. A peer that falls
    /// behind later needs only later entries.
    func logTailBytes(behind index: LogIndex) -> UInt64 {
        if journal.isFull { return 0 }
        guard settings.scalesLogTail, logSize.isLastEarly, !replica.hasPeer(behind: index) else {
            return settings.logTailBytes
        }
        if replica.raft.membership.all == [node] { return 0 }
        return min(settings.logTailBytes, UInt64(logSize.lastIntervalBytes / Self.partsPerInterval))
    }
}
