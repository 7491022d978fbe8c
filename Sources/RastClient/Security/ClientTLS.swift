// Configures swift-nio-ssl with the versions, ciphers and trust of the command line.
internal import NIOCore
internal import NIOSSL

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The TLS settings that new connections share.
struct ClientTLS: Sendable {
    private let context: NIOSSLContext
    /// Nil for the system's CAs.
    private let caFile: String?
    /// The certificates of a CA file that has only those of servers. BoringSSL cannot trust them by itself.
    private var pinned: [NIOSSLCertificate] = []

    /// Throws `RastError.invalidArgument`.
    init(_ files: TLSFiles) throws {
        var configuration = Self.policy
        if let ca = files.ca {
            let trusted = try Self.trusted(in: ca)
            if !trusted.contains(where: \.canBeAnchor) { pinned = trusted }
            configuration.trustRoots = .certificates(try trusted.map { try $0.asTrustAnchor() })
        } else {
            Self.trustSystem(in: &configuration)
        }
        if let file = files.certificate {
            configuration.certificateChain = try Self.chain(in: file).map { .certificate($0) }
            configuration.privateKey = .privateKey(try (files.key ?? file).privateKey())
        }
        caFile = files.ca?.path
        do {
            context = try NIOSSLContext(configuration: configuration)
        } catch {
            guard let file = files.certificate, error as? NIOSSLError == .failedToLoadPrivateKey else {
                throw RastError.invalidArgument("TLS cannot be set up (\(error)); check the certificates.")
            }
            throw (files.key ?? file).failure(
                "the key does not match the first certificate in \(file.path); "
                    + "use the key that was created with it")
        }
    }

    /// Adds TLS to a connection. Writes wait for the handshake and for the checks of the certificate, so an
    /// unverified server receives none of them.
    func secure(_ pipeline: ChannelPipeline.SynchronousOperations, for urlHost: String) throws {
        let host = urlHost.hasSuffix(".") ? String(urlHost.dropLast()) : urlHost
        guard let session = try? session(for: host) else {
            throw TLSFailure(description: "this host name is not valid for TLS", isRejection: true)
        }
        try pipeline.addHandlers(session, TLSErrorTranslator(session, caFile: caFile))
    }

    private func session(for host: String) throws -> NIOSSLClientHandler {
        let serverName = Platform.addressBytes(of: host) == nil ? host : nil
        @Sendable func problem(with certificate: NIOSSLCertificate) -> String? {
            certificate.problem(forHost: host) ?? certificate.strengthProblem
        }
        guard pinned.isEmpty else {
            return try NIOSSLClientHandler(context: context, serverHostname: serverName) {
                (chain: [NIOSSLCertificate], verdict: EventLoopPromise<NIOSSLVerificationResult>) in
                let isValid = pinned.contains {
                    $0 == chain.first && $0.isForServers && $0.dateProblem == nil && problem(with: $0) == nil
                }
                verdict.succeed(isValid ? .certificateVerified : .failed)
            }
        }
        return try ._makeSSLClientHandler(context: context, serverHostname: serverName) {
            certificate, channel in
            channel.eventLoop.makeCompletedFuture {
                if let text = problem(with: certificate) {
                    throw TLSFailure(description: text, isRejection: true)
                }
            }
        }
    }

    private static var policy: TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        configuration.cipherSuites = "ECDHE+AESGCM:ECDHE+CHACHA20"
        // BoringSSL's own list lacks Ed25519 and P-521, and has SHA-1.
        configuration.verifySignatureAlgorithms = [
            .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519,
            .rsaPssRsaeSha256, .rsaPssRsaeSha384, .rsaPssRsaeSha512,
            .rsaPkcs1Sha256, .rsaPkcs1Sha384, .rsaPkcs1Sha512,
        ]
        configuration.applicationProtocols = ["http/1.1"]
        // `secure` checks the host.
        configuration.certificateVerification = .noHostnameVerification
        // A node that hangs never confirms the end of a connection.
        configuration.shutdownTimeout = .zero
        return configuration
    }

    /// OpenSSL's variables name further CAs, such as those of a company.
    private static func trustSystem(in configuration: inout TLSConfiguration) {
        let variables = ProcessInfo.processInfo.environment
        if let folder = variables["SSL_CERT_DIR"], Platform.exists(folder) {
            configuration.trustRoots = .file(folder)
        }
        if let path = variables["SSL_CERT_FILE"], let found = try? PEMText(path: path).certificates() {
            configuration.additionalTrustRoots = [.certificates(found)]
        }
    }

    private static func trusted(in file: PEMText) throws -> [NIOSSLCertificate] {
        let certificates = try file.certificates()
        let problems = certificates.compactMap(\.dateProblem)
        if problems.count == certificates.count { throw file.failure(problems[0]) }
        return certificates
    }

    private static func chain(in file: PEMText) throws -> [NIOSSLCertificate] {
        let chain = try file.certificates()
        // Later certificates may be expired, because verifiers can have another path to a root.
        let dateProblem = chain.prefix(2).compactMap(\.dateProblem).first
        if let problem = dateProblem ?? chain[0].clientUsageProblem ?? chain[0].strengthProblem {
            throw file.failure(problem)
        }
        return chain
    }
}
