// The checks of certificates that the command line gets from OpenSSL, and that swift-nio-ssl omits.
internal import NIOCore
internal import NIOSSL
internal import RastClientCore

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Object identifiers in DER, each with its tag and length.
private enum DERIdentifier {
    static let rsaKey: [UInt8] = [6, 9, 0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 1, 1, 1]
    static let sha1WithRSA: [UInt8] = [6, 9, 0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 1, 1, 5]
    static let sha1WithECDSA: [UInt8] = [6, 7, 0x2A, 0x86, 0x48, 0xCE, 0x3D, 4, 1]
    static let serverAuth: [UInt8] = [6, 8, 0x2B, 6, 1, 5, 5, 7, 3, 1]
    static let clientAuth: [UInt8] = [6, 8, 0x2B, 6, 1, 5, 5, 7, 3, 2]
}

/// The extensions that OpenSSL knows (RFC 5280 §4.2).
private enum CertificateExtension: String, CaseIterable {
    case keyUsage = "2.5.29.15"
    case subjectAlternativeName = "2.5.29.17"
    case basicConstraints = "2.5.29.19"
    case nameConstraints = "2.5.29.30"
    case crlDistributionPoints = "2.5.29.31"
    case certificatePolicies = "2.5.29.32"
    case policyMappings = "2.5.29.33"
    case policyConstraints = "2.5.29.36"
    case extendedKeyUsage = "2.5.29.37"
    case inhibitAnyPolicy = "2.5.29.54"
    case netscapeCertificateType = "2.16.840.1.113730.1.1"

    var identifier: NIOSSLObjectIdentifier? { NIOSSLObjectIdentifier(rawValue) }
}

/// Each problem is a part of a sentence, with the cause and the fix.
extension NIOSSLCertificate {
    /// The size of the BIT STRING with an RSA key of 2,048 bits, and the shortest exponent.
    private static let rsaKeyBytesMin = 269
    private static let derTrue: [UInt8] = [1, 1, 0xFF]
    /// Bits in the first byte of a key usage, and of a Netscape certificate type.
    private static let signsCertificates: UInt8 = 0x04
    private static let isForServers: UInt8 = 0x40
    private static let hostsShownMax = 8

    var name: String { Self.commonName(in: subjectName) }
    var issuer: String { Self.commonName(in: issuerName) }

    /// Any server can choose these names, and they go into logs.
    private static func commonName(in parts: [SSLCertificateName]) -> String {
        printable(Array((parts.last { $0.type == .commonName }?.value ?? "").utf8), charactersMax: 64)
    }

    var start: Date { Date(timeIntervalSince1970: Double(notValidBefore)) }
    var end: Date { Date(timeIntervalSince1970: Double(notValidAfter)) }

    /// The problems that depend neither on its position in a server's chain, nor on its strength.
    var problemInAnyChain: String? { dateProblem ?? serverUsageProblem ?? extensionProblem }

    var dateProblem: String? {
        let now = Date()
        if end <= now { return "the certificate '\(name)' expired on \(end.ISO8601Format()); renew it" }
        guard start > now else { return nil }
        return "the certificate '\(name)' is not valid before \(start.ISO8601Format()); check the clock"
    }

    /// As OpenSSL's security level 2: RSA keys have at least 2,048 bits, and signatures do not use SHA-1.
    var strengthProblem: String? {
        let der = (try? toDERBytes()) ?? []
        let usesSHA1 = der.contains(DERIdentifier.sha1WithRSA) || der.contains(DERIdentifier.sha1WithECDSA)
        return usesSHA1 ? weakness : keyProblem
    }

    /// The part of `strengthProblem` that also applies to a trusted certificate. Roots may use SHA-1.
    var keyProblem: String? {
        guard let bytes = Self.rsaKeyBytes(in: (try? toDERBytes()) ?? []) else { return nil }
        return bytes < Self.rsaKeyBytesMin ? weakness : nil
    }

    private var weakness: String {
        "the certificate '\(name)' is too weak; "
            + "issue one with SHA-256, and ECDSA P-256 or RSA of at least 2048 bits"
    }

    /// Nil for other kinds of keys. `extractPublicKey()` would trap on a corrupted key.
    private static func rsaKeyBytes(in der: [UInt8]) -> Int? {
        let nullAndBitString: [UInt8] = [5, 0, 3]
        guard let start = der.firstRange(of: DERIdentifier.rsaKey + nullAndBitString)?.upperBound else {
            return nil
        }
        // From 256 on, a length is 0x82 and two bytes. Any smaller one is too small.
        let length = Array(der[start...].prefix(3))
        return length.count == 3 && length[0] == 0x82 ? Int(length[1]) << 8 | Int(length[2]) : 0
    }

    var clientUsageProblem: String? {
        guard extendedKeyUsage?.contains(DERIdentifier.clientAuth) == false else { return nil }
        return "the certificate '\(name)' is not for clients; use one with the extended key usage clientAuth"
    }

    private var serverUsageProblem: String? {
        guard extendedKeyUsage?.contains(DERIdentifier.serverAuth) == false else { return nil }
        return "the certificate '\(name)' is not for servers; use one with the extended key usage serverAuth"
    }

    /// The predecessor of the extended key usage. OpenSSL applies it to the server's own certificate.
    var typeProblem: String? {
        guard let types = bits(of: .netscapeCertificateType), types & Self.isForServers == 0 else {
            return nil
        }
        return "the certificate '\(name)' is not for servers; issue one without nsCertType"
    }

    private var extensionProblem: String? {
        let hasUnknown = _extensions.contains { field in
            field.isCritical
                && !CertificateExtension.allCases.contains { $0.identifier == field.objectIdentifier }
        }
        // Never print the identifier: its description overruns a buffer if it has over 80 characters.
        guard hasUnknown else { return nil }
        return "the certificate '\(name)' has an unknown critical extension; issue a new one"
    }

