// The certificates, secrets and tokens of a node, read from their files and checked.
internal import RaftCore
internal import RastAccess
internal import RastFrontend
internal import RastNetwork
internal import RastTLS

/// The content of the files in ``SecuritySettings`` at one moment. A part is nil if its flag is not given.
struct NodeCredentials: Sendable {
    /// The files that are replaced together. An error in one group does not hold back the others.
    enum FileGroup: String, CaseIterable {
        case peerTLS = "certificates for peers"
        case clientTLS = "certificates for clients"
        case secrets = "secrets of peers"
        case tokens

        func paths(_ settings: SecuritySettings) -> [String] {
            switch self {
            case .peerTLS: settings.peerTLS.paths
            case .clientTLS: settings.clientTLS.paths
            case .secrets: [settings.peerSecretFile].compactMap { $0 }
            case .tokens: [settings.tokensFile].compactMap { $0 }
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
    private(set) var secrets: PeerSecrets?
    private(set) var tokens: TokenFile?

    /// Reads all files.
    ///
    /// - Throws: ``UsageError`` that names the file and the fix.
    init(_ configuration: NodeConfiguration) throws(UsageError) {
        for group in FileGroup.allCases { try read(group, configuration) }
    }

    /// The certificates that this node presents.
    var certificates: [Certificate] { [clientListener, peerListener].compactMap { $0?.certificate } }

    /// The part that frontends need.
    var access: AccessCredentials {
        var access = AccessCredentials()
        (access.tokens, access.secrets, access.verifiesPeers) = (tokens, secrets, peerTrust != nil)
        access.certificateExpiry = certificates.map { UInt64(clamping: $0.expires) }.min() ?? 0
        return access
    }

    /// Reads the files of a group. After an error, nothing has changed.
    mutating func read(_ group: FileGroup, _ configuration: NodeConfiguration) throws(UsageError) {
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
        }
    }

    private mutating func readClientTLS(_ configuration: NodeConfiguration) throws(TLSError) {
        let settings = configuration.security
        guard let path = settings.clientTLS.certificate, let key = settings.clientTLS.key else { return }
        let trust = try settings.clientTLS.authority.map(TrustStore.init(file:))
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
        let dialer = try TLSContext.client(ca: authority, certificate: files.certificate, key: files.key)
        if let path = files.certificate, let key = files.key {
            let trust = try TrustStore(file: authority)
            let context = try TLSContext.server(certificate: path, key: key, clientCAs: [authority])
            try trust.check(context)
            let url = configuration.peerURL
            try Self.check(context, in: path, covers: url, of: "--peers", configuration)
            (peerListener, peerTrust) = (context, trust)
        }
        peerDialer = dialer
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
            `rast cert create-node DIR --host \(host)`, or name one of its hosts in \(flag).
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
        let bytes = try contents(of: path, for: "--tokens", bytesMax: TokenFile.bytesMax)
        do throws(TokenFileError) {
            tokens = try TokenFile(bytes)
        } catch {
            throw UsageError("--tokens \(path), \(error).")
        }
    }
}
