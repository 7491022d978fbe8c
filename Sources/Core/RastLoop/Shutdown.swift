// A node's end: it announces it, transfers leadership, finishes requests in flight, and closes the journal
// (rule 43).
public import RaftCore
internal import RastCollections
public import RastFrontend
internal import RastKeyValue
internal import RastReplica
public import RastService

/// Sets the phase of the node's frontend, which the host passes on to those of other threads.
public struct Shutdown {
    private enum Stage {
        case running
        /// `/readyz` answers 503, so that load balancers send no further clients. Until this moment, the node
        /// serves those that still come. Only leadership is transferred already: then no write waits for an
        /// election when the node ends.
        case announced(until: UInt64)
        /// The same, until the leader lets this node go (rule 47). `logged` is the last reason in the log.
        case awaitingPermit(since: UInt64, logged: StopVerdict?)
        /// Until this moment at most, long polls and locks get the results of acknowledged writes. A follower
        /// first learns these writes through `read`. Queued writes may still begin.
        case endingWaits(until: UInt64, read: SlotToken?)
        /// No request is taken any more. Those in flight may finish until this moment.
        case draining(until: UInt64)
        /// Deleted files are written again from memory, which is about to be lost. A small store also takes a
        /// snapshot if that shortens the next start.
        case securingFiles(until: UInt64)
        /// The journal writes its last batch.
        case closingJournal(until: UInt64)
        case over
    }

    /// Facts that only the host has.
    public struct Surroundings {
        /// Of the frontends on other threads.
        public var hasWaits = false
        public var isBusy = false
        public var hasRequestsInFlight = false
        /// When the last connection was accepted.
        public let acceptedAt: UInt64

        public init(acceptedAt: UInt64) { self.acceptedAt = acceptedAt }
    }

    /// For the host, which empties it.
    public var messages: [LogMessage] = []
    /// The service takes no more requests.
    public private(set) var isDraining = false
    /// The host is to take the waiting connections, and then to refuse new ones. A proxy repeats a write
    /// elsewhere if its connection is refused or gets `503`, but not if it ends without a response.
    public private(set) var refusesConnections = false

    private var stage = Stage.running
    /// When the node was last asked to stop, without repetitions.
    private var requestedAt: UInt64?
    /// The members that were asked to take over leadership, in this order. No other member is asked before
    /// `nextTransferAt`.
    private var successors: [NodeID] = []
    private var nextTransferAt: UInt64 = 0
    /// `--wait-for-quorum`, at the time of the first signal.
    private var quorumWait: UInt64 = 0
    private let electionTimeout: UInt64

    public init(electionTimeout: Interval) { self.electionTimeout = electionTimeout.nanoseconds }

    public var hasBegun: Bool { requestedAt != nil }
    /// The node is to end, whatever its journal does.
    public var isOver: Bool { if case .over = stage { true } else { false } }

    /// When the next iteration is due though nothing happens. Other threads do not report that they are done.
    public func wakeAt(_ now: UInt64) -> UInt64 {
        switch stage {
        case .running: .max
        case .announced(let until): until
        case .awaitingPermit, .endingWaits, .draining, .securingFiles, .closingJournal, .over:
            now + ShutdownTimes.check
        }
    }

