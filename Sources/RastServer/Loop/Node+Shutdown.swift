// A node's end: it announces it, transfers leadership, finishes requests in flight, and closes the journal
// (cli.md).
internal import Glibc
internal import Logging
internal import RaftCore
internal import RastFrontend
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastService

/// How far a node's shutdown is.
enum Shutdown {
    case none
    /// `/readyz` answers 503, so that load balancers send no further clients. Until this moment, the node
    /// serves those that still come. Only leadership is transferred already: then no write waits for an
    /// election when the node ends.
    case announced(until: UInt64, Successors)
    /// Until this moment at most, long polls and locks get the results of acknowledged writes. A follower
    /// first learns these writes through `read`.
    case endingWaits(until: UInt64, read: SlotToken?, Successors)
    /// No request is taken any more. Those in flight may finish until this moment.
    case draining(until: UInt64, Successors)
    /// The journal writes its last batch.
    case closingJournal(until: UInt64)
    case over

    /// The members that were asked to take over leadership, in this order. If this node still leads at
    /// `next`, another one is asked.
    struct Successors {
        var asked: [NodeID] = []
        var next: UInt64
    }
}

extension Node {
    /// How long requests in flight may take.
    private static let finishTime: UInt64 = 5_000_000_000
    /// How long long polls and locks may take before that. A follower waits half as long for its leader.
    private static let waitsTime: UInt64 = 1_000_000_000
    /// How long a connection that was accepted last may take to send its request.
    private static let firstRequestTime: UInt64 = 100_000_000
    /// Signals this soon after one are repetitions: `timeout` signals a process, and then its group.
    private static let repeatTime: UInt64 = 1_000_000_000

    mutating func take(signal: Int32) {
        if reloader.handle(signal) { return }
        if let last = stopRequestedAt, now - last < Self.repeatTime { return }
        stopRequestedAt = now
        if case .none = shutdown { onShutdown() }
        switch shutdown {
        case .none where configuration.process.drainTime.nanoseconds > 0: announceShutdown(signal)
        case .none:
            log.notice(
                "asked to stop (signal \(signal)): transferring leadership and finishing requests in flight")
            stopServing(successors)
        case .announced(_, let successors):
            log.notice("asked to stop again: finishing requests in flight")
            stopServing(successors)
        case .endingWaits, .draining, .closingJournal, .over:
            log.warning("asked to stop again: stopping at once")
            shutdown = .over
        }
    }

    private mutating func announceShutdown(_ signal: Int32) {
        let time = configuration.process.drainTime
        let milliseconds = time.milliseconds
        let text = milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000) s" : "\(milliseconds) ms"
        log.notice(
            """
            asked to stop (signal \(signal)): /readyz answers 503, and requests are served for another \
            \(text) (--drain-time)
            """)
        frontend.phase.isLeaving = true
        ioThreads.announce(frontend.phase)
        shutdown = .announced(until: now + time.nanoseconds, successors)
        transferLeadership()
    }

    /// A transfer that a client has requested has its time first.
    private var successors: Shutdown.Successors {
        Shutdown.Successors(
            next: host.service.isTransferring ? now + configuration.electionTimeout.nanoseconds : now)
    }

    private mutating func stopServing(_ successors: Shutdown.Successors) {
        let read = host.service.catchUp(until: Instant(nanoseconds: now + Self.waitsTime / 2))
        shutdown = .endingWaits(until: now + Self.waitsTime, read: read, successors)
        frontend.phase.isStopping = true
        ioThreads.announce(frontend.phase)
    }

    private mutating func endWaits(until: UInt64, _ read: SlotToken?, _ successors: Shutdown.Successors) {
        if let read, host.service.isWaiting(read), now < until { return }
        if frontend.phase.lastPolledRevision == nil {
            frontend.phase.lastPolledRevision = host.service.state.revision
            ioThreads.announce(frontend.phase)
        }
        if now < until, frontend.hasWaits || ioThreads.hasWaits { return }
        host.service.close()
        host.health.isStopping = true
        shutdown = .draining(until: now + Self.finishTime, successors)
        transferLeadership()
    }

    /// Sets the last revision of streams, once the store has every write that this node acknowledges.
    private mutating func endStreams(until: UInt64) {
        guard frontend.phase.lastStreamedRevision == nil,
            host.hasAppliedOwnWrites || now + Self.finishTime / 2 >= until
        else { return }
        frontend.phase.lastStreamedRevision = host.service.state.revision
        ioThreads.announce(frontend.phase)
    }

    mutating func continueShutdown() {
        switch shutdown {
        case .none, .over: return
        case .announced(let until, let successors):
            if now >= until {
                log.notice("--drain-time is over: finishing requests in flight")
                stopServing(successors)
            } else {
                // This node may have become the leader again.
                transferLeadership()
            }
        case .endingWaits(let until, let read, let successors): endWaits(until: until, read, successors)
        case .draining(let until, _):
            endStreams(until: until)
            let isBusy =
                host.service.hasWaitingRequests || host.service.leadsOthers || frontend.isBusy
                || ioThreads.isBusy
            if isBusy && now < until {
                transferLeadership()
                return
            }
            if !source.isClosed { closeSource() }
            if now < min(until, source.acceptedAt + Self.firstRequestTime) { return }
            if host.service.leadsOthers { log.warning("leadership could not be transferred") }
            if now >= until,
                host.service.hasWaitingRequests || frontend.hasRequestsInFlight
                    || ioThreads.hasRequestsInFlight
            {
                log.warning("5 s have passed: requests that are still in flight get no response")
            }
            shutdown = .closingJournal(until: max(until, now + Self.finishTime / 5))
            host.service.stopJournal()
        case .closingJournal(let until): if now >= until { shutdown = .over }
        }
    }

    /// A proxy repeats a write elsewhere if its connection is refused or gets `503`, but not if it
    /// ends without a response. So the node takes the waiting connections, and then refuses new ones.
    private mutating func closeSource() {
        _ = frontend.acceptConnections(at: &source, polledBy: poller, log)
        source.listener.stopListening()
        source.isClosed = true
        // It may not be registered: with TLS, or while descriptors are short.
        try? poller.remove(source.listener.descriptor)
        listensAgainAt = nil
    }

    /// Transfers leadership if this node leads. RaftCore gives a transfer up after an election timeout. A
    /// member that has not taken over by then may hang, so another one is asked.
    private mutating func transferLeadership() {
        var successors: Shutdown.Successors
        switch shutdown {
        case .announced(_, let known), .draining(_, let known): successors = known
        case .none, .endingWaits, .closingJournal, .over: return
        }
        guard now >= successors.next, let successor = host.service.transferLeadership(after: successors.asked)
        else {
            return
        }
        log.info("transferring leadership to node \(successor)")
        successors.asked.append(successor)
        successors.next = now + configuration.electionTimeout.nanoseconds
        switch shutdown {
        case .announced(let until, _): shutdown = .announced(until: until, successors)
        case .draining(let until, _): shutdown = .draining(until: until, successors)
        case .none, .endingWaits, .closingJournal, .over: return
        }
    }

    /// After the last iteration: sends the responses that are written.
    mutating func close() {
        frontend.flush()
        ioThreads.end()
        host.disk.close()
        log.notice("stopped")
    }
}
