// The event loop of an I/O thread: one frontend with its own poller (decision 18).
internal import Logging
internal import RastAPI
internal import RastFrontend
internal import RastKeyValue
internal import RastService
internal import RastSystem

/// Serves the clients that the main thread passes to it, and exchanges batches with that thread.
struct FrontendLoop: ~Copyable {
    private var frontend: Frontend
    private var poller: Poller
    /// For the compression threads.
    private let inbox: ChunkInbox
    private let log: Logger
    private var configuration: NodeConfiguration
    private let channel: FrontendChannel
    private var reloads: Reloads
    private var input = ServiceOutput()
    private var readGroups = ReadGroups()
    private var connectionsTaken = 0
    /// As last reported to the main thread.
    private var needs = EventNeeds()
    private var meter = LoopMeter()

    /// Reloaded credentials and unused large events are noticed within this time. (In nanoseconds.)
    private static let sleepMax: UInt64 = 200_000_000
    /// The poller, the doorbell and the waker.
    static let descriptors = 3

    init(
        _ number: Int, _ resources: FrontendResources, _ channel: FrontendChannel,
        _ configuration: NodeConfiguration,
        _ reloader: ConfigurationReloader, _ log: Logger
    ) throws(SystemError) {
        let wake = try LoopWaker()
        let poller = try Poller()
        try poller.add(wake.descriptor, as: EventSource.wake.token, for: .reading)
        try poller.add(channel.frontendBell.descriptor, as: EventSource.doorbell.token, for: .arrivals)
        let inbox = ChunkInbox(wake: wake)
        frontend = resources.makeFrontend(number, configuration, reloader.security, inbox, log)
        reloads = Reloads(reloader)
        self.poller = poller
        self.inbox = inbox
        self.log = log
        self.configuration = configuration
        self.channel = channel
    }

    /// Runs until the node ends.
    mutating func run() {
        do throws(SystemError) {
            while !frontend.phase.isOver { try iterate() }
        } catch {
            channel.toService.withLock { $0.failure = error }
            channel.serviceBell.ring()
        }
    }

    private mutating func iterate() throws(SystemError) {
        let count = try poller.wait(until: nextIteration())
        channel.frontendBell.answer()
        takeInput()
        meter.note(.responses)
        frontend.continueDeferred()
        for index in 0..<count { take(poller[index]) }
        frontend.continueAnswered()
        frontend.expireTimers()
        frontend.continueHeld()
        // The service works on the requests while this thread sends responses.
        sendOutput()
        meter.note(.events)
        if frontend.needsHistory, let history = input.history {
            frontend.readHistory(history, of: input.store)
        }
        meter.note(.watchers)
        frontend.flush()
        meter.note(.responses)
        frontend.serveWatchers()
        if frontend.isStopping { reportDrain() }
        if let message = meter.end(with: .watchers, applying: 0) {
            log.log(.warning, message, limitedAs: .longIterations(ofNanoseconds: meter.duration))
        }
        frontend.identity.noteIteration(nanoseconds: meter.duration)
    }

    /// When the next iteration is due though no event comes.
    private func nextIteration() -> UInt64 {
        // The main thread wakes this loop when it sends a requested history or store.
        let isWaiting =
            frontend.needsHistory && input.history == nil || frontend.needsStore && input.store == nil
        if frontend.hasWork || frontend.hasHistoryWork && !isWaiting { return 0 }
        if EventNeeds(of: frontend) != needs || !channel.frontendBell.beginSleep() { return 0 }
        return min(frontend.wakeAt, frontend.now + Self.sleepMax)
    }

    private mutating func take(_ readiness: PollerEvent) {
        if readiness.token == EventSource.wake.token {
            inbox.wake.clear()
            frontend.take(inbox.take())
        } else if readiness.token != EventSource.doorbell.token {
            frontend.take(readiness)
        }
    }

    private mutating func takeInput() {
        // This may free many records, which must not happen under the lock.
        (input.history, input.store) = (nil, nil)
        channel.toFrontend.withLock { $0.move(to: &input) }
        let now = monotonicNanoseconds()
        meter.begin(at: now)
        if let changed = reloads.takeConfiguration() {
            configuration.reload(from: changed)
            frontend.reload(configuration.frontendSettings)
        }
        if let changed = reloads.takeCredentials() { frontend.reload(changed.access) }
        frontend.beginIteration(at: now, input.state)
        frontend.phase = input.phase
        readGroups.expand(&input.replies)
        frontend.take(&input.replies, input.state)
        // After the replies, which may have begun watches.
        if let obstacle = input.endOfStreams { frontend.endWatches(obstacle) }
        frontend.take(exchange(&input.events, with: []))
        frontend.reviewAccess()
        connectionsTaken += input.connections.count
        frontend.adopt(&input.connections, polledBy: poller, log)
    }

    private mutating func sendOutput() {
        var peers = frontend.releasePeers(polledBy: poller)
        if frontend.requests.isEmpty, peers.isEmpty, EventNeeds(of: frontend) == needs { return }
        needs = EventNeeds(of: frontend)
        readGroups.combine(&frontend.requests, storeRevision: input.state.revision)
        let number = frontend.identity.number
        for index in frontend.requests.indices {
            frontend.requests[index].ticket = frontend.requests[index].ticket.with(frontend: number)
        }
        channel.toService.withLock {
            $0.requests.append(moving: &frontend.requests)
            $0.connections.append(moving: &peers)
            $0.needs = needs
        }
        channel.serviceBell.ring()
    }

    /// (A node that stops looks at it every few milliseconds.)
    private func reportDrain() {
        let drain = DrainProgress(
            isBusy: frontend.isBusy, hasRequestsInFlight: frontend.hasRequestsInFlight,
            hasWaits: frontend.hasWaits, connectionsTaken: connectionsTaken)
        channel.toService.withLock { $0.drain = drain }
    }
}
