// The limits and counts that hold for all frontends of a node together.
internal import RastAPI
internal import RastCollections
internal import RastService
internal import Synchronization

/// One frontend's part of the sums. Others read it.
final class FrontendShare: Sendable {
    /// Open connections, and those on their way to this frontend.
    let connections = Atomic(0)
    let watchers = Atomic(0)
    let bytesHeld = Atomic(0)
    /// Another frontend needs the memory of all connections to fall to this size; `Int.max`: none does.
    let wantedBytesMax = Atomic(Int.max)
    /// Each frontend has its own, so that only a request for metrics or usage competes for the lock.
    private let counts = Mutex(Counts())
    /// Repeats the lock's ordering for the thread sanitizer, which does not see a contended `Mutex`.
    private let fence = Atomic(false)

    struct Counts {
        var requests = RequestCounts()
        /// The durations of an I/O thread's iterations.
        var loops = Histogram()
        var clients = ClientTable()
    }

    func withCounts<Value: Sendable>(_ body: (inout Counts) -> Value) -> Value {
        counts.withLock { counts in
            _ = fence.load(ordering: .acquiring)
            defer { fence.store(false, ordering: .releasing) }
            return body(&counts)
        }
    }
}

/// All frontends of a node. Number 0 runs on the main thread, the others on I/O threads.
public final class FrontendGroup: Sendable {
    let shares: [FrontendShare]
    /// The sum of all shares, which is needed too often to add them up.
    let bytesHeld = Atomic(0)
    /// The part of it that requests hold while they wait for changes.
    let lastingBytes = Atomic(0)
    /// The part of it that ``RetainedEvents`` hold.
    let retainedEventBytes = Atomic(0)
    let http2Connections = Atomic(0)
    /// The calls of HTTP/2 streams.
    let streams = Atomic(0)
    let connectionShare = FairShare()
    let streamShare = FairShare()
    let lastingShare = FairShare()
    let bodyShare = FairShare()
    /// The number of pins that the service has revoked so far.
    let revocations = Atomic(0)
    /// Until when the node reports that it has refused a client with `node_closed`.
    let refusalWarningEnd = Atomic<UInt64>(0)
    /// The memory that old copies of the store hold, and the part of it that is in ``bytesHeld``.
    private let pinnedBytes = Atomic(0)
    private let budgetedPinnedBytes = Atomic(0)
    private let backups = Atomic(0)
    private let lastBackupSeconds = Atomic<UInt64>(0)

    /// Each backup holds a state of the store.
    private static let backupsMax = 4

    public init(ioThreads: Int) { shares = (0...ioThreads).map { _ in FrontendShare() } }

    var connections: Int { shares.reduce(0) { $0 + $1.connections.load(ordering: .relaxed) } }
    var watchers: Int { shares.reduce(0) { $0 + $1.watchers.load(ordering: .relaxed) } }

    /// The I/O thread with the fewest connections, or 0 if there is none. Equal ones take turns.
    func leastLoaded(after last: Int) -> Int {
        let count = shares.count - 1
        var best = (number: 0, connections: Int.max)
        for step in 0..<count {
            let number = 1 + (last + step) % count
            let connections = shares[number].connections.load(ordering: .relaxed)
            if connections < best.connections { best = (number, connections) }
        }
        return best.number
    }

    /// The memory of connections without the copies of the store, and without the retained events, which
    /// yield to those copies.
    var bufferBytes: Int {
        bytesHeld.load(ordering: .relaxed) - budgetedPinnedBytes.load(ordering: .relaxed)
            - retainedEventBytes.load(ordering: .relaxed)
    }

    /// Takes over the ledger's sums, and has the frontends end the responses of revoked pins.
    func publish(_ pins: borrowing PinLedger, revoked: Int) {
        pinnedBytes.store(pins.bytes, ordering: .relaxed)
        let before = budgetedPinnedBytes.exchange(pins.budgetedBytes, ordering: .relaxed)
        bytesHeld.add(pins.budgetedBytes - before, ordering: .relaxed)
        if revoked == 0 { return }
        revocations.add(revoked, ordering: .releasing)
    }

    /// Adds the numbers of all frontends.
    func addCounts(to metrics: inout Metrics) {
        metrics.watchers = UInt64(watchers)
        for share in shares {
            share.withCounts { counts in
                metrics.requests.add(counts.requests)
                metrics.loops.add(counts.loops)
            }
        }
        metrics.lastBackupSeconds = lastBackupSeconds.load(ordering: .relaxed)
        metrics.connections = UInt64(connections)
        let pastBytes = pinnedBytes.load(ordering: .relaxed) + retainedEventBytes.load(ordering: .relaxed)
        metrics.connectionBytes = UInt64(max(0, bufferBytes + pastBytes))
    }

    /// Counts a further backup, if one may begin.
    func beginBackup() -> Bool {
        if backups.add(1, ordering: .relaxed).newValue <= Self.backupsMax { return true }
        endBackup()
        return false
    }

    func endBackup() { backups.subtract(1, ordering: .relaxed) }

    /// A backup was sent completely.
    func noteBackup(at milliseconds: UInt64) {
        lastBackupSeconds.store(milliseconds / 1_000, ordering: .relaxed)
    }

    /// Has the other frontends close their slow connections, until all together hold at most `bytesMax`.
    /// Blocks until that is so, or all have tried, or the deadline has come.
    func reclaimMemory(
        downTo bytesMax: Int, for own: FrontendShare, until deadline: UInt64, _ host: any FrontendHost
    ) {
        var others: [FrontendShare] = []
        for (number, other) in shares.enumerated()
        where other !== own && other.bytesHeld.load(ordering: .relaxed) > 0 {
            other.wantedBytesMax.min(bytesMax, ordering: .relaxed)
            host.wake(frontend: number)
            others.append(other)
        }
        while others.contains(where: { $0.wantedBytesMax.load(ordering: .acquiring) != .max }),
            bytesHeld.load(ordering: .relaxed) > bytesMax, host.clocks.monotonicNanoseconds < deadline
        {
            // The caller has closed its own already. Two frontends must not wait for each other.
            own.wantedBytesMax.store(.max, ordering: .releasing)
            host.pause()
        }
    }
}

/// A frontend's number in its group.
public struct FrontendIdentity: Sendable {
    let group: FrontendGroup
    public let number: Int
    let share: FrontendShare

    public init(_ number: Int, in group: FrontendGroup) {
        self.group = group
        self.number = number
        share = group.shares[number]
    }

    var isOnMainThread: Bool { number == 0 }

    /// Counts an iteration of this frontend's I/O thread.
    public func noteIteration(nanoseconds: UInt64) {
        share.withCounts { $0.loops.observe(nanoseconds: nanoseconds) }
    }
}
