// Client connections: everything between their bytes and the service.
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
public import RastKeyValue
internal import RastReplica
public import RastService

/// Reads requests, and sends responses, lists and events. The main thread and each I/O thread have one.
///
/// It knows neither the replica nor the journal, and does not interpret messages of peers. Its owner passes
/// ``requests`` to the service, and the replies back. ``RestAPI`` and ``EtcdAPI`` decide what a request
/// means. A connection's functions take its slot in ``connections``.
public struct Frontend: ~Copyable {
    /// For the service, which empties it.
    public var requests: [ServiceRequest] = []
    public var phase = ServicePhase()
    public let identity: FrontendIdentity
    /// Nanoseconds of the monotonic clock at the beginning of the iteration.
    public private(set) var now: UInt64 = 0

    private(set) var settings: FrontendSettings
    private(set) var limits: FrontendLimits
    let host: any FrontendHost
    let clocks: any Clocks
    var access: AccessControl
    var connections = SlotMap<Connection>()
    var reserve = ReservedConnections()
    /// As the service last published it.
    var service = ServiceState()
    var schedule = Schedule()
    var budget: TimeBudget
    var pool: BufferPool
    var memory: ConnectionMemory
    var streams = OpenStreams()
    var watches = Watches()
    var responses: ResponseContext
    /// For lines of lists and events.
    var scratch: [UInt8] = []

    public init(
        _ settings: FrontendSettings, _ identity: FrontendIdentity, _ credentials: AccessCredentials,
        host: any FrontendHost
    ) {
        self.settings = settings
        self.identity = identity
        self.host = host
        clocks = host.clocks
        budget = TimeBudget(host.clocks)
        memory = ConnectionMemory(identity)
        access = AccessControl(settings.access, credentials, host)
        pool = BufferPool(oneOf: max(1, identity.group.shares.count - 1))
        responses = ResponseContext(node: settings.node)
        limits = FrontendLimits(settings)
    }

    public var isStopping: Bool { phase.isStopping }
    var isLeaving: Bool { phase.isLeaving }

    /// Takes over the settings that can change while the node runs.
    public mutating func reload(_ settings: FrontendSettings) {
        self.settings = settings
        limits = FrontendLimits(settings)
    }

    /// Whether there is something to do though no event comes.
    public var hasWork: Bool { !requests.isEmpty || !schedule.isEmpty }

    /// When the next iteration is due though nothing happens.
    public var wakeAt: UInt64 {
        var moment = min(schedule.timers.next ?? .max, schedule.held.wakeAt, memory.wakeAt(now))
        if !streams.throttle.paused.isEmpty { moment = min(moment, streams.throttle.resumesAt) }
        if let next = watches.serveAt { moment = min(moment, next) }
        return moment
    }

    public mutating func beginIteration(at now: UInt64, _ service: ServiceState) {
        self.now = now
        self.service = service
        budget.begin(at: now)
        responses.updateDate(at: now, clocks)
    }

    // Beside the service ----------------------------------------------------------------------------------

    /// Passes requests to the service and replies back, until no connection has a further request. Only local
    /// reads and the like have their replies here: the others wait for the end of the iteration or longer.
    public mutating func exchange(with service: inout Service) {
        while !requests.isEmpty {
            service.execute(&requests)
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
        let storeBytesMax = max(min(settings.storeBytesMax, 1 << 60), storeBytes)
        let revoked = service.pins.revoke(
            beyond: shares.pinnedBytesMax(besideBuffers: identity.group.bufferBytes),
            spareBytes: 2 * storeBytesMax - storeBytes, at: now)
        identity.group.publish(service.pins, revoked: revoked)
        if revoked == 0 { return }
        for number in identity.group.shares.indices.dropFirst() { host.wake(frontend: number) }
        host.log(
            LogMessage(
                .warning, "cut off \(revoked) slow responses, because they kept overwritten keys in memory",
                limitedAs: LimitedMessages("responses that were cut off")))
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

/// The part that all responses have in common, and the number of responses.
struct ResponseContext {
    /// The date and the node's id.
    private(set) var commonFields: CommonFields
    private var updatedAt: UInt64 = 0
    /// Responses that are not in ``FrontendGroup/requestCounts`` yet.
    var uncounted: [(route: Route?, method: Method, status: Int, nanoseconds: UInt64)] = []

    init(node: NodeID) { commonFields = CommonFields(node: node.rawValue) }

    mutating func updateDate(at now: UInt64, _ clocks: any Clocks) {
        guard now >= updatedAt + 1_000_000_000 else { return }
        updatedAt = now
        commonFields.setTime(secondsSince1970: Int(clocks.wallClockMilliseconds / 1_000))
    }
}

/// Responses that are sent in chunks.
struct OpenStreams {
    var count = 0
    var throttle = ListThrottle()
}
