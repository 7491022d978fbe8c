// Sizes and intervals of the journal.
public import RaftCore

public struct JournalSettings: Hashable, Sendable {
    /// The size of a segment that is prepared ahead of use.
    public var segmentBytes: UInt64 = 64 << 20
    /// The size of the segment that a start opens. It is small, so that the node is ready soon.
    public var firstSegmentBytes: UInt64 = 4 << 20
    /// The number of bytes of the next segment that are prepared at a time. Batches wait for them.
    public var prepareBytes: UInt64 = 1 << 20
    /// After a batch of this size, the next segment is allocated instead of written (decision 25).
    public var largeBatchBytes = 256 << 10
    /// The maximum total size of the former segments that wait for reuse.
    public var reusableBytesMax: UInt64 = 512 << 20
    /// They are removed if the log fills no segment for this time.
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
