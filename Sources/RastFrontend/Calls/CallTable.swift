// All calls of a frontend: their storage, their requests to the service, and their deadlines (decision 27).
internal import RaftCore
internal import RastAPI
internal import RastEtcdAPI
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import Synchronization

/// The calls of one frontend, and everything that their steps need. It has no connections.
///
/// The three owners are classes: a step that needs memory closes slow calls, and so enters their owner again.
struct CallTable: ~Copyable {
    var calls = SlotMap<Call>()
    let watches = WatchHub()
    let forwarder = LeaderForwarder()
    let scheduler = ResponseScheduler()

    /// For the service, which empties it.
    var requests: [ServiceRequest] = []
    /// As the service last published it.
    private(set) var service = ServiceState()
    var phase = ServicePhase()
    /// Nanoseconds of the monotonic clock at the beginning of the iteration.
    private(set) var now: UInt64 = 0
    var settings: FrontendSettings { didSet { limits = FrontendLimits(settings) } }
    private(set) var limits: FrontendLimits
    let identity: FrontendIdentity
    let host: any FrontendHost
    let clocks: any Clocks
    var access: AccessControl
    var auditTime: (milliseconds: UInt64, text: String) = (0, "")
    var schedule = Schedule()
    var leaderless = LeaderlessTimer()
    var budget: TimeBudget
    var memory: ConnectionMemory
    var responses: ResponseContext
    /// For decoded parameters, and lines of lists and events.
    var scratch: [UInt8] = []

    init(
        _ settings: FrontendSettings, _ identity: FrontendIdentity, _ credentials: AccessCredentials,
        _ host: any FrontendHost
    ) {
        self.settings = settings
        self.identity = identity
        self.host = host
        clocks = host.clocks
        budget = TimeBudget(host.clocks)
        memory = ConnectionMemory(identity)
        access = AccessControl(settings.access, credentials, host)
        responses = ResponseContext(node: settings.node)
        limits = FrontendLimits(settings)
    }

    mutating func beginIteration(at now: UInt64, _ service: ServiceState) {
        self.now = now
        follow(service)
        budget.begin(at: now)
        responses.updateDate(at: now, clocks)
    }

    mutating func follow(_ service: ServiceState) {
        access.follow(service)
        self.service = service
    }

    // Storage ---------------------------------------------------------------------------------------------

    @safe subscript(id: CallID) -> Call {
        @inline(__always) unsafeAddress { unsafe UnsafePointer(calls.address(of: id)) }
        @inline(__always) unsafeMutableAddress { unsafe calls.address(of: id) }
    }

    var ids: [CallID] { calls.tokens }

    func contains(_ id: CallID) -> Bool { calls.contains(id) }

    mutating func insert(_ call: consuming Call) -> CallID {
        let id = calls.insert(call)
        if !calls[id].isFromPeer { schedule.timers.set(calls[id].timer.firesAt, for: id.rawValue) }
        updateMemory(id)
        return id
    }

    /// Removes a call that another frontend can continue.
    mutating func remove(_ id: CallID) -> Call? {
        guard var call = calls.remove(id) else { return nil }
        memory.remove(&call.memory)
        if call.stream != nil {
            identity.group.streams.subtract(1, ordering: .relaxed)
        } else if !call.isFromPeer {
            identity.share.connections.subtract(1, ordering: .relaxed)
        }
        (call.isRunnable, call.sink.isUnflushed, call.sink.isSending) = (false, false, false)
        return call
    }

    /// Ends a call without a further response, and has its connection or its stream closed. Later replies are
    /// ignored.
    mutating func close(_ id: CallID) {
        calls[id].http2?.closeStreams(&self)
        calls[id].stream?.cutOff(isBetweenMessages: calls[id].sink.isEmpty && calls[id].background == nil)
        if calls[id].caller?.unaudited != nil { audit(id, status: nil) }
        if let exchange = calls[id].etcd { EtcdAPI.withdraw(exchange, id, &self) }
        calls[id].background?.end(id, &self)
        scheduler.endLong(&calls[id])
        watches.leave(&calls[id])
        if let connection = calls[id].connection { schedule.closed.append(connection) }
        _ = remove(id)
    }

