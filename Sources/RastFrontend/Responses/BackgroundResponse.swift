// Responses that another thread makes: backups and lists in chunks, large or compressed ones at once
// (http-api.md §2, §5, §7, §8).
internal import RastAPI
internal import RastKeyValue
internal import RastSnapshot
internal import RastWire

/// A response that another thread writes or compresses, one chunk at a time.
final class BackgroundResponse {
    enum ResponseKind {
        case backup
        case list
        /// A complete body. The head follows it, because it has the length.
        case complete(CompressibleResponse)
        /// A ``LargeResponse`` to a read. It can be refused for lack of memory or time.
        case large
        /// No bytes yet: the response is made from this store afterwards.
        case past(RewoundStore)
        case parts(PartedResponse)
    }
    let source: any ChunkSource
    let kind: ResponseKind
    /// The memory that it takes until it ends.
    var bytesHeld: Int
    /// The memory that must be free for a chunk to be made, and the part of it that is taken for that now.
    let chunkBytes: Int
    var reservedBytes = 0
    /// When it began to wait for its first chunk.
    var beganAt: UInt64 = 0
    /// It ends when the chunk arrives that is being made.
    var isAbandoned = false
    /// Whether a chunk is being made.
    var isBusy = false
    /// It is one of the ``LongResponses``. Set before the first chunk, because it selects the thread.
    var isLong = false

    /// The memory of a zlib stream.
    static let deflaterBytes = 256 << 10

    init(_ source: any ChunkSource, _ kind: ResponseKind, bytesHeld: Int, chunkBytes: Int = 0) {
        self.chunkBytes = chunkBytes
        self.source = source
        self.kind = kind
        self.bytesHeld = bytesHeld
    }

    /// The queue that makes all chunks, and releases the source.
    var queue: BackgroundQueue {
        if case .backup = kind { return .backups }
        return isLong ? .longResponses : .responses
    }
}

/// Where chunks come from. After its creation, only the thread of its queue uses it.
public protocol ChunkSource: AnyObject, Sendable {
    /// The next chunk; nil after the last.
    func next() -> [UInt8]?
    /// Releases what the chunks are made of: no further one is needed.
    func cancel()
}

final class BackupSource: ChunkSource, @unchecked Sendable {
    private var encoder: BackupEncoder?

    /// The size of a chunk that cannot be compressed.
    static let chunkBytes = 3 << 19

    init(_ metadata: SnapshotMetadata, _ store: Store) {
        encoder = BackupEncoder(metadata, of: store)
    }

    func next() -> [UInt8]? { encoder?.next() }
    func cancel() { encoder = nil }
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

/// A body that is complete.
final class CompressedBody: ChunkSource, @unchecked Sendable {
    private var body: [UInt8]?

    init(_ body: [UInt8]) { self.body = body }

    func next() -> [UInt8]? {
        guard let body = body.take() else { return nil }
        var deflater = Deflater()
        return deflater.member(body)
    }

    func cancel() { body = nil }
}

/// A response that takes long to write: its head and its body.
final class LargeResponse: ChunkSource, @unchecked Sendable {
    private var write: (@Sendable (inout [UInt8]) -> Void)?

    init(_ write: @escaping @Sendable (inout [UInt8]) -> Void) { self.write = write }

    func next() -> [UInt8]? {
        // Releases what the response is made of on this thread, too.
        guard let write = write.take() else { return nil }
        var response: [UInt8] = []
        write(&response)
        return response
    }

    func cancel() { write = nil }
}

/// Finds many past keys on another thread. The loop reads ``store`` only after the chunk has arrived.
final class RewoundStore: ChunkSource, @unchecked Sendable {
    private(set) var store: Store?
    let staleness: Staleness?
    private let revision: Revision
    private let keys: PastKeys

    init(_ store: Store?, to revision: Revision, for keys: PastKeys, _ staleness: Staleness?) {
        self.store = store
        self.revision = revision
        self.keys = keys
        self.staleness = staleness
    }

    func next() -> [UInt8]? {
        store = try? store?.rewound(to: revision, for: keys)
        return []
    }

    func copy() -> RewoundStore { RewoundStore(store, to: revision, for: keys, staleness) }

    func cancel() { store = nil }
}
