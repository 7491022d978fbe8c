// The journal of a node: log, vote and identity on disk, as a state machine without input or output.
public import RaftCore
public import RastWire

/// The log, the vote and the identity of one node on disk (rules 4 to 10).
///
/// The journal never blocks. It returns disk operations, which the owner of the disk carries out in order,
/// and reports with ``completed(_:failure:into:operations:)``. An operation that needs an earlier one follows
/// it: a segment gets its name after its header is written, and its first batch after that.
public struct Journal: Sendable {
    public let settings: JournalSettings
    public let node: NodeID
    public let incarnation: Incarnation
    public internal(set) var cluster: ClusterID?
    /// The format for which the directory is marked. It never decreases.
    public internal(set) var format: FormatVersion

    /// The writes that `start` has to make; nil after `start`.
    var plan: StartPlan?
    var isStarted = false
    var shutdown = ShutdownState.none
    /// The first fatal disk failure. After it, the journal writes and reports nothing more.
    public internal(set) var failure: DiskFailure?

    /// The file `damaged` exists. Any other file may then hold the only copy of an entry, so none is removed.
    var isCorrupted: Bool

    var vote: Vote

    var files: LogFiles
    var batches: BatchState
    /// The log does not contain entries up to this one. A snapshot covers them.
    public internal(set) var base: LogIndex
    /// The last entry that was given to the disk.
    var end: EntryID
    /// Writes that wait for the next batch.
    var pendingWrites: [PendingWrite] = []

    /// The newest durable snapshot.
    public internal(set) var snapshot: EntryID?
    var incoming = IncomingTransfer()
    var cleanup = Cleanup()
    var erasure = Erasure()
    var isUpkeepPaused = false

    var queue = DiskQueue()
    var space = SpaceState()

    enum ShutdownState: Sendable { case none, requested, recordingEnd, complete }

    /// The file `vote`, which has two slots.
    struct Vote: Sendable {
        var held: HardState
        var count: UInt64
        /// The slot that is written next: the older one.
        var slot: UInt64
        /// Neither slot is valid, so the next write fills both.
        var isNew: Bool
        var hasLostData: Bool
    }

    /// The log files, and the positions of the entries in them.
    struct LogFiles: Sendable {
        var map: LogMap
        /// All segments, oldest first. The last one is the active segment.
        var segments: [SegmentSummary]
        /// The segment that batches are written to; nil until the node belongs to a cluster, and while it
        /// keeps a corrupted log.
        var active: ActiveSegment?
        var spare: Spare?
        var pool = SparePool()
        /// See ``Journal/limitSegments(to:)``.
        var segmentBytesMax = UInt64.max
    }

    struct ActiveSegment: Sendable {
        let number: UInt64
        let bytes: UInt64
        /// The offset of the next batch.
        var end: UInt64
    }

    /// The file that becomes the next segment.
    struct Spare: Sendable {
        let number: UInt64
        /// The number of bytes that were written before, or are being written with zeros.
        var prepared: UInt64 = 0
        var isInFlight = false
        /// The file was a segment, and still contains its batches.
        var isReused = false
    }

    /// The values for the header of the next batch, and those that earlier headers have recorded.
    ///
    /// Invariant after the start: `recordedDurable` ≤ `durable` ≤ `sequence`.
    struct BatchState: Sendable {
        /// The last batch that was given to the disk.
        var sequence: UInt64
        /// The last batch that is durable, with all before it.
        var durable: UInt64
        /// The highest value of `durable` that a header has recorded.
        var recordedDurable: UInt64
        /// The last batch that contains entries.
        var lastWithEntries: UInt64
        var term: Term
        /// The highest index known to be committed.
        var commit: LogIndex
        /// The commit index in the last header.
        var recordedCommit = LogIndex.zero
        /// The length of the entries in the largest recent batch. Each later batch lowers it by a sixteenth,
        /// because a load with large batches has small ones and pauses too.
        var recentBytes = 0
        var inFlight = 0
        /// The time since which no batch has been in flight; nil if an empty batch is not due.
        var idleSince: Instant?
    }

    /// One call of `append` that waits for its batch.
    struct PendingWrite: Sendable {
        let lines: [ByteSlice]
        let first: LogIndex
        let last: EntryID
        let count: Int
        let bytes: Int
        let write: WriteID
    }

