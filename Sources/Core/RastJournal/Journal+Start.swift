// The first writes of a start, which must be durable before the first message to a peer (rules 1, 2, 10).
public import RaftCore
internal import RastWire

extension Journal {
    /// Writes everything that must be durable before the first message to a peer. Reported as `.started`.
    ///
    /// Names and vote slots that recovery has read may only be in the page cache, so the start syncs the
    /// folders first. It also rewrites all entries that no batch records as durable. The new segment contains
    /// them before it gets its name. So at any time, the log consists of either the old batches or the new
    /// ones.
    ///
    /// A log with a gap gets no new segment yet, because its header would make all batches behind the gap
    /// invalid (rule 12).
    ///
    /// `format` is that of the recovered log, in case `rast.json` is lost and must be written again.
    public mutating func start(format: FormatVersion = .first, into operations: inout [DiskOperation]) {
        guard let plan else { return }
        self.plan = nil
        let mustStoreIdentity = plan.mustStoreIdentity || format > self.format
        self.format = max(format, self.format)
        enqueue(.syncFolder(.root), to: &operations)
        enqueue(.syncFolder(.log), to: &operations)
        // Remove old drafts before new ones can get the same names.
        for file in plan.leftovers where file.isDraft {
            enqueue(.remove(file), reaching: .removed(file), to: &operations)
        }
        enqueue(.syncFolder(.snapshot), to: &operations)
        // Keep corrupted small files before new ones replace them.
        keepCorrupted(plan.corrupted.filter { $0.folder == .root }, into: &operations)
        writeVote(.intermediate, into: &operations)
        if let corruption = plan.corruption { writeCorruption(corruption, .intermediate, into: &operations) }
        if mustStoreIdentity, let cluster { writeIdentity(cluster, .intermediate, into: &operations) }
        // Move other corrupted files only after the corruption is recorded.
        keepCorrupted(plan.corrupted.filter { $0.folder != .root }, into: &operations)
        for number in plan.staleSpares {
            enqueue(.remove(.spare(number)), reaching: .removed(.spare(number)), to: &operations)
        }
        files.spare = Spare(number: plan.segment)
        for action in plan.rewrittenInPlace { enqueue(action, to: &operations) }
        if cluster == nil || plan.keepsLog {
            prepareSpare(upTo: settings.firstSegmentBytes, into: &operations)
        } else {
            openFirstSegment(rewriting: plan.rewritten, after: plan.base, into: &operations)
        }
        if plan.hasLogEnd, !plan.keepsLog {
            enqueue(.remove(.logEnd), reaching: .removed(.logEnd), to: &operations)
        }
        scheduleCleanup(of: plan.leftovers.filter { !$0.isDraft })
        removeSegments(keepingBytes: .max)
        enqueue(.syncFolder(.log), reaching: .started, to: &operations)
    }

    /// Opens a segment that begins with a batch for each of these blocks. Without blocks, it begins with an
    /// empty batch, which records the commit index.
    private mutating func openFirstSegment(
        rewriting blocks: [EntryBlock], after base: EntryID, into operations: inout [DiskOperation]
    ) {
        guard let number = files.spare?.number else { return }
        let before = batches.sequence
        var slices: [ByteSlice] = []
        var bytes = 0
        for block in blocks.isEmpty ? [EntryBlock(first: .zero)] : blocks {
            batches.sequence += 1
            let batch = self.batch(
                [ByteSlice(block.bytes)], bytes: block.bytes.count, segment: number,
                sequence: batches.sequence)
            if block.count > 0 {
                files.map.append(
                    LogMap.StoredRange(
                        first: block.first, count: block.count, segment: number,
                        offset: UInt64(pageBytes + bytes + batch[0].count), bytes: block.bytes.count,
                        sequence: batches.sequence))
            }
            for slice in batch { bytes += slice.count }
            slices += batch
        }
        activateSpare(
            after: before, durable: batches.sequence, base: base, slices, bytes: UInt64(bytes),
            into: &operations)
        files.segments[files.segments.count - 1].highest = blocks.last?.last ?? .zero
        batches.lastWithEntries = batches.sequence
        batches.recordedCommit = batches.commit
    }

