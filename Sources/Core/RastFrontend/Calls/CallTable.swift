// All calls of a frontend: their storage, their requests to the service, and their deadlines (decision 27).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastCollections
internal import RastKeyValue
internal import RastService
internal import RastWire
internal import Synchronization

/// The calls of one frontend, and everything that their steps need. It knows no API.
///
/// A request may wait many times: for its body, the service, a leader, memory, events, or a client that reads
/// slowly. Meanwhile its client can leave, its token can end, and its deadline can pass. No thread or task
/// waits for it. Instead, each request is a state machine, a ``Call``, whose ``CallPhase`` says what it waits
/// for. A *step* is the code that runs from one wait to the next. An API's step gets a ``CallContext``, and
/// leaves the call answered or waiting. An API that needs state between steps keeps it in a *handler*. A step
/// writes its output into the call's *sink*, a buffer that is usually sent at the end of the iteration.
///
/// Each wait has a component that ends it, and continues the call:
///
/// - The service ends a wait by its reply, and the connection by more of the body or room for output. A call
///   that waits for memory continues when others have freed some.
/// - The ``Schedule`` has the timers, and the *runnable* calls, which only wait for the next iteration.
/// - Three *owners* have the longer waits. The ``WatchHub`` has the calls that wait for events. The
///   ``LeaderForwarder`` *holds* those that wait for a leader. The ``ResponseScheduler`` *postpones* large
///   responses until their *turn* has come. The owners are classes, because an API that they call may call
///   them again.
///
/// A step may close any call, for example a slow one whose memory it needs (``ConnectionMemory``). But no
/// call is removed during a step. A closed call loses its buffers at once, and ignores whatever is done with
/// it, until ``remove(_:)``. So a step need not check that its call still exists. Code that has kept an id
/// since an earlier step must check ``isOpen(_:)``.
///
/// For example, a client sends a `PUT` with 100 bytes to the leader. ``begin(_:)`` checks the route and the
/// token as soon as the head is complete, and the call is *receiving*. With the body, the API's first step
/// passes the write to the service, and the call is *waiting*. The reply comes within the timeout of 5 s. The
/// second step writes the response into the sink, and the call is *idle*. It serves the connection's next
/// request, or is closed after 75 s without one.
struct CallTable: ~Copyable {
    var calls = SlotMap<Call>()
    let watches = WatchHub()
    let forwarder = LeaderForwarder()
    let scheduler = ResponseScheduler()
    let unusedLeases = UnusedLeases()
    /// They hold memory beside that of their streams' calls.
    let multiplexed = HTTP2Connections()
    var largePortions = LargePortions()

    /// For the service, which empties it.
    var requests: [ServiceRequest] = []
    /// Gives each request that has no call a ticket of its own.
    private var ownRequestCount: UInt32 = 0
    /// As the service last published it.
    private(set) var service = ServiceState()
    var phase = ServicePhase()
    /// A part of an append or of a snapshot has arrived, and the replica does not know that yet (rule 36).
    var isReceivingLog = false
    /// Since when the node has a cluster. A new node makes requests wait for that (rule 35).
    private(set) var foundedAt: UInt64?
    /// Nanoseconds of the monotonic clock. It is read after each input, so no request is later (rule 17).
    private(set) var now: UInt64 = 0
    var settings: FrontendSettings { didSet { limits = FrontendLimits(settings) } }
    private(set) var limits: FrontendLimits
    let identity: FrontendIdentity
    let host: any FrontendHost
    let observer: ResponseObserver
    let clocks: any Clocks
    var access: AccessControl
    var auditTime: (milliseconds: UInt64, text: String) = (0, "")
    var schedule = Schedule()
    var budget: TimeBudget
    var memory: ConnectionMemory
    var responses: ResponseContext
    var clients = ClientSampling()
    /// For decoded parameters, and lines of streams.
    var scratch: [UInt8] = []

