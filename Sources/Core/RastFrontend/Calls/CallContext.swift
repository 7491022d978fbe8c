// Everything that an API can know of one call, and do with it (decision 27).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastCollections
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

/// One call, for the length of a step. It cannot be kept, and leads to no other call.
///
/// A request with one response needs only this type. Others also use ``stream`` or ``changes``.
@safe struct CallContext: ~Copyable {
    private let table: UnsafeMutablePointer<CallTable>
    fileprivate let id: CallID
    private let address: UnsafeMutablePointer<Call>

    @inline(__always)
    fileprivate init(_ table: UnsafeMutablePointer<CallTable>, _ id: CallID) {
        unsafe self.table = table
        self.id = id
        unsafe address = table.pointee.calls.address(of: id)
    }

    // These must not move to a protocol extension: Swift 6.3 then frees a handler that the call still has.
    @safe fileprivate var calls: CallTable {
        @inline(__always) unsafeAddress { unsafe UnsafePointer(table) }
        @inline(__always) nonmutating unsafeMutableAddress { unsafe table }
    }

    @safe fileprivate var call: Call {
        @inline(__always) unsafeAddress { unsafe UnsafePointer(address) }
        @inline(__always) nonmutating unsafeMutableAddress { unsafe address }
    }

    var stream: CallStream {
        @inline(__always) _read { yield CallStream(context: unsafe CallContext(table, id)) }
    }
    var changes: CallChanges {
        @inline(__always) _read { yield CallChanges(context: unsafe CallContext(table, id)) }
    }

    // The request -----------------------------------------------------------------------------------------

    var request: Request { @inline(__always) get { call.request } }
    var message: RequestMessage { @inline(__always) get { call.message } }
    var key: ByteSlice { call.key }
    var body: ByteSlice { call.message.body ?? ByteSlice([]) }
    var caller: Caller? { call.caller }
    /// The host and port to which its client has connected.
    var localAddress: String? { call.sink.transport?.localAddress }
    /// Whether a peer has checked and forwarded it.
    var isFromPeer: Bool { call.isFromPeer }
    /// Whether its client sends messages while it gets responses.
    var isDuplex: Bool { call.isDuplex }
    /// Whether its client prefers an error to a node without a leader.
    var needsLeader: Bool { call.stream?.needsLeader == true }
    var hasClientEnded: Bool { call.sender.isEnding }
    var hasClientLeft: Bool { call.sender.hasLeft }
    var arrival: Instant { Instant(nanoseconds: call.startedAt) }
    /// Its share of an old state of the store.
    var pin: StorePin? { call.pin }
    var encoder: ResponseEncoder { call.encoder(calls.writer(id)) }
    func idempotencyKey(_ body: ByteSlice) -> IdempotencyKey? { calls.idempotencyKey(body, id) }

    /// The API's own state. It gets the further steps of the request.
    var handler: (any CallHandler)? {
        get { call.handler }
        nonmutating set { call.handler = newValue }
    }

    /// A handler that has no request.
    var unaryHandler: EtcdUnaryCall { call.stream?.unaryHandler ?? EtcdUnaryCall() }

    // The node --------------------------------------------------------------------------------------------

    var service: ServiceState { @inline(__always) _read { yield calls.service } }
    var settings: FrontendSettings { @inline(__always) get { calls.settings } }
    var connectionsMax: Int { calls.connectionsMax }
    var access: AccessControl { calls.access }
    var host: any FrontendHost { calls.host }
    var shares: MemoryBudget { calls.shares }
    var now: UInt64 { calls.now }

    /// The checks of the service, and that of this frontend.
    func readiness(_ checks: [Readiness.Check]) -> [Readiness.Check] {
        guard calls.phase.isLeaving || calls.phase.isStopping else { return checks }
        return checks + [Readiness.Check("stopping", isOK: false, detail: "this node is shutting down")]
    }

    /// The counts of all frontends, including this one's latest.
    func currentCounts() -> FrontendGroup {
        calls.shareCounts()
        return calls.identity.group
    }

    // Ask -------------------------------------------------------------------------------------------------

    /// Passes a request that changes nothing to the service, and waits for its result.
    func ask(_ operation: consuming ServiceOperation) { calls.ask(operation, isWrite: false, for: id) }

    /// The same for a request that may take effect.
    func write(_ operation: consuming ServiceOperation) { calls.ask(operation, isWrite: true, for: id) }