    /// Opens a segment for pending writes if the start has kept a log with a gap.
    mutating func replaceKeptLog(into operations: inout [DiskOperation]) {
        guard isStarted, files.active == nil, !pendingWrites.isEmpty else { return }
        openSegment(into: &operations)
    }

    /// Continues the log after its end in the spare. If the start has kept a log with a gap, the batches
    /// behind the gap become invalid: the leader replaces them.
    mutating func openSegment(fitting bytes: UInt64 = 0, into operations: inout [DiskOperation]) {
        activateSpare(
            after: batches.sequence, durable: batches.sequence, base: end, bytes: 0, mustFit: bytes,
            into: &operations)
    }

    /// Makes the spare the active segment (rule 6): writes its header and first batches, renames it, and
    /// syncs the folder.
    private mutating func activateSpare(
        after: UInt64, durable: UInt64, base: EntryID, _ firstBatches: [ByteSlice] = [], bytes: UInt64,
        mustFit: UInt64 = 0, into operations: inout [DiskOperation]
    ) {
        guard let cluster, let number = files.spare?.number else { return }
        let end = UInt64(pageBytes) + bytes
        let size = max(settings.firstSegmentBytes, end + mustFit, files.spare?.prepared ?? 0)
        prepareSpare(upTo: size, into: &operations)
        var head = SegmentHead(
            cluster: cluster, node: node, incarnation: incarnation, segment: number, after: after,
            durable: durable,
            base: base)
        head.format = format
        head.isReused = files.spare?.isReused == true
        var page: [UInt8] = []
        page.reserveCapacity(pageBytes)
        head.encode(into: &page)
        enqueue(
            .write(.spare(number), offset: 0, [ByteSlice(page)] + firstBatches, isSynced: true),
            to: &operations)
        enqueue(.rename(.spare(number), to: .segment(number)), to: &operations)
        enqueue(.syncFolder(.log), to: &operations)
        if let last = files.active { space.overheadBytes += last.bytes - last.end + UInt64(pageBytes) }
        files.active = ActiveSegment(number: number, bytes: size, end: end)
        files.segments.append(
            SegmentSummary(
                number: number, base: base.index, bytes: end, fileBytes: size,
                reusableBytes: reusableSizes.contains(size) ? size : nil))
        files.spare = nil
        batches.recordedDurable = max(batches.recordedDurable, durable)
    }

    private mutating func keepCorrupted(_ files: [File], into operations: inout [DiskOperation]) {
        for file in files { enqueue(.keep(file), reaching: .kept(file), to: &operations) }
    }

    /// Schedules the removal of files that earlier starts have left. It begins after this start.
    private mutating func scheduleCleanup(of leftovers: [File]) {
        var folders: [Folder] = []
        for file in leftovers {
            cleanup.steps.append(.remove(file))
            if !folders.contains(file.folder) { folders.append(file.folder) }
        }
        for folder in folders { cleanup.steps.append(.sync(folder)) }
    }

    /// Extends the spare with zeros up to `size`. Does nothing if that part is already prepared.
    mutating func prepareSpare(upTo size: UInt64, into operations: inout [DiskOperation]) {
        guard let spare = files.spare, size > spare.prepared else { return }
        enqueue(
            .prepare(
                .spare(spare.number), offset: spare.prepared, bytes: size - spare.prepared,
                isAllocatedOnly: hasLargeBatches),
            reaching: .prepared(spare.number, from: spare.prepared), to: &operations)
        space.unmeasuredBytes += size - spare.prepared
        files.spare?.prepared = size
        files.spare?.isInFlight = true
    }
}
