// Reads a log file in parts, so that recovery never holds a large segment in memory.
internal import RastWire

/// A log file with a buffer for the part that was read last.
struct LogReader<Source: Storage> {
    let storage: Source
    let file: File
    /// The size of the file.
    let end: UInt64
    /// The minimum number of bytes that are read at a time.
    var readBytes = 1 << 20
    private(set) var bytes: [UInt8] = []
    /// The offset of `bytes` in the file.
    private var base: UInt64 = 0

    init(_ storage: Source, _ file: File, end: UInt64) {
        self.storage = storage
        self.file = file
        self.end = end
    }

    /// Loads `count` bytes from `offset` on into ``bytes``, or as many as the file has.
    ///
    /// - Returns: their position in ``bytes``.
    mutating func load(_ offset: UInt64, count: Int) throws(RecoveryError) -> Int {
        let wanted = min(offset + UInt64(count), max(end, offset))
        if offset >= base, wanted <= base + UInt64(bytes.count) { return Int(offset - base) }
        let count = max(count, readBytes)
        bytes = try RecoveryError.reading(storage.read(file, offset: offset, count: count)) ?? []
        base = offset
        return 0
    }

    /// Discards the buffer, so that the next call reads the file again.
    mutating func discardBuffer() { bytes.removeAll(keepingCapacity: true) }

    /// Reads the batch at `offset`, and leaves its entries in ``bytes``. Returns nil unless its checksum
    /// is valid.
    mutating func batch(at offset: UInt64) throws(RecoveryError) -> Batch? {
        try announcedBatch(at: offset).flatMap { $0.integrity == .corrupted ? nil : $0 }
    }

    /// The same for every batch whose header has the right form.
    mutating func announcedBatch(at offset: UInt64) throws(RecoveryError) -> Batch? {
        guard offset < end else { return nil }
        let start = try load(offset, count: pageBytes)
        guard let found = try? BatchHead.read(bytes.span, at: start), let total = found.total,
            UInt64(total) <= end - offset
        else { return nil }
        // Loading the whole batch may have changed its position in the buffer.
        let moved = try load(offset, count: total) - start
        guard let found = moved == 0 ? found : try? BatchHead.read(bytes.span, at: start + moved) else {
            return nil
        }
        var batch = Batch(
            head: found.head, entriesOffset: offset + UInt64(found.line.count), entries: found.entries,
            offset: offset, total: total)
        do throws(WireError) {
            try found.verify(bytes.span)
        } catch {
            batch.integrity = error.problem == .padding ? .corruptedPadding : .corrupted
        }
        return batch
    }

    /// The number of pages from `offset` on that are not filled with zeros.
    mutating func writtenPages(from offset: UInt64) throws(RecoveryError) -> UInt64 {
        var pages: UInt64 = 0
        var offset = offset
        while offset < end {
            let start = try load(offset, count: pageBytes)
            let stop = min(start + pageBytes, bytes.count)
            if !Self.isZero(bytes.span, start..<stop) { pages += 1 }
            offset += UInt64(pageBytes)
        }
        return pages
    }

    /// The size of the batches from `offset` on whose header names this segment, complete or not. In a reused
    /// file, other pages may be from an earlier use.
    mutating func announcedBytes(from offset: UInt64, segment: UInt64) throws(RecoveryError) -> UInt64 {
        var sum: UInt64 = 0
        var offset = offset
        while offset < end {
            let start = try load(offset, count: pageBytes)
            guard let found = try? BatchHead.read(bytes.span, at: start), found.head.segment == segment,
                let total = found.total
            else {
                offset += UInt64(pageBytes)
                continue
            }
            sum += min(UInt64(total), end - offset)
            offset += UInt64(total)
        }
        return sum
    }

    private static func isZero(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Bool {
        var all: UInt8 = 0
        for index in range { all |= bytes[index] }
        return all == 0
    }
}

/// A batch in a log file.
struct Batch {
    enum Integrity { case valid, corruptedPadding, corrupted }

    var head: BatchHead
    /// The offset of the entries in the file.
    var entriesOffset: UInt64
    /// The range of the entries in the reader's buffer.
    var entries: Range<Int>
    /// The offset in the file.
    let offset: UInt64
    /// The length, including padding.
    let total: Int
    var integrity = Integrity.valid

    /// The offset of the next batch.
    var end: UInt64 { offset + UInt64(total) }
}