    /// Passes a request to the service as one of this node's own. Its reply is dropped.
    func writeForNode(_ operation: ServiceOperation) { calls.writeForNode(operation) }

    /// Revokes a lease that this node has granted for the call, however long that takes.
    func revokeUnused(_ lease: UInt64) { calls.unusedLeases.revoke(lease, &calls) }

    /// Has the request begin again when this node has all tokens that the leader has. Returns false if it has
    /// done so before, or if there is no leader to ask.
    func askForTokens() -> Bool {
        guard calls.mayAskForTokens(after: .unknownToken, id) else { return false }
        calls.askForTokens(id)
        return true
    }

    /// Has the client's timeout begin anew, for a further step of a request that lasts.
    func restartTimeout() { call.restartTimeout(at: calls.now) }

    // Forward ---------------------------------------------------------------------------------------------

    /// The leader, if it is another node. A request that was forwarded already goes no further.
    var otherLeader: NodeID? { call.isFromPeer ? nil : calls.service.otherLeader }

    /// Whether the leader is executing the request.
    var isForwarded: Bool { call.phase.isForwarded }

    /// Has the leader execute the request, or a substitute for it, with this body.
    func forward(
        to leader: NodeID, as substitute: SubstituteRequest? = nil, _ body: ByteSlice,
        _ kind: Forwarding.Kind, itemCount: Int = 1, scope: WriteScope? = nil
    ) {
        calls.forwarder.forward(
            id, to: leader, as: substitute, body, kind, itemCount: itemCount, scope: scope, &calls)
    }

    /// Has the leader execute a write as one of this node's own. Its response is dropped.
    func forwardForNode(to leader: NodeID, _ line: String, body: [UInt8]) {
        calls.forwardForNode(to: leader, line, body: body)
    }

    // Respond ---------------------------------------------------------------------------------------------

    /// Writes a complete response. Without memory for a large one to a read, the client gets `429` instead.
    @inline(__always)
    func respond(_ write: CallTable.Writing) { calls.respond(id, write) }
    func respond(_ response: Response) { calls.respond(id, response) }
    func respond(_ response: ForwardedResponse) { calls.respond(id, response) }
    /// Has another thread make the response.
    func respond(_ response: BackgroundResponse) { response.begin(id, &calls) }

    /// An empty buffer for a message, with the memory of an earlier response if there is one.
    func takeSpareBuffer() -> [UInt8] { call.takeSpareBuffer() }

    func refuse(_ refusal: Refusal) { calls.refuse(id, refusal) }
    func fail(_ failure: ServiceFailure) { calls.fail(id, failure) }
    /// Ends the call without a further response.
    func close() { calls.close(id) }

    // Reserve ---------------------------------------------------------------------------------------------

    /// Whether the call may hold this many further bytes. Slow calls lose theirs for it if need be.
    func reserve(_ bytes: Int) -> Bool { calls.reserve(bytes, for: id) }

    /// Counts the parsed form of the request. Returns false if there is no memory for it.
    func reserve(parsedBytes bytes: Int, isLasting: Bool) -> Bool {
        calls.holdRequest(parsedBytes: bytes, isLasting: isLasting, id)
    }

    /// Returns how large a response may become whose size is not known in advance.
    func reserveResponse() -> Int { calls.reserveResponse(id) }

    /// Leaves a large response to a later iteration if this one has no time for it, or if it `isLong` and
    /// others are being written. Returns whether it does. Then ``CallChange/turnHasCome`` follows.
    func postpone(isLong: Bool = false) -> Bool {
        guard isLong else { return calls.scheduler.postpones(id, &calls) }
        return calls.scheduler.awaitsOthers(id, for: .response, &calls)
    }

    /// The same for a response that may read the whole store. The thread for scans then makes it.
    func postponeScan() -> Bool { calls.scheduler.awaitsOthers(id, for: .scan, &calls) }

    /// The same for a query about the past. It is a scan only if it reads many records.
    func postponeQuery(reading recordCount: Int, verdictCount: Int = 0) -> Bool {
        let work = LongWork(reading: recordCount, verdictCount: verdictCount)
        return calls.scheduler.awaitsOthers(id, for: work, &calls)
    }

    /// Its turn, if it was not postponed.
    var turn: Turn? { call.turn }

    /// Lets the next call begin its long work, although this one's response goes on.
    func endTurn() { calls.scheduler.endLong(&call) }

    /// Charges a large response to the time of this iteration.
    func noteLargeResponse() { calls.budget.noteLargeResponse() }
}

