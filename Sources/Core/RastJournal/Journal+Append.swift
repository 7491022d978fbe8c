// Writes entries to the log in batches: one disk write for all writes that came during the last one (rule 5).
public import RaftCore
public import RastWire

extension Journal {
    /// Takes entries to be written. They replace all entries from `first` on.
    ///
    /// Reported as `.persisted(write)`, or by the report of a later write.
    ///
    /// - Parameters:
    ///   - lines: the encoded entries from `first` to `last`.
    ///   - first: the index of the first entry.
    ///   - last: the last entry.
    ///   - write: the id of this write.
    public mutating func append(_ lines: [ByteSlice], first: LogIndex, last: EntryID, write: WriteID) {
        guard failure == nil, shutdown == .none else { return }
        let count = last.index >= first ? Int(last.index - first) + 1 : 0
        var bytes = 0
        for slice in lines { bytes += slice.count }
        pendingWrites.append(
            PendingWrite(lines: lines, first: first, last: last, count: count, bytes: bytes, write: write))
    }

    /// Gives the disk the next batch, if not too many are in flight, and continues to prepare the next
    /// segment.
    ///
    /// - Parameters:
    ///   - now: the current time.
    ///   - commit: the highest index known to be committed. `append` has received all entries up to it.
    ///   - holdsEntries: whether new entries must wait, as they would for a slow disk.
    ///   - operations: receives the disk operations.
    public mutating func iterationEnded(
        now: Instant, commit: LogIndex, holdsEntries: Bool = false, into operations: inout [DiskOperation]
    ) {
        // A stopping journal drops new entries. A start would apply the ones that they replace.
        if shutdown == .none { batches.commit = max(batches.commit, commit) }
        guard isStarted, failure == nil else { return }
        replaceKeptLog(into: &operations)
        guard files.active != nil else {
            if shutdown == .none { prepareNext(now: now, into: &operations) }
            return
        }
        if !pendingWrites.isEmpty {
            if holdsEntries, shutdown == .none {
                batches.idleSince = nil
            } else if batches.inFlight < settings.batchesInFlightMax {
                writePending(into: &operations)
            }
        } else if batches.inFlight == 0, isEmptyBatchDue {
            let since = batches.idleSince ?? now
            batches.idleSince = since
            if now >= since + settings.idleBeforeEmptyBatch { writeEmptyBatch(into: &operations) }
        }
        if shutdown == .none { prepareNext(now: now, into: &operations) }
        reviewPool(now: now, into: &operations)
    }

    /// The latest time for the next call of `iterationEnded`.
    public var wakeAt: Instant? {
        guard isStarted, failure == nil, shutdown == .none else { return nil }
        if let idleSince = batches.idleSince { return idleSince + settings.idleBeforeEmptyBatch }
        if case .at(let time) = space.preparation { return time }
        if case .until(let time) = files.pool.demand, !files.pool.spares.isEmpty { return time }
        return nil
    }

    /// Whether a batch with entries is not yet recorded as durable.
    var isEmptyBatchDue: Bool { batches.lastWithEntries > batches.recordedDurable }

    /// Writes a batch with as many pending writes as fit.
    mutating func writePending(into operations: inout [DiskOperation]) {
        var lines: [ByteSlice] = []
        var bytes = 0
        var taken: [PendingWrite] = []
        for next in pendingWrites {
            guard taken.isEmpty || bytes + next.bytes <= settings.batchBytesMax else { break }
            lines += next.lines
            bytes += next.bytes
            taken.append(next)
        }
        pendingWrites.removeFirst(taken.count)
        guard let write = taken.last?.write else { return }
        batches.term = max(batches.term, write.term)
        var offset = writeBatch(lines, bytes: bytes, write: write, into: &operations)
        for next in taken where next.count > 0 {
            files.map.append(
                LogMap.StoredRange(
                    first: next.first, count: next.count, segment: files.active?.number ?? 0, offset: offset,
                    bytes: next.bytes, sequence: batches.sequence))
            offset += UInt64(next.bytes)
            end = next.last
            let active = files.segments.count - 1
            files.segments[active].highest = max(files.segments[active].highest, end.index)
        }
        batches.lastWithEntries = batches.sequence
    }

    /// The commit index for the next batch header. It must not cover entries on disk that a pending write
    /// replaces: recovery would take the old ones for committed.
    var commitToRecord: LogIndex {
        var index = batches.commit
        for next in pendingWrites where next.count > 0 { index = min(index, next.first.previous) }
        return index
    }

    /// Writes a batch without entries. Its header records the last durable batch and the commit index.
    mutating func writeEmptyBatch(into operations: inout [DiskOperation]) {
        _ = writeBatch([], bytes: 0, write: nil, into: &operations)
    }

