// The flags for TLS, tokens and the proofs of peers, and the checks between them (http-api.md §9).
internal import RaftCore
internal import RastAccess
internal import RastProgramSupport
public import RastSystem
internal import RastTLS

/// The files and switches that protect a node.
public struct SecuritySettings: Equatable, Sendable {
    /// The paths of PEM files.
    public struct TLSFiles: Equatable, Sendable {
        public var certificate: String?
        public var key: String?
        /// The CAs that sign the certificates of the other side.
        public var authority: String?

        public init(certificate: String? = nil, key: String? = nil, authority: String? = nil) {
            self.certificate = certificate
            self.key = key
            self.authority = authority
        }

        var paths: [String] { [certificate, key, authority].compactMap { $0 } }
    }

    public var clientTLS = TLSFiles()
    public var peerTLS = TLSFiles()
    /// The patterns of `--peer-allow-name`; empty: any certificate of the peers' CA.
    public var peerNames: [String] = []
    public var peerSecretFile: String?
    public var tokensFile: String?
    public var auditFile: String?
    /// The only address at which peers are served; nil: they share the address of clients.
    public var peerListen: HostPort?
    /// Whether peers without a proof are accepted. The node still offers its own.
    public var allowsInsecurePeers = false
    /// Whether clients on other machines are served although nobody is authenticated.
    public var isInsecure = false
    /// Whether clients may use plain HTTP though the node has a certificate.
    public var allowsPlainHTTP = false
    public var areMetricsOpen = false
    /// Whether the files have the names and places that `rast init` gives them. It only changes advice.
    public var isFromInit = false

    public init() {}

    var acceptsTLS: Bool { clientTLS.certificate != nil || peerTLS.certificate != nil }
    var requiresTLS: Bool { clientTLS.certificate != nil && !allowsPlainHTTP }
    var authenticatesClients: Bool { tokensFile != nil || clientTLS.authority != nil }
    var authenticatesPeers: Bool { peerSecretFile != nil || peerTLS.certificate != nil }
    var lacksPeerProof: Bool { !authenticatesPeers && !allowsInsecurePeers }
    /// Peers can use all keys, so `--insecure-peers` has opened the node already.
    var servesAnyone: Bool { isInsecure || allowsInsecurePeers }
    /// Whether only loopback callers are served until the cluster has tokens.
    var startsClosed: Bool { !authenticatesClients && !servesAnyone }

    /// Whether requests are checked or recorded at all.
    var isActive: Bool {
        acceptsTLS || authenticatesClients || authenticatesPeers || auditFile != nil || peerListen != nil
    }

    /// Whether connections to a peer use TLS. Mutual TLS that is required applies to any URL.
    func usesTLS(to peer: BaseURL) -> Bool {
        peer.isSecure || peerTLS.certificate != nil && !allowsInsecurePeers
    }

    /// Why `--peer-allow-name` refuses a certificate; nil if it does not.
    func nameProblem(ofPeer certificate: Certificate) -> String? {
        PeerNames(patterns: peerNames).problem(withName: certificate.name, hosts: certificate.hosts)
    }

    /// The URL with the scheme that clients of this node have to use.
    func clientURL(from url: BaseURL) -> BaseURL {
        acceptsTLS && !allowsPlainHTTP ? BaseURL(url.place, isSecure: requiresTLS) : url
    }

    /// - Throws: ``UsageError`` if a flag lacks another one.
    func check() throws(UsageError) {
        let needs: [(flag: String, value: String?, other: String, otherValue: String?)] = [
            ("--tls-cert", clientTLS.certificate, "--tls-key", clientTLS.key),
            ("--tls-key", clientTLS.key, "--tls-cert", clientTLS.certificate),
            ("--tls-client-ca", clientTLS.authority, "--tls-cert", clientTLS.certificate),
            ("--peer-tls-cert", peerTLS.certificate, "--peer-tls-key", peerTLS.key),
            ("--peer-tls-key", peerTLS.key, "--peer-tls-cert", peerTLS.certificate),
            ("--peer-tls-cert", peerTLS.certificate, "--peer-tls-ca", peerTLS.authority),
            ("--peer-tls-ca", peerTLS.authority, "--peer-tls-cert", peerTLS.certificate ?? peerSecretFile),
            ("--peer-allow-name", peerNames.first, "--peer-tls-cert", peerTLS.certificate),
        ]
        for need in needs {
            guard need.value != nil, need.otherValue == nil else { continue }
            throw UsageError("\(need.flag) needs \(need.other) too.")
        }
        if let name = peerNames.first(where: { $0.isEmpty || $0.first == " " || $0.last == " " }) {
            throw UsageError("--peer-allow-name expects names such as rast-*.example.com, not \"\(name)\".")
        }
    }

    /// `node` names this node for a reader on another machine.
    ///
    /// - Throws: ``UsageError`` if the peer is on another machine, and nothing proves its identity.
    func check(peer name: String, at url: BaseURL, on node: String = "this node") throws(UsageError) {
        if allowsInsecurePeers || authenticatesPeers || url.isLoopback { return }
        throw UsageError(
            """
            \(name) at \(url) is on another machine, but peer authentication is not configured, so anyone \
            who can connect could join the cluster. Start \(node) with --peer-tls-cert or \
            --peer-secret-file, or with --insecure-peers if the network is trusted.
            """)
    }
}