/// The response of a call, as parts without a total length, and the messages of its client.
struct CallStream: ~Copyable {
    fileprivate let context: CallContext
    private var id: CallID { context.id }

    /// Whether ``open(on:_:)`` has begun it.
    var isOpen: Bool { context.call.hasOpenStream }
    var hasUnsentBytes: Bool { !context.call.sink.isEmpty }
    /// Whether the client has ended its half of a duplex call, and all its messages are taken.
    var hasTakenLastMessage: Bool { context.call.stream.map { $0.hasEnded && $0.body.isEmpty } ?? true }

    /// Writes the head of a stream that has an end. Returns whether parts follow: a HEAD has none.
    func begin(_ head: CallTable.Writing) -> Bool { context.calls.beginChunks(id, head) }

    /// Begins a stream that has no end of its own. Returns false if the call is answered otherwise.
    func open(on terms: StreamTerms, _ head: CallTable.Writing) -> Bool {
        context.calls.openStream(on: terms, id, head)
    }

    /// Frees the head and the body, which an open stream may not need.
    func releaseRequest() { context.calls.releaseRequest(id) }

    /// Sends one part. Over HTTP/1.1, a client may take each chunk for a message.
    func send(_ part: [UInt8]) { context.calls.send(part, id) }

    /// Sends events as one part, between these bytes.
    func send(_ portion: EventPortion, opening: [UInt8] = [], closing: StaticString = "") {
        context.call.sink.append(portion, opening: opening, closing: closing)
    }

    /// Sends these lines as fast as the client takes them. They end the stream, unless it is an open one.
    func send(_ lines: LineStream) { context.calls.stream(lines, id) }

    /// The next complete messages of a duplex call; nil if there are none, or if the client lacks responses.
    func takeMessages() -> [UInt8]? { context.calls.takeMessages(id) }

    /// Writes a line of the audit log for the messages that were taken last.
    func auditMessages() { context.calls.audit(id, status: 200) }

    /// Ends a stream that is complete.
    func end() { context.calls.endStream(id) }

    /// Ends a stream that is not complete, after the parts that are written. Only gRPC can name the reason.
    func interrupt(_ reason: HTTP2Stream.End = .interrupted) { context.calls.breakStream(id, reason) }
}

/// The subscriptions of a call at the watch engine, and its wait for a ``CallChange``.
struct CallChanges: ~Copyable {
    fileprivate let context: CallContext
    private var id: CallID { context.id }

    /// Whether a stream on these terms, or without them a long poll, may begin. If not, the call is refused.
    func mayWait(on terms: StreamTerms?) -> Bool { context.calls.mayWait(on: terms, id) }

    /// Subscribes to the events after `cursor`. Without a delivery, the first of them wakes the call.
    @discardableResult
    func subscribe(to keys: WatchedKeys, after cursor: EventID, _ delivery: EventDelivery?) -> Subscription {
        let hub = context.calls.watches
        return hub.subscribe(
            hub.admit(id, nil, &context.calls), to: keys, after: cursor, delivery, context.calls.service)
    }

    func unsubscribe(_ subscription: Subscription) { context.calls.watches.cancel(subscription) }

    /// The position through which a subscriber has everything; nil while it catches up.
    func position(of subscription: Subscription) -> EventID? {
        subscription.mode == .live
            ? subscription.sentPosition(served: context.calls.watches.feed.served) : nil
    }

    /// The revision through which all subscriptions have their events. If that is not the store's yet, it
    /// follows as ``CallChange/progress(_:)``.
    func requestProgress() -> Revision? {
        guard let waiter = context.call.waiter else { return nil }
        return context.calls.watches.progress(
            of: waiter, atLeast: context.calls.service.revision, allowsAhead: !context.call.isDuplex,
            &context.calls)
    }

    /// Waits for a change, at most until this moment. The subscriptions of a call without an open
    /// stream end with that.
    func listen(until deadline: UInt64, takesMessages: Bool = true) {
        context.calls.listen(id, until: deadline, takesMessages: takesMessages)
    }
}

extension CallTable {
    /// Runs a step of a call's API.
    @inline(__always)
    mutating func withCall<Value, Failure>(
        _ id: CallID, _ step: (borrowing CallContext) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        try unsafe withUnsafeMutablePointer(to: &self) { table throws(Failure) in
            try step(unsafe CallContext(table, id))
        }
    }
}
