// Threads that compress responses, so that neither the loop nor snapshots wait for it.
internal import DequeModule
internal import Glibc
internal import RastCollections
internal import RastFrontend
internal import RastStorage
internal import RastSystem

/// Receives the chunks for one frontend, and wakes its loop.
struct ChunkInbox: Sendable {
    let chunks = Mailbox<BackgroundChunk>()
    let wake: LoopWaker

    func take() -> [BackgroundChunk] {
        var taken: [BackgroundChunk] = []
        chunks.takeNow(into: &taken)
        return taken
    }
}

/// Makes the next chunk of each response whose client has taken the last one. So a slow client slows down its
/// own response only, and memory is bounded.
final class CompressionThread: Sendable {
    private enum CompressionTask: Sendable {
        case next(any ChunkSource, for: BackgroundChunk.Receiver, ChunkInbox)
        case release(any ChunkSource)
        case step(@Sendable () -> Bool)
    }
    private let tasks = Mailbox<CompressionTask>()

    /// - Parameters:
    ///   - name: the thread's.
    ///   - niceness: how far its priority is lowered.
    ///   - log: while this is written, the thread is throttled; nil: it never is.
    /// - Throws: `SystemError` if the thread cannot be started.
    init(
        named name: String, niceness: Int32, throttledBy log: DiskThread? = nil
    ) throws(SystemError) {
        let tasks = tasks
        try Thread(named: name) {
            // (On Linux, this is the priority of the calling thread alone.)
            _ = nice(niceness)
            let throttle = log.map { BackgroundThrottle(for: $0) }
            var taken: [CompressionTask] = []
            var waiting: Deque<(any ChunkSource, BackgroundChunk.Receiver, ChunkInbox)> = []
            var steps: [@Sendable () -> Bool] = []
            while !waiting.isEmpty || !steps.isEmpty || tasks.take(into: &taken) {
                // Responses may have been cut off while the last chunk was made.
                if taken.isEmpty { tasks.takeNow(into: &taken) }
                for task in taken {
                    switch task {
                    case .next(let source, let receiver, let inbox): waiting.append((source, receiver, inbox))
                    // This may release the last reference to an old state of the store, which takes a while.
                    case .release(let source): source.cancel()
                    case .step(let step): steps.append(step)
                    }
                }
                taken.removeAll()
                steps = steps.filter { $0() }
                guard let (source, receiver, inbox) = waiting.popFirst() else { continue }
                inbox.chunks.put(BackgroundChunk(bytes: source.next(), receiver: receiver))
                inbox.wake.notify()
                if steps.isEmpty { throttle?.pause() }
            }
        }.detach()
    }

    deinit { tasks.close() }

    func makeNext(of source: any ChunkSource, for receiver: BackgroundChunk.Receiver, to inbox: ChunkInbox) {
        tasks.put(.next(source, for: receiver, inbox))
    }

    /// Calls `step` between the chunks and without pauses, until it returns false.
    func repeatStep(_ step: @escaping @Sendable () -> Bool) { tasks.put(.step(step)) }

    /// Releases the source of a response that is complete or cut off.
    func release(_ source: any ChunkSource) { tasks.put(.release(source)) }
}

/// The threads that make chunks for all frontends of a node.
///
/// A response counts against the memory limit only once it is written, so few may be written at a time.
struct Compression: Sendable {
    /// Pages, documents and lists.
    private let responses: CompressionThread
    /// Separate if there are I/O threads, so that no short response waits for the long ones of all frontends.
    private let longResponses: CompressionThread
    /// Separate, so that no list waits for a history or for the usage of a large store.
    private let scans: CompressionThread
    /// Separate, so that small queries about the past wait neither for scans nor for large responses.
    private let lookups: CompressionThread
    /// Separate, so that the check before a bulk change neither waits for scans nor delays lookups.
    private let verdicts: CompressionThread
    /// Separate, so that no list waits for a backup's chunk.
    private let backups: CompressionThread
    /// Encodes large events. Separate, so that watchers do not wait for large responses.
    private let events: CompressionThread

    init(throttledBy log: DiskThread, ioThreads: Int) throws(SystemError) {
        events = try CompressionThread(named: "events", niceness: 0)
        responses = try CompressionThread(named: "compressor", niceness: 5)
        longResponses = ioThreads == 0 ? responses : try CompressionThread(named: "long", niceness: 5)
        scans = try CompressionThread(named: "scans", niceness: 5)
        lookups = try CompressionThread(named: "lookups", niceness: 0)
        verdicts = try CompressionThread(named: "verdicts", niceness: 5)
        // Writes may have to wait for a backup, so it is throttled, but has the normal priority.
        backups = try CompressionThread(named: "backup", niceness: 0, throttledBy: log)
    }

    func thread(for queue: BackgroundQueue) -> CompressionThread {
        switch queue {
        case .responses: responses
        case .longResponses: longResponses
        case .lookups: lookups
        case .scans: scans
        case .verdicts: verdicts
        case .backups: backups
        case .events: events
        }
    }
}
