// Fuzzing recovery: any data directory is refused or recovered, and the next start finds the same state.
import RaftCore
import RastJournal
import RastWire

extension FuzzTarget {
    /// The input is a program that creates a directory. Checksums are valid unless it corrupts them.
    func feedJournal(_ bytes: [UInt8]) throws(Contradiction) {
        var input = FuzzInput(bytes)
        var layout = Layout()
        for _ in 0..<64 where !input.isAtEnd { layout.add(&input) }
        var disk = layout.disk
        try Self.salvage(disk)
        guard let first = try RecoveredDirectory.read(disk) else {
            try expect(
                try RecoveredDirectory.read(disk) == nil, "a second start of the same directory succeeds")
            return
        }
        var journal = first.journal
        var operations: [DiskOperation] = []
        journal.start(into: &operations)
        try Self.carryOut(&journal, operations, on: &disk)
        guard let second = try RecoveredDirectory.read(disk) else {
            throw Contradiction("the second start fails")
        }
        try expect(second.snapshot == first.snapshot, "a different snapshot after a restart")
        try expect(
            second.lines == first.lines,
            "\(first.lines.count) entries, and after a restart \(second.lines.count)")
        let (one, two) = (first.recovered, second.recovered)
        try expect(
            two.incarnation > one.incarnation,
            "the incarnation does not increase: \(one.incarnation), \(two.incarnation)")
        try expect(two.hardState.term >= one.hardState.term, "the term has decreased")
        try expect(
            two.hardState.vote == one.hardState.vote || two.hardState.term > one.hardState.term,
            "a different vote in the same term")
        try expect(
            two.hasLostData == one.hasLostData, "lost data: \(one.hasLostData), then \(two.hasLostData)")
        try expect(
            (two.corruption != nil) == (one.corruption != nil),
            "corruption found by only one start: \(one), "
                + "\(two)")
        try expect(two.commit >= one.commit, "the commit index has decreased")
    }

    /// The valid entries of any directory are in order, and the gaps are the indexes between them.
    private static func salvage(_ disk: FuzzDisk) throws(Contradiction) {
        guard let log = try? LogSalvage(node: Layout.node, snapshot: .zero, from: disk) else { return }
        var ids: [EntryID] = []
        let read: Void? = try? log.forEach(after: .zero, from: disk) { _, line in
            ids.append(line.id)
            return true
        }
        try expect(read != nil, "a salvaged entry cannot be read again")
        let isOrdered = zip(ids, ids.dropFirst()).allSatisfy { $0.index < $1.index && $0.term <= $1.term }
        try expect(isOrdered, "salvaged entries are not in order: \(ids)")
        let lost = log.gaps(after: .zero).reduce(0) { $0 + ($1.lost.upperBound.next - $1.lost.lowerBound) }
        try expect(UInt64(ids.count) + lost == ids.last?.index.rawValue ?? 0, "the gaps are wrong")
    }

    private static func carryOut(
        _ journal: inout Journal, _ operations: [DiskOperation], on disk: inout FuzzDisk
    ) throws(Contradiction) {
        var queue = operations
        var completions: [JournalCompletion] = []
        while !queue.isEmpty {
            let next = queue.removeFirst()
            disk.carryOut(next)
            journal.completed(next.id, failure: nil, into: &completions, operations: &queue)
        }
        try expect(completions.contains(.started), "the journal does not complete its start")
    }
}

/// A recovered directory.
private struct RecoveredDirectory {
    let journal: Journal
    let recovered: RecoveryReport
    let snapshot: EntryID
    /// The entries after the snapshot.
    let lines: [[UInt8]]

