// Applies the log at a start, while the recovery reads and verifies the next entries (rule 11).
internal import RastJSON
public import RastKeyValue
internal import RastReplica
internal import RastWire
internal import Synchronization

/// The threads that help a start. No result depends on them.
public protocol ReplayHost: Sendable {
    /// Runs `work` after all earlier work. It blocks while too much work is waiting, which bounds the memory.
    func enqueue(_ work: @escaping @Sendable () -> Void)
    /// Blocks until all enqueued work is complete.
    func waitUntilIdle()
    /// Runs `merge` on another thread, at any time or never.
    func run(_ merge: MergeWork)
}

/// For starts without other threads. The store computes each merge when it needs the result.
public struct SingleThreadReplay: ReplayHost {
    public init() {}
    public func enqueue(_ work: @escaping @Sendable () -> Void) { work() }
    public func waitUntilIdle() {}
    public func run(_ merge: MergeWork) {}
}

/// Passes committed entries from the recovery of the log to a ``Replay``, in chunks.
///
/// A start has three kinds of work: reading and verifying the log, applying its entries, and merging the
/// versions that they replace. Each can have its own thread, because the recovery never needs the result of
/// an entry. It therefore reads the same bytes and finds the same corruption with any ``ReplayHost``.
struct ReplayPipeline {
    struct Result {
        var replay: Replay
        /// See ``Replay/missesHistory(applying:_:)``.
        var hasMissedHistory = false
    }

    private struct Chunk {
        var bytes: [UInt8] = []
        var lines: [EntryLine] = []
        /// The ``Command/likelyKey(in:)`` of each line.
        var keys: [Range<Int>] = []
    }

    private final class Applier: Sendable {
        let state: Mutex<Result>
        private let host: any ReplayHost

        init(_ replay: consuming Replay, _ host: any ReplayHost) {
            state = Mutex(Result(replay: replay))
            self.host = host
        }

        func apply(_ lines: [EntryLine], writing keys: [Range<Int>], in bytes: Span<UInt8>) {
            state.withLock { state in
                for (index, line) in lines.enumerated() {
                    if index % Store.prefetchedKeysMax == 0 {
                        let next = keys.dropFirst(index).prefix(Store.prefetchedKeysMax)
                        state.replay.prefetch(keys: next, in: bytes)
                    }
                    if state.replay.missesHistory(applying: bytes, line) { state.hasMissedHistory = true }
                    if let merge = state.replay.takeMerge() { host.run(merge) }
                }
            }
        }
    }

    private let applier: Applier
    private let host: any ReplayHost
    private var chunk = Chunk()

    static let chunkBytes = 64 << 10

    init(_ replay: consuming Replay, on host: any ReplayHost) {
        applier = Applier(replay, host)
        self.host = host
    }

    /// Adds the next committed entry.
    mutating func append(_ bytes: Span<UInt8>, _ line: EntryLine) {
        if chunk.bytes.count + line.line.count > Self.chunkBytes { flush() }
        guard line.line.count <= Self.chunkBytes else {
            // An entry can have many MiB, so it is not copied.
            host.waitUntilIdle()
            return applier.apply([line], writing: [], in: bytes)
        }
        if chunk.bytes.isEmpty { chunk.bytes.reserveCapacity(Self.chunkBytes) }
        let moved = line.moved(by: chunk.bytes.count - line.line.lowerBound)
        let (key, start) = (Command.likelyKey(in: bytes.extracting(line.command)), moved.command.lowerBound)
        chunk.bytes.append(bytes: bytes.extracting(line.line))
        chunk.lines.append(moved)
        chunk.keys.append(start + key.lowerBound..<start + key.upperBound)
    }

    /// Returns the state after all entries.
    mutating func finish() -> Result {
        flush()
        host.waitUntilIdle()
        // The host may still hold the applier, which must not keep a copy of the store.
        return applier.state.withLock { exchange(&$0, with: Result(replay: Replay())) }
    }

    private mutating func flush() {
        if chunk.lines.isEmpty { return }
        let full = exchange(&chunk, with: Chunk())
        host.enqueue { [applier] in applier.apply(full.lines, writing: full.keys, in: full.bytes.span) }
    }
}
