// Encodes a store as a snapshot, in chunks of about 1 MiB (rule 26).
internal import RaftCore
public import RastKeyValue
public import RastWire

/// Writes a copy of a store as lines of JSON: header, blocks of rows, last line.
///
/// The encoder has its own copy of the store, so it can run on any thread while the store changes. It keeps
/// one chunk in memory.
public struct SnapshotEncoder: Sendable {
    let head: SnapshotHead
    private let store: Store
    private let hasBlocks: Bool
    private let chunkBytes: Int
    private var phase = EncodingPhase.head
    private var blocks: UInt64 = 0
    /// The number of bytes returned so far; after the last chunk, the length of the file.
    public private(set) var bytes: UInt64 = 0
    /// The checksum of the bytes returned so far.
    public private(set) var sum: UInt32 = 0

    private enum EncodingPhase: Sendable {
        case head
        case tokens(from: Int)
        case writers(from: Int)
        /// Continue with the leases after this id.
        case leases(after: UInt64)
        /// Continue with the keys in this range.
        case keys(KeyRange)
        /// Continue with the responses that were kept after this entry.
        case answers(after: UInt64)
        /// Continue with the events after this one.
        case events(after: EventID)
        case gaps
        /// Continue with the lists of format 9 in this range, after some versions of the first key.
        case lists(KeyRange, skipping: Int)
        /// Continue with this one of the versions in the archive and the buffers.
        case versions(from: Int)
        case end, complete
    }

    /// A chunk, and its last block, end after the key or event with which the chunk reaches this size.
    public static let defaultChunkBytes = 1 << 20
    /// A block ends after the row with which it exceeds this size. Blocks fit into the processor's cache, so
    /// the checksum of a new block is fast.
    static let blockBytes = 128 << 10

    /// - Parameters:
    ///   - metadata: cluster, last entry and members.
    ///   - store: a copy of the store.
    ///   - chunkBytes: the size of a chunk.
    public init(_ metadata: SnapshotMetadata, of store: Store, chunkBytes: Int = defaultChunkBytes) {
        self.init(metadata, of: store, hasBlocks: true, chunkBytes: chunkBytes)
    }

    /// `hasBlocks`: whether to group the rows into blocks. Backups have none.
    init(_ metadata: SnapshotMetadata, of store: Store, hasBlocks: Bool, chunkBytes: Int = defaultChunkBytes)
    {
        head = SnapshotHead(metadata, of: store)
        self.store = store
        self.hasBlocks = hasBlocks
        self.chunkBytes = chunkBytes
    }

    /// Whether the last chunk was returned.
    var isComplete: Bool { if case .complete = phase { true } else { false } }

    /// About the length of the file. A row is about as large as its record, and Base64 adds a third.
    var expectedBytes: Int { store.memoryBytes + store.pastMemoryBytes + store.bytes / 3 }

    /// The next chunk: about 1 MiB, or more for a larger value. Nil after the last one.
    public mutating func next() -> [UInt8]? {
        if isComplete { return nil }
        var chunk = ChunkBuilder(sum: sum, hasBlocks: hasBlocks, chunkBytes: chunkBytes)
        if case .head = phase {
            chunk.append(head)
            for quota in store.quotas.all { chunk.append { SnapshotRow.append(quota, to: &$0) } }
            phase = .tokens(from: 0)
        }
        if case .tokens(let index) = phase { appendTokens(from: index, to: &chunk) }
        if case .writers(let index) = phase { appendWriters(from: index, to: &chunk) }
        if case .leases(let id) = phase { appendLeases(after: id, to: &chunk) }
        if case .keys(let range) = phase { appendKeys(range, to: &chunk) }
        if case .answers(let index) = phase { appendAnswers(after: index, to: &chunk) }
        if case .events(let id) = phase { appendEvents(after: id, to: &chunk) }
        if case .gaps = phase { appendGaps(to: &chunk) }
        if case .lists(let range, let count) = phase { appendLists(range, skipping: count, to: &chunk) }
        if case .versions(let index) = phase { appendVersions(from: index, to: &chunk) }
        chunk.endBlock()
        blocks += chunk.blocks
        if case .end = phase {
            phase = .complete
            chunk.appendEnd(bytesBefore: bytes, blocks: blocks, keys: head.keys)
        }
        bytes += UInt64(chunk.out.count)
        sum = chunk.sum
        return chunk.out
    }

