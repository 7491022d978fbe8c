// The proofs that the other end of an accepted connection has given.
internal import RastAPI
internal import RastAccess
public import RastHTTP
internal import RastKeyValue
public import RastService

/// Local connections of a node without security flags and tokens have none, and so pay nothing for it.
public final class Caller {
    public enum CertificateCheck {
        case valid(any VerifiedCertificate)
        case invalid(reason: String)

        var certificate: (any VerifiedCertificate)? {
            if case .valid(let certificate) = self { certificate } else { nil }
        }
    }

    public let address: String
    /// Whether both ends of the connection are loopback addresses.
    let isLoopback: Bool
    /// Whether it has arrived at `--peer-listen`.
    public let isAtPeerPort: Bool
    public var usesTLS = false
    /// The certificate as `--tls-client-ca` and `--peer-tls-ca` judge it; nil without TLS or the flag.
    public var clientCertificate: CertificateCheck?
    public var peerCertificate: CertificateCheck?
    var session: (any PeerProofs)?

    /// The token of the latest request, and the right that it needs. A stream needs both as long as it lasts.
    var token: AccessToken?
    var permission: Permission?
    /// Nil unless the audit log still lacks the latest request.
    var unaudited: AuditDetails?

    /// Adds to the audit line of the latest request, if one is due.
    func audit(_ change: (inout AuditDetails) -> Void) {
        guard var details = unaudited else { return }
        change(&details)
        unaudited = details
    }

    /// The parts of a line of the audit log that neither the head nor the status shows.
    struct AuditDetails {
        /// The rights for a transaction's body.
        var operations: [Permission] = []
        var lease: String?
        var revision: Revision?
        var isDenied = false
    }

    private(set) lazy var certificateName = clientCertificate?.certificate?.name

    public init(address: String, isLoopback: Bool, isAtPeerPort: Bool) {
        self.address = address
        self.isLoopback = isLoopback
        self.isAtPeerPort = isAtPeerPort
    }

    /// Whether this request comes from the node's own machine. A local proxy relays those of other machines.
    func isLocal(_ head: borrowing RequestHead) -> Bool { !head.isRelayed && isLoopback }

    /// Requires the right that the head of its latest request needs.
    func requirePermission() throws(Refusal) { try token?.require(permission ?? .admin) }

    /// The same proofs, for a stream that has a token of its own.
    func forStream() -> Caller {
        let copy = Caller(address: address, isLoopback: isLoopback, isAtPeerPort: isAtPeerPort)
        (copy.usesTLS, copy.clientCertificate, copy.certificateName) = (
            usesTLS, clientCertificate, certificateName
        )
        return copy
    }

    /// The name and grants that a forwarded request was checked with where it arrived.
    static func forwarded(in message: RequestMessage) throws(Refusal) -> Caller? {
        guard let field = message.field(named: "rast-token") else { return nil }
        let caller = Caller(address: "", isLoopback: false, isAtPeerPort: false)
        caller.token = AccessToken.forwarded(in: field.span, author: message.field(named: "rast-author"))
        guard caller.token != nil else { throw .badRequest("Rast-Token is malformed.") }
        return caller
    }
}

/// Proves with the cluster's secret that each message on a peer's connection is genuine (decision 15).
public protocol PeerProofs: AnyObject {
    var secret: [UInt8] { get }
    /// Whether this is the peer's next request. After a failure, the connection must end.
    func verify(
        requestTo path: [UInt8], _ fields: Fields, in head: Span<UInt8>, body: ArraySlice<UInt8>
    ) -> Bool
    /// The value of `Rast-Proof` for this node's next request.
    func proof(ofRequestTo path: [UInt8], body: [ArraySlice<UInt8>]) -> [UInt8]
    /// Whether this is the peer's next response.
    func verify(
        responseWith status: Int, _ fields: Fields, in head: Span<UInt8>, body: ArraySlice<UInt8>
    ) -> Bool
    /// Adds the proof to the complete response to the request with this number.
    func sign(response: inout [UInt8], status: Int, to number: UInt16)
}