    /// Closes a stream whose client has left. A candidate for a lock goes on without it, until it knows its
    /// key and can withdraw it.
    mutating func dismiss(_ id: CallID) {
        guard let stream = calls[id].stream, let exchange = calls[id].etcd, case .enqueue = exchange.request,
            exchange.standing == nil
        else { return close(id) }
        stream.cutOff(isBetweenMessages: true)
        if stream.slot < stream.connection.streams.count { stream.connection.streams[stream.slot] = nil }
        (calls[id].sender.isEnding, calls[id].expiresAt) = (true, .max)
        setDeadline(id, after: settings.headTime)
    }

    /// Closes a call whose response has begun. A client of gRPC learns the reason.
    mutating func cutOff(_ id: CallID, _ status: EtcdError) {
        calls[id].stream?.endStatus = status
        // A short rest, such as the head, does not take the place of the status.
        if calls[id].stream != nil { _ = calls[id].sink.send() }
        close(id)
    }

    // Waiting ---------------------------------------------------------------------------------------------

    /// Passes a request to the service, and waits for its result.
    mutating func ask(_ operation: consuming ServiceOperation, for id: CallID) {
        calls[id].phase = .waiting
        notify(operation, as: calls[id].caller?.token, for: id)
    }

    /// Passes a request to the service without waiting.
    mutating func notify(
        _ operation: consuming ServiceOperation, as token: AccessToken? = nil, for id: CallID
    ) {
        let deadline = Instant(nanoseconds: now) + .milliseconds(calls[id].remainingMilliseconds(at: now))
        requests.append(ServiceRequest(ticket: id, deadline: deadline, operation: operation, token: token))
        if calls[id].stream != nil { budget.noteStreamRequest() }
    }

    /// Reads state that only the leader has.
    mutating func readFromLeader(_ query: ReadQuery, _ id: CallID) {
        ask(.read(query, .linearizable(atLeast: Revision(0), requestsReadIndex: false)), for: id)
    }

    /// Continues a call in the next iteration.
    mutating func makeRunnable(_ id: CallID) {
        if exchange(&calls[id].isRunnable, with: true) { return }
        schedule.runnable.append(id)
    }

    /// Begins the request again.
    mutating func redispatch(_ id: CallID) {
        calls[id].phase = .receiving
        makeRunnable(id)
    }

    /// Reads the store again, once the client has the last messages.
    mutating func follow(_ id: CallID) {
        calls[id].pin = nil
        calls[id].phase = .following
        setDeadline(id, after: settings.idleTime)
        makeRunnable(id)
    }

    // Deadlines -------------------------------------------------------------------------------------------

    /// How long a head may take.
    func headTime(isReserved: Bool) -> Interval {
        isReserved ? min(settings.headTime, .milliseconds(1_000)) : settings.headTime
    }

    /// A body has the time of a head, and another second for each 16 KiB that have arrived.
    mutating func awaitBody(_ id: CallID, after count: Int) {
        let earned = UInt64(count) * (1_000_000_000 / (16 << 10))
        setDeadline(id, at: calls[id].startedAt + settings.headTime.nanoseconds + earned)
    }

    mutating func setDeadline(_ id: CallID, after interval: Interval) {
        setDeadline(id, at: now + interval.nanoseconds)
    }

    mutating func setDeadline(_ id: CallID, at deadline: UInt64) {
        let deadline = min(deadline, calls[id].expiresAt)
        calls[id].timer.deadline = deadline
        // A timer that fires earlier checks the deadline then. The service ends a forwarded request in time.
        guard deadline < calls[id].timer.firesAt, !calls[id].isFromPeer else { return }
        calls[id].timer.firesAt = deadline
        schedule.timers.set(deadline, for: id.rawValue)
    }

    /// A timer has fired. Returns whether the call's deadline has come; then the call needs a new one.
    mutating func timerFired(_ id: CallID) -> Bool {
        // Otherwise an earlier timer was set since. It has fired, and set the next one.
        guard calls.contains(id), calls[id].timer.firesAt <= now else { return false }
        calls[id].timer.firesAt = .max
        if calls[id].timer.deadline <= now { return true }
        setDeadline(id, at: calls[id].timer.deadline)
        return false
    }
}