    /// Begins the shutdown, or skips a stage.
    public mutating func request(
        signal: Int32, drainTime: Interval, quorumWait: Interval,
        _ frontend: inout Frontend, _ service: inout Service
    ) {
        let now = frontend.now
        if let requestedAt, now < requestedAt + ShutdownTimes.repeatedSignal { return }
        requestedAt = now
        switch stage {
        case .running:
            self.quorumWait = quorumWait.nanoseconds
            if self.quorumWait > 0 { service.beginLeaving() } else { service.beginExit() }
            let asked = "asked to stop (signal \(signal))"
            guard drainTime.nanoseconds > 0 || self.quorumWait > 0 else {
                log(.notice, "\(asked): transferring leadership and finishing requests in flight")
                return stopServing(&frontend, &service)
            }
            let milliseconds = drainTime.milliseconds
            let time = milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000) s" : "\(milliseconds) ms"
            let span =
                milliseconds > 0
                ? "for another \(time) (--drain-time)" : "until the leader permits the shutdown"
            log(.notice, "\(asked): /readyz now returns 503, but requests are still served \(span)")
            frontend.phase.isLeaving = true
            stage = .announced(until: now + drainTime.nanoseconds)
            transferLeadership(&service, at: now)
        case .announced, .awaitingPermit:
            log(.notice, "asked to stop again: finishing requests in flight")
            stopServing(&frontend, &service)
        case .endingWaits, .draining, .securingFiles, .closingJournal, .over:
            log(.warning, "asked to stop again: stopping immediately")
            stage = .over
        }
    }

    /// Is called at the end of each iteration.
    public mutating func proceed(_ frontend: inout Frontend, _ service: inout Service, _ host: Surroundings) {
        if case .running = stage { return }
        let now = frontend.now
        // A client or a handover may have begun a transfer, whose target may need this node's vote too.
        if let target = service.transferTarget, successors.last != target { successors.append(target) }
        switch stage {
        case .running, .over: return
        case .announced(let until):
            // This node may have become the leader again.
            guard now >= until else { return transferLeadership(&service, at: now) }
            guard quorumWait == 0 else {
                stage = .awaitingPermit(since: now, logged: nil)
                return
            }
            log(.notice, "--drain-time is over: finishing requests in flight")
            stopServing(&frontend, &service)
        case .awaitingPermit(let since, let logged):
            guard mayStop(service.askToStop(), after: now - since, since: since, logged: logged) else {
                return transferLeadership(&service, at: now)
            }
            if service.replica.awaitsRemoval {
                log(.notice, "this node stays a member: unless it returns, use `rast members remove`")
            }
            stopServing(&frontend, &service)
        case .endingWaits(let until, let read):
            if let read, service.isWaiting(read), now < until { return }
            frontend.phase.lastPolledRevision = frontend.phase.lastPolledRevision ?? service.state.revision
            if now < until, frontend.hasWaits || host.hasWaits || service.hasQueuedWrites { return }
            service.close()
            (stage, isDraining) = (.draining(until: now + ShutdownTimes.drain), true)
            transferLeadership(&service, at: now)
        case .draining(let until):
            // Streams end once the store has every write that this node acknowledges.
            if frontend.phase.lastStreamedRevision == nil,
                service.hasAppliedOwnWrites || now + ShutdownTimes.streams >= until
            {
                frontend.phase.lastStreamedRevision = service.state.revision
            }
            drain(frontend, &service, host, until: until)
        case .securingFiles(let until): secureFiles(&service, at: now, until: until)
        case .closingJournal(let until): if now >= until { stage = .over }
        }
    }

    /// Logs the end of the wait, or a new reason for it.
    private mutating func mayStop(
        _ verdict: StopVerdict, after time: UInt64, since: UInt64, logged: StopVerdict?
    ) -> Bool {
        let reason: String
        switch verdict {
        case .permitted:
            log(.notice, "the cluster keeps its quorum without this node: finishing requests in flight")
            return true
        case .leaderless:
            log(.notice, "stopping without waiting for permission, because there is no leader")
            return true
        case .undecided: reason = "the leader has not permitted the shutdown yet"
        case .needed(let others):
            let ids = others.map(\.description).joined(separator: ", ")
            let nodes = others.count == 1 ? "node \(ids) is" : "the nodes \(ids) are"
            reason = "the quorum needs this node while \(nodes) down, behind, full or stopping"
        }
        if time >= quorumWait {
            log(.warning, "--wait-for-quorum is over, so this node stops though \(reason)")
            return true
        }
        if time >= ShutdownTimes.quietWait.nanoseconds, verdict != logged {
            let seconds = (quorumWait - time) / 1_000_000_000
            log(
                .warning,
                "waiting to stop: \(reason). The node stops in \(seconds) s, or after another SIGTERM"
            )
            stage = .awaitingPermit(since: since, logged: verdict)
        }
        return false
    }

    private mutating func stopServing(_ frontend: inout Frontend, _ service: inout Service) {
        service.beginExit()
        let read = service.catchUp(until: Instant(nanoseconds: frontend.now + ShutdownTimes.catchUp))
        stage = .endingWaits(until: frontend.now + ShutdownTimes.waits, read: read)
        frontend.phase.isStopping = true
    }

    private mutating func drain(
        _ frontend: borrowing Frontend, _ service: inout Service, _ host: Surroundings, until: UInt64
    ) {
        let now = frontend.now
        let isBusy = service.hasWaitingRequests || service.leadsOthers || frontend.isBusy || host.isBusy
        // The successor may need this node's vote, and news of its term can overtake the request for it.
        let owesVote =
            service.replica.raft.leader == nil
            && service.replica.raft.membership.isVoter(service.replica.raft.id)
            && successors.last.map { service.replica.isStaying($0) } == true
        if isBusy || owesVote, now < until { return transferLeadership(&service, at: now) }
        guard exchange(&refusesConnections, with: true),
            now >= min(until, host.acceptedAt + ShutdownTimes.firstRequest)
        else { return }
        if service.leadsOthers { log(.warning, "leadership could not be transferred") }
        if now >= until,
            service.hasWaitingRequests || frontend.hasRequestsInFlight || host.hasRequestsInFlight
        {
            log(.warning, "5 s have passed: requests that are still in flight get no response")
        }
        service.checkFiles()
        secureFiles(&service, at: now, until: max(until, now + ShutdownTimes.journal))
    }

    private mutating func secureFiles(_ service: inout Service, at now: UInt64, until: UInt64) {
        // A snapshot that saves the data gets all the time that it needs.
        let isSaving = service.hasLostFiles && service.replica.nextSnapshot.isProgressing
        let until = isSaving ? now + ShutdownTimes.drain : until
        stage = .securingFiles(until: until)
        if service.isSecuringFiles, now < until { return }
        if now + ShutdownTimes.afterSnapshot < until, service.shortenLog() { return }
        stage = .closingJournal(until: now < until ? max(until, now + ShutdownTimes.journal) : until)
        service.stopJournal()
    }

    /// Transfers leadership if this node leads. RaftCore gives a transfer up after an election timeout, or
    /// later if the target's disk is slow. The target may hang, so another member is asked next.
    private mutating func transferLeadership(_ service: inout Service, at now: UInt64) {
        guard now >= nextTransferAt, let successor = service.transferLeadership(after: successors) else {
            return
        }
        log(.info, "transferring leadership to node \(successor)")
        successors.append(successor)
        nextTransferAt = now + electionTimeout
    }

    private mutating func log(_ severity: LogMessage.Severity, _ text: String) {
        messages.append(LogMessage(severity, text))
    }
}
