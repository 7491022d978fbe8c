// One node: the event loop with its frontend and its service.
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastCollections
internal import RastFrontend
internal import RastKeyValue
internal import RastLoop
internal import RastReplica
internal import RastService
internal import RastStorage
internal import RastSystem

/// The event loop of a node. It decides nothing: it passes events to their owners, and requests and replies
/// between them.
struct Node: ~Copyable {
    let log: Logger
    var configuration: NodeConfiguration
    var source: ConnectionSource
    /// See ``ServiceHost/core``.
    let core: NodeCore
    var ioThreads: IOThreads
    var host: ServiceHost
    var poller: Poller
    /// Peers' connections and the wake-up by other threads, once more. They must not wait behind thousands of
    /// ready clients.
    var urgent: Poller
    let wake: LoopWaker
    /// The chunks that other threads have made for the core's frontend.
    let inbox: ChunkInbox
    let signals: SignalInbox
    let reloader: ConfigurationReloader
    var reloads: Reloads
    /// Is called once, when the shutdown begins.
    var onShutdown: () -> Void = {}
    /// Nanoseconds of the monotonic clock at the beginning of the iteration.
    var now: UInt64
    var meter = LoopMeter()
    /// While there are no descriptors, the listener is not polled until this moment.
    var listensAgainAt: UInt64?

    /// Runs until the node is asked to end.
    ///
    /// - Parameter onReady: is called once, when clients may come.
    /// - Throws: `SystemError` if a poller fails.
    mutating func run(onReady: () -> Void) throws(SystemError) {
        try source.register(with: poller)
        source.acceptor?.noteStarted()
        try poller.add(wake.descriptor, as: EventSource.wake.token, for: .arrivals)
        try urgent.add(wake.descriptor, as: EventSource.wake.token, for: .arrivals)
        try poller.add(signals.descriptor, as: EventSource.signals.token, for: .reading)
        try poller.add(ioThreads.bell.descriptor, as: EventSource.doorbell.token, for: .arrivals)
        try poller.add(host.disk.bell.descriptor, as: EventSource.doorbell.token, for: .arrivals)
        host.start()
        // A cluster of one elects itself first, or it would refuse a request that follows at once. Other
        // nodes must not wait for a leader: their peers may be started only after them.
        let isAlone = configuration.peers.count == 1 && configuration.join == nil
        let deadline = now + 5_000_000_000
        while isAlone, core.service.replica.raft.membership.voters.count <= 1, !core.service.state.isLeader,
            now < deadline,
            !core.isOver
        {
            try iterate()
        }
        onReady()
        while !core.isOver { try iterate() }
    }

    /// Waits for events, and handles all of them.
    private mutating func iterate() throws(SystemError) {
        let count = try poller.wait(until: nextIteration())
        let hasOutcomes = host.disk.bell.answer()
        // Before the clock is read: leases and the age of a state must not count from before a request.
        if !ioThreads.isEmpty { try ioThreads.collect() }
        now = monotonicNanoseconds()
        meter.begin(at: now)
        if let changed = reloads.takeConfiguration() { reload(changed) }
        if let changed = reloads.takeCredentials() {
            core.frontend.reload(changed.access)
            host.reload(changed)
        }
        // The kernel reports ready descriptors in turn, and a heartbeat may be behind thousands of them.
        let urgentCount = poller.isFull ? try urgent.wait(until: 0) : 0
        let core = core
        core.beginIteration(at: now) {
            host.review(at: now)
            core.frontend.adopt(&ioThreads.peers, polledBy: poller, log)
            if hasOutcomes { host.takeOutcomes() }
            for index in 0..<urgentCount { take(urgent[index]) }
        }
        for index in 0..<count { take(poller[index]) }
        host.peers.expireTimers(&core.exchanges)
        let phase = core.frontend.phase
        core.finishIteration(on: &self)
        registerConnections()
        if core.shutdown.hasBegun { followShutdown(from: phase) }
        if let message = meter.end(with: .watchers, applying: core.service.meters.applying) {
            log.log(.warning, message, limitedAs: .longIterations(ofNanoseconds: meter.duration))
        }
        host.meters.loops.observe(nanoseconds: meter.duration)
    }

    /// When the next iteration is due though no event comes.
    private func nextIteration() -> UInt64 {
        if core.hasWork || ioThreads.hasRequests || !ioThreads.beginSleep() || !host.beginSleep() { return 0 }
        return min(core.wakeAt, host.peers.timers.next ?? .max)
    }

    /// Takes over the settings that can change while the node runs.
    private mutating func reload(_ changed: NodeConfiguration) {
        configuration.reload(from: changed)
        host.reload(from: changed)
        core.frontend.reload(configuration.frontendSettings)
    }

    private mutating func take(_ readiness: RastSystem.PollerEvent) {
        let core = core
        let slot = readiness.token.slot
        switch slot & EventSource.kindMask {
        case EventSource.connectionBits: core.frontend.take(readiness)
        case EventSource.linkBits: host.take(readiness, ofLink: Int(slot & ~EventSource.kindMask))
        default:
            if readiness.token == EventSource.listener.token {
                if !core.frontend.acceptConnections(at: &source, polledBy: poller, log) { pauseListening() }
            } else if readiness.token == EventSource.wake.token {
                wake.rearm()
                host.takeResults()
                host.takeHandshakes()
                core.frontend.take(inbox.take())
            } else if readiness.token == EventSource.signals.token {
                while let signal = signals.next() { take(signal: signal) }
            }
        }
    }

    // Polling ---------------------------------------------------------------------------------------------

    private mutating func registerConnections() {
        let core = core
        core.frontend.registerPeers(with: urgent)
        host.peers.registerConnections(with: poller, urgent: urgent, &core.exchanges)
        guard let moment = listensAgainAt, now >= moment else { return }
        do throws(SystemError) {
            try source.register(with: poller)
            listensAgainAt = nil
        } catch {
            listensAgainAt = now + 100_000_000
            log.error("the listener cannot be watched: \(error)")
        }
    }

    /// A client waits that can be neither accepted nor refused: the loop must not spin on it.
    private mutating func pauseListening() {
        do throws(SystemError) {
            try poller.remove(source.listener.descriptor)
            listensAgainAt = now + 100_000_000
        } catch {
            log.error("the listener cannot be paused: \(error)")
        }
    }
}

/// The source of an event: the upper bits of the token's slot name the table that has the lower ones.
enum EventSource {
    static let connectionBits: UInt32 = 0
    static let linkBits: UInt32 = 1 << 28
    private static let fixedBits: UInt32 = 2 << 28
    static let kindMask: UInt32 = 15 << 28

    case listener, wake, signals, doorbell
    var token: SlotToken {
        switch self {
        case .listener: SlotToken(slot: Self.fixedBits, generation: 1)
        case .wake: SlotToken(slot: Self.fixedBits | 1, generation: 1)
        case .signals: SlotToken(slot: Self.fixedBits | 2, generation: 1)
        case .doorbell: SlotToken(slot: Self.fixedBits | 7, generation: 1)
        }
    }
}
