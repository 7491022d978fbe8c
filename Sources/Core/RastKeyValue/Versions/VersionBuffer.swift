// The versions that writes have appended, in the order of these writes (rule 40).

/// An append-only sequence of versions. It is stored in chunks, so the first write after the store was copied
/// duplicates only the last chunk.
///
/// Sixteen chunks form a *block*. Another thread computes the order by key of each full block, so a reader
/// finds the versions of a range with one binary search per block, and scans only the newest versions. The
/// merge begins with these orders, which saves it the same comparisons.
public struct VersionBuffer: Sendable {
    private struct Chunk {
        var versions: [KeptVersion] = []
        var tags: [VersionTag] = []
    }

    private var fullChunks: [Chunk] = []
    private var lastChunk = Chunk()
    public private(set) var bytes = 0
    /// For the blocks that ``takeUnsortedBlocks(isSealed:)`` has returned. Not a part of the replicated
    /// state.
    private var orders: [BlockOrder] = []

    static let chunkVersions = 256
    static let blockVersions = 16 * chunkVersions

    public var count: Int { fullChunks.count * Self.chunkVersions + lastChunk.versions.count }
    var chunkCount: Int { fullChunks.count + 1 }

    public subscript(index: Int) -> KeptVersion { withChunk(at: index) { $0.versions[$1] } }

    func tag(at position: Int) -> VersionTag { withChunk(at: position) { $0.tags[$1] } }

    func compareKey(at position: Int, with key: Span<UInt8>) -> Int {
        withChunk(at: position) { $0.versions[$1].record.withKey { compareBytes($0, key) } }
    }

    func prefetch(_ position: Int) { withChunk(at: position) { $0.versions.prefetch($1) } }

    /// Calls `body` with the chunk of a position and the index in it, without retaining the chunk.
    @inline(__always)
    private func withChunk<R>(at position: Int, _ body: (borrowing Chunk, Int) -> R) -> R {
        let (number, index) = position.quotientAndRemainder(dividingBy: Self.chunkVersions)
        return number < fullChunks.count ? body(fullChunks[number], index) : body(lastChunk, index)
    }

    private subscript(chunk number: Int) -> Chunk {
        get { number < fullChunks.count ? fullChunks[number] : lastChunk }
        set { if number < fullChunks.count { fullChunks[number] = newValue } else { lastChunk = newValue } }
    }

    @inline(__always)
    mutating func append(_ version: KeptVersion) {
        lastChunk.versions.append(version)
        lastChunk.tags.append(VersionTag(version))
        bytes &+= version.bytes
        if lastChunk.versions.count == Self.chunkVersions { closeChunk() }
    }

    @inline(never)
    private mutating func closeChunk() {
        fullChunks.append(exchange(&lastChunk, with: Chunk()))
        lastChunk.versions.reserveCapacity(Self.chunkVersions)
        lastChunk.tags.reserveCapacity(Self.chunkVersions)
    }

    /// Returns the versions of the last revision, or an empty buffer if they exceed `bytesMax`.
    func lastChange(bytesMax: Int) -> VersionBuffer {
        var (first, change) = (count, VersionBuffer())
        while first > 0, self[first - 1].moment.revision == self[count - 1].moment.revision { first -= 1 }
        guard (first..<count).reduce(0, { $0 + self[$1].bytes }) <= bytesMax else { return change }
        for index in first..<count { change.append(self[index]) }
        return change
    }

    /// Appends the first `taken` versions in an order that keeps the writes of each key in sequence.
    func append(first taken: Int, to versions: inout [KeptVersion]) {
        for start in stride(from: 0, to: taken, by: Self.blockVersions) {
            let positions = start..<min(start + Self.blockVersions, taken)
            for position in positions { prefetch(position) }
            if let offsets = sortedOffsets(ofBlock: start / Self.blockVersions),
                offsets.count == positions.count
            {
                for offset in offsets { versions.append(self[start + Int(offset)]) }
            } else {
                for position in positions { versions.append(self[position]) }
            }
        }
    }

