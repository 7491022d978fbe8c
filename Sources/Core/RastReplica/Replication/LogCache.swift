// The encoded entries at the end of the log, shared with the journal and the connections to peers.
internal import DequeModule
internal import RaftCore
internal import RastWire

/// The end of the log in memory: consecutive blocks without a gap.
///
/// A closed block never changes. Only the last one may be open, for a leader's own entries. The size is
/// limited, but entries that are not durable or not applied always stay.
struct LogCache: Sendable {
    /// A block and the allocated capacity of its bytes.
    private struct CachedBlock: Sendable {
        var block: EntryBlock
        var capacityBytes: Int

        /// The memory of the block: its bytes, the offsets of its lines, and the overhead of two arrays.
        var memoryBytes: Int { capacityBytes + 8 * block.count + 2 * 48 + MemoryLayout<CachedBlock>.size }
    }

    private var blocks: Deque<CachedBlock> = []
    /// Whether entries may be appended to the last block.
    private var isOpen = false
    /// The bytes of all lines.
    private(set) var bytes = 0
    /// The memory of all closed blocks. It is computed from requested capacities, not from the allocator's
    /// sizes, so that simulations are reproducible.
    private(set) var memoryBytes = 0
    /// The capacity of a new block: 1.25 times the size of the last one, at most 256 KiB.
    private var expectedBytes = 256

    init(_ tail: [EntryBlock] = []) {
        for block in tail where block.count > 0 { append(block) }
    }

    var isEmpty: Bool { blocks.isEmpty }
    /// The index of the first cached entry.
    var first: LogIndex? { blocks.first?.block.first }

    /// Appends a block of entries that follow the last one.
    mutating func append(_ block: EntryBlock) {
        close()
        blocks.append(CachedBlock(block: block, capacityBytes: block.bytes.count))
        bytes += block.bytes.count
        memoryBytes += blocks[blocks.count - 1].memoryBytes
    }

    /// Encodes an entry at the end. `command` appends the bytes of its command.
    @inline(__always)
    mutating func append(index: LogIndex, term: Term, command: (inout [UInt8]) -> Void) {
        if !isOpen {
            var block = EntryBlock(first: index)
            block.bytes.reserveCapacity(expectedBytes)
            blocks.append(CachedBlock(block: block, capacityBytes: expectedBytes))
            isOpen = true
        }
        bytes += blocks[blocks.count - 1].block.append(index: index, term: term, encoding: command)
    }

    /// Closes the last block. It may now be shared, and no longer changes.
    mutating func close() {
        guard isOpen else { return }
        isOpen = false
        let last = blocks.count - 1
        let count = blocks[last].block.bytes.count
        if count < blocks[last].capacityBytes / 2 {
            // A small block after large ones has too much capacity, so it is copied into an exact one.
            var exact: [UInt8] = []
            exact.reserveCapacity(count)
            exact.append(contentsOf: blocks[last].block.bytes)
            blocks[last].block.bytes = exact
            blocks[last].capacityBytes = count
        }
        // An array that had to grow may have up to twice the capacity of its bytes.
        if blocks[last].capacityBytes < count { blocks[last].capacityBytes = count + count / 2 }
        memoryBytes += blocks[last].memoryBytes
        expectedBytes = min(count + count / 4, 1 << 18)
    }

    mutating func truncate(after index: LogIndex) {
        close()
        while let last = blocks.last, last.block.last > index {
            blocks.removeLast()
            bytes -= last.block.bytes.count
            memoryBytes -= last.memoryBytes
            if last.block.first <= index { append(last.block.part(from: last.block.first, through: index)) }
        }
    }

    /// Removes the oldest blocks while the cache exceeds `memoryMax`, but no entry after `needed`.
    mutating func trim(to memoryMax: Int, keepingAfter needed: LogIndex) {
        while memoryBytes > memoryMax, blocks.count > 1, let first = blocks.first, first.block.last <= needed
        {
            blocks.removeFirst()
            bytes -= first.block.bytes.count
            memoryBytes -= first.memoryBytes
        }
    }

    /// Removes all blocks that ``trim(to:keepingAfter:)`` can, and frees their capacity.
    mutating func release(keepingAfter needed: LogIndex) {
        trim(to: 0, keepingAfter: needed)
        blocks = Deque(Array(blocks))
    }

