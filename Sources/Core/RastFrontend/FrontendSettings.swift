// The limits and switches of a frontend.
public import RaftCore
public import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastHTTP
internal import RastKeyValue

/// Whether the clients' port takes HTTP/2.
public enum HTTP2Mode: String, Sendable {
    /// With TLS, only from clients that do not offer HTTP/1.1. So no client changes its protocol by an
    /// upgrade.
    case yes
    /// With TLS, from all clients that offer it.
    case prefer
    case no
}

/// The memory that connections take without their buffers: in the kernel, in OpenSSL and in nghttp2.
public struct ConnectionOverhead: Hashable, Sendable {
    /// For all connections together.
    public let bytesMax: Int
    /// For each connection.
    public let bytesEach: Int

    /// A connection of HTTP/2 takes this much more.
    public static let http2Bytes = 30 << 10

    public init(bytesMax: Int, bytesEach: Int) { (self.bytesMax, self.bytesEach) = (bytesMax, bytesEach) }

    /// The most connections, if `http2Count` of them use HTTP/2.
    public func connectionsMax(http2Count: Int = 0) -> Int {
        (bytesMax - http2Count * Self.http2Bytes) / bytesEach
    }
}

/// The part of a node's flags that concerns its clients. The defaults are those of `rast serve`.
public struct FrontendSettings: Sendable {
    public var node: NodeID
    public var electionTimeout = Raft.Settings.defaultElectionTimeout
    public var valueBytesMax = RequestLimits.defaultValueBytesMax
    public var connectionsMax = 10_000
    /// Nil if only ``connectionsMax`` limits the number of connections.
    public var connectionOverhead: ConnectionOverhead?
    /// The memory that bodies and responses of all connections may take together.
    public var connectionBytesMax = 256 << 20
    /// How long a request's headers may take to arrive, against slowloris attacks.
    public var headTime = Interval.milliseconds(10_000)
    /// Longer than the 60 s of common load balancers, so that these close idle connections first. A request
    /// on a connection that the node is just closing would fail.
    public var idleTime = Interval.milliseconds(75_000)
    /// Requests that take at least this long are logged.
    public var slowRequest = Interval.milliseconds(1_000)
    /// Whether clients are redirected to the leader. Otherwise this node forwards their requests.
    public var mayRedirect = true
    public var http2 = HTTP2Mode.yes
    public var originPolicy: OriginPolicy?
    /// Whether every port serves etcd's API. Otherwise only ``etcdPort`` does.
    public var servesEtcdEverywhere = true
    public var etcdPort: UInt16?
    public var etcdVersion = EtcdVersion()
    /// The limit for the comparisons, and for each branch, of a transaction of etcd's API.
    public var etcdOperationsMax = EtcdLimits.defaultOperationsMax
    public var access = AccessSettings()

    /// The connections beyond ``connectionsMax``, which serve peers and probes.
    public static let reservedConnections = 64

    public init(node: NodeID) { self.node = node }

    /// The limits of clients' requests.
    public var requestLimits: RequestLimits {
        var limits = RequestLimits(
            valueBytesMax: valueBytesMax,
            // On its way to a peer, a value or a transaction grows by a third at most.
            peerBytesMax: (2 << 20) + 2 * max(valueBytesMax, Request.transactionBytesMax),
            mayRedirect: mayRedirect)
        limits.originPolicy = originPolicy
        return limits
    }
}

/// The limits that requests are read with.
struct FrontendLimits {
    let messages = HeadLimits()
    let forwardedMessages = HeadLimits(
        fieldBytesMax: HeadLimits().fieldBytesMax + AccessToken.forwardedBytesMax)
    let requests: RequestLimits
    /// Of requests that peers have forwarded: the first node has checked their origin and host.
    private(set) var forwardedRequests: RequestLimits

    init(_ settings: FrontendSettings) {
        requests = settings.requestLimits
        forwardedRequests = requests
        forwardedRequests.originPolicy = nil
    }
}
