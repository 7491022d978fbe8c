// Requests of clients and peers, as determined by their heads alone.
public import RastHTTP
public import RastKeyValue

/// A node's limits for requests.
public struct RequestLimits: Sendable {
    /// The maximum size of a value in bytes.
    public var valueBytesMax: Int
    /// The maximum size of a peer's message in bytes.
    public var peerBytesMax: Int
    /// Whether a follower may redirect clients to the leader.
    public var mayRedirect: Bool
    /// The accepted origins; nil for only the node's own.
    public var originPolicy: OriginPolicy?

    public static let defaultValueBytesMax = 1 << 20
    /// The highest limit of values that a node can have.
    public static let valueBytesLimit = 64 << 20
    /// The most bytes of entries that a leader sends at once. In an entry, a value grows by a third at most.
    public var appendBytesMax = (2 << 20) + valueBytesLimit / 3 * 4

    public init(
        valueBytesMax: Int = defaultValueBytesMax, peerBytesMax: Int = 16 << 20, mayRedirect: Bool = true
    ) {
        self.valueBytesMax = valueBytesMax
        self.peerBytesMax = peerBytesMax
        self.mayRedirect = mayRedirect
    }
}

/// How current the response to a read must be.
public enum ReadConsistency: Sendable, Equatable {
    case linearizable
    /// The state that this node has applied, however old it is.
    case local
}

/// A request with a valid head. Its ranges are offsets in the connection's bytes, like those of the head.
public struct Request: Sendable {
    public let action: RequestAction
    public let route: Route
    /// The key or the token's name in the path, not decoded; empty if the route has none.
    public internal(set) var rawKey = 0..<0
    /// Whether the key has percent-escapes.
    public internal(set) var isKeyEscaped = false
    /// A PUT's content type; nil means `application/octet-stream`.
    public internal(set) var contentType: Range<Int>?
    /// The conditions in If-Match and If-None-Match.
    public internal(set) var precondition = Precondition()
    /// Whether no revision can meet `If-Match`, such as for a weak tag.
    public var lacksStrongTag: Bool {
        if case .list(let tags) = precondition.ifMatch { tags.isEmpty } else { false }
    }
    /// The client's timeout in milliseconds.
    public internal(set) var timeoutMilliseconds = Request.timeoutMillisecondsDefault
    public internal(set) var consistency = ReadConsistency.linearizable
    /// Whether a change of the members may put the quorum at risk.
    public internal(set) var isForced = false
    /// The procedure of a request below `/v3`.
    public internal(set) var etcdCall: EtcdCall?
    /// A lease's id, or milliseconds if the highest bit is set. It is one word, because requests are copied.
    var leaseOrTTL: UInt64 = 0
    static let ttlBit: UInt64 = 1 << 63
    /// `ttl=none` and `ttl=keep`. No TTL is that short.
    static let noTTL = ttlBit
    static let keptTTL = ttlBit | 1
    /// The offset and the length of the idempotency key. The length is 0 if there is none.
    var idempotencyKeyStart: UInt32 = 0
    var idempotencyKeyCount: UInt32 = 0

    /// Whether it takes the parameters `ttl` and `lease`.
    private var hasLifetime: Bool { action == .put || action == .lock }

    /// The expiry that a PUT or POST requests for its key.
    public var lifetime: Lifetime {
        if !hasLifetime || leaseOrTTL == 0 || leaseOrTTL == Self.noTTL { return .unbounded }
        if leaseOrTTL == Self.keptTTL { return .kept }
        return leaseOrTTL & Self.ttlBit == 0
            ? .lease(leaseOrTTL) : .ttl(milliseconds: leaseOrTTL & ~Self.ttlBit)
    }
    /// The lease's id in the path; 0 if it is absent or invalid.
    public var lease: UInt64 { hasLifetime ? 0 : leaseOrTTL }
    /// The member's id in the path.
    public var member: UInt64 { if case .member(let id) = details { id } else { 0 } }

