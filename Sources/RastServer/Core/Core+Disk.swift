// The disk: its results go to the journal and the replica, and a lack of space is reported (rule 13).
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastJournal
internal import RastKeyValue
internal import RastNetwork
internal import RastReplica
internal import RastWire

extension Core {
    /// Takes over what the disk thread and the other threads have done.
    mutating func takeResults() {
        disk.takeOutcomes(into: &buffers.outcomes)
        for outcome in buffers.outcomes {
            if outcome.syncNanoseconds > 0 { meters.diskSyncs.observe(nanoseconds: outcome.syncNanoseconds) }
            journal.completed(
                outcome.id, failure: outcome.failure, into: &buffers.completions,
                operations: &buffers.operations)
        }
        buffers.outcomes.removeAll(keepingCapacity: true)
        takeCompletions()
        results.takeNow(into: &buffers.results)
        for result in buffers.results { take(result) }
        buffers.results.removeAll(keepingCapacity: true)
    }

    mutating func takeCompletions() {
        for completion in buffers.completions { take(completion) }
        buffers.completions.removeAll(keepingCapacity: true)
    }

    private mutating func take(_ completion: JournalCompletion) {
        switch completion {
        case .started:
            replica.started()
            reader.measure()
        case .persisted(let write): replica.persisted(write)
        case .stored(let hardState): replica.stored(hardState)
        case .storedIdentity: replica.storedIdentity()
        case .storedCorruption: log.warning("this node has recorded that its log is corrupted")
        case .clearedCorruption: replica.clearedCorruption()
        case .received(let next): replica.received(upTo: next)
        case .notReceived(let failure):
            log.error(
                "there is no disk space for the leader's snapshot (\(failure.message)): free some space")
            replica.notReceived()
        case .compacted(let index):
            replica.compacted(through: index)
            reader.measure()
        case .notRemoved(let file, let failure):
            log.warning("\(file) is not needed any more and stays (\(failure.message)): remove it")
        case .stopped: end = .stopped
        case .failed(let failure):
            log.critical(
                """
                the disk failed (\(failure.message)): this node writes nothing more, leads and votes no \
                more, and acknowledges nothing. It serves local reads until it is stopped. Check the disk, \
                then restart the node
                """)
            replica.diskFailed()
        }
    }

    private mutating func take(_ result: BackgroundResult) {
        switch result {
        case .addresses(let place, let addresses): peers.resolved(place, addresses)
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
            log.critical("\(corruption)")
            journal.store(corruption: corruption, into: &buffers.operations)
            replica.foundCorruption(at: max(corruption.index, after.next))
        case .unreadable(.disk(let failure), _, let peer):
            log.error("entries for node \(peer) could not be read (\(failure.message)); trying again")
            replica.notLoaded(for: peer)
        case .snapshotChunk(let bytes, let id, let offset, let peer):
            replica.loadedChunk(bytes, of: id, offset: offset, for: peer)
        case .snapshotTaken(let id, let sum, let bytes):
            pins.endSnapshot()
            replica.snapshotTaken(id, sum: sum, bytes: bytes)
        case .snapshotFailed(let id, let reason):
            log.error(
                "the snapshot at \(id) could not be written (\(reason)); the log grows until one can be")
            pins.endSnapshot()
            replica.snapshotFailed(id)
        case .opened(let opened, let reason):
            if opened == nil { log.error("the received snapshot is not valid (\(reason))") }
            replica.opened(opened)
        }
    }

    /// Has entries read for a peer that is far behind.
    mutating func load(after: LogIndex, through: LogIndex, for peer: NodeID) {
        let extents = journal.extents(after: after, through: through, bytesMax: Self.loadBytesMax)
        reader.read(extents, after: after, for: peer)
    }
    private static let loadBytesMax = 1 << 20

    // Disk space ------------------------------------------------------------------------------------------

    /// Has the data directory measured: once a second, and more often while the log approaches the reserve.
    /// The reader thread does it, since it may block.
    mutating func measureDisk() {
        if !journal.takeMeasurementRequest(), now < diskSpace.measuredAt + 1_000_000_000 { return }
        diskSpace.measuredAt = now
        reader.measure()
    }

    var diskReserve: UInt64 { replica.diskReserve(atLeast: UInt64(configuration.diskReserveBytes)) }

    private mutating func take(_ usage: DiskUsage) {
        diskSpace.usage = usage
        // Where the system does not say what is free, the disk is full once a write finds no space.
        guard let free = usage.freeBytes else { return }
        // The reserve is for the snapshot that is being written, among others. Segments that wait for reuse
        // are removed for it, and then corrupted files.
        let left = free + usage.draftBytes + usage.keptBytes + journal.reusableBytes
        if free + usage.draftBytes < diskReserve + journal.settings.segmentBytes { journal.releaseReusable() }
        if left - usage.keptBytes < diskReserve, usage.keptBytes > 0 { reader.removeKept() }
        journal.measured(free: left, reserve: diskReserve, nextSnapshot: UInt64(replica.nextSnapshotBytes))
        replica.diskHeadroom(journal.headroom)
    }

    /// Tells the replica, before it decides, whether the disk is full. A full leader transfers leadership.
    mutating func reportDiskSpace() {
        replica.logOverheadGrew(by: journal.takeOverheadBytes())
        journal.isWaitingForSpace = disk.isWaitingForSpace
        if journal.isFull {
            replica.diskSpaceLeft(journal.remainingCapacity)
            if diskSpace.fullLoggedAt.map({ now >= $0 + Self.fullLogInterval }) ?? true { logFullDisk() }
        } else if diskSpace.fullLoggedAt != nil {
            diskSpace.fullLoggedAt = nil
            replica.diskSpaceLeft(nil)
            log.notice("the disk has free space again: this node accepts writes")
        }
    }
    private static let fullLogInterval: UInt64 = 60_000_000_000

    private mutating func logFullDisk() {
        diskSpace.fullLoggedAt = now
        log.error(
            """
            \(fullDiskReason). Writes are refused with 507 where this node leads, and another takes over if \
            it can; reads and deletes go on. \(DiskSpaceRecord.advice)
            """)
    }

    private var fullDiskReason: String {
        let usage = diskSpace.usage
        // A quota, a limit of the process, or blocks that the file system counts otherwise.
        if let refusal = disk.refusal ?? journal.spaceFailure,
            usage.freeBytes.map({ $0 > diskReserve }) ?? true
        {
            return "the log cannot grow (\(refusal.message))"
        }
        return """
            the disk is full: \(configuration.data) has \(usage.freeBytes ?? 0) bytes left, and \
            \(diskReserve) are to stay free for a snapshot (--disk-reserve)
            """
    }
}

/// The disk's space, as far as it is known.
struct DiskSpaceRecord {
    /// As it was last measured.
    var usage: DiskUsage
    var measuredAt: UInt64 = 0
    /// When the log last had that the disk is full; nil while it is not full.
    var fullLoggedAt: UInt64?

    static let advice = "Free some space or enlarge the volume; no restart is needed"
}

/// The size of the data directory and the free space, in bytes.
struct DiskUsage: Sendable {
    var logBytes: UInt64 = 0
    /// Nil where the system does not say.
    var freeBytes: UInt64?
    /// Snapshots that are being written, received or replaced.
    var draftBytes: UInt64 = 0
    /// Corrupted files that are kept for people, and may be removed for space.
    var keptBytes: UInt64 = 0
    /// The number of open descriptors of the process, where the system says.
    var openDescriptors: UInt64?
}
