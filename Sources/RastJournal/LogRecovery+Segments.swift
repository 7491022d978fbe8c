// Selects the log segments that continue the snapshot, and handles missing and corrupted ones.
internal import RaftCore
internal import RastWire

extension LogRecovery {
    /// Reads the segments in order, and discards the log if it does not continue the snapshot.
    ///
    /// Recovery begins at the first segment whose base the snapshot covers. After corruption, or a missing
    /// segment, it begins again at a later segment, if the snapshot covers the lost part too. So a removal of
    /// old segments may be interrupted at any time.
    mutating func read(
        _ directory: DirectoryContents, from storage: some Storage, isSnapshotLost: Bool,
        onEntry: (Span<UInt8>, EntryLine) throws(RecoveryError) -> Void
    ) throws(RecoveryError) {
        let numbers = directory.segments.map(\.number)
        var position = directory.firstUsableSegment(from: 0, coveredTo: snapshot.index)
        if position == nil, snapshot != .zero || isSnapshotLost || !numbers.isEmpty || directory.hadLog {
            neededSnapshot = directory.segments.first?.head?.base
            endLog(
                isSnapshotLost || neededSnapshot != nil ? .snapshot : .segment, segment: numbers.first ?? 1)
            mustDiscard = true
        }
        while let begin = position {
            leftovers = Array(numbers[..<begin])
            restart(at: directory.segments[begin].head, limit: directory.lastValidBatch(at: begin))
            guard let next = try read(directory, at: begin, from: storage, onEntry: onEntry) else { break }
            position = directory.firstUsableSegment(from: next, coveredTo: snapshot.index)
        }
        if let missing, directory.snapshots.isEmpty {
            // Only snapshots allow the removal of segments. So a person removed this one, and can put it
            // back.
            throw .missing(segment: missing)
        }
        alignWithSnapshot()
        // Entries were delivered as committed, and then discarded: the segments belong to different logs.
        guard delivered <= commit else { throw .inconsistent(segment: numbers.last ?? 1, offset: 0) }
        try deliver(through: commit, onEntry)
    }

    /// Reads the segments from position `begin` on.
    ///
    /// - Returns: the position at which recovery may begin again if a part is lost; nil if nothing is lost.
    private mutating func read(
        _ directory: DirectoryContents, at begin: Int, from storage: some Storage,
        onEntry: (Span<UInt8>, EntryLine) throws(RecoveryError) -> Void
    ) throws(RecoveryError) -> Int? {
        for position in begin..<directory.segments.count {
            let (number, bytes, head) = directory.segments[position]
            // The log cannot begin with a segment whose header is corrupted.
            segments.append(
                Journal.SegmentSummary(
                    number: number, base: head?.base.index ?? LogIndex(maxSafeInteger), bytes: 0))
            // Skip a segment whose batches are all invalid by a later header.
            let limit = directory.lastValidBatch(at: position)
            if let limit, limit <= sequence { continue }
            guard let head else {
                endLog(.header, segment: number)
                return position + 1
            }
            guard sequence >= head.after else {
                // Batches before this segment are missing. If a file number is missing too, it had them.
                let before = position > begin ? directory.segments[position - 1].number + 1 : number
                if before != number { missing = before }
                endLog(.segment, segment: before)
                return position
            }
            guard continueLog(after: head.base) else {
                endLog(.snapshot, segment: number)
                neededSnapshot = head.base
                mustDiscard = true
                return position + 1
            }
            var reader = LogReader(storage, .segment(number), end: bytes)
            let isFollowed =
                position + 1 < directory.segments.count
                && directory.segments[position + 1].number == number + 1
            try read(
                &reader, number: number, head: head, limit: limit, isFollowed: isFollowed, onEntry: onEntry)
            if lost != nil {
                // A corrupted header of the next segment can make the batches here seem to end too early.
                if position + 1 < directory.segments.count, directory.segments[position + 1].head == nil {
                    noteCorrupted(directory.segments[position + 1].number)
                }
                return position + 1
            }
        }
        return nil
    }
}