    init(
        _ settings: FrontendSettings, _ identity: FrontendIdentity, _ credentials: AccessCredentials,
        _ host: any FrontendHost, _ observer: ResponseObserver
    ) {
        self.settings = settings
        self.identity = identity
        self.host = host
        self.observer = observer
        clocks = host.clocks
        budget = TimeBudget(host.clocks)
        memory = ConnectionMemory(identity)
        access = AccessControl(settings.access, credentials, host)
        responses = ResponseContext(node: settings.node)
        limits = FrontendLimits(settings)
    }

    mutating func beginIteration(at now: UInt64, _ service: ServiceState) {
        if foundedAt == nil, service.cluster != 0 { foundedAt = now }
        self.now = max(now, self.now)
        follow(service)
        budget.begin(at: now)
        responses.updateDate(at: now, clocks)
        if now >= clients.nextSampleAt { sampleClients() }
    }

    /// The process may have been paused since the iteration began.
    mutating func readClock() { now = max(now, clocks.monotonicNanoseconds) }

    mutating func follow(_ service: ServiceState) {
        access.follow(service)
        self.service = service
    }

    // Storage ---------------------------------------------------------------------------------------------

    @safe subscript(id: CallID) -> Call {
        @inline(__always) unsafeAddress { unsafe UnsafePointer(calls.address(of: id)) }
        @inline(__always) unsafeMutableAddress { unsafe calls.address(of: id) }
    }

    /// The open calls.
    var ids: [CallID] { calls.tokens.filter { !calls[$0].phase.isClosed } }

    /// Whether an id that was kept since an earlier step still names an open call.
    func isOpen(_ id: CallID) -> Bool { calls.contains(id) && !calls[id].phase.isClosed }

    mutating func insert(_ call: consuming Call) -> CallID {
        let id = calls.insert(call)
        if !calls[id].isFromPeer { schedule.timers.set(calls[id].deadline.firesAt, for: id.rawValue) }
        updateMemory(id)
        return id
    }

    /// Removes a call between two steps: a closed one, or one that another frontend continues.
    mutating func remove(_ id: CallID) -> Call? {
        guard calls.contains(id) else { return nil }
        if let handler = calls[id].handler { withCall(id) { handler.cancel($0) } }
        endWait(id)
        guard var call = calls.remove(id) else { return nil }
        memory.remove(&call.memory)
        (call.isRunnable, call.sink.isUnflushed, call.sink.isSending) = (false, false, false)
        return call
    }

    /// Ends a call without a further response, and has its connection or its stream closed. It loses its
    /// buffers at once. Later replies are ignored.
    mutating func close(_ id: CallID) {
        if calls[id].phase.isClosed { return }
        let background = calls[id].phase.background
        calls[id].phase.close()
        if let stream = calls[id].stream {
            stream.cutOff(isBetweenMessages: calls[id].sink.isEmpty && background == nil)
            stream.connection.callCount -= 1
            identity.group.streams.subtract(1, ordering: .relaxed)
        }
        if calls[id].caller?.unaudited != nil { audit(id, status: nil) }
        background?.end(id, &self)
        scheduler.endLong(&calls[id])
        calls[id].releaseRequest()
        calls[id].sink.discard()
        calls[id].pin = nil
        updateMemory(id)
        schedule.closed.append(id)
    }

    /// Closes a call whose client has left, unless its handler must go on without it.
    mutating func dismiss(_ id: CallID) {
        guard calls[id].handler?.outlivesClient == true else { return close(id) }
        if let stream = calls[id].stream {
            stream.cutOff(isBetweenMessages: true)
            if stream.slot < stream.connection.streams.count { stream.connection.streams[stream.slot] = nil }
        }
        (calls[id].sender.isEnding, calls[id].sender.hasLeft, calls[id].expiresAt) = (true, true, .max)
        calls[id].delayed?.place.withdraw()
        setDeadline(id, after: settings.headTime)
    }

    // Waiting ---------------------------------------------------------------------------------------------

