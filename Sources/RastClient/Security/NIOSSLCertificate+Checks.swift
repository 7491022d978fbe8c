// The checks of certificates that the command line gets from OpenSSL, and that swift-nio-ssl omits.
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

/// Each problem is a part of a sentence, with the cause and the fix.
extension NIOSSLCertificate {
    /// The size of the BIT STRING with an RSA key of 2,048 bits, and the shortest exponent.
    private static let rsaKeyBytesMin = 269

    private var name: String { subjectName.last { $0.type == .commonName }?.value ?? "" }

    var dateProblem: String? {
        let now = Date()
        let start = Date(timeIntervalSince1970: Double(notValidBefore))
        let end = Date(timeIntervalSince1970: Double(notValidAfter))
        if end <= now { return "the certificate '\(name)' expired on \(end.ISO8601Format()); renew it" }
        guard start > now else { return nil }
        return "the certificate '\(name)' is not valid before \(start.ISO8601Format()); check the clock"
    }

    /// As OpenSSL's security level 2: RSA keys have at least 2,048 bits, and signatures do not use SHA-1.
    var strengthProblem: String? {
        let der = (try? toDERBytes()) ?? []
        let hasShortKey = Self.rsaKeyBytes(in: der).map { $0 < Self.rsaKeyBytesMin } ?? false
        let usesSHA1 = der.contains(DERIdentifier.sha1WithRSA) || der.contains(DERIdentifier.sha1WithECDSA)
        guard hasShortKey || usesSHA1 else { return nil }
        return "the certificate '\(name)' is too weak; "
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

    var isForServers: Bool { extendedKeyUsage?.contains(DERIdentifier.serverAuth) ?? true }

    /// Whether a chain can end at it: it is a CA, or self-signed.
    var canBeAnchor: Bool {
        let derTrue: [UInt8] = [1, 1, 0xFF]
        return basicConstraints?.contains(derTrue) == true || subjectName == issuerName
    }

    private var extendedKeyUsage: [UInt8]? { extensionValue("2.5.29.37") }
    private var basicConstraints: [UInt8]? { extensionValue("2.5.29.19") }

    private func extensionValue(_ identifier: String) -> [UInt8]? {
        _extensions.first { $0.objectIdentifier == NIOSSLObjectIdentifier(identifier) }.map { Array($0.data) }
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
        if names.isEmpty {
            return "the certificate '\(name)' has no subject alternative name; issue one for \(host)"
        }
        return "the certificate '\(name)' is not for \(host); use one of its hosts, or issue a new one"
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
