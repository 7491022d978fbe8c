// Decides by the head of a request whether its sender may use the route (http-api.md §9, §11).
internal import RastAPI
public import RastAccess
internal import RastHTTP
internal import RastService

/// The switches of a node's access control.
public struct AccessSettings: Sendable {
    public var requiresTLS = false
    public var authenticatesClients = false
    public var areMetricsOpen = false
    /// Whether peers have a port of their own.
    public var hasPeerPort = false
    public var allowsInsecurePeers = false
    public var isAudited = false

    public init() {}
}

/// The content of the files that access control reads, at one moment.
public struct AccessCredentials: Sendable {
    public var tokens: TokenFile?
    public var secrets: PeerSecrets?
    /// Whether peers have certificates.
    public var verifiesPeers = false
    /// When the first of this node's certificates expires, in seconds since 1970; 0 without one.
    public var certificateExpiry: UInt64 = 0

    public init() {}
}

/// The rules of one node, with its current credentials.
struct AccessControl {
    let settings: AccessSettings
    var credentials: AccessCredentials { didSet { generation += 1 } }
    /// Counts reloads, so that thousands of streams are checked again only after one.
    private var generation = 0
    private let host: any FrontendHost
    /// When open streams are next compared with the tokens.
    var reviewAt: UInt64 = 0
    private var auditTime: (milliseconds: UInt64, text: String) = (0, "")

    init(_ settings: AccessSettings, _ credentials: AccessCredentials, _ host: any FrontendHost) {
        self.settings = settings
        self.credentials = credentials
        self.host = host
    }

    /// Checks the proofs of a sender, and notes its token in `caller`.
    func authenticate(
        _ caller: Caller, _ route: Route?, _ head: borrowing RequestHead, in bytes: Span<UInt8>
    ) throws(Refusal) {
        caller.token = nil
        caller.permission = nil
        let audience = Audience(of: route, head.method, areMetricsOpen: settings.areMetricsOpen)
        if head.method == .options || audience == .probes || audience == .visitors && route != nil {
            try Self.limitBody(head)
        }
        if audience == .peers { return try admit(peer: caller, head, in: bytes) }
        if !caller.usesTLS, settings.requiresTLS { throw .tlsRequired }
        if audience == .probes { return }
        if caller.isAtPeerPort {
            throw .forbidden("This port is for peers. Clients use the port of --listen.")
        }
        if case .invalid(let reason) = caller.clientCertificate { throw .certificateRequired(reason) }
        guard audience == .tokenHolders, credentials.tokens != nil else { return }
        guard let field = head[.authorization],
            let secret = presentedSecret(in: bytes.extracting(field), mayBeBare: route?.isEtcd == true)
        else {
            throw .missingToken
        }
        try renewToken(of: caller, hash: host.sha256(secret))
        if isExpired(caller.token) { throw .expiredToken }
    }

    /// Callers without a proof must not take the memory that peers need.
    private static func limitBody(_ head: borrowing RequestHead) throws(Refusal) {
        let bytesMax = 1 << 10
        switch head.framing {
        case .none, .length(...bytesMax): return
        case .length, .chunked: throw .tooLarge(bytesMax: bytesMax)
        }
    }

    /// Looks a token up in the current file. An expired one is noted too, for the audit log.
    private func renewToken(of caller: Caller, hash: [UInt8]) throws(Refusal) {
        guard let token = credentials.tokens?.token(withHash: hash) else { throw .unknownToken }
        caller.token = token
        caller.tokenGeneration = generation
    }

    /// The valid token with this name and secret.
    func token(named name: [UInt8], secret: [UInt8]) -> AccessToken? {
        guard let token = credentials.tokens?.token(withHash: host.sha256(secret)) else { return nil }
        return token.name.utf8.elementsEqual(name) && !isExpired(token) ? token : nil
    }

    /// Why a request that has begun may not continue; nil if it may.
    func lapse(of caller: Caller) -> Refusal? {
        guard let token = caller.token else { return nil }
        do throws(Refusal) {
            if caller.tokenGeneration != generation {
                try renewToken(of: caller, hash: token.hash)
                try caller.token?.require(caller.permission ?? .admin)
            }
            return isExpired(caller.token) ? .expiredToken : nil
        } catch {
            return error
        }
    }

    private func isExpired(_ token: AccessToken?) -> Bool {
        token?.isExpired(at: Timestamp(seconds: Int(host.clocks.wallClockMilliseconds / 1_000))) ?? false
    }

    /// The proof of a message is checked with its body, and the host of a certificate by the service.
    private func admit(
        peer: Caller, _ head: borrowing RequestHead, in bytes: Span<UInt8>
    ) throws(Refusal) {
        if settings.hasPeerPort, !peer.isAtPeerPort, !settings.allowsInsecurePeers {
            throw .forbidden("This port is for clients. Peers use the port of --peer-listen.")
        }
        if head[.authorization] != nil {
            throw .forbidden("A client's token does not open the routes of peers.")
        }
        if peer.session != nil || settings.allowsInsecurePeers { return }
        if case .valid = peer.peerCertificate { return }
        if credentials.secrets != nil {
            if head.method == .options, head.fields.value(named: "rast-challenge", in: bytes) != nil {
                return
            }
            throw Self.secretRequired
        }
        if credentials.verifiesPeers {
            var reason = "the connection has no TLS"
            if case .invalid(let error) = peer.peerCertificate { reason = error }
            throw .forbidden("Peers need a certificate from --peer-tls-ca in --peer-tls-cert: \(reason)")
        }
        // A peer can use all keys, so open routes of peers would make tokens useless.
        if settings.authenticatesClients, !peer.isLoopback { throw .peerProofRequired }
    }

    static let secretRequired = Refusal.forbidden(
        "Peers must prove the secret of the cluster: give all nodes the same --peer-secret-file.")

    /// The present time for the audit log. It is formatted once for each millisecond.
    mutating func timeText() -> String {
        let now = host.clocks.wallClockMilliseconds
        if now != auditTime.milliseconds { auditTime = (now, Timestamp.text(milliseconds: now)) }
        return auditTime.text
    }
}