    /// The position of the block that contains `index`.
    private func position(of index: LogIndex) -> Int? {
        guard let first = blocks.first, index >= first.block.first else { return nil }
        var low = 0
        var high = blocks.count
        // Most requests are for one of the last blocks.
        if high > 4, blocks[high - 4].block.first <= index { low = high - 4 }
        while low + 1 < high {
            let middle = (low + high) / 2
            if blocks[middle].block.first <= index { low = middle } else { high = middle }
        }
        return index <= blocks[low].block.last ? low : nil
    }

    /// The lines after `after` up to `through`, as many as fit in `bytesMax`, but at least one. Nil if the
    /// first one is not cached.
    func lines(after: LogIndex, through: LogIndex, bytesMax: Int) -> (slices: [ByteSlice], through: LogIndex)?
    {
        guard var at = position(of: after.next) else { return nil }
        var slices: [ByteSlice] = []
        // A follower outside the quorum gets many small blocks at a time.
        slices.reserveCapacity(min(blocks.count - at, 64))
        var taken = after
        var bytes = 0
        while taken < through, at < blocks.count {
            let block = blocks[at].block
            let end = block.fit(from: taken.next, through: min(through, block.last), in: bytesMax - bytes)
            let last = taken == after ? max(end, after.next) : end
            guard last > taken else { break }
            let range = block.range(from: taken.next, through: last)
            slices.append(ByteSlice(block.bytes, range))
            bytes += range.count
            taken = last
            guard last == block.last else { break }
            at += 1
        }
        return (slices, taken)
    }

    /// Passes the command of the entry at `index` to `body`. Returns false if the entry is not cached.
    @inline(__always)
    func withCommand(at index: LogIndex, _ body: (Span<UInt8>) -> Void) -> Bool {
        lineBytes(at: index, passingCommandTo: body) != nil
    }

    /// The same, with the length of the entry's line as the result; nil if it is not cached.
    @inline(__always)
    func lineBytes(at index: LogIndex, passingCommandTo body: (Span<UInt8>) -> Void) -> Int? {
        guard let at = position(of: index) else { return nil }
        return blocks[at].block.withCommand(at: index, body)
    }

    /// The length of the line at `index`, or 0 if it is not cached.
    func lineBytes(at index: LogIndex) -> Int {
        guard let at = position(of: index) else { return 0 }
        return blocks[at].block.range(from: index, through: index).count
    }
}

extension EntryBlock {
    /// Appends an entry, and returns the length of its line.
    @inline(__always)
    fileprivate mutating func append(
        index: LogIndex, term: Term, encoding command: (inout [UInt8]) -> Void
    ) -> Int {
        let before = bytes.count
        begin(index: index, term: term)
        command(&bytes)
        end()
        return bytes.count - before
    }

    /// A copy of the entries from `first` to `last`.
    func part(from first: LogIndex, through last: LogIndex) -> EntryBlock {
        let range = range(from: first, through: last)
        let lower = Int(first - self.first)
        let upper = Int(last - self.first)
        let starts = self.starts[lower...upper].map { $0 - UInt32(range.lowerBound) }
        return EntryBlock(first: first, bytes: Array(bytes[range]), starts: starts)
    }

    /// The last index whose line ends within `limit` bytes of the start of `first`, or `first.previous` if
    /// not even that line fits.
    func fit(from first: LogIndex, through last: LogIndex, in limit: Int) -> LogIndex {
        let start = Int(starts[Int(first - self.first)])
        if range(from: first, through: last).count <= limit { return last }
        var low = first.previous
        var high = last
        // Invariant: everything up to `low` fits, and everything up to `high` does not.
        while low.next < high {
            let middle = LogIndex((low.rawValue + high.rawValue) / 2)
            let end = range(from: middle, through: middle).upperBound
            if end - start <= limit { low = middle } else { high = middle }
        }
        return low
    }

    /// Returns the length of the entry's line.
    @inline(__always) @discardableResult
    func withCommand(at index: LogIndex, _ body: (Span<UInt8>) -> Void) -> Int {
        let line = range(from: index, through: index)
        body(bytes.span.extracting(EntryLine.commandRange(in: bytes.span, line: line)))
        return line.count
    }
}
