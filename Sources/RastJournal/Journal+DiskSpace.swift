// Behaviour on a full disk: new writes are refused, and the remaining prepared space is used (rule 13).
internal import RaftCore
internal import RastWire

extension Journal {
    /// The disk space for the next segment.
    struct SpaceState: Sendable {
        /// The last failure to prepare the spare; nil after a success.
        var failure: DiskFailure?
        /// Free space is reserved for a snapshot, so the spare is not prepared further.
        var isReserved = false
        /// The disk waits for space in the middle of an operation.
        var isWaiting = false
        var preparation = NextPreparation.now
    }

    /// The time at which the journal may continue to prepare the spare.
    enum NextPreparation: Sendable {
        case now
        /// After ``JournalSettings/fullRetry``. The end of the current iteration sets the time.
        case afterRetryInterval
        case at(Instant)
    }

    /// Whether the disk has no space for the next segment. The node then refuses new writes.
    public var isFull: Bool { space.failure != nil || space.isReserved || space.isWaiting }

    /// The reason why the next segment could not be prepared.
    public var spaceFailure: DiskFailure? { space.failure }

    /// Whether free space is reserved for a snapshot. The journal then prepares no further segment.
    public var isSpaceReserved: Bool {
        get { space.isReserved }
        set { space.isReserved = newValue }
    }

    /// Whether the disk waits for free space in the middle of an operation. All later operations wait too.
    public var isWaitingForSpace: Bool {
        get { space.isWaiting }
        set { space.isWaiting = newValue }
    }

    /// The number of bytes of entries that fit into the prepared space, less a margin; nil if the disk is not
    /// full.
    public var remainingCapacity: UInt64? {
        guard isFull else { return nil }
        guard let active = files.active, !space.isWaiting else { return 0 }
        var bytes = active.bytes - min(active.bytes, active.end) + (files.spare?.prepared ?? 0)
        for next in pendingWrites { bytes -= min(bytes, UInt64(next.bytes) + 2 * UInt64(pageBytes)) }
        return bytes - min(bytes, margin)
    }

    /// Space for writes that cannot be refused: the first entries of new terms, and empty batches.
    private var margin: UInt64 { min(2 << 20, settings.segmentBytes / 4) }
}
