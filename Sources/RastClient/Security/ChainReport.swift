// Records the chain that BoringSSL verifies in a handshake.
internal import NIOSSL

/// The certificates that BoringSSL has accepted in one handshake, and the one that it has refused.
///
/// BoringSSL checks less than OpenSSL, so the client needs the verified chain for further checks. The current
/// callback of swift-nio-ssl cannot give it, because it replaces the verification. The deprecated one runs
/// within the verification, once for each certificate, from the root to the server's. It can refuse a
/// certificate, but does not learn its position. So this type only records, and `ServerTrust` decides after
/// the handshake.
///
/// A chain can also end at an intermediate CA of the CA file. BoringSSL does not report that certificate.
/// For example, `root` has issued `team`, which has issued `server`. With `root` in the file, the report is
/// `[server, team, root]`. With only `team` in the file, it is `[server]`.
final class ChainReport {
    /// Each certificate is followed by its issuer. A failed handshake may have reported only the last ones.
    private(set) var verified: [NIOSSLCertificate] = []
    private(set) var refused: NIOSSLCertificate?

    /// A session that fills this report.
    func session(context: NIOSSLContext, serverName: String?) throws -> NIOSSLClientHandler {
        try Self.create(context: context, serverName: serverName, callback: record)
    }

    /// It never accepts a certificate that BoringSSL has refused.
    private func record(
        _ result: NIOSSLVerificationResult, _ certificate: NIOSSLCertificate
    ) -> NIOSSLVerificationResult {
        // A violated policy constraint would call back without a certificate, and swift-nio-ssl would trap.
        // BoringSSL checks policies last, so this refusal comes first.
        guard result == .certificateVerified, certificate.policyProblem == nil else {
            refused = certificate
            return .failed
        }
        verified.insert(certificate, at: 0)
        return .certificateVerified
    }

    private static func create<Session: ReportingSession>(
        context: NIOSSLContext, serverName: String?, callback: @escaping NIOSSLVerificationCallback
    ) throws -> Session {
        try Session(context: context, serverHostname: serverName, verificationCallback: callback)
    }
}

/// The deprecated initialiser. A call through a protocol causes no warning.
private protocol ReportingSession {
    init(
        context: NIOSSLContext, serverHostname: String?, verificationCallback: NIOSSLVerificationCallback?
    ) throws
}

extension NIOSSLClientHandler: ReportingSession {}
