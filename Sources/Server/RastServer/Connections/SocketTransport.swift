// A socket, with its TLS session, as the transport of a connection.
internal import RastCollections
internal import RastFrontend
public import RastService
internal import RastSystem
internal import RastTLS

extension Certificate: VerifiedCertificate {}

/// One thread at a time owns it. No access to its fields overlaps another, and checks would cost each request
/// 200 instructions.
final class SocketTransport: Transport, @unchecked Sendable {
    @exclusivity(unchecked) private(set) var socket: Descriptor
    @exclusivity(unchecked) var tls: TLSSession?
    /// Nil for this node's own connections, and on a node without security flags.
    let caller: Caller?

    init(_ socket: consuming Descriptor, _ settings: SecuritySettings = SecuritySettings()) {
        if settings.isActive {
            let (address, isLoopback) = Self.remote(of: socket)
            let port = settings.peerListen?.port
            caller = Caller(
                address: address, isLoopback: isLoopback,
                isAtPeerPort: port != nil && socket.ownAddress()?.port == port)
        } else {
            caller = nil
        }
        self.socket = socket
    }

    /// A service mesh's sidecar connects from a loopback address to the pod's address, so both ends count.
    private static func remote(of socket: borrowing Descriptor) -> (address: String, isLoopback: Bool) {
        guard let address = socket.remoteAddress() else { return ("unknown", false) }
        guard address.isLoopback else { return (address.description, false) }
        return (address.description, socket.ownAddress()?.isLoopback == true)
    }

    func takeSocket() -> Descriptor { exchange(&socket, with: .none) }

    /// Checks signatures, so it runs on the thread of the handshake.
    func verifyCertificate(_ credentials: NodeCredentials, _ settings: SecuritySettings) {
        guard let tls, let caller else { return }
        func check(by trust: TrustStore, isPeer: Bool) -> Caller.CertificateCheck {
            switch tls.verifiedPeer(by: trust) {
            case .failure(let error): .invalid(reason: error.description)
            // One CA may sign for clients and for nodes.
            case .success(let certificate) where isPeer && certificate.hosts.isEmpty:
                .invalid(reason: "the certificate of \(certificate.name) contains no host name")
            case .success(let certificate) where isPeer:
                settings.nameProblem(ofPeer: certificate).map { .invalid(reason: $0) } ?? .valid(certificate)
            case .success(let certificate): .valid(certificate)
            }
        }
        caller.usesTLS = true
        caller.clientCertificate = credentials.clientTrust.map { check(by: $0, isPeer: false) }
        caller.peerCertificate = credentials.peerTrust.map { check(by: $0, isPeer: true) }
    }

    func receive(into buffer: inout ReceiveBuffer, pool: inout BufferPool) -> ReceiveResult {
        buffer.receive(from: socket, tls: tls, pool: &pool)
    }

    func send(_ buffer: inout SendBuffer, bytesMax: Int) -> FlushResult {
        buffer.flush(to: socket, tls: tls, bytesMax: bytesMax)
    }

    func announceEnd() { tls?.sendCloseNotify() }
    func shutDownWriting() { socket.shutDownWriting() }
    func resetWhenClosed(_ resets: Bool) { socket.resetWhenClosed(resets) }
    var remote: (address: String, isLoopback: Bool) { Self.remote(of: socket) }
    var localAddress: String? { socket.ownAddress()?.description }
    var localPort: UInt16? { socket.ownAddress()?.port }
    var unacknowledgedBytes: Int { socket.unacknowledgedBytes }
}
