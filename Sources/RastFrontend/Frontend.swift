// Client connections: everything between their bytes and the service.
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastEtcdAPI
internal import RastIO
public import RastKeyValue
internal import RastReplica
public import RastService

/// Reads requests, and sends responses, lists and events. The main thread and each I/O thread have one.
///
/// It connects the connections with their calls, and the calls with their APIs. It knows neither the replica
/// nor the journal. Its owner passes ``requests`` to the service, and the replies back.
public struct Frontend: ~Copyable {
    var connections = SlotMap<HTTP1Connection>()
    var calls: CallTable
    /// The calls of connections beyond the limit, oldest first. Some may be closed.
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
    /// The phase of the shutdown that connections of HTTP/2 have announced.
    var announcedPhase: (isLeaving: Bool, isStopping: Bool) = (false, false)

    public init(
        _ settings: FrontendSettings, _ identity: FrontendIdentity, _ credentials: AccessCredentials,
        host: any FrontendHost
    ) {
        calls = CallTable(settings, identity, credentials, host)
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
    /// Nanoseconds of the monotonic clock at the beginning of the iteration.
    public var now: UInt64 { calls.now }

    /// Takes over the settings that can change while the node runs.
    public mutating func reload(_ settings: FrontendSettings) { calls.settings = settings }
    public mutating func reload(_ credentials: AccessCredentials) { calls.access.credentials = credentials }

    // An iteration ----------------------------------------------------------------------------------------

    /// Whether there is something to do though no event comes.
    public var hasWork: Bool {
        !calls.requests.isEmpty || !submitting.isEmpty || !calls.schedule.isEmpty || calls.scheduler.hasWork
    }

    /// When the next iteration is due though nothing happens.
    public var wakeAt: UInt64 {
        let owners = min(
            calls.forwarder.wakeAt, calls.scheduler.wakeAt, calls.watches.wakeAt, calls.leaderless.wakeAt)
        return min(owners, calls.schedule.timers.next ?? .max, calls.memory.wakeAt(now))
    }

    public mutating func beginIteration(at now: UInt64, _ service: ServiceState) {
        calls.beginIteration(at: now, service)
    }

    /// Ends the calls whose token or secret is not valid any more.
    public mutating func reviewAccess() { calls.reviewAccess() }

    /// Continues the calls that wait for the next leader.
    public mutating func continueHeld() { calls.forwarder.resumeHeld(&calls) }

    // Watches ---------------------------------------------------------------------------------------------

    /// While an I/O thread has the history, each batch of writes copies its last chunk and wakes the thread.
    public var needsHistory: Bool { calls.watches.count > 0 }

    /// Whether there is more to read in the history though no write comes.
    public var hasHistoryWork: Bool { calls.watches.hasHistoryWork }

    /// Continues watchers that are behind. The history ends at the revision of the service's last state.
    public mutating func readHistory(_ history: EventHistory) { calls.watches.catchUp(history, &calls) }

    /// Writes the new events for the live watchers.
    public mutating func writeEvents(from history: EventHistory) { calls.watches.write(history, &calls) }

    /// Sends the written events to the live watchers.
    public mutating func serveWatchers() {
        calls.watches.serve(&calls)
        flushFrames()
        removeClosed()
    }

    /// Ends all watches, and all long polls with this failure.
    public mutating func endWatches(_ failure: ServiceFailure) { calls.watches.endAll(failure, &calls) }

    // Beside the service ----------------------------------------------------------------------------------

    /// Passes requests to the service and replies back, until no connection has a further request. Only local
    /// reads and the like have their replies here: the others wait for the end of the iteration or longer.
    public mutating func exchange(with service: inout Service) {
        while !calls.requests.isEmpty {
            service.execute(&calls.requests)
            take(&service.replies[0], service.state)
            continueAnswered()
        }
    }

    /// Sends the responses to everything that the service has decided in this iteration.
    public mutating func respond(after service: inout Service) {
        if service.pins.update(to: service.replica.store) { limitPins(of: &service) }
        take(&service.replies[0], service.state)
        continueHeld()
        if needsHistory { readHistory(service.replica.store.history) }
        flush()
    }

    /// Gives the live watchers the events of this iteration.
    public mutating func serveWatchers(from service: borrowing Service) {
        if needsHistory { writeEvents(from: service.replica.store.history) }
        serveWatchers()
    }

    /// Cuts off responses whose copies of the store hold too much memory.
    private mutating func limitPins(of service: inout Service) {
        let storeBytes = service.replica.store.memoryBytes
        let storeBytesMax = max(min(calls.settings.storeBytesMax, 1 << 60), storeBytes)
        let revoked = service.pins.revoke(
            beyond: calls.shares.pinnedBytesMax(besideBuffers: identity.group.bufferBytes),
            spareBytes: 2 * storeBytesMax - storeBytes, at: now)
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
        for id in calls.ids where calls[id].http2?.awaitsFarewell == true { return true }
        for id in calls.ids where calls[id].hasRequest {
            if calls[id].request.wait != nil || calls[id].stream != nil && calls[id].isReceiving {
                return true
            }
            if case .enqueue = calls[id].etcd?.request { return true }
        }
        return !calls.requests.isEmpty
    }

    public var isBusy: Bool {
        !calls.schedule.unflushed.isEmpty || !calls.schedule.sending.isEmpty || needsHistory
            || !calls.schedule.frames.connections.isEmpty
            || calls.ids.contains {
                calls[$0].isStreaming || calls[$0].isInFlight || calls[$0].mayHaveUnreadFrames
            }
    }

    /// Whether a client is still to get a response, or the rest of one.
    public var hasRequestsInFlight: Bool { calls.ids.contains { calls[$0].isInFlight } }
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
