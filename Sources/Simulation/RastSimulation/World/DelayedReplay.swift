// The threads of a simulated start.
internal import RastKeyValue
internal import RastLocalNode
internal import RastService

/// Applies entries either immediately or as late as possible, and runs about half of the merges.
///
/// The simulation has only one thread, so the state needs no lock.
final class DelayedReplay: ReplayHost, @unchecked Sendable {
    private var waiting: [@Sendable () -> Void] = []
    private var draw: UInt64

    init(seed: UInt64) { draw = seed }

    func enqueue(_ work: @escaping @Sendable () -> Void) {
        waiting.append(work)
        if drawsHeads() { waitUntilIdle() }
    }

    func waitUntilIdle() {
        for work in exchange(&waiting, with: []) { work() }
    }

    func run(_ merge: MergeWork) {
        if drawsHeads() { merge.run() }
    }

    private func drawsHeads() -> Bool {
        draw = mix(draw, 1)
        return draw >> 32 & 1 == 0
    }
}
