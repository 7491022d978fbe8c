// The world holds the clock, the random source, the event queue and the trace of a run.
internal import RaftCore
internal import RastReplica

/// Simulated time is in nanoseconds.
let millisecond: UInt64 = 1_000_000

/// All parts of a simulated cluster share this state.
final class SimulatedWorld {
    var now: UInt64 = 0
    var queue = EventQueue<SimulationEvent>()
    var random: Random
    var profile: FaultProfile
    var counts = FaultCounts()
    var trace: Trace
    /// Whether faults are still injected.
    var hasFaults = true
    /// When they are planned to end, and when they have.
    let faultsEnd: UInt64
    var recoveryStart: UInt64 = 0
    /// Clients make new calls until this time.
    let runEnd: UInt64
    /// The check that has failed. It ends the run.
    private(set) var violation: Violation?
    /// Scenarios count round trips. Meanwhile, each message takes the same time, and other work takes none.
    var isSteady: Bool
    /// Whether the cluster has no fault, so that every node must keep up with the leader.
    var isPrompt = false
    /// Whether a starting node may draw a tiny limit of appends in flight. No flag sets such a limit, and it
    /// starves a long link, so the check of a sound core turns this off.
    var drawsAppendWindows = true
    /// Hundreds of watches on this machine match the present writes.
    var crowded: Machine?
    /// Whether Go's client may purge a key. A scenario that a purge has cut short runs again without them.
    var allowsPurges = true
    /// Scenarios need the same two limits on all nodes.
    let snapshotEntries: UInt64
    let unsyncedBytesMax: Int

    init(_ plan: SimulationPlan, trace: Trace) {
        random = Random(seed: plan.seed)
        profile = FaultProfile.drawn(from: &random, only: plan.faults)
        // The last tenth to quarter of the time is without faults.
        faultsEnd = plan.milliseconds * random.draw(750...900) * (millisecond / 1_000)
        runEnd = plan.milliseconds * millisecond
        self.trace = trace
        snapshotEntries = random.happens(500_000) ? random.draw(40...300) : 1_000_000
        unsyncedBytesMax = random.happens(500_000) ? 64 << 10 : Replica.Options.defaultUnsyncedBytesMax
        isSteady = plan.isOperated
        guard isSteady else { return }
        (now, hasFaults) = (millisecond, false)
        profile.disable()
        profile.messageTime = random.draw(50_000...3_000_000)
    }

    var clock: Instant { Instant(nanoseconds: now) }

    /// The usual time of a message.
    var latency: UInt64 { profile.messageTime }

    func drawMessageTime() -> UInt64 { isSteady ? latency : random.longTailed(latency) }

    func drawDiskTime() -> UInt64 { isSteady ? 0 : random.longTailed(profile.diskTime) }

    func after(_ time: UInt64, _ action: @escaping () throws -> Void) {
        queue.add(.action(action), at: now + time)
    }

    /// Records the first failure. A liveness failure does not hide a later safety failure.
    func fail(_ text: String) {
        let failure = Violation(text)
        guard violation == nil || violation?.kind == .liveness && failure.kind == .safety else { return }
        violation = failure
        violation?.time = now
    }

    /// Runs code with checks, unless one has failed already.
    func attempt(_ body: () throws -> Void) {
        guard violation == nil else { return }
        do { try body() } catch { fail("\(error)") }
    }

    func after(_ time: UInt64) -> UInt64 { now + time }

    /// Adds a line to the trace.
    func line(_ node: Machine?, _ text: @autoclosure () -> String) {
        guard trace.isEnabled else { return }
        trace.begin(now)
        if let node { trace.node(node.index) }
        trace.text(text())
        trace.end()
    }
}
