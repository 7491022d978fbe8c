// A queue of records in the order of their arrival, whose copies share memory.

/// A queue of records with value semantics.
///
/// Records are in chunks, so a write after a copy duplicates only the chunks that it changes. A chunk is
/// released when all its records are removed. It is small, so little memory is held longer.
struct RecordQueue: Sendable {
    private var fullChunks: [[Record]] = []
    private var openChunk: [Record] = []
    private var openChunkBytes = 0
    /// The number of removed records at the start of the oldest chunk.
    private var removedCount = 0
    private(set) var count = 0

    /// A chunk is full at either of these limits. The second one counts the bytes of values.
    private static let chunkRecords = 256
    private static let chunkBytes = 256 << 10

    /// The oldest record.
    var first: Record? {
        guard count > 0 else { return nil }
        return fullChunks.isEmpty ? openChunk[removedCount] : fullChunks[0][removedCount]
    }

    /// The newest record.
    var last: Record? { openChunk.last ?? fullChunks.last?.last }

    /// Adds a record after all others. O(1).
    mutating func append(_ record: Record) {
        openChunk.append(record)
        openChunkBytes += record.valueCount
        count += 1
        guard openChunk.count == Self.chunkRecords || openChunkBytes >= Self.chunkBytes else { return }
        fullChunks.append(openChunk)
        openChunk = []
        openChunkBytes = 0
    }

    /// Removes the oldest record, if there is one. O(1), on average.
    mutating func removeFirst() {
        guard count > 0 else { return }
        count -= 1
        removedCount += 1
        guard removedCount == (fullChunks.first ?? openChunk).count else { return }
        removedCount = 0
        if fullChunks.isEmpty {
            openChunk = []
            openChunkBytes = 0
        } else {
            fullChunks.removeFirst()
        }
    }
}

// MARK: - Removal from the middle

extension RecordQueue {
    /// Removes the first record after the `skipped` ones, which must come before all others. O(log n), plus
    /// the number of chunks if one is released.
    ///
    /// - Precondition: there is such a record.
    mutating func removeFirst(skipping skipped: (Record) -> Bool) {
        releaseRemovedRecords()
        count -= 1
        let at = firstChunk(skipping: skipped)
        guard at < fullChunks.count else {
            openChunkBytes -= openChunk.remove(at: openChunk.firstIndex(skipping: skipped)).valueCount
            return
        }
        let position = fullChunks[at].firstIndex(skipping: skipped)
        fullChunks[at].remove(at: position)
        if fullChunks[at].isEmpty {
            fullChunks.remove(at: at)
        } else {
            joinIfSmall(at)
        }
        joinIfSmall(at - 1)
    }

    /// Shortens the oldest chunk by the records that ``removeFirst()`` has only counted.
    private mutating func releaseRemovedRecords() {
        guard removedCount > 0 else { return }
        if fullChunks.isEmpty {
            openChunkBytes -= openChunk[..<removedCount].reduce(0) { $0 + $1.valueCount }
            openChunk.removeFirst(removedCount)
        } else {
            fullChunks[0].removeFirst(removedCount)
        }
        removedCount = 0
    }

    /// Joins a chunk and the next one if they fit into one. Otherwise each remaining record could keep the
    /// memory of a whole chunk.
    private mutating func joinIfSmall(_ at: Int) {
        guard at >= 0, at + 1 < fullChunks.count,
            fullChunks[at].count + fullChunks[at + 1].count <= Self.chunkRecords,
            fullChunks[at...at + 1].joined().reduce(0, { $0 + $1.valueCount }) <= Self.chunkBytes
        else { return }
        let next = fullChunks.remove(at: at + 1)
        fullChunks[at] += next
    }
}

extension Array {
    /// The index after the `skipped` elements, which must come before all others. O(log n).
    func firstIndex(skipping skipped: (Element) -> Bool) -> Int {
        let elements = span
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if skipped(elements[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

// MARK: - Iteration

extension RecordQueue: Sequence {
    struct Iterator: IteratorProtocol, Sequence {
        fileprivate var chunk: ArraySlice<Record>
        fileprivate var others: ArraySlice<[Record]>

        mutating func next() -> Record? {
            while chunk.isEmpty {
                guard let other = others.popFirst() else { return nil }
                chunk = other[...]
            }
            return chunk.popFirst()
        }
    }

    func makeIterator() -> Iterator { records(from: 0) }

    /// The records after the `skipped` ones, which must come before all others. O(log n).
    func records(skipping skipped: (Record) -> Bool) -> Iterator {
        var records = records(from: firstChunk(skipping: skipped))
        while let first = records.chunk.first, skipped(first) { records.chunk.removeFirst() }
        return records
    }

    /// Replaces the records of the first chunk that is not `skipped` by equal ones. Returns the last one.
    mutating func replaceChunk(skipping skipped: (Record) -> Bool, _ equal: (Record) -> Record) -> Record? {
        let at = firstChunk(skipping: skipped)
        var records = at < fullChunks.count ? fullChunks[at] : openChunk
        guard let last = records.last, !skipped(last) else { return nil }
        for index in (at == 0 ? removedCount : 0)..<records.count { records[index] = equal(records[index]) }
        if at < fullChunks.count { fullChunks[at] = records } else { openChunk = records }
        return last
    }

    /// The first chunk whose last record is not skipped.
    private func firstChunk(skipping skipped: (Record) -> Bool) -> Int {
        fullChunks.firstIndex(skipping: { $0.last.map(skipped) == true })
    }

    private func records(from chunk: Int) -> Iterator {
        let chunks = (fullChunks + [openChunk])[chunk...]
        return Iterator(chunk: chunks[chunk][(chunk == 0 ? removedCount : 0)...], others: chunks.dropFirst())
    }
}
