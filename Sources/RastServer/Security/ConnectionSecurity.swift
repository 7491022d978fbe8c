// The proofs that the other end of an accepted connection has given.
internal import RastAccess
internal import RastNetwork
public import RastService
internal import RastTLS

extension Certificate: VerifiedCertificate {}

/// Connections of a node without security flags have none, and so pay nothing for it.
final class ConnectionSecurity {
    /// Nil for a forwarded request.
    let address: SocketAddress?
    /// Whether it has arrived at `--peer-listen`.
    let isAtPeerPort: Bool
    var tls: TLSSession?
    /// The certificate as `--tls-client-ca` and `--peer-tls-ca` judge it; nil without TLS or the flag.
    private(set) var clientCertificate: Result<Certificate, TLSError>?
    private(set) var peerCertificate: Result<Certificate, TLSError>?
    var session: PeerSession?

    /// The token of the latest request, and the right that it needs. A stream needs both as long as it lasts.
    var token: AccessToken?
    var permission: Permission?
    /// The version of the credentials that has the token.
    var tokenGeneration = 0
    /// The rights for a transaction's body, until the audit log has them.
    var operations: [Permission] = []
    /// Whether the audit log still lacks the latest request.
    var isUnaudited = false

    private(set) lazy var addressText = address?.description ?? "unknown"
    private(set) lazy var certificateName = try? clientCertificate?.get().name

    init(of socket: borrowing Descriptor, _ settings: SecuritySettings) {
        address = socket.remoteAddress()
        if let port = settings.peerListen?.port {
            isAtPeerPort = socket.ownAddress()?.port == port
        } else {
            isAtPeerPort = false
        }
    }

    /// For a request that a peer has checked and forwarded.
    init(forwardedWith token: AccessToken) {
        address = nil
        isAtPeerPort = false
        self.token = token
    }

    /// Checks signatures, so it runs on the thread of the handshake.
    func verifyCertificate(_ credentials: NodeCredentials) {
        guard let tls else { return }
        clientCertificate = credentials.clientTrust.map(tls.verifiedPeer(by:))
        peerCertificate = credentials.peerTrust.map(tls.verifiedPeer(by:))?.flatMap {
            // One CA may sign for clients and for nodes.
            $0.hosts.isEmpty
                ? .failure(TLSError("the certificate of \($0.name) names no host")) : .success($0)
        }
    }
}
