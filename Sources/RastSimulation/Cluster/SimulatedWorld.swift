// The world holds the clock, the random source, the event queue and the trace of a run.
internal import RaftCore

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

    init(_ plan: SimulationPlan, trace: Trace) {
        random = Random(seed: plan.seed)
        profile = FaultProfile.drawn(from: &random, only: plan.faults)
        // The last tenth to quarter of the time is without faults.
        faultsEnd = plan.milliseconds * random.draw(750...900) * (millisecond / 1_000)
        runEnd = plan.milliseconds * millisecond
        self.trace = trace
    }

    func after(_ time: UInt64) -> UInt64 { now + time }

    /// Adds a line to the trace.
    func line(_ node: SimulatedNode?, _ text: @autoclosure () -> String) {
        guard trace.isEnabled else { return }
        trace.begin(now)
        if let node { trace.node(node.index) }
        trace.text(text())
        trace.end()
    }
}
