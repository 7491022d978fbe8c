// The threads of a simulated start.
internal import RastKeyValue
internal import RastLocalNode
internal import RastService
internal import Synchronization

/// Applies entries either immediately or as late as possible, and runs about half of the merges.
final class DelayedReplay: ReplayHost {
    private let waiting = Mutex<[@Sendable () -> Void]>([])
    private let draws: Mutex<UInt64>

    init(seed: UInt64) { draws = Mutex(seed) }

    func enqueue(_ work: @escaping @Sendable () -> Void) {
        waiting.withLock { $0.append(work) }
        if drawsHeads() { waitUntilIdle() }
    }

    func waitUntilIdle() {
        for work in waiting.withLock({ exchange(&$0, with: []) }) { work() }
    }

    func run(_ merge: MergeWork) {
        if drawsHeads() { merge.run() }
    }

    private func drawsHeads() -> Bool {
        draws.withLock { draw in
            draw = mix(draw, 1)
            return draw >> 32 & 1 == 0
        }
    }
}
