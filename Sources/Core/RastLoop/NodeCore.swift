// The iteration of a node's event loop, which the server and the simulator both run.
internal import RaftCore
public import RastFrontend
internal import RastReplica
public import RastService

/// A node without sockets, files, threads and clocks.
///
/// Its ``NodeHost`` has these duties, when input is ready, when it ``hasWork``, and at ``wakeAt``:
///
/// 1. Call ``beginIteration(at:takeUrgentInput:)``.
/// 2. Pass on all input: events of connections, and results of the disk and of tasks.
/// 3. Call ``finishIteration(on:)``.
///
/// Every request that is ready reaches the service before it decides. So one write to the disk and one append
/// to each peer carry them all, and each client gets one `send`.
public final class NodeCore {
    public var service: Service
    /// Serves peers, and without I/O threads also clients.
    public var frontend: Frontend
    public var exchanges: PeerExchanges
    public var shutdown: Shutdown
    /// The version of the replica's contacts that the host has followed.
    private var contactsVersion: UInt64 = 0

    public init(
        _ service: consuming Service, _ frontend: consuming Frontend, _ exchanges: consuming PeerExchanges
    ) {
        shutdown = Shutdown(electionTimeout: service.replica.settings.electionTimeout)
        self.service = service
        self.frontend = frontend
        self.exchanges = exchanges
    }

    /// Whether there is something to do though no event comes.
    public var hasWork: Bool {
        service.hasWork || exchanges.hasWork || frontend.hasWork || frontend.hasHistoryWork
    }

    /// When the next iteration is due though nothing happens.
    public var wakeAt: UInt64 {
        min(min(service.wakeAt.nanoseconds, exchanges.wakeAt), frontend.wakeAt, shutdown.wakeAt(frontend.now))
    }

    public var isOver: Bool { shutdown.isOver || service.end != nil }

    /// Advances the clocks, and continues the connections that earlier iterations have deferred.
    ///
    /// - Parameters:
    ///   - now: nanoseconds of the monotonic clock.
    ///   - takeUrgentInput: passes on the input that must not wait behind those connections.
    public func beginIteration(at now: UInt64, takeUrgentInput: () -> Void = {}) {
        service.replica.wallClock = frontend.wallClock
        service.beginIteration(at: Instant(nanoseconds: now))
        exchanges.now = now
        exchanges.keepConnected(leader: service.replica.raft.leader)
        exchanges.beginIteration(for: &service)
        frontend.beginIteration(at: now, service.state)
        frontend.reviewAccess()
        takeUrgentInput()
        frontend.continueDeferred()
    }

    /// Executes the requests, carries out the replica's decisions, and sends the responses.
    public func finishIteration<Host: NodeHost & ~Copyable>(on host: inout Host) {
        exchanges.describeNews(to: &service)
        exchanges.expireTimers(for: &service)
        frontend.expireTimers()
        host.reach(.inputTaken)
        executeRequests(on: &host)
        host.reach(.requestsExecuted)
        passLinkEvents(to: &host)
        service.decide()
        host.reach(.decided)
        carryOutDecisions(on: &host)
        host.reach(.replied)
        // The peers write the next batch while this node answers the last one.
        exchanges.flush()
        passLinkEvents(to: &host)
        frontend.respond(after: &service)
        host.reach(.responded)
        frontend.serveWatchers()
        exchanges.checkLeader(of: &service, connectedTo: frontend)
        passLinkEvents(to: &host)
        if shutdown.hasBegun { shutdown.proceed(&frontend, &service, host.surroundings) }
    }

    /// Repeats until no connection has a further request. Only local reads and the like have replies here.
    private func executeRequests<Host: NodeHost & ~Copyable>(on host: inout Host) {
        while !frontend.requests.isEmpty {
            frontend.advanceClocks(of: &service)
            host.executeRequests()
            frontend.takeEarlyReplies(of: &service)
        }
        frontend.describeConnections(to: &service)
    }

    private func carryOutDecisions<Host: NodeHost & ~Copyable>(on host: inout Host) {
        // Messages and replies of this iteration may concern a new member.
        let version = service.replica.contacts.version
        if exchange(&contactsVersion, with: version) != version { host.followContacts() }
        service.carryOutEffects()
        host.startDiskOperations()
        // A task may add further ones, which wait for the next iteration.
        let count = service.tasks.count
        for index in 0..<count { host.carryOut(service.tasks[index]) }
        service.tasks.removeFirst(count)
    }

    private func passLinkEvents<Host: NodeHost & ~Copyable>(to host: inout Host) {
        while !exchanges.events.isEmpty {
            for event in exchange(&exchanges.events, with: []) { host.take(event) }
        }
        // The replies to lost requests name the members that cannot be reached.
        exchanges.describeNews(to: &service)
        exchanges.reportLostRequests(to: &service)
    }
}
