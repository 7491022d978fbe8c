// A request in progress, and the interface through which an API sees it.
internal import RaftCore
internal import RastAPI
internal import RastKeyValue
internal import RastService
internal import RastWire

/// The number of a call in its ``CallTable``.
typealias CallID = Int

/// The progress of one request, from its checked head to the end of its response. It has no bytes.
struct Call: ~Copyable {
    var request = Request.nothing
    var hasRequest = false
    /// When the head was complete.
    var startedAt: UInt64 = 0
    /// When it first had to wait for the next leader; 0 if it did not.
    var heldAt: UInt64 = 0
    /// The long poll is over, and the key is read now.
    var hasPolled = false
    /// Its response is one of those that ``LongResponses`` counts.
    var isLong = false
    var etcd: EtcdExchange?
    /// The memory of its parsed form, unless that is small.
    var parsedBytes = 0
    /// Its response is made from an old state of the store.
    var pin: StorePin?

    mutating func clear() {
        request = .nothing
        hasRequest = false
        heldAt = 0
        hasPolled = false
        etcd = nil
        parsedBytes = 0
        pin = nil
    }

    /// The client's timeout begins again.
    mutating func restart(at now: UInt64) { (startedAt, heldAt) = (now, 0) }

    /// The rest of the client's timeout. The time until a first refusal hardly counts.
    func remainingMilliseconds(at now: UInt64) -> UInt64 {
        let timeout = request.timeoutMilliseconds
        let waited = heldAt == 0 ? 0 : (now - min(now, heldAt)) / 1_000_000
        return max(timeout - min(timeout, waited), 1)
    }
}

/// All that an API can see and do. It has no connections or timers, so the APIs work for any framing.
typealias CallTable = CallSource & ServiceClient & ResponseSink

/// The calls, their requests, and the node that they have reached.
protocol CallSource: ~Copyable {
    subscript(id: CallID) -> Call { get set }
    var settings: FrontendSettings { get }
    var access: AccessControl { get }
    var host: any FrontendHost { get }
    var phase: ServicePhase { get }
    var now: UInt64 { get }

    func key(_ id: CallID) -> ByteSlice
    func body(_ id: CallID) -> ByteSlice
    /// A part of the head that ``Request`` names.
    func slice(_ range: Range<Int>, _ id: CallID) -> ByteSlice
    /// The client's idempotency key with the fingerprint of this request; nil if it has none.
    func idempotencyKey(_ body: ByteSlice, _ id: CallID) -> IdempotencyKey?
    func caller(_ id: CallID) -> Caller?
    /// Whether a peer has checked and forwarded it.
    func isFromPeer(_ id: CallID) -> Bool
    func isHead(_ id: CallID) -> Bool
    func isAtEtcdPort(_ id: CallID) -> Bool
    func arrival(_ id: CallID) -> Instant
}

/// The ways in which a call waits. Each ends with a further step of its API.
protocol ServiceClient: ~Copyable {
    var service: ServiceState { get }

    /// Passes a request to the service, and waits for its result.
    mutating func ask(_ operation: ServiceOperation, for id: CallID)
    /// Passes a request to the service without waiting.
    mutating func notify(_ operation: ServiceOperation, for id: CallID)
    func forwardingTarget(_ id: CallID) -> NodeID?
    mutating func forward(_ id: CallID, to leader: NodeID, _ body: ByteSlice)
    /// Begins the call again.
    mutating func redispatch(_ id: CallID)
    mutating func awaitChange(
        of keys: WatchedKeys, after since: Revision, unchangedUpTo known: Revision, for time: Interval,
        _ id: CallID)
    /// Reads the store again, once the client has the last messages.
    mutating func follow(_ id: CallID)
}

/// Takes the responses of calls, and reports backpressure.
protocol ResponseSink: ~Copyable {
    var budget: TimeBudget { get set }
    var shares: MemoryBudget { get }
    func writer(_ id: CallID, closing: Bool) -> ResponseWriter

    // Each of these ends the call.
    /// Without memory for a large response, the client gets `429` instead.
    mutating func respond(_ id: CallID, _ write: (ResponseWriter, inout [UInt8]) -> Void)
    /// The response to an applied write is never replaced.
    mutating func acknowledge(_ id: CallID, _ write: (ResponseWriter, inout [UInt8]) -> Void)
    mutating func refuse(_ id: CallID, _ refusal: Refusal, closing: Bool)
    mutating func fail(_ id: CallID, _ failure: ServiceFailure)
    /// Ends the call without a response if its client sends no more. Returns whether it does.
    mutating func dropsIfLeft(_ id: CallID) -> Bool

    // Backpressure. A call that is postponed, or awaits others, gets the result of its read again later.
    mutating func hasMemory(for count: Int, _ id: CallID) -> Bool
    mutating func holdRequest(parsedBytes: Int, isLasting: Bool, _ id: CallID) -> Bool
    mutating func responseBytesMax(_ id: CallID) -> Int
    mutating func postpones(_ id: CallID) -> Bool
    mutating func awaitsOthers(_ id: CallID) -> Bool
    mutating func beginBackup() -> Bool
    mutating func addCounts(to metrics: inout Metrics)
    mutating func watcherCount() -> UInt64

    // Streams, and responses of another thread.
    /// Writes the head of a stream. Returns whether chunks follow: a HEAD has none.
    mutating func beginStream(_ id: CallID, _ write: (ResponseWriter, inout [UInt8]) -> Void) -> Bool
    mutating func send(_ list: ListStream, _ id: CallID)
    mutating func send(_ response: BackgroundResponse, _ id: CallID)
    mutating func respondInParts(
        _ id: CallID, _ purpose: PartedResponse.ResponsePurpose, bytes: Int,
        _ make: @escaping @Sendable (ResponseWriter) -> PartedText)
    /// Whether there is memory for the next messages of a stream. If not, the call follows when there is.
    mutating func reservesMessages(bytes: Int, _ id: CallID) -> Bool
    mutating func send(messages: [[UInt8]], _ id: CallID)
    /// Whether a stream has chunks. Otherwise the end of its transport ends it.
    func hasChunks(_ id: CallID) -> Bool
    mutating func endMessages(_ id: CallID)
    mutating func beginWatch(_ id: CallID, after cursor: EventID, _ revision: Revision)
    mutating func beginWatch(_ id: CallID, withKeysOf store: Store)
}

extension CallSource where Self: ~Copyable {
    func keyBytes(_ id: CallID) -> [UInt8] {
        let key = key(id)
        return Array(key.bytes[key.range])
    }
}

extension ResponseSink where Self: ~Copyable {
    mutating func refuse(_ id: CallID, _ refusal: Refusal) { refuse(id, refusal, closing: false) }
    func writer(_ id: CallID) -> ResponseWriter { writer(id, closing: false) }
}

extension ServiceClient where Self: ~Copyable {
    /// Reads what only the leader knows.
    mutating func readFromLeader(_ query: ReadQuery, _ id: CallID) {
        ask(.read(query, .linearizable(atLeast: Revision(0), requestsReadIndex: false)), for: id)
    }
}