    /// Passes a request to the service, and waits for its result.
    mutating func ask(_ operation: consuming ServiceOperation, isWrite: Bool, for id: CallID) {
        if calls[id].phase.isClosed { return }
        calls[id].phase.ask(isWrite: isWrite)
        let token = calls[id].caller?.token
        if let token { calls[id].tokenCheck.sentFingerprint = token.fingerprint }
        guard isWrite, operation.isProposal else { return notify(operation, as: token, for: id) }
        if let origin = calls[id].origin?.source { operation = .forwardedWrite(operation, origin) }
        notify(operation, as: token, from: calls[id].writeSource, for: id)
    }

    /// Passes a request to the service without waiting.
    mutating func notify(
        _ operation: consuming ServiceOperation, as token: AccessToken? = nil,
        from source: WriteSource? = nil, for id: CallID
    ) {
        let deadline = Instant(nanoseconds: now) + .milliseconds(calls[id].remainingMilliseconds(at: now))
        requests.append(
            ServiceRequest(
                ticket: id, deadline: deadline, operation: operation, token: token,
                client: calls[id].clientID,
                bodyBytes: UInt32(truncatingIfNeeded: calls[id].message.body?.count ?? 0), source: source,
                mayWaitLonger: calls[id].mayWaitLonger))
        if calls[id].stream != nil { budget.noteStreamRequest() }
    }

    /// Passes a request to the service as one of this node's own. Returns the ticket of its reply.
    @discardableResult
    mutating func writeForNode(_ operation: ServiceOperation) -> CallID {
        let deadline = Instant(nanoseconds: now) + .milliseconds(Request.timeoutMillisecondsDefault)
        ownRequestCount &+= 1
        let ticket = SlotToken(slot: SlotToken.withoutConnection.slot, generation: ownRequestCount)
        requests.append(
            ServiceRequest(ticket: ticket, deadline: deadline, operation: operation, token: .node))
        return ticket
    }

    /// The same for a write that the leader is to execute.
    @discardableResult
    mutating func forwardForNode(to leader: NodeID, _ line: String, body: [UInt8] = []) -> CallID {
        var head = Array("\(line) HTTP/1.1\r\nHost: leader\r\n".utf8)
        AccessToken.node.appendForwardedFields(withGrants: false, to: &head)
        head += "Content-Length: \(body.count)\r\n\r\n".utf8
        let timeout = Interval.milliseconds(Request.timeoutMillisecondsDefault)
        return writeForNode(.forward(Forwarding(to: leader, .write, head + body, timeout: timeout)))
    }

    /// Continues a call in the next iteration.
    mutating func makeRunnable(_ id: CallID) {
        if exchange(&calls[id].isRunnable, with: true) { return }
        schedule.runnable.append(id)
    }

    /// Begins the request, or its handler's present step, again.
    mutating func redispatch(_ id: CallID) {
        calls[id].phase.receive()
        makeRunnable(id)
    }

    // Deadlines -------------------------------------------------------------------------------------------

    /// How long a head may take.
    func headTime(isReserved: Bool) -> Interval {
        isReserved ? min(settings.headTime, FrontendTimes.reservedHead) : settings.headTime
    }

    /// A body has the time of a head, and another second for each 16 KiB that have arrived.
    mutating func awaitBody(_ id: CallID, after count: Int) {
        let earned = UInt64(count) * (FrontendTimes.bodyPer16KiB.nanoseconds / (16 << 10))
        setDeadline(id, at: calls[id].startedAt + settings.headTime.nanoseconds + earned)
    }

    mutating func setDeadline(_ id: CallID, after interval: Interval) {
        setDeadline(id, at: now + interval.nanoseconds)
    }

    mutating func setDeadline(_ id: CallID, at deadline: UInt64) {
        // The service ends a forwarded request in time.
        if calls[id].isFromPeer { return }
        let moment = min(deadline, calls[id].expiresAt)
        calls[id].deadline.set(moment, for: id, in: &schedule.timers)
    }

    /// A timer has fired. Returns whether the call's deadline has come; then the call needs a new one.
    mutating func timerFired(_ id: CallID) -> Bool {
        isOpen(id) && calls[id].deadline.fire(at: now, for: id, in: &schedule.timers)
    }
}
