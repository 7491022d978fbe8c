// Client connections: everything between their bytes and the service.
internal import DequeModule
internal import RaftCore
public import RastAPI
internal import RastCollections
public import RastKeyValue
internal import RastReplica
public import RastService
internal import Synchronization

/// Turns the bytes of connections into requests to the service, and the replies into responses and streams.
/// The main thread and each I/O thread have one.
///
/// One thread serves thousands of connections, with HTTP/1.1, HTTP/2 and gRPC, and with two APIs. It must
/// never wait for one client, and on the main thread it must leave time for Raft. Limits, timeouts and access
/// checks must be the same for every protocol. So the frontend has three layers:
///
/// - A *connection* parses and frames the bytes of one protocol.
/// - A *call* is one request, from its head to the end of its response, whatever the protocol. The
///   ``CallTable`` has all calls, with their deadlines and memory, and explains how they proceed.
/// - An *API*, ``RestAPI`` or ``EtcdAPI``, gives a call its meaning. It sees no connection.
///
/// No call blocks the thread. A call that needs the store appends to ``requests``, with its id as the
/// *ticket*, and waits. The event loop passes these requests to the service. Each reply has the ticket, which
/// finds the call again, unless that has ended. The frontend reaches sockets, clocks and threads only through
/// protocols such as ``FrontendHost``, so the simulator runs it unchanged.
///
/// An *iteration* is one pass of the event loop. The frontend continues the calls that earlier iterations
/// have deferred, reads the ready connections, takes the replies, sends the responses, and serves watchers.
/// Its ``TimeBudget`` limits the reading of clients' requests to 10 ms. Peers are exempt from that limit.
///
/// For example, 50 connections each have a `PUT` ready. One iteration reads and checks all of them, and the
/// service gets 50 requests at once. A few milliseconds later, another iteration takes the replies. It writes
/// each response into the buffer of its call, and ``flush()`` sends each with one system call.
///
/// Only the methods under "Beside the service" take the service itself, so they run on the main thread. They
/// read the replica's store and new events, and tell the replica about connections, watchers and arriving
/// appends. The frontend of an I/O thread gets copies of that state from the main thread.
public struct Frontend: ~Copyable {
    var connections = SlotMap<HTTP1Connection>()
    var calls: CallTable
    /// The calls of connections that arrived when 7/8 of the limit were taken, oldest first. Some may be
    /// closed. See ``Call/Sender/isReserved``.
    var reserved: [CallID] = []
    /// The frontend that got the last connection.
    var lastFrontend = 0
    /// Calls that got a reply, and have further input. They continue in the same iteration, if the service
    /// still takes requests in it.
    var answered: [CallID] = []
    /// Peers' calls whose requests the service is taking. They continue as soon as it has them.
    var submitting: [CallID] = []
    /// The list that is being worked off, kept for its memory.
    var running: [CallID] = []
    /// Peers' calls that an I/O thread passes to the main thread in this iteration.
    var departing: [CallID] = []
    /// Peers' connections that are not registered with the urgent poller yet.
    var newPeers: [SlotToken] = []
    /// The reasons to leave this node that connections of HTTP/2 have announced.
    var announced = (isLeaving: false, refusesClients: false)
    /// Until the node has joined its cluster, it withholds the SETTINGS frame of HTTP/2, so that gRPC clients
    /// use other nodes. This is true once it has sent that frame on the connections that were waiting.
    var hasUnmuted = false

    public init(
        _ settings: FrontendSettings, _ identity: FrontendIdentity, _ credentials: AccessCredentials,
        host: any FrontendHost
    ) {
        calls = CallTable(settings, identity, credentials, host, RestAPI.terraformLog)
    }

    /// For the service, which empties it.
    public var requests: [ServiceRequest] {
        get { calls.requests }
        _modify { yield &calls.requests }
    }
    public var phase: ServicePhase {
        get { calls.phase }
        set { calls.phase = newValue }
    }
    public var isStopping: Bool { phase.isStopping }
    public var identity: FrontendIdentity { calls.identity }
    /// Nanoseconds of the monotonic clock at the beginning of the iteration, or after its last input.
    public var now: UInt64 { calls.now }

