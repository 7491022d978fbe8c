// Selects the log segments that continue the snapshot, and handles missing and corrupted ones.
internal import RaftCore
internal import RastWire

extension LogRecovery {
    /// Reads the segments in order, and discards the log if it does not continue the snapshot.
    ///
    /// Recovery begins at the first segment whose base the snapshot covers. After corruption, or a missing
    /// segment, it goes on at a later segment whose base the log or the snapshot has. So a removal of old
    /// segments may be interrupted at any time.
    mutating func read(
        _ directory: DirectoryContents, from storage: some Storage, isSnapshotLost: Bool,
        onEntry: (Span<UInt8>, EntryLine) throws(RecoveryError) -> Void
    ) throws(RecoveryError) {
        let numbers = directory.segments.map(\.number)
        if let begin = directory.firstUsableSegment(coveredTo: snapshot.index) {
            for position in begin..<numbers.count {
                try read(directory, at: position, isFirst: position == begin, from: storage, onEntry: onEntry)
            }
        } else if snapshot != .zero || isSnapshotLost || !numbers.isEmpty || directory.hadLog {
            neededSnapshot = directory.segments.first?.head?.base
            let first = numbers.first ?? 1
            if !numbers.isEmpty, neededSnapshot == nil {
                endLog(.header, segment: first)
            } else if snapshot != .zero, !isSnapshotLost, first > 1 {
                // The folder of the snapshots is there, so the log lacks its beginning.
                neededSnapshot = nil
                endLog(.segment, segment: first - 1)
            } else {
                endLog(isSnapshotLost || neededSnapshot != nil ? .snapshot : .segment, segment: first)
            }
            mustDiscard = true
        }
        if lost == nil { try findInvalidatedBatches(directory, from: storage) }
        for segment in directory.segments where segment.head == nil { noteCorrupted(segment.number) }
        if let end = directory.end, !mustDiscard || lost?.reason == .header {
            let last = numbers.last ?? 0
            if lost == nil, last < end.segment { endLog(.segment, segment: last + 1) }
            if lost != nil, continueLog(after: end.last) { closeGap() }
        }
        if let missing, directory.snapshots.isEmpty, directory.corruption == nil {
            // Only snapshots allow the removal of segments. So a person removed this one, and can put it
            // back.
            throw .missing(segment: missing)
        }
        confirm()
        alignWithSnapshot()
        // Entries were delivered as committed, and then discarded: the segments belong to different logs.
        guard delivered <= commit else { throw .inconsistent(segment: numbers.last ?? 1, offset: 0) }
        try deliver(through: commit, onEntry)
    }

    /// Reads the segment at `position`, if the log reaches it.
    private mutating func read(
        _ directory: DirectoryContents, at position: Int, isFirst: Bool, from storage: some Storage,
        onEntry: (Span<UInt8>, EntryLine) throws(RecoveryError) -> Void
    ) throws(RecoveryError) {
        let (number, bytes, head) = directory.segments[position]
        let limit = directory.lastValidBatch(at: position)
        // A later header may have made all batches of the segment invalid.
        var hasValidBatches: Bool { limit ?? .max > sequence }
        if !isFirst, lost == nil, hasValidBatches { findGap(before: position, in: directory) }
        if let head, isFirst || lost != nil {
            if !isFirst, limit ?? .max >= head.after, contains(head.base) {
                // By Log Matching, the log up to that entry is complete.
                sequence = head.after
                durable = max(durable, sequence)
                closeGap()
            } else if head.base.index <= snapshot.index {
                leftovers = directory.segments[..<position].map(\.number)
                restart(at: head, limit: limit)
            }
        }
        // The log cannot begin with a segment whose header is corrupted.
        segments.append(
            Journal.SegmentSummary(
                number: number, base: head?.base.index ?? LogIndex(maxSafeInteger), bytes: 0))
        guard lost == nil, let head, hasValidBatches else { return }
        guard continueLog(after: head.base) else {
            neededSnapshot = head.base
            mustDiscard = true
            return endLog(.snapshot, segment: number)
        }
        if let end = directory.end, end.segment == number { durable = max(durable, end.batch) }
        var reader = LogReader(storage, .segment(number), end: bytes)
        // The unused end of the last segment is searched twice. A small segment then stays in the buffer.
        if limit == nil, bytes <= JournalSettings().firstSegmentBytes { reader.readBytes = Int(bytes) }
        let next = directory.segments.dropFirst(position + 1).first
        // Without the next header, the last valid batch of this segment is not known.
        let isFollowed = next?.number == number + 1 && next?.head != nil
        try read(&reader, number: number, head: head, limit: limit, isFollowed: isFollowed, onEntry: onEntry)
    }

    /// Finds durable batches that a corrupted start of an earlier release has made invalid, if no leader has
    /// sent entries since. They may be the only copy, also once `damaged` is removed.
    private mutating func findInvalidatedBatches(
        _ directory: DirectoryContents, from storage: some Storage
    ) throws(RecoveryError) {
        guard let newest = directory.segments.last?.head, !StorageRules(newest.format).recordsLogEnd else {
            return
        }
        for (position, segment) in directory.segments.enumerated()
        where segment.number >= lastSegmentWithEntries {
            guard let limit = directory.lastValidBatch(at: position) else { continue }
            var reader = LogReader(storage, .segment(segment.number), end: segment.bytes)
            var offset = UInt64(pageBytes)
            while offset < segment.bytes {
                let batch = try reader.batch(at: offset)
                if let head = batch?.head, head.segment == segment.number, head.durable > limit {
                    invalidated = Corruption(
                        reason: .batch, segment: segment.number, offset: offset, index: last.index.next)
                    return
                }
                offset = batch?.end ?? offset + UInt64(pageBytes)
            }
        }
    }

    /// Ends the log if the segment at `position` does not follow the batches that were read.
    private mutating func findGap(before position: Int, in directory: DirectoryContents) {
        let (number, _, head) = directory.segments[position]
        guard let head else { return endLog(.header, segment: number) }
        guard sequence < head.after else { return }
        // If a file number is missing too, that file had the batches.
        let before = directory.segments[position - 1].number + 1
        if before != number { missing = before }
        endLog(.segment, segment: before)
    }
}
