// The disk: its results go to the journal and the replica, and a lack of space is reported (rule 13).
internal import RaftCore
internal import RastAPI
internal import RastJSON
public import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastWire

extension Service {
    /// An operation of the disk has ended. ``takeCompletions()`` follows the last one of an iteration.
    public mutating func completed(_ operation: UInt64, failure: DiskFailure?) {
        journal.completed(operation, failure: failure, into: &completions, operations: &operations)
    }

    public mutating func takeCompletions() {
        for completion in completions { take(completion) }
        completions.removeAll(keepingCapacity: true)
    }

    /// The disk repeats an operation that has failed for lack of space; nil: it does not.
    public mutating func diskWaits(after refusal: DiskFailure?) {
        journal.isWaitingForSpace = refusal != nil
        diskSpace.refusal = refusal
    }

    private mutating func take(_ completion: JournalCompletion) {
        switch completion {
        case .started:
            replica.started()
            tasks.append(.measureDisk)
        case .persisted(let write):
            meters.logBatches += 1
            replica.persisted(write)
        case .stored(let hardState): replica.stored(hardState)
        case .storedIdentity: replica.storedIdentity()
        case .storedCorruption: log(.warning, "this node has recorded that its log is corrupted")
        case .clearedCorruption: tasks.append(.report(.recovered))
        case .received(let next): replica.received(upTo: next)
        case .notReceived(let failure):
            log(
                .error,
                "there is no disk space for the leader's snapshot (\(failure.message)): free some space")
            replica.notReceived()
        case .compacted(let index):
            replica.compacted(through: index)
            tasks.append(.measureDisk)
        case .notRemoved(let file, let failure):
            log(
                .warning,
                "\(file) is no longer needed, but could not be deleted (\(failure.message)): remove it")
        case .stopped: end = .stopped
        case .failed(let failure):
            log(
                .critical,
                """
                the disk failed (\(failure.message)): this node no longer writes, leads, votes or \
                acknowledges entries. It serves local reads until it is stopped. \
                \(DiskSpaceRecord.failureAdvice)
                """)
            replica.diskFailed()
        }
    }

    public mutating func take(_ result: BackgroundResult) {
        switch result {
        case .usage(let usage): take(usage)
        case .scrubbed(let result): scrubber.completed(result)
        case .entries(let blocks, let peer): replica.loaded(blocks, for: peer)
        case .unreadable(.corrupted(let corruption), _, let peer) where corruption.index <= journal.base:
            // Its file was removed before it was read, since a snapshot covers it.
            replica.loaded([], for: peer)
        case .unreadable(.corrupted(let corruption), _, let peer) where replica.repairsOwnLog(readFor: peer):
            scrubber.report(ScrubFinding(corruption))
            replica.notLoaded(for: peer)
        case .unreadable(.corrupted(let corruption), let after, _):
            log(.critical, "\(corruption)")
            journal.store(corruption: corruption, into: &operations)
            replica.foundCorruption(at: max(corruption.index, after.next))
        case .unreadable(.disk(let failure), _, let peer):
            log(.error, "entries for node \(peer) could not be read (\(failure.message)); trying again")
            replica.notLoaded(for: peer)
        case .snapshotChunk(let bytes, let id, let offset, let peer):
            replica.loadedChunk(bytes, of: id, offset: offset, for: peer)
        case .snapshotTaken(let id, let sum, let bytes):
            noteSnapshotEnded()
            replica.snapshotTaken(id, sum: sum, bytes: bytes)
        case .snapshotFailed(let id, let reason):
            log(
                .error,
                "the snapshot at \(id) could not be written (\(reason)); the log grows until one can be")
            noteSnapshotEnded()
            replica.snapshotFailed(id)
        case .opened(let opened, let hasRecords, let reason):
            if opened == nil { log(.error, "the received snapshot is not valid (\(reason))") }
            if hasRecords { replica.opened(opened) } else { loadIncomingSnapshot(opened) }
        }
    }

    // Disk space ------------------------------------------------------------------------------------------