    // Each of these functions appends rows until the chunk is full. After the last row, the next phase
    // begins.

    private mutating func appendTokens(from index: Int, to chunk: inout ChunkBuilder) {
        var rest = (store.tokens?.tokens ?? [])[index...]
        while !chunk.isFull, let token = rest.popFirst() {
            chunk.append { $0 += "{\"token\":".utf8 + token.encoded(as: .stored) + "}\n".utf8 }
        }
        phase = chunk.isFull ? .tokens(from: rest.startIndex) : .writers(from: 0)
    }

    private mutating func appendWriters(from index: Int, to chunk: inout ChunkBuilder) {
        var rest = store.writers.names[index...]
        while !chunk.isFull, let name = rest.popFirst() {
            chunk.append { SnapshotRow.append(writer: name, number: rest.startIndex, to: &$0) }
        }
        phase = chunk.isFull ? .writers(from: rest.startIndex) : .leases(after: 0)
    }

    private mutating func appendLeases(after id: UInt64, to chunk: inout ChunkBuilder) {
        var last: UInt64?
        store.forEachLease(after: id) { lease in
            chunk.append { SnapshotRow.append(lease, to: &$0) }
            if chunk.isFull { last = lease.id }
            return last == nil
        }
        phase = last.map { .leases(after: $0) } ?? .keys(.all)
    }

    private mutating func appendKeys(_ range: KeyRange, to chunk: inout ChunkBuilder) {
        var last: Record?
        let hasVersions = store.versions.summary != nil
        store.forEach(in: range) { record in
            chunk.append { SnapshotRow.append(key: record, hasVersions: hasVersions, to: &$0) }
            if chunk.isFull { last = record }
            return last == nil
        }
        // Corrupted bytes in later rows then cost no key, and those in the history cost no reply.
        chunk.endBlock()
        phase = last.map { .keys(KeyRange.all.after($0.key)) } ?? .answers(after: 0)
    }

    private mutating func appendAnswers(after index: UInt64, to chunk: inout ChunkBuilder) {
        var last: UInt64?
        store.forEachStoredReply(after: index) { key, answer in
            chunk.append { SnapshotRow.append(answer, key: key, to: &$0) }
            if chunk.isFull { last = answer.index }
            return last == nil
        }
        chunk.endBlock()
        phase = last.map { .answers(after: $0) } ?? .events(after: .end(of: store.history.floor))
    }

    private mutating func appendEvents(after id: EventID, to chunk: inout ChunkBuilder) {
        var last: EventID?
        store.history.forEach(after: id) { event in
            // Any later record is that of an earlier event.
            if let previous = event.previous, previous.revision <= store.history.floor {
                chunk.append { SnapshotRow.append("{\"previous\":", previous, to: &$0) }
            }
            chunk.append { SnapshotRow.append(event, of: store, to: &$0) }
            if chunk.isFull { last = event.id }
            return last == nil
        }
        phase = last.map { .events(after: $0) } ?? .gaps
    }

    /// Begins the versions. The gaps have a limit of a few MiB, so they all go into one chunk.
    private mutating func appendGaps(to chunk: inout ChunkBuilder) {
        phase = .end
        guard let summary = store.versions.summary else { return }
        chunk.append { SnapshotRow.append(summary, of: store.versions, to: &$0) }
        if case let floor = store.versions.undoFloor, floor > .empty {
            chunk.append { $0 += "{\"undoFloor\":\(floor)}\n".utf8 }
        }
        if let lists = store.versions.lists { appendGapsAndSizes(of: lists, to: &chunk) }
        for gap in store.versions.runs.archive.gapRecords {
            chunk.append { SnapshotRow.append("{\"archivedGap\":", gap, to: &$0) }
        }
        phase = store.rules.keepsSortedRuns ? .versions(from: 0) : .lists(.all, skipping: 0)
    }