    /// Takes over the settings that can change while the node runs.
    public mutating func reload(_ settings: FrontendSettings) { calls.settings = settings }
    public mutating func reload(_ credentials: AccessCredentials) { calls.access.credentials = credentials }

    // An iteration ----------------------------------------------------------------------------------------

    /// Whether there is something to do though no event comes.
    public var hasWork: Bool {
        !calls.requests.isEmpty || !submitting.isEmpty || !calls.schedule.isEmpty || calls.scheduler.hasWork
            || !calls.multiplexed.unflushed.isEmpty
    }

    /// When the next iteration is due though nothing happens.
    public var wakeAt: UInt64 {
        let owners = min(calls.forwarder.wakeAt, calls.scheduler.wakeAt, calls.watches.wakeAt)
        let timer = calls.schedule.timers.next ?? .max
        return min(owners, timer, calls.memory.wakeAt(now), calls.unusedLeases.wakeAt)
    }

    public mutating func beginIteration(at now: UInt64, _ service: ServiceState) {
        calls.beginIteration(at: now, service)
    }

    /// Ends the calls whose token or secret is not valid any more.
    public mutating func reviewAccess() { calls.reviewAccess() }

    /// Continues the calls and the revocations that wait for the next leader.
    public mutating func continueHeld() {
        calls.forwarder.resumeHeld(&calls)
        calls.unusedLeases.repeatDue(&calls)
    }

    // Watches ---------------------------------------------------------------------------------------------

    /// Whether it has subscribers for the events that the store applies.
    public var needsEvents: Bool { calls.watches.count > 0 }

    /// Whether a subscriber is behind. While an I/O thread has the history, each batch of writes copies its
    /// last chunk.
    public var needsHistory: Bool { calls.watches.needsHistory(calls.service) }

    /// Whether the history has overtaken a subscriber, so that the whole store is needed too.
    public var needsStore: Bool { calls.watches.needsStore }

    /// Whether there are more events to find though no write comes. That may need the history.
    public var hasHistoryWork: Bool { calls.watches.hasWork(calls.service) }

    /// How often the ``LiveFeed`` has scheduled a subscriber to take new events. Tests check by it that a
    /// write causes no work for the watchers of other keys.
    public var turnCount: Int { calls.watches.feed.turnCount }

    /// The memory of the backlogs that subscribers do not share.
    public var copiedBacklogBytes: Int { calls.watches.feed.memory.copiedBytes }

    /// The memory of the events that are retained for subscribers which are behind.
    public var retainedEventBytes: Int { calls.watches.feed.memory.retainedBytes }

    /// Takes the events that the store has applied since the last call, up to the service's last state.
    public mutating func take(_ events: [Event]) { calls.watches.take(events, calls) }

    /// Continues subscribers that are behind. The history ends at the revision of the service's last state.
    public mutating func readHistory(_ history: EventHistory, of store: Store?) {
        calls.watches.read(history, of: store, &calls)
    }

    /// Sends the new events to their subscribers.
    public mutating func serveWatchers() {
        calls.watches.serve(&calls)
        flushFrames()
        removeClosed()
    }

    /// Ends the streams and long polls that a node with this obstacle cannot serve.
    public mutating func endWatches(_ obstacle: NoLeader) {
        calls.watches.endUnserved(after: obstacle, &calls)
    }

    // Beside the service ----------------------------------------------------------------------------------

    /// The time of day, in milliseconds.
    package var wallClock: UInt64 { calls.clocks.wallClockMilliseconds }

    /// Requests count from their arrival, which may be later than the beginning of the iteration.
    package mutating func advanceClocks(of service: inout Service) {
        calls.readClock()
        service.advance(to: Instant(nanoseconds: now), wallClock: wallClock)
    }