    /// Has the data directory measured: once a second, and more often while the log approaches the reserve.
    mutating func measureDisk() {
        if !journal.takeMeasurementRequest(), now < diskSpace.nextMeasurement { return }
        diskSpace.nextMeasurement = now + .milliseconds(1_000)
        tasks.append(.measureDisk)
    }

    var diskReserve: UInt64 { replica.diskReserve(atLeast: settings.diskReserveBytes) }

    /// The disk space that a backup's temporary file leaves free for writes and the next snapshot.
    public var spoolReserveBytes: UInt64 {
        diskReserve + UInt64(replica.nextSnapshotBytes) + Self.spoolMarginBytes
    }
    /// For the next segments of the log.
    private static let spoolMarginBytes: UInt64 = 128 << 20

    private mutating func take(_ usage: DiskUsage) {
        diskSpace.usage = usage
        warningRecord.throttling.observe(usage.quotaPeriods, at: now)
        // Where the system does not say what is free, the disk is full once a write finds no space.
        guard let free = usage.freeBytes else { return }
        // The reserve is for the snapshot that is being written, among others. Segments that wait for reuse
        // are removed for it, and then corrupted files.
        let left = free + usage.draftBytes + usage.keptBytes + journal.reusableBytes
        if free + usage.draftBytes < diskReserve + journal.settings.segmentBytes { journal.releaseReusable() }
        if left - usage.keptBytes < diskReserve, usage.keptBytes > 0 { tasks.append(.removeKeptFiles) }
        journal.measured(free: left, reserve: diskReserve, nextSnapshot: UInt64(replica.nextSnapshotBytes))
        replica.diskHeadroom(journal.headroom)
        let own = usage.draftBytes + usage.keptBytes + usage.logBytes + (replica.snapshot?.bytes ?? 0)
        replica.diskCapacity(free + own - min(free + own, settings.diskReserveBytes))
    }

    /// Tells the replica, before it decides, whether the disk is full. A full leader transfers leadership.
    mutating func reportDiskSpace() {
        replica.nextSnapshot.overheadBytes += journal.takeOverheadBytes()
        if journal.isFull {
            replica.diskSpaceLeft(journal.remainingCapacity)
            if diskSpace.fullLoggedAt.map({ now >= $0 + Self.fullLogInterval }) ?? true { logFullDisk() }
        } else if diskSpace.fullLoggedAt != nil {
            diskSpace.fullLoggedAt = nil
            replica.diskSpaceLeft(nil)
            log(.notice, "the disk has free space again: this node accepts writes")
        }
    }
    private static let fullLogInterval = Interval.milliseconds(60_000)

    private mutating func logFullDisk() {
        diskSpace.fullLoggedAt = now
        log(
            .error,
            """
            \(fullDiskReason). Writes are refused with 507 where this node leads, and another takes over if \
            it can; reads and deletes continue. \(DiskSpaceRecord.advice)
            """)
    }

    private var fullDiskReason: String {
        let usage = diskSpace.usage
        // A quota, a limit of the process, or blocks that the file system counts otherwise.
        if let refusal = diskSpace.refusal ?? journal.spaceFailure,
            usage.freeBytes.map({ $0 > diskReserve }) ?? true
        {
            return "the log cannot grow (\(refusal.message))"
        }
        return """
            the disk is full: \(settings.dataPath) has \(RastJSON.readable(bytes: usage.freeBytes ?? 0)) \
            left, and \(RastJSON.readable(bytes: diskReserve)) must stay free for a snapshot \
            (--disk-reserve)
            """
    }
}

/// The disk's space, as far as it is known.
struct DiskSpaceRecord {
    /// As it was last measured.
    var usage: DiskUsage
    var nextMeasurement = Instant(nanoseconds: 0)
    /// Why the disk repeats its current operation.
    var refusal: DiskFailure?
    /// When the log last had that the disk is full; nil while it is not full.
    var fullLoggedAt: Instant?

    static let advice = "Free some space or enlarge the volume; no restart is needed"
    static let failureAdvice =
        "Unless a majority is healthy, first run `rast backup FILE --consistency local` against this node. "
        + "Then repair the disk, and restart the node"
}
