// The sources from which another thread makes the chunks of a response.
internal import RastAPI
internal import RastKeyValue
internal import RastSnapshot
internal import RastWire

/// Where chunks come from. After its creation, only the thread of its queue uses it.
public protocol ChunkSource: AnyObject, Sendable {
    /// The next chunk; nil after the last.
    func next() -> [UInt8]?
    /// Releases what the chunks are made of: no further one is needed.
    func cancel()
}

/// A list of lines as one gzip member, since browsers stop at the end of the first. Each chunk can be
/// inflated when it arrives.
final class CompressedList: ChunkSource, @unchecked Sendable {
    private var walk: ListWalk
    /// Nil after the last chunk.
    private var store: Store?
    /// Cluster time at its beginning.
    private let now: ClusterTime
    private var deflater = Deflater()
    /// The uncompressed size of a chunk: zlib takes about 2 ms for it.
    static let chunkBytes = 192 << 10

    init(_ listing: ListRequest, of store: Store, now: ClusterTime) {
        walk = ListWalk(listing)
        self.store = store
        self.now = now
    }

    func next() -> [UInt8]? {
        guard let store else { return nil }
        // Not kept for the next chunk, which a slow client may request much later.
        var lines: [UInt8] = []
        walk.appendLines(from: store, now: now, bytesMax: Self.chunkBytes, to: &lines)
        if walk.isOver { self.store = nil }
        return deflater.part(lines, isLast: walk.isOver)
    }

    func cancel() { store = nil }
}

/// Head and body of a response in one chunk. The loop reads ``status`` only after that has arrived.
final class WholeResponse: ChunkSource, @unchecked Sendable {
    private var write: (@Sendable (inout [UInt8]) -> Int)?
    private(set) var status = 0

    init(_ write: @escaping @Sendable (inout [UInt8]) -> Int) { self.write = write }

    func next() -> [UInt8]? {
        guard let write = write.take() else { return nil }
        var bytes: [UInt8] = []
        status = write(&bytes)
        return bytes
    }

    func cancel() { write = nil }
}

/// Bytes that take long to make: a compressed body, or a large event.
final class SingleChunk: ChunkSource, @unchecked Sendable {
    private var make: (@Sendable () -> [UInt8])?

    init(_ make: @escaping @Sendable () -> [UInt8]) { self.make = make }

    /// Releases the values that the chunk is made of on this thread, too.
    func next() -> [UInt8]? { make.take()?() }
    func cancel() { make = nil }
}

/// Finds many past keys on another thread. The loop reads ``store`` only after the chunk has arrived.
final class RewoundStore: ChunkSource, @unchecked Sendable {
    private(set) var store: Store?
    let staleness: Staleness?
    /// If it is set, ``store`` is the present one.
    private(set) var failure: OperationFailure?
    private let point: PastPoint
    private let keys: PastKeys

    init(_ store: Store?, to point: PastPoint, for keys: PastKeys, _ staleness: Staleness?) {
        self.store = store
        self.point = point
        self.keys = keys
        self.staleness = staleness
    }

    func next() -> [UInt8]? {
        do throws(OperationFailure) { store = try store?.rewound(to: point, for: keys) } catch {
            failure = error
        }
        return []
    }

    func copy() -> RewoundStore { RewoundStore(store, to: point, for: keys, staleness) }

    func cancel() { store = nil }
}