    private mutating func appendVersions(from index: Int, to chunk: inout ChunkBuilder) {
        let runs = store.versions.runs
        var next = index
        while next < runs.count, !chunk.isFull {
            let (part, version) = runs[next]
            chunk.append { SnapshotRow.append(version, in: part, to: &$0) }
            next += 1
        }
        phase = next < runs.count ? .versions(from: next) : .end
    }

    private mutating func appendLists(_ range: KeyRange, skipping count: Int, to chunk: inout ChunkBuilder) {
        var (next, rest) = (count, EncodingPhase.end)
        store.versions.lists?.forEachList(in: range) { list in
            let entries = list.entries
            while next < entries.count, !chunk.isFull {
                chunk.append { SnapshotRow.append("{\"versionOf\":", entries[next], to: &$0) }
                next += 1
                if next == entries.count, list.isOlder { chunk.append { $0 += "{\"older\":true}\n".utf8 } }
                if next == entries.count, list.isCondemned {
                    chunk.append { $0 += "{\"condemned\":true}\n".utf8 }
                }
            }
            if chunk.isFull { rest = .lists(KeyRange(start: entries[0].key), skipping: next) }
            next = 0
            return !chunk.isFull
        }
        phase = rest
    }

    private func appendGapsAndSizes(of lists: VersionLists, to chunk: inout ChunkBuilder) {
        for mark in lists.vanishedMarks {
            chunk.append { SnapshotRow.append("{\"vanished\":", mark, to: &$0) }
        }
        for gap in lists.gapRecords { chunk.append { SnapshotRow.append("{\"gap\":", gap, to: &$0) } }
        var (rest, last) = (lists.sizes.all[...], lists.sizes.floor)
        guard !rest.isEmpty || last > .empty else { return }
        repeat {
            let row = rest.prefix(256)
            chunk.append { SnapshotRow.append(row, after: last, to: &$0) }
            (rest, last) = (rest.dropFirst(row.count), row.last?.revision ?? last)
        } while !rest.isEmpty
    }
}

extension SnapshotEncoder {
    /// Builds a chunk: groups rows into blocks, and computes the checksum of the file.
    private struct ChunkBuilder {
        private(set) var out: [UInt8] = []
        private let hasBlocks: Bool
        private let chunkBytes: Int
        private(set) var blocks: UInt64 = 0
        /// The checksum of the file up to `summed`.
        private(set) var sum: UInt32
        /// The number of bytes in `out` that `sum` covers.
        private var summed = 0
        /// The offset of the current block.
        private var block: Int?
        /// The number of rows in the current block.
        private var rows: UInt64 = 0

        init(sum: UInt32, hasBlocks: Bool, chunkBytes: Int) {
            self.sum = sum
            self.hasBlocks = hasBlocks
            self.chunkBytes = chunkBytes
            out.reserveCapacity(chunkBytes + chunkBytes / 4)
        }

        var isFull: Bool { out.count >= chunkBytes }

        mutating func append(_ head: SnapshotHead) {
            head.encode(into: &out)
            updateSum()
        }

        mutating func append(_ row: (inout [UInt8]) -> Void) {
            if hasBlocks, block == nil {
                block = out.count
                SnapshotBlockHead.reserve(in: &out)
            }
            row(&out)
            rows += 1
            if let block, out.count - block >= blockBytes { endBlock() }
        }

        /// Writes the header of the current block, if there is one.
        mutating func endBlock() {
            guard let start = block else {
                updateSum()
                return
            }
            sum = SnapshotBlockHead.fill(&out, at: start, rows: rows, after: sum)
            summed = out.count
            block = nil
            rows = 0
            blocks += 1
        }

        /// Appends the last line of the file. `bytesBefore` is the total length of all earlier chunks.
        mutating func appendEnd(bytesBefore: UInt64, blocks: UInt64, keys: UInt64) {
            let end = SnapshotEnd(
                bytes: bytesBefore + UInt64(out.count), file: sum, blocks: blocks, keys: keys)
            end.encode(into: &out)
            updateSum()
        }

        private mutating func updateSum() {
            sum = checksum(out.span, in: summed..<out.count, after: sum)
            summed = out.count
        }
    }
}
