// Client connections: everything between their sockets and the core.
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastService

/// Reads requests, and sends responses, lists and events. The core's thread and each I/O thread have one.
///
/// It knows neither the replica nor the journal, and does not interpret messages of peers. It passes requests
/// to the core as ``ServiceRequest``s, and gets ``ServiceReply``s. A connection's functions take its slot in
/// ``connections``.
struct Frontend: ~Copyable {
    private(set) var configuration: NodeConfiguration
    let log: Logger
    let seat: FrontendSeat
    var access: AccessControl
    var connections = SlotMap<Connection>()
    /// For the core, which empties it.
    var requests: [ServiceRequest] = []
    /// As the core last published it.
    var core = ServiceState()
    /// Nanoseconds of the monotonic clock at the beginning of the iteration.
    var now: UInt64 = 0
    var phase = ServicePhase()
    var schedule = Schedule()
    var budget = TimeBudget()
    var pool: BufferPool
    var memory: ConnectionMemory
    var streams: OpenStreams
    var watches = Watches()
    var responses: ResponseContext
    private(set) var limits: FrontendLimits
    /// For lines of lists and events.
    var scratch: [UInt8] = []

    init(
        _ configuration: NodeConfiguration, _ seat: FrontendSeat, _ wake: LoopWaker,
        _ security: NodeSecurity, _ log: Logger
    ) {
        self.configuration = configuration
        self.log = log
        self.seat = seat
        memory = ConnectionMemory(seat)
        access = AccessControl(configuration.security, security)
        streams = OpenStreams(inbox: ChunkInbox(wake: wake))
        pool = BufferPool(oneOf: max(1, configuration.ioThreadCount))
        responses = ResponseContext(node: configuration.node)
        limits = FrontendLimits(configuration)
    }

    var isStopping: Bool { phase.isStopping }
    var isLeaving: Bool { phase.isLeaving }

    mutating func beginIteration(at now: UInt64, _ core: ServiceState) {
        self.now = now
        self.core = core
        budget = TimeBudget(from: now)
        responses.updateDate(at: now)
    }

    /// Takes over the settings that can change while the node runs.
    mutating func reload(from changed: NodeConfiguration) {
        configuration.reload(from: changed)
        limits = FrontendLimits(configuration)
    }

    /// Whether there is something to do though no event comes.
    var hasWork: Bool { !requests.isEmpty || !schedule.isEmpty }

    /// When the next iteration is due though nothing happens.
    var wakeAt: UInt64 {
        var moment = min(schedule.timers.next ?? .max, schedule.held.wakeAt, memory.wakeAt(now))
        if !streams.throttle.paused.isEmpty { moment = min(moment, streams.throttle.resumesAt) }
        if let next = watches.serveAt { moment = min(moment, next) }
        return moment
    }

}

/// The limits that requests are read with.
struct FrontendLimits {
    let messages = HeadLimits()
    let forwardedMessages = HeadLimits(
        fieldBytesMax: HeadLimits().fieldBytesMax + AccessToken.forwardedBytesMax)
    let requests: RequestLimits
    /// Of requests that peers have forwarded: the first node has checked their origin and host.
    let forwardedRequests: RequestLimits

    init(_ configuration: NodeConfiguration) {
        var limits = RequestLimits(
            valueBytesMax: configuration.valueBytesMax,
            // On its way to a peer, a value or a transaction grows by a third at most.
            peerBytesMax: (2 << 20) + 2 * max(configuration.valueBytesMax, Request.transactionBytesMax),
            mayRedirect: configuration.mayRedirect)
        forwardedRequests = limits
        limits.originPolicy = configuration.acceptedPlaces
        requests = limits
    }
}

/// The part that all responses have in common, and the number of responses.
struct ResponseContext {
    /// The date and the node's id.
    private(set) var commonFields: CommonFields
    private var updatedAt: UInt64 = 0
    /// Responses that are not in ``FrontendGroup/requestCounts`` yet.
    var uncounted: [(route: Route?, method: Method, status: Int, nanoseconds: UInt64)] = []

    init(node: NodeID) { commonFields = CommonFields(node: node.rawValue) }

    mutating func updateDate(at now: UInt64) {
        guard now >= updatedAt + 1_000_000_000 else { return }
        updatedAt = now
        commonFields.setTime(secondsSince1970: Int(wallClockSeconds()))
    }
}

/// Responses that are sent in chunks.
struct OpenStreams {
    let inbox: ChunkInbox
    var count = 0
    var throttle = ListThrottle()
}