    /// Gives the disk the next batch. Opens a new segment if the active one has too little space.
    ///
    /// - Returns: the offset of the entries in the segment.
    private mutating func writeBatch(
        _ entries: [ByteSlice], bytes: Int, write: WriteID?, into operations: inout [DiskOperation]
    ) -> UInt64 {
        batches.recentBytes = max(bytes, batches.recentBytes - batches.recentBytes / 16)
        let most = BatchHead.bytesMax + bytes
        let needed = UInt64(most + paddingBytes(after: most))
        if let active = files.active, active.end + needed > active.bytes {
            chooseSpare()
            files.pool.demand = .renewed
            openSegment(fitting: needed, into: &operations)
        }
        guard let active = files.active else { preconditionFailure("a batch needs a segment") }
        batches.sequence += 1
        let batch = batch(entries, bytes: bytes, segment: active.number, sequence: batches.sequence)
        enqueue(
            .write(.segment(active.number), offset: active.end, batch, isSynced: true),
            reaching: .batch(batches.sequence, write), to: &operations)
        batches.inFlight += 1
        batches.idleSince = nil
        batches.recordedDurable = max(batches.recordedDurable, batches.durable)
        batches.recordedCommit = commitToRecord
        var total = 0
        for slice in batch { total += slice.count }
        space.overheadBytes += UInt64(total - bytes)
        space.unmeasuredBytes += UInt64(total)
        files.active?.end = active.end + UInt64(total)
        files.segments[files.segments.count - 1].bytes = active.end + UInt64(total)
        return active.end + UInt64(batch[0].count)
    }

    /// The slices of a batch: header, entries, padding.
    func batch(_ entries: [ByteSlice], bytes: Int, segment: UInt64, sequence: UInt64) -> [ByteSlice] {
        let head = BatchHead(
            segment: segment, sequence: sequence, bytes: UInt64(bytes), term: batches.term,
            commit: commitToRecord, durable: batches.durable)
        var line: [UInt8] = []
        line.reserveCapacity(BatchHead.bytesMax)
        head.encode(entries, into: &line)
        let padding = paddingBytes(after: line.count + bytes)
        return [ByteSlice(line)] + entries
            + (padding > 0 ? [ByteSlice(Self.padding, pageBytes - padding..<pageBytes)] : [])
    }

    /// A page of spaces that ends with a newline. Its last bytes pad a batch.
    private static let padding: [UInt8] = {
        var page: [UInt8] = [0x20]
        page.pad()
        return page
    }()

    /// Prepares the next part of the spare, if the disk is idle, or if the spare would not be ready in time.
    private mutating func prepareNext(now: Instant, into operations: inout [DiskOperation]) {
        switch space.preparation {
        case .now: break
        case .afterRetryInterval:
            space.preparation = .at(now + settings.fullRetry)
            return
        case .at(let time):
            guard now >= time else { return }
            space.preparation = .now
        }
        guard let active = files.active else {
            // The first segment of this start, if the disk was full before.
            guard !space.isReserved, files.spare?.isInFlight == false else { return }
            return prepareSpare(upTo: settings.firstSegmentBytes, into: &operations)
        }
        if isUpkeepPaused { return }
        chooseSpare()
        guard let spare = files.spare else { return }
        if spare.isReused {
            // The next segment has its space. It keeps its size: large batches leave many small files, and
            // extending those would cost as many zeros as new ones.
            space.failure = nil
            return
        }
        // On a full disk, the spare has the only space for deletes, and its growth shows that space is free.
        let fullBytes = isFull ? settings.segmentBytes : segmentBytes
        guard !spare.isInFlight, spare.prepared < fullBytes, mayGrowSpare else { return }
        if space.isReserved {
            space.reserveForLog -= settings.prepareBytes
            let size = min(spare.prepared + settings.prepareBytes, fullBytes)
            return prepareSpare(upTo: size, into: &operations)
        }
        // The spare is late if its prepared share is less than the filled share of the active segment.
        let isLate = Double(spare.prepared) * Double(active.bytes) < Double(active.end) * Double(fullBytes)
        // Between large batches, only as much is allocated as they need. Small ones may follow. But only
        // a success shows that a full disk has space again.
        guard isLate || batches.inFlight == 0 && (!hasLargeBatches || space.failure != nil) else { return }
        let step = hasLargeBatches ? UInt64(batches.recentBytes) * Self.batchesPerAllocation : 0
        let bytes = max(step - step % UInt64(pageBytes), settings.prepareBytes)
        prepareSpare(upTo: min(spare.prepared + bytes, fullBytes), into: &operations)
    }

    /// Whether zeros would cost more than they save in the syncs of such batches (architecture.md).
    var hasLargeBatches: Bool { batches.recentBytes >= settings.largeBatchBytes }

    /// A spare grows faster than the log, so that segments reach their full size after a small first one.
    private static let batchesPerAllocation: UInt64 = 4
}
