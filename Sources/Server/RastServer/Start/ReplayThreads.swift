// The threads that apply the log and merge versions during a start.
internal import RastKeyValue
internal import RastService
internal import RastSystem

/// Only the thread that reads the log may enqueue work and wait for it.
final class ReplayThreads: ReplayHost {
    private let queue = Mailbox<@Sendable () -> Void>()
    private let completions = Mailbox<Void>()
    /// The enqueued work whose completion has not been taken.
    private let pendingCount = Locked(0)
    private let merger: MergeThread

    /// About 3 MiB of entries. They keep the store busy while the reader waits for the disk or a core.
    private static let pendingCountMax = 32

    init() throws(SystemError) {
        merger = try MergeThread()
        try Thread(named: "replay") { [queue, completions] in
            var taken: [@Sendable () -> Void] = []
            while queue.take(into: &taken) {
                while !taken.isEmpty {
                    taken.removeFirst()()
                    completions.put(())
                }
            }
        }.detach()
    }

    deinit { queue.close() }

    func enqueue(_ work: @escaping @Sendable () -> Void) {
        waitUntilPending(atMost: Self.pendingCountMax - 1)
        pendingCount.withLock { $0 += 1 }
        queue.put(work)
    }

    func waitUntilIdle() { waitUntilPending(atMost: 0) }

    func run(_ merge: MergeWork) { merger.run(merge) }

    private func waitUntilPending(atMost limit: Int) {
        pendingCount.withLock { count in
            while count > limit {
                var taken: [Void] = []
                _ = completions.take(into: &taken)
                count -= taken.count
            }
        }
    }
}