    /// The idempotency key, without quotes around it.
    public var idempotencyKey: Range<Int>? {
        idempotencyKeyCount == 0
            ? nil : Int(idempotencyKeyStart)..<Int(idempotencyKeyStart) + Int(idempotencyKeyCount)
    }
    /// A read waits until the store has this revision. 0 means any.
    public internal(set) var revisionMin = Revision(0)
    /// Parameters that only some requests have. It is one word, because requests are copied.
    var details = Details.nothing

    /// A request has at most one of these.
    enum Details: Sendable {
        case nothing
        case listing(ListRequest)
        case watch(WatchRequest)
        case wait(WaitRequest)
        case key(KeyOptions)
        indirect case member(UInt64)
        indirect case probe(Probe)
    }

    /// The parameters of a list or a range delete.
    public var listing: ListRequest? { if case .listing(let listing) = details { listing } else { nil } }
    public var keyOptions: KeyOptions? { if case .key(let options) = details { options } else { nil } }
    public var probe: Probe { if case .probe(let probe) = details { probe } else { Probe() } }
    /// The parameters of a watch.
    public var watch: WatchRequest? { if case .watch(let watch) = details { watch } else { nil } }
    /// The parameters of a read that waits for a change, or of a request that waits for a lock.
    public var wait: WaitRequest? {
        switch details {
        case .wait(let wait): wait
        case .listing(let listing): listing.wait
        case .nothing, .watch, .key, .member, .probe: nil
        }
    }
    /// Whether the response is a JSON object (`format=json`).
    public internal(set) var wantsJSON = false
    /// Whether the client prefers a web page, as browsers do that open an address.
    var prefersHTML = false
    /// How a large response may be compressed.
    public internal(set) var coding = ContentCoding.identity
    /// Whether a follower may redirect the client. It may not with `redirect=no`, nor if the client may be
    /// unable to repeat the request (``isRepeatable(_:)``).
    public internal(set) var mayRedirect = true
    /// `max-staleness`, or `.max` without it. It is small, because requests are copied.
    var stalenessBits = UInt32.max
    /// The maximum age of the state for a local read, in milliseconds.
    public var stalenessMax: UInt64? { stalenessBits == .max ? nil : UInt64(stalenessBits) }
    /// The maximum length of the body in bytes.
    public var bodyBytesMax = 0

    /// The maximum size of a transaction in bytes.
    public static let transactionBytesMax = 4 << 20
    /// 5 s.
    public static let timeoutMillisecondsDefault: UInt64 = 5_000
    /// 3 s. Patroni gives each of three nodes 3.3 s.
    public static let procedureTimeoutMilliseconds: UInt64 = 3_000
    /// 60 s.
    public static let timeoutMillisecondsMax: UInt64 = 60_000

    /// A placeholder where there is no request.
    public static var nothing: Request { Request(.live, .livez) }

    init(_ action: RequestAction, _ route: Route) {
        self.action = action
        self.route = route
    }

    /// Calls `body` with the decoded key. `scratch` is used only if the key has percent-escapes.
    @inlinable
    public func withKey<R, E: Error>(
        in bytes: Span<UInt8>, scratch: inout [UInt8], _ body: (Span<UInt8>) throws(E) -> R
    ) throws(E) -> R {
        guard isKeyEscaped else { return try body(bytes.extracting(rawKey)) }
        scratch.removeAll(keepingCapacity: true)
        // The escapes were checked when the request was read.
        _ = try? appendDecoded(rawKey, in: bytes, plusIsSpace: false, to: &scratch)
        return try body(scratch.span)
    }

    /// Calls `body` with the content type of a PUT. It is empty for `application/octet-stream`.
    @inlinable
    public func withContentType<R, E: Error>(
        in bytes: Span<UInt8>, _ body: (Span<UInt8>) throws(E) -> R
    ) throws(E) -> R {
        try body(bytes.extracting(contentType ?? 0..<0))
    }
}
