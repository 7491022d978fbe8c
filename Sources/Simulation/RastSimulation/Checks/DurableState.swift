// The durable state of a node: term, vote and log, derived from the bytes of completed disk operations.
internal import RaftCore
internal import RastJournal
internal import RastWire

/// The term, vote and log that would survive a crash now. The journal's own reports are not used.
struct DurableState {
    private(set) var term: UInt64 = 0
    private(set) var vote: NodeID?
    /// The content of the other slot, while it differs.
    private(set) var olderVote: (term: UInt64, vote: NodeID?)?
    private(set) var log: [LogRecord] = []
    /// The log in the segment files alone, where it differs from the log together with the snapshot.
    private var logInSegments: [LogRecord]?
    var written: [LogRecord] { logInSegments ?? log }
    /// The newest snapshot with a durable name. It covers all entries up to its end.
    var snapshot: EntryID?
    /// The commit index in the last batch.
    private(set) var statedCommit = 0

    init() {}

    /// The state after a completed start.
    init(term: UInt64, vote: NodeID?, log: [LogRecord]) {
        self.term = term
        self.vote = vote
        self.log = log
    }

    /// Takes the bytes of a completed operation on a file with a durable name. Returns the lowest index of
    /// its entries, if it has any.
    mutating func apply(_ action: DiskAction) throws(Violation) -> Int? {
        switch action {
        case .write(.vote, _, let slices, _):
            takeVote(Self.bytes(of: slices))
            return nil
        case .write(.segment, _, let slices, _):
            return try takeBatch(Self.bytes(of: slices))
        case .write, .prepare, .rename, .remove, .keep, .syncFolder:
            return nil
        }
    }

    /// A snapshot's name became durable. The log continues after it if it contains the snapshot's last entry.
    mutating func useSnapshot(_ id: EntryID, _ table: EntryTable) {
        if snapshot.map({ $0.index < id.index }) ?? true { snapshot = id }
        let before = log
        log.install(id, table, discardsLog: false)
        guard log.count != before.count || log.last != before.last else { return }
        logInSegments = logInSegments ?? before
    }

    /// The newest snapshot is lost. Falls back to an older one, and to the entries in the segment files.
    mutating func fallBack(to snapshot: EntryID?) {
        log = written
        logInSegments = nil
        self.snapshot = snapshot
    }

    /// The name of a segment became durable. Its header says after which entry the log continues.
    mutating func continueLog(after base: EntryID, _ table: EntryTable) {
        let index = Int(base.index.rawValue)
        if index < log.count { log.removeSubrange(index...) }
        logInSegments = nil
        // A snapshot of applied entries can be ahead of a slow log.
        if let snapshot { useSnapshot(snapshot, table) }
    }

    /// Whether the segment files have the first `count` entries of a log, at least one.
    func holds(_ count: Int, of log: [LogRecord]) -> Bool {
        count <= min(written.count, log.count) && written[count - 1] == log[count - 1]
    }

    static func bytes(of slices: [ByteSlice]) -> [UInt8] {
        var bytes: [UInt8] = []
        for slice in slices { bytes += slice.bytes[slice.range] }
        return bytes
    }

    private mutating func takeVote(_ bytes: [UInt8]) {
        guard let slot = try? VoteSlot(bytes.span, at: 0) else { return }
        olderVote = (slot.term.rawValue, slot.vote) == (term, vote) ? nil : (term, vote)
        term = slot.term.rawValue
        vote = slot.vote
    }

    /// The state without a vote that only one slot has. No message may rely on that vote (rule 9).
    var inBothSlots: DurableState {
        guard let olderVote else { return self }
        var state = self
        (state.term, state.vote) = olderVote
        return state
    }

    private mutating func takeBatch(_ bytes: [UInt8]) throws(Violation) -> Int? {
        do throws(WireError) {
            let head = try BatchHead.read(bytes.span, at: 0)
            try head.verify(bytes.span)
            statedCommit = Int(head.head.commit.rawValue)
            guard !head.entries.isEmpty else { return nil }
            return try take(bytes, head.entries)
        } catch {
            throw Violation("disk: an invalid batch was written: \(error)")
        }
    }

    private mutating func take(_ bytes: [UInt8], _ range: Range<Int>) throws(WireError) -> Int? {
        do throws(Violation) {
            guard var written = logInSegments else { return try log.appendLines(bytes.span, range) }
            // A snapshot is ahead of these batches, which may even have entries that it has replaced.
            let first = try written.appendLines(bytes.span, range)
            // Equal records imply equal logs before them.
            let hasCaughtUp = written.count >= log.count && written[log.count - 1] == log.last
            (log, logInSegments) = hasCaughtUp ? (written, nil) : (log, written)
            return first
        } catch {
            throw WireError(offset: range.lowerBound, problem: .order)
        }
    }
}