    /// Takes the replies that need no decision, and reads the further requests of their connections.
    package mutating func takeEarlyReplies(of service: inout Service) {
        take(&service.replies[0], service.state)
        continueAnswered()
    }

    package mutating func describeConnections(to service: inout Service) {
        requestEvents(of: &service)
        if Swift.exchange(&calls.isReceivingLog, with: false) { service.replica.noteReplicationProgress() }
        service.replica.gauges.connections = (calls.identity.group.connections, calls.connectionsMax)
        service.replica.gauges.hasRefusedClients =
            calls.now < calls.identity.group.refusalWarningEnd.load(ordering: .relaxed)
    }

    /// Sends the responses to everything that the service has decided in this iteration.
    package mutating func respond(after service: inout Service) {
        if service.pins.hasHeldMemory { limitPins(of: &service) }
        take(&service.replies[0], service.state)
        continueHeld()
        if !service.replica.progress.newEvents.isEmpty {
            take(Swift.exchange(&service.replica.progress.newEvents, with: []))
        }
        if needsHistory {
            readHistory(service.replica.store.history, of: needsStore ? service.replica.store : nil)
        }
        flush()
        requestEvents(of: &service)
    }

    /// The I/O threads count their subscribers before a client learns of its watch.
    private func requestEvents(of service: inout Service) {
        service.replica.progress.keepsEvents = needsEvents || identity.group.watchers > 0
    }

    /// Cuts off responses whose copies of the store hold too much memory.
    private mutating func limitPins(of service: inout Service) {
        let revoked = service.revokePins(
            beyond: calls.shares.pinnedBytesMax(besideBuffers: identity.group.bufferBytes), at: now)
        identity.group.publish(service.pins, revoked: revoked)
        if revoked == 0 { return }
        for number in identity.group.shares.indices.dropFirst() { calls.host.wake(frontend: number) }
        calls.host.log(
            LogMessage(
                .warning, "cut off \(revoked) slow responses, because they kept overwritten keys in memory",
                limitedAs: LimitedMessages("responses that were cut off")))
    }

    // Stopping --------------------------------------------------------------------------------------------

    /// Whether a long poll or a lock still needs the service: to read its result, or to withdraw its key. So
    /// do the streams of HTTP/2 that were on their way at the GOAWAY, since gRPC repeats no write.
    public var hasWaits: Bool {
        if !calls.requests.isEmpty || calls.multiplexed.all.contains(where: \.awaitsFarewell) { return true }
        return calls.ids.contains { id in
            guard calls[id].hasRequest else { return false }
            return calls[id].request.wait != nil || calls[id].handler?.needsCleanup == true
                || calls[id].stream != nil && calls[id].phase.isReceiving
        }
    }

    public var isBusy: Bool {
        !calls.schedule.unflushed.isEmpty || !calls.schedule.sending.isEmpty || calls.watches.waiterCount > 0
            || !calls.multiplexed.unflushed.isEmpty || hasRequestsInFlight
            || calls.multiplexed.all.contains(where: \.mayHaveUnreadFrames)
            || calls.ids.contains { calls[$0].phase.isStreaming }
    }

    /// Whether a client is still to get a response, or the rest of one.
    public var hasRequestsInFlight: Bool {
        calls.ids.contains { calls[$0].isInFlight } || calls.multiplexed.all.contains(where: \.isInFlight)
    }
}

/// How far the node's shutdown is, as frontends know it.
public struct ServicePhase: Equatable, Sendable {
    /// `/readyz` answers 503 already, and each response closes its connection, so that clients go elsewhere.
    public var isLeaving = false
    /// No new watch or long poll begins, and each response closes its connection.
    public var isStopping = false
    /// Long polls and locks end once they know of no change through this revision.
    public var lastPolledRevision: Revision?
    /// Streams of events end once they have everything through this revision.
    public var lastStreamedRevision: Revision?
    /// No further reply comes.
    public var isOver = false

    public init() {}
}
