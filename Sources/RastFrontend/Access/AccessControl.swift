// Decides whether a sender may use a route, and writes the audit log (http-api.md §9, §11).
internal import RastAPI
public import RastAccess
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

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
    var credentials: AccessCredentials { didSet { (generation, reviewAt) = (generation + 1, 0) } }
    /// Counts reloads, so that thousands of streams are checked again only after one.
    private var generation = 0
    private let host: any FrontendHost
    /// When open streams are next compared with the tokens.
    private var reviewAt: UInt64 = 0
    private var auditTime: (milliseconds: UInt64, text: String) = (0, "")

    init(_ settings: AccessSettings, _ credentials: AccessCredentials, _ host: any FrontendHost) {
        self.settings = settings
        self.credentials = credentials
        self.host = host
    }

    /// Checks the proofs of a sender, before anything else of a request is judged. Notes its token.
    func authenticate(_ caller: Caller, _ message: RequestMessage) throws(Refusal) {
        let (route, bytes) = (message.route, message.bytes.bytes)
        caller.isUnaudited = settings.isAudited
        do throws(Refusal) {
            try authenticate(caller, route, message.head, in: bytes.span.extracting(message.bytes.range))
        } catch {
            if case .peer = route { throw logged(error, of: caller) }
            throw error
        }
    }

    /// Checks the key, range or route in the head against the grants.
    func authorize(_ caller: Caller, _ call: borrowing Call) throws(Refusal) {
        guard caller.token != nil || settings.isAudited else { return }
        let permission = Permission(for: call.request, key: call.key.copied)
        caller.permission = permission
        try caller.token?.require(permission)
    }

    private func authenticate(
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

    mutating func reviewSoon() { reviewAt = 0 }

    /// Whether it is time to check the requests that have begun. Tokens expire, so they need it every 250 ms.
    mutating func beginsReview(at now: UInt64) -> Bool {
        if now < reviewAt { return false }
        reviewAt = credentials.tokens == nil ? .max : now + 250_000_000
        return true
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

    // Peers -----------------------------------------------------------------------------------------------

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

    /// Checks the proof of a peer's complete request. After a refusal, the connection must end.
    func verifyProof(of peer: Caller, _ message: RequestMessage, _ body: ByteSlice) -> Refusal? {
        guard let session = peer.session else { return nil }
        let path = message.slice(message.head.path).copied
        let isValid = message.bytes.withSpan {
            session.verify(requestTo: path, message.head.fields, in: $0, body: body.bytes[body.range])
        }
        if isValid { return nil }
        return logged(.forbidden("The proof of the message is wrong: it was changed, or replayed."), of: peer)
    }

    func logged(_ refusal: Refusal, of peer: Caller) -> Refusal {
        host.log(
            LogMessage(
                .warning, "refused a peer at \(peer.address): \(refusal.detail)", limitedAs: .refusedPeers))
        return refusal
    }

    // Audit -----------------------------------------------------------------------------------------------

    /// Records a request; `status` is nil if its client has left.
    mutating func audit(_ message: RequestMessage, _ route: Route?, of caller: Caller, status: Int?) {
        caller.isUnaudited = false
        let head = message.head
        switch Audience(of: route, head.method, areMetricsOpen: false) {
        case .probes: return
        case .peers: if status != 403 { return }
        case .visitors, .tokenHolders: break
        }
        // The time is formatted once for each millisecond.
        let now = host.clocks.wallClockMilliseconds
        if now != auditTime.milliseconds { auditTime = (now, Timestamp.text(milliseconds: now)) }
        let path = message.slice(head.path.prefix(Self.auditedPathBytesMax)).copied
        var record = AuditRecord(
            time: auditTime.text, address: caller.address,
            method: message.slice(head.methodName.prefix(16)).copied, path: path, status: status)
        record.tokenName = caller.token?.name
        record.certificateName = caller.certificateName
        record.subject = caller.permission
        record.operations = exchange(&caller.operations, with: [])
        if record.subject == nil, route == .key {
            // The request was refused before its key was decoded.
            var key: [UInt8] = []
            _ = try? appendDecoded("/kv/".count..<path.count, in: path.span, plusIsSpace: false, to: &key)
            record.subject = .key(key, head.method == .put || head.method == .delete ? .write : .read)
        }
        host.audit(record.line)
    }
    /// The longest key, with an escape for each byte.
    private static let auditedPathBytesMax = "/kv/".count + 3 * Command.keyBytesMax
}
