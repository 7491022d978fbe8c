// Decides which certificates of a CA file can issue others, and which servers are accepted.
internal import NIOSSL

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The certificates that a client trusts: those of its CA file, or else those of the system.
///
/// An *anchor* is a certificate at which a chain can end. BoringSSL does not check whether an anchor is a CA,
/// is for servers or has a strong key. So it receives only the certificates that pass these checks here.
///
/// A *pinned* certificate is accepted from a server that presents exactly this certificate. It needs no
/// issuer, and being pinned gives it no right to issue others.
///
/// For example, a file has a CA and the certificate of the server `a`. The client accepts `a` and all servers
/// of that CA. It refuses a certificate that was signed with the key of `a`.
struct ServerTrust: Sendable {
    /// Nil for the system's CAs.
    private let caFile: String?
    private let anchors: Set<NIOSSLCertificate>
    private let pinned: Set<NIOSSLCertificate>
    private let trustsSystem: Bool

    /// Throws `RastError.invalidArgument`.
    init(_ file: PEMText?) throws {
        caFile = file?.path
        if let file {
            let certificates = try file.certificates()
            let problems = certificates.compactMap(\.dateProblem)
            if problems.count == certificates.count { throw file.failure(problems[0]) }
            pinned = Set(certificates)
            anchors = pinned.filter(\.canBeAnchor)
            trustsSystem = false
        } else {
            // OpenSSL's variables name other CAs, such as those of a company.
            let variables = ProcessInfo.processInfo.environment
            let folders = variables["SSL_CERT_DIR"]
            var paths = Self.hashedFiles(in: folders ?? "")
            if let path = variables["SSL_CERT_FILE"] { paths.append(path) }
            let certificates = Set(paths.flatMap { (try? PEMText(path: $0).certificates()) ?? [] })
            anchors = certificates.filter(\.canBeAnchor)
            pinned = certificates.filter(\.isSelfIssued)
            trustsSystem = folders == nil
        }
    }

    /// The files that `openssl rehash` has named, such as `7f44456a.0`, in folders that colons separate.
    /// swift-nio-ssl would accept only one folder.
    private static func hashedFiles(in folders: String) -> [String] {
        folders.split(separator: ":").flatMap { folder in
            let names = (try? FileManager.default.contentsOfDirectory(atPath: String(folder))) ?? []
            return names.filter { $0.wholeMatch(of: /[0-9a-f]{8}\.[0-9]+/) != nil }.map { "\(folder)/\($0)" }
        }
    }

    /// Whether no chain can be valid.
    var hasOnlyPins: Bool { !trustsSystem && anchors.isEmpty }

    /// Whether BoringSSL would refuse a pinned certificate. It accepts an anchor that is self-signed.
    var needsPins: Bool { pinned.contains { !$0.isSelfIssued || !anchors.contains($0) } }

    func isPinned(_ certificate: NIOSSLCertificate) -> Bool { pinned.contains(certificate) }

    func setRoots(in configuration: inout TLSConfiguration) throws {
        if caFile != nil {
            configuration.trustRoots = .certificates(try anchors.map { try $0.asTrustAnchor() })
        } else if trustsSystem {
            configuration.additionalTrustRoots = [.certificates(Array(anchors))]
        } else {
            configuration.trustRoots = .certificates(Array(anchors))
        }
    }

    /// The reason to refuse a server's certificate, although it is pinned or BoringSSL has verified it.
    func problem(with certificate: NIOSSLCertificate, forHost host: String) -> String? {
        let problem =
            certificate.dateProblem ?? certificate.serverUsageProblem ?? certificate.problem(forHost: host)
        if let problem { return problem }
        // Trust in a pinned certificate does not depend on its signature or its issuer.
        if isPinned(certificate) { return certificate.keyProblem }
        return certificate.strengthProblem ?? pathLengthProblem(of: certificate)
    }

    /// The reason why a handshake did not verify a certificate. BoringSSL does not tell it to swift-nio-ssl.
    func explainRefusal(of certificate: NIOSSLCertificate?, forHost host: String) -> String {
        if let certificate {
            if isPinned(certificate), let text = problem(with: certificate, forHost: host) { return text }
            let issuer = pinned.first { $0.isCA && $0.subjectName == certificate.issuerName }
            if let text = certificate.dateProblem ?? issuer?.serverUsageProblem ?? issuer?.keyProblem {
                return text
            }
        }
        return "the certificate is not signed by a CA "
            + (caFile.map { "in \($0)" } ?? "that this system trusts")
            + ", or is not for servers; use its issuer's CA file, or add missing intermediates to the chain"
    }

    /// The chain is not visible. So a limit is certain to apply only if all anchors forbid intermediates.
    private func pathLengthProblem(of certificate: NIOSSLCertificate) -> String? {
        guard let caFile, anchors.allSatisfy(\.forbidsIntermediates) else { return nil }
        if anchors.contains(where: { $0.subjectName == certificate.issuerName }) { return nil }
        return "the CAs in \(caFile) allow no intermediate CA; issue the certificate with one of them"
    }
}
