// Turns segments that a snapshot covers into spares, which then need no zeros (rule 6).
internal import RaftCore
internal import RastWire

extension Journal {
    /// Former segments that wait to be written again.
    struct SparePool: Sendable {
        /// In ascending order, and all after the current spare.
        var spares: [Spare] = []
        var demand = SpareDemand.none
        /// The log reached the number of the last spare during its renaming, and filled it with zeros.
        var wasOvertaken = false
    }

    /// Whether the log grows so fast that waiting spares are worth their disk space.
    enum SpareDemand: Sendable {
        case none
        /// A segment has just been filled. The end of the current iteration sets the time.
        case renewed
        case until(Instant)
    }

    /// The size of the files that wait for reuse. ``releaseReusable()`` frees it.
    public var reusableBytes: UInt64 { files.pool.spares.reduce(0) { $0 + $1.prepared } }

    /// Removes the files that wait for reuse, and keeps no others until the log has filled another segment.
    public mutating func releaseReusable() { files.pool.demand = .none }

    private var wantsSpares: Bool {
        if case .none = files.pool.demand { return false }
        return StorageRules(format).reusesSegments && !isFull
    }

    /// The highest number that a segment or a spare has.
    private var lastFileNumber: UInt64 {
        files.pool.spares.last?.number ?? files.spare?.number ?? files.active?.number ?? 0
    }

    /// Chooses the file that follows the active segment, unless that is done.
    mutating func chooseSpare() {
        guard files.spare == nil, let active = files.active else { return }
        let number = active.number + 1
        files.spare =
            files.pool.spares.first?.number == number
            ? files.pool.spares.removeFirst() : Spare(number: number)
    }

    /// Lets the demand for spares expire.
    mutating func reviewPool(now: Instant, into operations: inout [DiskOperation]) {
        switch files.pool.demand {
        case .none: break
        case .renewed: files.pool.demand = .until(now + settings.reuseTime)
        case .until(let time): if now >= time { files.pool.demand = .none }
        }
        if !files.pool.spares.isEmpty { continueCleanup(into: &operations) }
    }

    // MARK: Steps of the cleanup

    /// Renames a segment to a spare if one is wanted, and removes it otherwise.
    mutating func retire(_ number: UInt64, bytes: UInt64, into operations: inout [DiskOperation]) {
        let file = File.segment(number)
        guard wantsSpares, reusableBytes + bytes <= settings.reusableBytesMax else {
            return enqueue(.remove(file), reaching: .cleanedUp(file), to: &operations)
        }
        // If each batch fills a segment, the next number is always taken before the renaming ends.
        let next = lastFileNumber + (files.pool.wasOvertaken ? 2 : 1)
        let spare = Spare(number: next, prepared: bytes, isReused: true)
        enqueue(.rename(file, to: .spare(spare.number)), reaching: .retired(file), to: &operations)
        // No crash may bring the old name back once the content has changed.
        enqueue(.syncFolder(.log), reaching: .syncedCleanup(through: nil), to: &operations)
        cleanup.steps.insert(.addToPool(spare), at: 0)
    }

    /// The disk has not renamed the segment, so it is removed instead.
    mutating func notRetired(_ file: File) {
        if case .addToPool = cleanup.steps.first { cleanup.steps[0] = .remove(file) }
    }

    /// Erases the header of a renamed segment. If the disk loses the next one, recovery then reports a
    /// corrupted header, which the leader repairs, and not a misnamed file, which prevents the start.
    mutating func addToPool(_ spare: Spare, into operations: inout [DiskOperation]) {
        files.pool.wasOvertaken = spare.number <= lastFileNumber
        if files.pool.wasOvertaken { return }
        guard spare.isReused else {
            // A purge came during the renaming.
            let file = File.spare(spare.number)
            return enqueue(.remove(file), reaching: .removed(file), to: &operations)
        }
        let zeros = ByteSlice([UInt8](repeating: 0, count: pageBytes))
        enqueue(.write(.spare(spare.number), offset: 0, [zeros], isSynced: true), to: &operations)
        files.pool.spares.append(spare)
    }

    /// A step that removes a waiting spare, if they are not wanted. It must begin at once, because the log
    /// may then create a new file with that name.
    mutating func shrinkPool() -> CleanupStep? {
        guard !wantsSpares, let spare = files.pool.spares.popLast() else { return nil }
        return .remove(.spare(spare.number))
    }
}
