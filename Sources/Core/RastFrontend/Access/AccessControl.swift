// Decides who a sender is, and whether it may use a route (http-api.md §9).
public import RastAPI
public import RastAccess
internal import RastHTTP
public import RastKeyValue
internal import RastService
internal import RastWire

/// The switches of a node's access control.
public struct AccessSettings: Sendable {
    public var requiresTLS = false
    /// Whether clients need certificates.
    public var verifiesClients = false
    public var areMetricsOpen = false
    /// Whether peers have a port of their own.
    public var hasPeerPort = false
    public var allowsInsecurePeers = false
    /// Whether callers on other machines are served although nobody is authenticated.
    public var isInsecure = false
    /// Whether the node has no secret and no certificate for its peers, and no `--insecure-peers` either.
    public var lacksPeerProof = false
    /// The names in the node's own URLs, and those of `--allow-host`.
    public var hostNames = HostNames([])
    /// Whether the node listens at a loopback address, and needs no certificate for it.
    public var hasPlainLoopback = true
    public var isAudited = false

    public init() {}
}

/// The content of the files that access control reads, at one moment.
public struct AccessCredentials: Sendable {
    public var tokens: TokenSet?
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
    var credentials: AccessCredentials { didSet { noteChange() } }
    /// The cluster's tokens, and whether the cluster wants clients to have one.
    private(set) var clusterTokens: TokenSet?
    private(set) var isClosedByCluster = false
    /// Counts changes of the tokens, so that a call is checked again only after one.
    private(set) var generation = 0
    private(set) var isOnlyMember = false
    private let host: any FrontendHost
    /// When open streams are next compared with the tokens.
    private var reviewAt: UInt64 = 0

    /// Callers without a proof must not take the memory that peers need.
    static let visitorBodyBytesMax = 1 << 10

    init(_ settings: AccessSettings, _ credentials: AccessCredentials, _ host: any FrontendHost) {
        self.settings = settings
        self.credentials = credentials
        self.host = host
    }

    var requiresTokens: Bool { isClosedByCluster || credentials.tokens != nil }
    var authenticatesClients: Bool { requiresTokens || settings.verifiesClients }
    /// Whether the cluster must not get another member, because nothing would authenticate it.
    var needsPeerProof: Bool { settings.lacksPeerProof && authenticatesClients }

    mutating func follow(_ service: borrowing ServiceState) {
        isOnlyMember = service.isOnlyMember
        guard service.tokens !== clusterTokens || service.requiresTokens != isClosedByCluster else { return }
        (clusterTokens, isClosedByCluster) = (service.tokens, service.requiresTokens)
        noteChange()
    }

    private mutating func noteChange() { (generation, reviewAt) = (generation + 1, 0) }

    mutating func reviewSoon() { reviewAt = 0 }

    /// Whether it is time to check the requests that have begun. Tokens expire, so they need it every 250 ms.
    mutating func beginsReview(at now: UInt64) -> Bool {
        if now < reviewAt { return false }
        reviewAt = requiresTokens ? now + FrontendTimes.accessReview : .max
        return true
    }

    func audience(of message: borrowing RequestMessage, _ route: Route?) -> Audience {
        Audience(of: route, message.head.method, areMetricsOpen: settings.areMetricsOpen)
    }

    /// Checks the proofs of a sender but its token, before anything else of a request is judged.
    func admit(_ caller: Caller, _ message: RequestMessage) throws(Refusal) -> Audience {
        (caller.token, caller.permission) = (nil, nil)
        caller.unaudited = settings.isAudited ? Caller.AuditDetails() : nil
        let (route, head) = (message.route, message.head)
        let audience = audience(of: message, route)
        if head.method == .options || audience == .probes || audience == .visitors && route != nil,
            case .length(let count) = head.framing, count > Self.visitorBodyBytesMax
        {
            throw .tooLarge(bytesMax: Self.visitorBodyBytesMax)
        }
        if audience == .peers {
            do throws(Refusal) {
                let bytes = message.bytes.bytes
                try admit(peer: caller, head, in: bytes.span.extracting(message.bytes.range))
            } catch {
                throw logged(error, of: caller)
            }
            return audience
        }
        if !caller.usesTLS, settings.requiresTLS { throw .tlsRequired }
        if audience == .probes { return audience }
        if caller.isAtPeerPort {
            throw .forbidden("This port is for peers. Clients must use the --listen port.")
        }
        if case .invalid(let reason) = caller.clientCertificate { throw .certificateRequired(reason) }
        return audience
    }

    // Tokens ----------------------------------------------------------------------------------------------