    /// Recovers a directory; nil if the journal refuses it.
    static func read(_ disk: FuzzDisk) throws(Contradiction) -> RecoveredDirectory? {
        var lines: [[UInt8]] = []
        let snapshot = (try? Journal.snapshots(in: disk))?.first ?? .zero
        guard let (journal, recovered) = recover(disk, snapshot, &lines) else { return nil }
        let begin = snapshot.index.rawValue
        try expect(
            begin + UInt64(lines.count) == recovered.commit.rawValue,
            "committed entries are missing or "
                + "repeated")
        for block in recovered.tail {
            try expect(
                block.first.rawValue == begin + UInt64(lines.count) + 1,
                "the uncommitted entries do not "
                    + "follow the committed ones")
            for position in 0..<block.count {
                let index = block.first + UInt64(position)
                lines.append(Array(block.bytes[block.range(from: index, through: index)]))
            }
        }
        try expect(
            begin + UInt64(lines.count) == recovered.last.index.rawValue, "the last index is wrong")
        let counted = recovered.runs.reduce(recovered.base.index.rawValue) { $0 + $1.count }
        try expect(counted == recovered.last.index.rawValue, "runs up to \(counted)")
        try expect(
            (recovered.runs.last?.term ?? recovered.base.term) == recovered.last.term,
            "the last run has another term than the last entry")
        try expect(recovered.base.index <= snapshot.index, "the log begins after its snapshot")
        for (position, line) in lines.enumerated() {
            let entry = try? EntryLine.read(line.span, at: 0)
            try expect(
                entry?.id.index.rawValue == begin + UInt64(position) + 1,
                "entry \(position + 1) has a wrong index")
        }
        return RecoveredDirectory(journal: journal, recovered: recovered, snapshot: snapshot, lines: lines)
    }

    private static func recover(
        _ disk: FuzzDisk, _ snapshot: EntryID, _ lines: inout [[UInt8]]
    ) -> (journal: Journal, recovered: RecoveryReport)? {
        var settings = JournalSettings()
        settings.firstSegmentBytes = 16 << 10
        settings.segmentBytes = 16 << 10
        return try? Journal.recover(
            node: Layout.node, settings: settings, snapshot: snapshot.index > .zero ? snapshot : nil,
            from: disk
        ) { (bytes, line) throws(RecoveryError) in
            lines.append(line.line.map { bytes[$0] })
        }
    }
}

/// Creates files step by step. Most numbers continue from the previous ones.
private struct Layout {
    static let node = NodeID(1)
    private(set) var disk = FuzzDisk()
    private var segment: UInt64 = 0
    private var sequence: UInt64 = 0
    private var index: UInt64 = 0
    private var term: UInt64 = 1
    private var commit: UInt64 = 0
    /// By term and index: the line of each entry, which is always the same (log matching, §5.3).
    private var written: [EntryID: [UInt8]] = [:]

    /// Numbers far below the limit, which no node reaches in a thousand years.
    private func number(_ input: inout FuzzInput) -> UInt64 { min(input.number(), 1 << 40) }

    private func cluster(_ input: inout FuzzInput) -> ClusterID {
        ClusterID(high: 7, low: input.below(32) == 31 ? 8 : 9)
    }

    private func node(_ input: inout FuzzInput) -> NodeID { input.below(32) == 31 ? NodeID(2) : Self.node }

    mutating func add(_ input: inout FuzzInput) {
        switch input.below(17) {
        case 0: addVote(&input)
        case 1: addIdentity(&input)
        case 2, 3: addSegment(&input)
        case 4...8: addBatch(&input)
        case 9: append(input.bytes())
        case 10: addZerosOrStop(&input)
        case 11: flip(&input)
        case 12: shorten(&input)
        case 13: addCorruption(&input)
        case 14: addSnapshot(&input)
        case 15: disk.put(input.bytes(), .spare(input.isTrue() ? segment + 1 : number(&input)), at: 0)
        default: disk.files[input.isTrue() ? .segment(number(&input)) : .vote] = input.isTrue() ? nil : []
        }
    }

    private mutating func addZerosOrStop(_ input: inout FuzzInput) {
        let pages = input.below(3)
        guard pages == 0 else { return append([UInt8](repeating: 0, count: pages * pageBytes)) }
        var page: [UInt8] = []
        let last = index == 0 ? .zero : EntryID(term: Term(term), index: LogIndex(index))
        LogEnd(segment: segment, batch: sequence, last: last).encode(into: &page)
        disk.files[.logEnd] = page
    }

    private mutating func addVote(_ input: inout FuzzInput) {
        var page: [UInt8] = []
        let vote = input.isTrue() ? NodeID(UInt64(input.below(3)) + 1) : nil
        VoteSlot(
            count: number(&input), term: Term(number(&input)), vote: vote,
            incarnation: Incarnation(number(&input)),
            hasLostData: input.below(16) == 15
        ).encode(into: &page)
        disk.put(page, .vote, at: input.isTrue() ? pageBytes : 0)
    }

