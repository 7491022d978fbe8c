// A list that is sent in chunks from a frozen store, and its throttle (http-api.md §2, GET /kv).
internal import DequeModule
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue

/// A list that is being sent: the store as it was, and the position in it.
final class ListStream {
    private var walk: ListWalk
    private let store: Store
    /// Cluster time at its beginning.
    private let now: ClusterTime
    static let chunkBytes = 48 << 10

    init(_ listing: ListRequest, of store: Store, now: ClusterTime) {
        self.now = now
        self.store = store
        walk = ListWalk(listing)
    }

    var isOver: Bool { walk.isOver }

    func appendChunk(lines: inout [UInt8], to out: inout [UInt8]) {
        walk.appendChunk(from: store, now: now, bytesMax: Self.chunkBytes, lines: &lines, to: &out)
    }

    /// Appends as many lines as a chunk has, without its framing.
    func appendLines(to out: inout [UInt8]) {
        walk.appendLines(from: store, now: now, bytesMax: out.count + Self.chunkBytes, to: &out)
    }
}

/// Throttles lists that the loop sends while the log is being written.
///
/// The loop makes several hundred megabytes of a list in a second, which few networks carry. Without pauses,
/// a list would take all of its time. All times are nanoseconds.
struct ListThrottle {
    /// The lists that pause, oldest first.
    var paused: Deque<SlotToken> = []
    /// When the next one continues.
    private(set) var resumesAt: UInt64 = 0
    private var logBatches: UInt64 = 0
    private var writtenAt: UInt64 = 0

    /// A pause takes this many times the processor time of the chunk before it.
    private static let pauseRatio: UInt64 = 7
    /// Between two writes of one client, the log is idle for this long.
    private static let idleTimeMax: UInt64 = 2_000_000

    /// Whether the log is being written, by its number of batches so far.
    mutating func isActive(logBatches: UInt64, now: UInt64) -> Bool {
        if logBatches != self.logBatches { writtenAt = now }
        self.logBatches = logBatches
        return now < writtenAt + Self.idleTimeMax
    }

    /// A chunk took this much processor time.
    mutating func pause(after time: UInt64, now: UInt64) {
        // An iteration that began late shortens the next pause.
        resumesAt = max(resumesAt, now - min(now, Self.idleTimeMax)) + (1 + Self.pauseRatio) * time
    }
}
