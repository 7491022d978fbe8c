// The certificates, secrets and tokens of a node, read from their files and checked.
internal import RaftCore
internal import RastAccess
internal import RastFrontend
internal import RastKeyValue
internal import RastProgramSupport
internal import RastReplica
internal import RastSystem
internal import RastTLS
internal import RastWire

/// The content of the files in ``SecuritySettings`` at one moment. A part is nil if its flag is not given.
struct NodeCredentials: Sendable {
    /// The files that are replaced together. An error in one group does not hold back the others.
    enum FileGroup: String, CaseIterable {
        case peerTLS = "peer certificates"
        case clientTLS = "certificates for clients"
        case secrets = "peer secrets"
        case tokens

        func paths(_ settings: SecuritySettings) -> [String] { options(settings).compactMap(\.path) }

        fileprivate func options(_ settings: SecuritySettings) -> [(flag: String, path: String?)] {
            let (peer, client) = (settings.peerTLS, settings.clientTLS)
            return switch self {
            case .peerTLS:
                [
                    ("--peer-tls-cert", peer.certificate), ("--peer-tls-key", peer.key),
                    ("--peer-tls-ca", peer.authority),
                ]
            case .clientTLS:
                [
                    ("--tls-cert", client.certificate), ("--tls-key", client.key),
                    ("--tls-client-ca", client.authority),
                ]
            case .secrets: [("--peer-secret-file", settings.peerSecretFile)]
            case .tokens: [("--tokens", settings.tokensFile)]
            }
        }
    }

    /// For connections from clients.
    private(set) var clientListener: TLSContext?
    private(set) var clientTrust: TrustStore?
    /// For connections from peers, and to them.
    private(set) var peerListener: TLSContext?
    private(set) var peerDialer: TLSContext?
    private(set) var peerTrust: TrustStore?
    private var peerAuthorities: [Certificate] = []
    /// The certificates whose end locks out clients or peers. Each path is a certificate, and then its CAs.
    private(set) var certificatePaths: [[Certificate]] = []
    private(set) var secrets: PeerSecrets?
    private(set) var tokens: TokenSet?
    /// Only the part that describes the tokens file.
    var tokensReport = ProtectionReport()

    /// Reads the files of `groups`.
    ///
    /// - Throws: ``StartFailure`` if a later start may succeed with the same options, or else ``UsageError``.
    ///   Both name the file and the fix.
    init(_ configuration: NodeConfiguration, groups: [FileGroup] = FileGroup.allCases) throws {
        for group in groups {
            // The file may arrive, or the clock may be set, just after the read has failed.
            let wasPending = group.isPending(configuration.security)
            do throws(UsageError) {
                try read(group, configuration)
            } catch {
                guard wasPending || group.isPending(configuration.security) else { throw error }
                throw StartFailure(error.description)
            }
        }
    }

    /// The part that frontends need.
    var access: AccessCredentials {
        var access = AccessCredentials()
        (access.tokens, access.secrets, access.verifiesPeers) = (tokens, secrets, peerTrust != nil)
        access.certificateExpiry = certificatePaths.joined().map { UInt64(clamping: $0.expires) }.min() ?? 0
        return access
    }

    var certificateTerms: [[CertificateTerm]] {
        certificatePaths.map { path in
            path.map {
                CertificateTerm(
                    of: $0.isAuthority ? "the CA '\($0.name)'" : $0.name, starts: $0.starts,
                    expires: $0.expires)
            }
        }
    }

    /// Reads the files of a group. After an error, nothing has changed.
    mutating func read(_ group: FileGroup, _ configuration: NodeConfiguration) throws(UsageError) {
        for (flag, path) in group.options(configuration.security) { try checkCredentialPath(path, for: flag) }
        switch group {
        case .secrets: if let path = configuration.security.peerSecretFile { try readSecrets(path) }
        case .tokens: if let path = configuration.security.tokensFile { try readTokens(path) }
        case .clientTLS, .peerTLS:
            do throws(TLSError) {
                if group == .clientTLS {
                    try readClientTLS(configuration)
                } else {
                    try readPeerTLS(configuration)
                }
            } catch {
                throw UsageError(error.description)
            }
            findCertificatePaths()
        }
    }

