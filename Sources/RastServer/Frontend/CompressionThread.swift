// Threads that compress responses, so that neither the loop nor snapshots wait for it.
internal import DequeModule
internal import Glibc
internal import RastNetwork

/// A chunk of a response; nil after the last.
struct CompressedChunk: Sendable {
    enum Receiver: Sendable {
        case connection(SlotToken)
        /// All watchers of the ``LargeEvent`` with this number.
        case watchers(ofEvent: UInt64)
    }
    let bytes: [UInt8]?
    let receiver: Receiver
}

/// Makes the next chunk of each response whose client has taken the last one. So a slow client slows down its
/// own response only, and memory is bounded.
final class CompressionThread: Sendable {
    private enum CompressionTask: Sendable {
        case next(any ChunkSource, for: CompressedChunk.Receiver)
        case release(any ChunkSource)
    }
    private let tasks = Mailbox<CompressionTask>()

    /// - Parameters:
    ///   - name: the thread's.
    ///   - niceness: how far its priority is lowered.
    ///   - log: while this is written, the thread is throttled; nil: it never is.
    ///   - chunks: where the chunks go.
    ///   - wake: is rung for each.
    /// - Throws: `SystemError` if the thread cannot be started.
    init(
        named name: String, niceness: Int32, throttledBy log: DiskThread? = nil,
        chunks: Mailbox<CompressedChunk>, wake: LoopWaker
    ) throws(SystemError) {
        let tasks = tasks
        try Thread(named: name) {
            // (On Linux, this is the priority of the calling thread alone.)
            _ = nice(niceness)
            let throttle = log.map { BackgroundThrottle(for: $0) }
            var taken: [CompressionTask] = []
            var waiting: Deque<(source: any ChunkSource, receiver: CompressedChunk.Receiver)> = []
            while !waiting.isEmpty || tasks.take(into: &taken) {
                // Responses may have been cut off while the last chunk was made.
                if taken.isEmpty { tasks.takeNow(into: &taken) }
                for task in taken {
                    switch task {
                    case .next(let source, let receiver): waiting.append((source, receiver))
                    // This may release the last reference to an old state of the store, which takes a while.
                    case .release(let source): source.cancel()
                    }
                }
                taken.removeAll()
                guard let (source, receiver) = waiting.popFirst() else { continue }
                chunks.put(CompressedChunk(bytes: source.next(), receiver: receiver))
                wake.notify()
                throttle?.pause()
            }
        }.detach()
    }

    deinit { tasks.close() }

    func makeNext(of source: any ChunkSource, for receiver: CompressedChunk.Receiver) {
        tasks.put(.next(source, for: receiver))
    }

    /// Releases the source of a response that is complete or cut off.
    func release(_ source: any ChunkSource) { tasks.put(.release(source)) }
}

/// The threads that compress for a frontend, and where their chunks arrive.
struct Compression: Sendable {
    let chunks: Mailbox<CompressedChunk>
    /// Pages, documents and lists.
    let responses: CompressionThread
    /// Separate, so that no list waits for a backup's chunk.
    let backups: CompressionThread
    /// Encodes large events. Separate, so that watchers do not wait for large responses.
    let events: CompressionThread

    init(throttledBy log: DiskThread, wake: LoopWaker) throws(SystemError) {
        chunks = Mailbox()
        events = try CompressionThread(named: "events", niceness: 0, chunks: chunks, wake: wake)
        responses = try CompressionThread(named: "compressor", niceness: 5, chunks: chunks, wake: wake)
        backups = try CompressionThread(
            named: "backup", niceness: 10, throttledBy: log, chunks: chunks, wake: wake)
    }

    /// The thread that makes the chunks of a response.
    func thread(for kind: CompressedResponse.ResponseKind) -> CompressionThread {
        if case .backup = kind { backups } else { responses }
    }
}