    /// `ChainReport` has the reason for this limit.
    var policyProblem: String? {
        guard value(of: .policyConstraints) != nil else { return nil }
        return "the certificate '\(name)' has policy constraints, which this client does not support; "
            + "use a CA file with only the intermediate CA that has issued the server's certificate"
    }

    /// For a certificate that BoringSSL has refused after it has verified all signatures.
    var constraintViolation: String {
        "the certificate '\(name)' violates a name constraint, or has an invalid policy; issue a new one. "
            + "Below a CA with constraints on IP addresses, it may have only DNS names"
    }

    /// `intermediates` is the number of CAs between it and the server's certificate.
    func problem(asIssuerAbove intermediates: Int) -> String? {
        guard isCA else { return "the certificate '\(name)' is not a CA; issue the certificate with a CA" }
        guard let limit = pathLength, intermediates > limit else { return nil }
        return "the chain is longer than the CA '\(name)' allows (pathlen:\(limit)); use fewer intermediates"
    }

    var isSelfIssued: Bool { subjectName == issuerName }

    /// Whether its subject is the issuer of `other`. It ignores at least the differences that BoringSSL
    /// ignores: case, spaces, and the order within a part of the name.
    func mayHaveIssued(_ other: NIOSSLCertificate) -> Bool {
        func normalized(_ parts: [SSLCertificateName]) -> [[UInt8]] {
            parts.map { part in
                part.value.utf8.filter { $0 > UInt8(ascii: " ") }.map { $0 | 0x20 }
            }.sorted { $0.lexicographicallyPrecedes($1) }
        }
        return normalized(subjectName) == normalized(other.issuerName)
    }

    /// Whether a server's chain can end at it, while its dates are valid.
    var canBeAnchor: Bool { isCA && (serverUsageProblem ?? extensionProblem ?? keyProblem) == nil }

    /// As in OpenSSL, an old root needs no basic constraints, if it has no extensions or has a key usage.
    var isCA: Bool {
        let usage = bits(of: .keyUsage)
        if let usage, usage & Self.signsCertificates == 0 { return false }
        guard let basicConstraints else { return isSelfIssued && (_extensions.isEmpty || usage != nil) }
        return basicConstraints.starts(with: Self.derTrue)
    }

    /// The number of intermediate CAs that may follow a CA. Nil also for a limit beyond any chain's length.
    private var pathLength: Int? {
        let oneByteInteger: [UInt8] = [2, 1]
        guard let fields = basicConstraints, fields.dropLast().elementsEqual(Self.derTrue + oneByteInteger)
        else { return nil }
        return fields.last.map(Int.init)
    }

    private var extendedKeyUsage: [UInt8]? { value(of: .extendedKeyUsage) }
    /// The fields of the SEQUENCE, without its tag and length.
    private var basicConstraints: [UInt8]? { value(of: .basicConstraints).map { Array($0.dropFirst(2)) } }

    /// The first byte of a BIT STRING. It follows the tag, the length, and the number of unused bits.
    private func bits(of field: CertificateExtension) -> UInt8? {
        value(of: field).map { $0.dropFirst(3).first ?? 0 }
    }

    private func value(of field: CertificateExtension) -> [UInt8]? {
        let identifier = field.identifier
        return _extensions.first { $0.objectIdentifier == identifier }.map { Array($0.data) }
    }

    /// Compares the host of a URL with the subject alternative names (RFC 9525 §6).
    ///
    /// The check of swift-nio-ssl would also accept the common name, and for a host name any certificate of
    /// the address that the name resolves to. It would refuse names with `_`, which Docker Compose gives.
    func problem(forHost host: String) -> String? {
        let names = _subjectAlternativeNames()
        let dnsNames = names.filter { $0.nameType == .dnsName }.map {
            String(decoding: $0.contents, as: UTF8.self)
        }
        let isCovered =
            if let address = Platform.addressBytes(of: host) {
                names.contains { $0.nameType == .ipAddress && $0.contents.elementsEqual(address) }
            } else {
                dnsNames.contains { certificateName($0, covers: host) }
            }
        if isCovered { return nil }
        let addresses = names.filter { $0.nameType == .ipAddress }.compactMap {
            try? SocketAddress(packedIPAddress: ByteBuffer(bytes: $0.contents), port: 0).ipAddress
        }
        let hosts = (dnsNames + addresses).prefix(Self.hostsShownMax).map { printable(Array($0.utf8)) }
            .joined(separator: ", ")
        if hosts.isEmpty {
            return "the certificate '\(name)' has no subject alternative name; issue one for \(host)"
        }
        return "the certificate is for \(hosts), not for \(host); use such a host, or issue a new one"
    }

    /// The certificate with a mark that trusts it for servers, as by `openssl x509 -addtrust serverAuth`.
    ///
    /// BoringSSL ends a chain only at a certificate that is self-signed or has this mark. With it, a CA file
    /// may have an intermediate CA without its root.
    func asTrustAnchor() throws -> NIOSSLCertificate {
        let sequence: UInt8 = 0x30
        let purposes = [sequence, UInt8(DERIdentifier.serverAuth.count)] + DERIdentifier.serverAuth
        let der = try toDERBytes() + [sequence, UInt8(purposes.count)] + purposes
        let body = Data(der).base64EncodedString(options: [.lineLength64Characters, .endLineWithLineFeed])
        let text = "-----BEGIN TRUSTED CERTIFICATE-----\n\(body)\n-----END TRUSTED CERTIFICATE-----\n"
        return try NIOSSLCertificate.fromPEMBytes(Array(text.utf8)).first ?? self
    }
}