    private mutating func findCertificatePaths() {
        let clientAuthorities = clientTrust?.certificates ?? []
        // Any CA of the file may sign for clients. Only the end of the last one certainly locks them out.
        let last = clientAuthorities.max { $0.expires < $1.expires }
        certificatePaths = [
            clientListener?.path(among: clientAuthorities + peerAuthorities),
            peerListener?.path(among: peerAuthorities), last.map { [$0] },
        ].compactMap { $0 }
    }

    private static func trust(in path: String, of flag: String) throws(TLSError) -> TrustStore {
        do throws(TLSError) { return try TrustStore(file: path) } catch { throw TLSError("\(flag) \(error)") }
    }

    private mutating func readClientTLS(_ configuration: NodeConfiguration) throws(TLSError) {
        let settings = configuration.security
        guard let path = settings.clientTLS.certificate, let key = settings.clientTLS.key else { return }
        var trust: TrustStore?
        if let file = settings.clientTLS.authority { trust = try Self.trust(in: file, of: "--tls-client-ca") }
        // A proxy between peers shows its certificate without announcing itself as a peer.
        let sharesPort = settings.peerListen == nil && settings.peerTLS.certificate != nil
        let authorities = [settings.clientTLS.authority, sharesPort ? settings.peerTLS.authority : nil]
        let context = try TLSContext.server(
            certificate: path, key: key, clientCAs: authorities.compactMap { $0 })
        try Self.check(context, in: path, covers: configuration.advertise, of: "--advertise", configuration)
        (clientListener, clientTrust) = (context, trust)
    }

    private mutating func readPeerTLS(_ configuration: NodeConfiguration) throws(TLSError) {
        let files = configuration.security.peerTLS
        guard let authority = files.authority else { return }
        let trust = try Self.trust(in: authority, of: "--peer-tls-ca")
        let dialer = try TLSContext.client(ca: authority, certificate: files.certificate, key: files.key)
        if let path = files.certificate, let key = files.key {
            let context = try TLSContext.server(certificate: path, key: key, clientCAs: [authority])
            try trust.check(context)
            if let problem = context.certificate.flatMap(configuration.security.nameProblem) {
                throw TLSError("--peer-tls-cert \(path): \(problem)")
            }
            let url = configuration.peerURL
            try Self.check(context, in: path, covers: url, of: "--peers", configuration)
            (peerListener, peerTrust) = (context, trust)
        }
        (peerDialer, peerAuthorities) = (dialer, trust.certificates)
    }

    /// Refuses a certificate that those who connect to `url` would refuse.
    private static func check(
        _ context: TLSContext, in path: String, covers url: BaseURL, of flag: String,
        _ configuration: NodeConfiguration
    ) throws(TLSError) {
        let host = url.place.host
        guard let certificate = context.certificate, !certificate.matches(host: host) else { return }
        // A single node redirects nobody. If it listens at all addresses, its names are not known.
        let listensEverywhere = configuration.listen != configuration.listen.locallyReachable
        if configuration.peers.count == 1, configuration.join == nil, url.isLoopback,
            listensEverywhere || certificate.matches(host: "localhost")
        {
            return
        }
        let hosts = certificate.hosts.isEmpty ? "no host" : certificate.hosts.joined(separator: ", ")
        throw TLSError(
            """
            The certificate in \(path) is for \(hosts), and this node's host is \(host): create one with \
            `rast cert create-node DIR --host \(host)`, or use one of its hosts in \(flag).
            """)
    }

    private mutating func readSecrets(_ path: String) throws(UsageError) {
        let bytes = try contents(of: path, for: "--peer-secret-file", bytesMax: PeerSecrets.fileBytesMax)
        guard let secrets = PeerSecrets(file: bytes) else {
            throw UsageError(
                """
                --peer-secret-file \(path) has fewer than \(PeerSecrets.bytesMin) bytes: create one with \
                `rast cert create-secret FILE`.
                """)
        }
        self.secrets = secrets
    }

    private mutating func readTokens(_ path: String) throws(UsageError) {
        let bytes = try contents(of: path, for: "--tokens", bytesMax: TokenSet.bytesMax)
        do throws(TokenFileError) {
            tokens = try TokenSet(bytes)
            tokensReport = ProtectionReport(fileHash: Hexadecimal.digits(of: Crypto.sha256(bytes)))
        } catch {
            throw UsageError("--tokens \(path), \(error).")
        }
    }
}
