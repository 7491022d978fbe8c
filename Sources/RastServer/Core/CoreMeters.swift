// The core's counters and measurements for /metrics (Interface §7).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastNetwork

struct CoreMeters {
    /// Nanoseconds of the monotonic clock.
    let startedAt: UInt64
    /// By the wall clock.
    let startedAtSeconds: UInt64
    var diskSyncs = Histogram()
    var commits = Histogram()
    var applies = Histogram()
    /// Iterations of the event loop.
    var loops = Histogram()
    var scrub = ScrubMetrics()
    /// The time that this iteration has taken to apply entries, in nanoseconds.
    var applying: UInt64 = 0

    private(set) var leaderChanges: UInt64 = 0
    private var leader: NodeID?
    /// The batches that this leader has proposed and not committed: the last index of each, and the time.
    private var proposed: Deque<(index: LogIndex, at: UInt64)> = []

    init() {
        startedAt = monotonicNanoseconds()
        startedAtSeconds = UInt64(max(0, wallClockSeconds()))

    }

    mutating func noteLeader(_ leader: NodeID?) {
        proposed.removeAll(keepingCapacity: true)
        guard let leader, leader != self.leader else { return }
        self.leader = leader
        leaderChanges += 1
    }

    mutating func noteProposed(through index: LogIndex, at now: UInt64) { proposed.append((index, now)) }

    mutating func noteCommitted(through index: LogIndex, at now: UInt64) {
        while let first = proposed.first, first.index <= index {
            commits.observe(nanoseconds: now - first.at)
            proposed.removeFirst()
        }
    }
}