    /// The writes of a start (rule 10).
    struct StartPlan: Sendable {
        /// All entries after the last batch that is recorded as durable. The start writes them again.
        let rewritten: [EntryBlock]
        /// The entry before `rewritten`, after which the new segment continues the log.
        let base: EntryID
        let corruption: Corruption?
        let mustStoreIdentity: Bool
        /// Unused spares of earlier starts.
        let staleSpares: [UInt64]
        /// Other files that are no longer needed. They are removed after the start.
        let leftovers: [File]
        /// Corrupted files. They are kept under another name.
        let corrupted: [File]
        /// The number of the new segment.
        let segment: UInt64
        /// The log has a gap. It stays as it is until the leader replaces the rest.
        let keepsLog: Bool
        /// Writes that repeat batches in place which no header records as durable.
        let rewrittenInPlace: [DiskAction]
        /// The file `stopped` exists.
        let hasLogEnd: Bool
        /// A vote slot records that the node has lost its data.
        let isDataLossRecorded: Bool
    }
}

// MARK: - Operations in flight

extension Journal {
    /// Operations in flight.
    struct DiskQueue: Sendable {
        /// The id of the last operation.
        var lastID: UInt64 = 0
        /// In the order in which the disk carries them out.
        var operations: [InFlightOperation] = []
    }

    struct InFlightOperation: Sendable {
        let id: UInt64
        let milestone: Milestone
        var isDone = false
    }

    /// The result that is reached when an operation, and all before it, have completed.
    enum Milestone: Sendable {
        /// None: a later operation completes the work.
        case intermediate
        case started
        /// A batch is durable.
        case batch(UInt64, WriteID?)
        case stored(HardState)
        case storedIdentity
        case storedCorruption
        case clearedCorruption
        /// The file `stopped` is written, or could not be.
        case storedLogEnd
        /// A write without a batch of its own is durable.
        case persisted(WriteID)
        case received(next: UInt64, transfer: UInt64)
        /// A file that was not needed any more is removed, as a step of the cleanup.
        case cleanedUp(File)
        /// A file that was not needed any more is removed, outside of the cleanup.
        case removed(File)
        /// A segment that was not needed any more has the name of a spare.
        case retired(File)
        /// A corrupted file has its new name.
        case kept(File)
        /// A step of the cleanup has synced a folder. With an index, all files up to that entry are removed.
        case syncedCleanup(through: LogIndex?)
        /// The spare with this number is prepared up to the end of the operation, which began at `from`.
        case prepared(UInt64, from: UInt64)
    }

    /// Gives the disk an operation.
    mutating func enqueue(
        _ action: DiskAction, reaching milestone: Milestone = .intermediate,
        to operations: inout [DiskOperation]
    ) {
        queue.lastID += 1
        queue.operations.append(InFlightOperation(id: queue.lastID, milestone: milestone))
        operations.append(DiskOperation(id: queue.lastID, action: action))
    }
}

public struct JournalSettings: Hashable, Sendable {
    /// The size of a segment that is prepared ahead of use, unless the owner limits it.
    public var segmentBytes: UInt64 = 64 << 20
    /// The size of the segment that a start opens. It is small, so that the node is ready soon.
    public var firstSegmentBytes: UInt64 = 4 << 20
    /// The number of bytes of the next segment that are prepared at a time. Batches wait for them.
    public var prepareBytes: UInt64 = 1 << 20
    /// After a recent batch of this size, the next segment is allocated, not written (architecture.md).
    public var largeBatchBytes = 32 << 10
    /// The maximum total size of the former segments that wait for reuse.
    public var reusableBytesMax: UInt64 = 512 << 20
    /// They are removed if the log fills no segment for this time. Only a busy log gains from them.
    public var reuseTime = Interval.milliseconds(10_000)
    /// The maximum size of a batch. A larger write has its own batch.
    public var batchBytesMax = 1 << 20
    /// The maximum number of batches in flight.
    public var batchesInFlightMax = 1
    /// The disk's idle time after which an empty batch records the last durable batch.
    public var idleBeforeEmptyBatch = Interval.milliseconds(50)
    /// The interval between attempts to prepare the next segment while the disk is full.
    public var fullRetry = Interval.milliseconds(1_000)
    /// The maximum number of unsynced bytes of an incoming snapshot. Batches wait for each sync.
    public var receivedBytesPerSync: UInt64 = 8 << 20

    public init() {}
}
