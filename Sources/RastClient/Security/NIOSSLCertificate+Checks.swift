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

/// Each problem is a part of a sentence, with the cause and the fix.
extension NIOSSLCertificate {
    /// The size of the BIT STRING with an RSA key of 2,048 bits, and the shortest exponent.
    private static let rsaKeyBytesMin = 269
    private static let derTrue: [UInt8] = [1, 1, 0xFF]
    private static let derZero: [UInt8] = [2, 1, 0]
    private static let hostsShownMax = 8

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

    var serverUsageProblem: String? {
        guard extendedKeyUsage?.contains(DERIdentifier.serverAuth) == false else { return nil }
        return "the certificate '\(name)' is not for servers; use one with the extended key usage serverAuth"
    }

    var isSelfIssued: Bool { subjectName == issuerName }

    /// Whether a server's chain can end at it.
    var canBeAnchor: Bool { isCA && serverUsageProblem == nil && keyProblem == nil }

    /// As in OpenSSL, an old root needs no basic constraints, if it has no extensions or has a key usage.
    /// BoringSSL checks that the key usage of an issuer includes signing certificates.
    var isCA: Bool {
        guard let basicConstraints else { return isSelfIssued && (_extensions.isEmpty || keyUsage != nil) }
        return basicConstraints.starts(with: Self.derTrue)
    }

    /// Whether it is a CA with `pathlen:0`.
    var forbidsIntermediates: Bool { basicConstraints == Self.derTrue + Self.derZero }

    private var keyUsage: [UInt8]? { extensionValue("2.5.29.15") }
    private var extendedKeyUsage: [UInt8]? { extensionValue("2.5.29.37") }
    /// The fields of the SEQUENCE, without its tag and length.
    private var basicConstraints: [UInt8]? { extensionValue("2.5.29.19").map { Array($0.dropFirst(2)) } }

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
        let addresses = names.filter { $0.nameType == .ipAddress }.compactMap {
            try? SocketAddress(packedIPAddress: ByteBuffer(bytes: $0.contents), port: 0).ipAddress
        }
        let hosts = (dnsNames + addresses).prefix(Self.hostsShownMax).joined(separator: ", ")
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