    /// Frees the versions one chunk at a time, so that the cache misses of their records overlap.
    consuming func release() {
        while let chunk = fullChunks.popLast() {
            for index in chunk.versions.indices { chunk.versions.prefetch(index) }
        }
    }

    func contains(where isWanted: (KeptVersion) -> Bool) -> Bool {
        (0..<chunkCount).contains { self[chunk: $0].versions.contains(where: isWanted) }
    }

    /// Calls `body` with those versions at some positions that are in a range, and with their tags.
    @inline(__always)
    func scan(_ positions: Range<Int>, for range: KeyRange, _ body: (KeptVersion, VersionTag) -> Void) {
        let (start, end, hasEnd) = (range.start, range.end ?? [], range.end != nil)
        let (low, high) = (start.span, end.span)
        var next = positions.lowerBound
        while next < positions.upperBound {
            let (number, first) = next.quotientAndRemainder(dividingBy: Self.chunkVersions)
            let chunk = self[chunk: number]
            let versions = chunk.versions.span
            let indexes = first..<min(versions.count, first + positions.upperBound - next)
            for index in indexes {
                chunk.versions.prefetch(index + 16)
                let isInRange = versions[index].record.withKey { key in
                    compareBytes(key, low) >= 0 && (!hasEnd || compareBytes(key, high) < 0)
                }
                if isInRange { body(versions[index], chunk.tags[index]) }
            }
            next += indexes.count
        }
    }

    /// Adds the versions whose keys have a hash. `offset` is the position of the buffer's first version.
    func addCandidates(with hash: UInt32, from offset: Int, to selection: inout DecisiveVersions) {
        func search(_ chunk: borrowing Chunk, number: Int) {
            let tags = chunk.tags.span
            for index in tags.indices where tags[index].hash == hash {
                selection.addCandidate(tags[index], at: offset + number * Self.chunkVersions + index)
            }
        }
        let chunks = fullChunks.span
        for number in chunks.indices { search(chunks[number], number: number) }
        search(lastChunk, number: chunks.count)
    }

    /// Replaces each version in a chunk for which `replacement` returns a result. The key must not change.
    mutating func replace(inChunk number: Int, _ replacement: (KeptVersion) -> KeptVersion?) {
        var chunk = self[chunk: number]
        bytes += chunk.versions.replace(at: chunk.versions.indices, replacement)
        self[chunk: number] = chunk
    }
}

// MARK: - Blocks

extension VersionBuffer {
    /// Whether a block has become full since ``takeUnsortedBlocks(isSealed:)``.
    @inline(__always)
    var hasNewBlock: Bool { fullChunks.count * Self.chunkVersions >= (orders.count + 1) * Self.blockVersions }

    /// The blocks that no longer grow. Each is returned only once.
    mutating func takeUnsortedBlocks(isSealed: Bool) -> [UnsortedBlock] {
        let blockChunks = Self.blockVersions / Self.chunkVersions
        var blocks: [UnsortedBlock] = []
        while hasNewBlock || isSealed && orders.count * Self.blockVersions < count {
            let numbers = orders.count * blockChunks..<min((orders.count + 1) * blockChunks, chunkCount)
            let order = BlockOrder()
            blocks.append(UnsortedBlock(chunks: numbers.map { self[chunk: $0].versions }, order: order))
            orders.append(order)
        }
        return blocks
    }

    /// See ``BlockOrder/offsets``; nil if the block is not sorted yet.
    func sortedOffsets(ofBlock number: Int) -> [UInt16]? {
        number < orders.count ? orders[number].offsets : nil
    }
}

extension [KeptVersion] {
    /// Returns the change in bytes.
    mutating func replace(at indexes: Range<Int>, _ replacement: (KeptVersion) -> KeptVersion?) -> Int {
        var added = 0
        for index in indexes {
            prefetch(index + 16)
            guard let new = replacement(self[index]) else { continue }
            added += new.bytes - self[index].bytes
            self[index] = new
        }
        return added
    }
}
