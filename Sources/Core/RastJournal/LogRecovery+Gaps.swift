// Continues the log behind corrupted batches whose entries are not needed (rule 8).
internal import RaftCore
internal import RastWire

extension LogRecovery {
    /// Skips the invalid batch at `offset`, and further ones, if the log is complete without them.
    ///
    /// The first entry behind a gap decides that, because it replaces all entries from its index on. If none
    /// follows, the number of corrupted lines must show that the snapshot covers them.
    ///
    /// - Returns: the offset of the next batch to read; nil if the gap may contain an entry that is needed.
    mutating func skipGap(
        at offset: UInt64, _ reader: inout LogReader<some Storage>, number: UInt64, limit: UInt64?
    ) throws(RecoveryError) -> UInt64? {
        var offset = offset
        var end = offset
        var seen = sequence
        var commit = recordedCommit
        // An earlier commit index beyond the log must not justify a continuation, because the next start may
        // no longer have its segment.
        var lastingCommit = min(recordedCommit, last.index)
        // The highest index that the gap can contain; nil if that is not known.
        var reach: LogIndex? = last.index
        while offset < reader.end, seen < limit ?? .max {
            guard var batch = try reader.announcedBatch(at: offset), batch.head.segment == number,
                batch.head.sequence > seen
            else {
                offset += UInt64(pageBytes)
                continue
            }
            let isNext = batch.head.sequence == seen + 1
            if batch.integrity == .corrupted {
                guard isNext, let lines = batch.keepValidEnd(after: last.index, in: reader.bytes.span) else {
                    offset += UInt64(pageBytes)
                    continue
                }
                reach = lines.flatMap { count in reach.map { $0 + UInt64(count) } }
            } else if batch.head.sequence > limit ?? .max {
                // The start that set the limit has read no earlier batch behind this one.
                return nil
            } else if !isNext {
                reach = nil
            }
            commit = max(commit, batch.head.commit)
            lastingCommit = max(lastingCommit, batch.head.commit)
            if !batch.entries.isEmpty {
                guard let first = try? EntryLine.read(reader.bytes.span, at: batch.entries.lowerBound),
                    continueLog(with: first.id, commit: lastingCommit)
                else { return nil }
                durable = max(durable, batch.head.sequence - 1)
                sequence = batch.head.sequence - 1
                guard batch.integrity == .corrupted else { return offset }
                try apply(batch, reader.bytes.span, number: number)
                return batch.end
            }
            (offset, end, seen) = (batch.end, batch.end, batch.head.sequence)
        }
        guard limit == nil, seen >= durable, let reach, max(reach, commit) <= snapshot.index else {
            return nil
        }
        sequence = seen
        return end
    }

    /// Prepares the log for the first entry behind a gap.
    ///
    /// The entry before it must be the one that the log or the snapshot has. That holds if both have the same
    /// term (§5.3), or if the earlier one was committed.
    ///
    /// - Parameters:
    ///   - first: the entry.
    ///   - commit: the highest commit index up to the header of its batch.
    /// - Returns: false if entries before it may be lost.
    private mutating func continueLog(with first: EntryID, commit: LogIndex) -> Bool {
        if first.index > base.index, first.index <= last.index.next {
            let before = entryID(before: first.index)
            if before.term == first.term || before.index <= recordedCommit || before == snapshot {
                return true
            }
        }
        let followsSnapshot =
            first.index == snapshot.index.next && (first.term == snapshot.term || commit >= snapshot.index)
        guard first.index <= snapshot.index || followsSnapshot else { return false }
        discard(to: snapshot)
        return true
    }
}

extension Batch {
    /// Reduces a batch with a wrong checksum to its last entries, as far as their own checksums are right.
    ///
    /// - Parameters:
    ///   - last: the last index before the batch. Lower ones may be from an earlier use of the file.
    ///   - bytes: the reader's buffer.
    /// - Returns: nil if the header's length is wrong. Otherwise the highest number of entries that the
    ///   dropped bytes can have had, or `.some(nil)` if they are not even text.
    fileprivate mutating func keepValidEnd(after last: LogIndex, in bytes: Span<UInt8>) -> Int?? {
        let padding = entries.upperBound..<entries.upperBound + Int(end - entriesOffset) - entries.count
        guard padding.upperBound <= bytes.count, (try? checkPadding(bytes, in: padding)) != nil,
            bytes[entries.upperBound - 1] == 0x0A
        else { return nil }
        var (kept, offset) = (entries.lowerBound, entries.lowerBound)
        var previous: EntryID?
        while offset < entries.upperBound {
            if let line = try? EntryLine.read(bytes, at: offset), line.id.index > last {
                if let previous, line.id.index != previous.index.next { kept = offset }
                (previous, offset) = (line.id, line.line.upperBound)
            } else {
                repeat { offset += 1 } while bytes[offset - 1] != 0x0A && !beginsEntry(bytes, at: offset)
                (previous, kept) = (nil, offset)
            }
        }
        let dropped = entries.lowerBound..<kept
        entriesOffset += UInt64(dropped.count)
        entries = kept..<entries.upperBound
        // The other numbers of the header are not verified.
        head = BatchHead(
            segment: head.segment, sequence: head.sequence, bytes: UInt64(entries.count), term: .zero,
            commit: .zero, durable: 0)
        // A flipped bit can make one such byte from a quote.
        guard dropped.count(where: { bytes[$0] < 0x08 }) <= 1 else { return .some(nil) }
        // A flipped bit cannot hide both the end of a line and the beginning of the next.
        return max(dropped.count { bytes[$0] == 0x0A }, dropped.count { beginsEntry(bytes, at: $0) })
    }
}

/// Whether the text with which every entry begins is at `offset`. No JSON string can contain it.
func beginsEntry(_ bytes: Span<UInt8>, at offset: Int) -> Bool {
    offset + entryOpening.count <= bytes.count && bytes[offset] == 0x7B
        && entryOpening.indices.allSatisfy { bytes[offset + $0] == entryOpening[$0] }
}

private let entryOpening = Array(#"{"sum":""#.utf8)