    /// The journal uses only a snapshot's name, and does not check its content.
    private mutating func addSnapshot(_ input: inout FuzzInput) {
        let id = EntryID(
            term: Term(max(input.isTrue() ? term : number(&input), 1)),
            index: LogIndex(max(input.isTrue() ? index : number(&input), 1)))
        disk.files[input.below(4) == 3 ? .snapshotDraft(id) : .snapshot(id)] = []
        if input.below(8) == 7 { disk.files[.incoming] = input.bytes() }
    }

    private mutating func addIdentity(_ input: inout FuzzInput) {
        var page: [UInt8] = []
        Identity(cluster: cluster(&input), node: node(&input)).encode(into: &page)
        disk.put(page, .identity, at: 0)
    }

    private mutating func addSegment(_ input: inout FuzzInput) {
        segment = input.below(16) == 15 ? number(&input) : segment + 1
        let after = input.below(4) == 3 ? number(&input) : sequence
        let durable = input.isTrue() ? sequence : number(&input)
        var page: [UInt8] = []
        var head = SegmentHead(
            cluster: cluster(&input), node: node(&input), incarnation: Incarnation(number(&input)),
            segment: input.below(32) == 31 ? number(&input) : segment, after: after, durable: durable,
            base: base(&input))
        if segment % 2 == 0 { (head.format, head.isReused) = (FormatVersion(3), true) }
        head.encode(into: &page)
        disk.files[.segment(segment)] = page
        sequence = after
    }

    private func base(_ input: inout FuzzInput) -> EntryID {
        if input.below(4) == 3 { return EntryID(term: Term(number(&input)), index: LogIndex(number(&input))) }
        return index == 0 ? .zero : EntryID(term: Term(term), index: LogIndex(index))
    }

    private mutating func addBatch(_ input: inout FuzzInput) {
        guard disk.files[.segment(segment)] != nil else { return }
        var lines: [UInt8] = []
        for _ in 0..<input.below(5) {
            let flags = input.byte()
            if flags & 0x0F == 0x0F { index = number(&input) }
            if flags & 0x30 == 0x30 { term = number(&input) }
            index = max(index, flags & 0xC0 == 0xC0 ? 1 : index + 1)
            let command = input.isTrue() ? Array("{\"none\":true}".utf8) : [0x7B] + input.bytes() + [0x7D]
            var block = EntryBlock(first: LogIndex(index))
            block.append(index: LogIndex(index), term: Term(term), command: command.span)
            let id = EntryID(term: Term(term), index: LogIndex(index))
            lines += written[id] ?? block.bytes
            written[id] = written[id] ?? block.bytes
        }
        sequence = input.below(16) == 15 ? number(&input) : sequence + 1
        commit = input.below(4) == 3 ? number(&input) : input.isTrue() ? index : commit
        var batch: [UInt8] = []
        BatchHead(
            segment: input.below(32) == 31 ? number(&input) : segment, sequence: sequence,
            bytes: input.below(32) == 31 ? number(&input) : UInt64(lines.count), term: Term(term),
            commit: LogIndex(commit), durable: input.below(4) == 3 ? number(&input) : max(sequence, 1) - 1
        ).encode([ByteSlice(lines)], into: &batch)
        batch += lines
        batch.pad()
        append(batch)
    }

    private mutating func append(_ bytes: [UInt8]) {
        disk.put(bytes, .segment(segment), at: disk.files[.segment(segment)]?.count ?? 0)
    }

    private mutating func addCorruption(_ input: inout FuzzInput) {
        var page: [UInt8] = []
        Corruption(
            reason: Corruption.CorruptedPart.allCases[input.below(Corruption.CorruptedPart.allCases.count)],
            segment: number(&input), offset: number(&input), index: LogIndex(number(&input))
        ).encode(into: &page)
        if input.below(8) == 7 { page = input.bytes() }
        disk.files[.corruption] = page
    }

    private mutating func flip(_ input: inout FuzzInput) {
        let file: File =
            input.below(4) == 3 ? .vote : .segment(input.isTrue() ? segment : UInt64(input.below(4)))
        guard let count = disk.files[file]?.count, count > 0 else { return }
        let offset = (input.below(16) * pageBytes + input.below(256)) % count
        disk.files[file]?[offset] ^= 1 << UInt8(input.below(8))
    }

    private mutating func shorten(_ input: inout FuzzInput) {
        let file = File.segment(input.isTrue() ? segment : UInt64(input.below(4)))
        guard let count = disk.files[file]?.count else { return }
        disk.files[file]?.removeLast(min(count, input.below(4) * pageBytes + input.below(256)))
    }
}