    /// Finds the caller's token by its secret, or else by its certificate. An expired one is noted too, for
    /// the audit log. A watch has no head any more, and keeps the secret that it began with.
    func identify(_ caller: Caller, _ message: RequestMessage, to route: Route?) throws(Refusal) {
        guard requiresTokens else {
            caller.token = nil
            return
        }
        var hash = caller.token.flatMap { $0.certificate == nil ? $0.hash : nil }
        if message.hasHead {
            var field = message.head[.authorization].map(message.slice)
            if message.isGRPC, let token = message.field(named: "token") { field = ByteSlice(token) }
            hash = field?.withSpan { presentedSecret(in: $0, mayBeBare: route?.isEtcd == true) }.map(
                host.sha256)
        }
        guard let token = hash.map(token(withHash:)) ?? caller.certificateName.flatMap(token(forCertificate:))
        else { throw hash == nil ? .missingToken : knowsTokens ? .unknownToken : .noTokensHere }
        caller.token = token
        if isExpired(token) { throw .expiredToken }
    }

    var knowsTokens: Bool { clusterTokens != nil || credentials.tokens != nil }

    /// The cluster's entry decides, also about a token that a file still has.
    private func token(withHash hash: [UInt8]) -> AccessToken? {
        let token = clusterTokens?.token(withHash: hash) ?? credentials.tokens?.token(withHash: hash)
        return token?.origin == .revoked || token?.certificate != nil ? nil : token
    }

    private func token(forCertificate name: String) -> AccessToken? {
        if let token = clusterTokens?.token(forCertificate: name) { return token }
        let token = credentials.tokens?.token(forCertificate: name)
        return clusterTokens?.admits(token.map { Author($0) }) == false ? nil : token
    }

    /// The valid token with this name and secret.
    func token(named name: [UInt8], secret: [UInt8]) -> AccessToken? {
        guard let token = token(withHash: host.sha256(secret)) else { return nil }
        return token.name.utf8.elementsEqual(name) && !isExpired(token) ? token : nil
    }

    func isExpired(_ token: AccessToken?) -> Bool {
        token?.expires != nil
            && token?.isExpired(at: Timestamp(seconds: Int(host.clocks.wallClockMilliseconds / 1_000)))
                == true
    }

    /// The tokens that this node accepts until they expire, if the cluster has these.
    func validTokens(with cluster: TokenSet?) -> [AccessToken] {
        (cluster?.valid ?? []) + (credentials.tokens?.tokens(notIn: cluster) ?? [])
    }

    /// Whether this node accepts a token of this name only because of its file.
    func hasValidFileToken(named name: [UInt8]) -> Bool {
        guard let token = credentials.tokens?.token(named: name) else { return false }
        return clusterTokens?.token(withHash: token.hash) == nil
    }

    /// The earliest end among the tokens that are still valid.
    var nextExpiry: Timestamp? {
        validTokens(with: clusterTokens).filter { !isExpired($0) }.compactMap(\.expires).min()
    }

    // Peers -----------------------------------------------------------------------------------------------

    /// The proof of a message is checked with its body, and the host of a certificate by the service.
    private func admit(
        peer: Caller, _ head: borrowing RequestHead, in bytes: Span<UInt8>
    ) throws(Refusal) {
        if settings.hasPeerPort, !peer.isAtPeerPort, !settings.allowsInsecurePeers {
            throw .forbidden("This port is for clients. Peers must use the --peer-listen port.")
        }
        if head[.authorization] != nil {
            throw .forbidden("A client token cannot access the peer API.")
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
        guard peer.isLocal(head) else {
            throw .forbidden(
                "Peers on other machines must authenticate: give all nodes --peer-tls-cert or "
                    + "--peer-secret-file, or --insecure-peers if the network is trusted.")
        }
        // A peer can use all keys, so a local process or proxy could bypass the tokens. Such a node has other
        // members only if a leader with other options or of an older release has accepted the first token.
        // Refusing those members would split the cluster, so new members and the next start are refused.
        if needsPeerProof, isOnlyMember { throw .peersLackProof }
    }

    static let secretRequired = Refusal.forbidden(
        "Peers must authenticate: give all nodes the same --peer-secret-file.")

    /// Checks the proof of a peer's complete request. After a refusal, the connection must end.
    func verifyProof(of peer: Caller, _ message: RequestMessage, _ body: ByteSlice) -> Refusal? {
        guard let session = peer.session else { return nil }
        let path = message.slice(message.head.path).copied
        let isValid = message.bytes.withSpan {
            session.verify(requestTo: path, message.head.fields, in: $0, body: body.bytes[body.range])
        }
        if isValid { return nil }
        return logged(
            .forbidden("Message authentication failed: the message was modified or replayed."), of: peer)
    }

    func logged(_ refusal: Refusal, of peer: Caller) -> Refusal {
        host.log(
            LogMessage(
                .warning, "refused a peer at \(peer.address): \(refusal.detail)", limitedAs: .refusedPeers))
        return refusal
    }
}
