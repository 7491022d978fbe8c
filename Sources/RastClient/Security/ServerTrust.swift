// Decides which certificates of a CA file can issue others, and which servers are accepted.
internal import NIOSSL

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The certificates that a client trusts: those of its CA file, or else those of the system.
///
/// An *anchor* is a certificate at which a chain can end. BoringSSL builds a chain and verifies its
/// signatures. But it accepts weak keys and SHA-1, and ignores most limits of an anchor, such as its
/// `pathlen`. So this type checks each certificate of the verified chain again, as OpenSSL would.
///
/// A *pinned* certificate is accepted from a server that presents exactly this certificate. It needs no
/// issuer, and being pinned gives it no right to issue others.
///
/// For example, a file has a CA and the certificate of the server `a`. The client accepts `a` and all servers
/// of that CA. It refuses a certificate that was signed with the key of `a`.
struct ServerTrust: Sendable {
    /// Nil for the system's CAs.
    private let caFile: String?
    /// Only certificates that are valid now, because BoringSSL would not prefer a CA to its expired namesake.
    private let anchors: Set<NIOSSLCertificate>
    private let pinned: Set<NIOSSLCertificate>
    /// Further anchors, which swift-nio-ssl loads.
    private let systemRoots: NIOSSLTrustRoots?
    /// The next time at which a certificate becomes valid or expires.
    private let nextChange: Date

    /// Throws `RastError.invalidArgument`.
    init(_ file: PEMText?) throws {
        caFile = file?.path
        let now = Date()
        let candidates: Set<NIOSSLCertificate>
        if let file {
            let certificates = try file.certificates()
            let problems = certificates.compactMap(\.dateProblem)
            if problems.count == certificates.count { throw file.failure(problems[0]) }
            pinned = Set(certificates)
            candidates = pinned.filter(\.canBeAnchor)
            systemRoots = nil
        } else {
            let system = SystemTrust()
            pinned = system.certificates.filter(\.isSelfIssued)
            candidates = system.certificates
            systemRoots = system.remainingRoots
        }
        anchors = candidates.filter { $0.dateProblem == nil }
        nextChange = candidates.flatMap { [$0.start, $0.end] }.filter { $0 > now }.min() ?? .distantFuture
    }

    /// Whether the same files would give other anchors now.
    var isOutdated: Bool { nextChange <= Date() }

    /// Whether no chain can be valid.
    var hasOnlyPins: Bool { systemRoots == nil && anchors.isEmpty }

    /// Whether BoringSSL may refuse a pinned certificate. It accepts a CA that is self-signed.
    var needsPins: Bool { pinned.contains { !$0.isSelfIssued || !$0.canBeAnchor } }

    func isPinned(_ certificate: NIOSSLCertificate) -> Bool { pinned.contains(certificate) }

    func setRoots(in configuration: inout TLSConfiguration) throws {
        let roots = caFile == nil ? Array(anchors) : try anchors.map { try $0.asTrustAnchor() }
        configuration.trustRoots = systemRoots ?? .certificates([])
        configuration.additionalTrustRoots = [.certificates(roots)]
    }

    /// The reason to refuse a server after a successful handshake, in which BoringSSL has verified `chain`.
    func problem(with server: NIOSSLCertificate, chain: [NIOSSLCertificate], forHost host: String) -> String?
    {
        if let problem = server.problem(forHost: host) { return problem }
        // Trust in a pinned certificate does not depend on its signature or its issuer.
        if isPinned(server) { return Self.problem(in: [server]) }
        if Platform.verifiesDefaultRoots, systemRoots == .default {
            return Self.problem(in: [server]) ?? server.strengthProblem
        }
        guard chain.first == server, let last = chain.last else { return untrusted(server, last: server) }
        if caFile == nil { return Self.problem(in: chain) }
        if let end = chain.firstIndex(where: anchors.contains) {
            return Self.problem(in: Array(chain[...end]))
        }
        // BoringSSL has not reported the anchor, so each one that it may have used must pass.
        let issuers = anchors.filter { $0.mayHaveIssued(last) }
        if issuers.isEmpty { return untrusted(server, last: last) }
        return issuers.compactMap { Self.problem(in: chain + [$0]) }.min()
    }

    /// Checks a chain from the server's certificate to its anchor, except for signatures and names.
    private static func problem(in chain: [NIOSSLCertificate]) -> String? {
        var intermediates = 0
        for (depth, certificate) in chain.enumerated() {
            let isAnchor = depth == chain.count - 1
            let problem =
                certificate.problemInAnyChain
                ?? (isAnchor ? certificate.keyProblem : certificate.strengthProblem)
                ?? (depth == 0 ? certificate.typeProblem : certificate.problem(asIssuerAbove: intermediates))
            if let problem { return problem }
            // A CA's certificate for its own new key does not lengthen the path (RFC 5280 §4.2.1.9).
            if depth > 0, !certificate.isSelfIssued { intermediates += 1 }
        }
        return nil
    }

    /// The reason why a handshake did not verify a server. BoringSSL tells only the refused certificate.
    func explainRefusal(of server: NIOSSLCertificate, _ report: ChainReport, forHost host: String) -> String {
        if isPinned(server), let text = problem(with: server, chain: [], forHost: host) { return text }
        let refused = report.refused ?? server
        if let text = refused.problemInAnyChain ?? refused.policyProblem { return text }
        if refused != server, let text = refused.problem(asIssuerAbove: 0) { return text }
        if report.verified.contains(refused) { return refused.constraintViolation }
        let issuers = pinned.filter { $0.isCA && $0.mayHaveIssued(refused) }
        let problems = issuers.compactMap { $0.problemInAnyChain ?? $0.keyProblem }
        if problems.count == issuers.count, let text = problems.min() { return text }
        return untrusted(server, last: refused)
    }

    /// `last` is the certificate whose issuer is missing.
    private func untrusted(_ server: NIOSSLCertificate, last: NIOSSLCertificate) -> String {
        "the certificate '\(server.name)' is not signed by a CA "
            + (caFile.map { "in \($0)" } ?? "that this system trusts")
            + ", or its chain is invalid; use the CA file with '\(last.issuer)', "
            + "or add missing intermediates to the chain"
    }
}
