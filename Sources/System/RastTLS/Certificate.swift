// An X.509 certificate: its names, dates and purposes.
internal import CRastOpenSSL
internal import Glibc

/// An immutable certificate. Its texts have no control characters, so they are safe in log lines.
public final class Certificate: @unchecked Sendable {
    let raw: OpaquePointer

    static let hostFlags = UInt32(X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS)

    init(owning raw: OpaquePointer) { self.raw = raw }

    init(sharing raw: OpaquePointer) {
        X509_up_ref(raw)
        self.raw = raw
    }

    deinit { X509_free(raw) }

    /// Reads the certificates of a PEM file, at least one. It does not check them.
    public static func all(inFile path: String) throws(TLSError) -> [Certificate] {
        try PEMFile(path: path).certificates()
    }

    /// The common name, or else the first host.
    public var name: String { Self.commonName(X509_get_subject_name(raw)) ?? hosts.first ?? "unnamed" }
    /// The common name of the signer.
    public var issuer: String { Self.commonName(X509_get_issuer_name(raw)) ?? "unnamed" }
    /// The start of the validity, in Unix seconds.
    public var starts: Int64 { Self.seconds(X509_get0_notBefore(raw)) }
    /// The end of the validity, in Unix seconds.
    public var expires: Int64 { Self.seconds(X509_get0_notAfter(raw)) }

    /// Whether it may sign other certificates.
    public var isAuthority: Bool { X509_check_ca(raw) != 0 }
    /// Whether its key usages permit a TLS server.
    public var isForServers: Bool { X509_check_purpose(raw, X509_PURPOSE_SSL_SERVER, 0) == 1 }

    /// The DNS names and IP addresses among the subject alternative names.
    public var hosts: [String] {
        defer { OpenSSL.clearErrors() }
        guard let names = OpaquePointer(X509_get_ext_d2i(raw, NID_subject_alt_name, nil, nil)) else {
            return []
        }
        defer { GENERAL_NAMES_free(names) }
        return (0..<OPENSSL_sk_num(names)).compactMap { index in
            var type: Int32 = 0
            let name = OPENSSL_sk_value(names, index)?.assumingMemoryBound(to: GENERAL_NAME.self)
            guard let value = GENERAL_NAME_get0_value(name, &type), type == GEN_DNS || type == GEN_IPADD
            else { return nil }
            let string = value.assumingMemoryBound(to: ASN1_STRING.self)
            let bytes = UnsafeBufferPointer(
                start: ASN1_STRING_get0_data(string), count: Int(ASN1_STRING_length(string)))
            if type == GEN_DNS { return Self.printable(bytes) }
            return bytes.count == 4 || bytes.count == 16 ? HostName.address(Array(bytes)).text : nil
        }
    }

    /// Whether a subject alternative name covers `host`. The common name never counts, because a client's
    /// name may equal a node's.
    public func matches(host: String) -> Bool {
        defer { OpenSSL.clearErrors() }
        let host = HostName(host)
        switch host {
        case .dns(let name): return host.isSpecific && X509_check_host(raw, name, 0, Self.hostFlags, nil) == 1
        case .address(let bytes): return X509_check_ip(raw, bytes, bytes.count, 0) == 1
        }
    }

    /// Whether the key of `other` made its signature.
    public func isSigned(by other: Certificate) -> Bool {
        defer { OpenSSL.clearErrors() }
        guard let key = X509_get0_pubkey(other.raw) else { return false }
        return X509_verify(raw, key) == 1
    }

    /// This certificate, its issuer among `candidates`, and so on.
    ///
    /// A renewed or cross-signed CA gives several paths. Verifiers need only one, so this is the one that
    /// stays valid longest.
    func path(among candidates: [Certificate]) -> [Certificate] {
        defer { OpenSSL.clearErrors() }
        let issuers = candidates.filter { X509_check_issued($0.raw, raw) == X509_V_OK && isSigned(by: $0) }
        let others = candidates.filter { candidate in !issuers.contains { $0 === candidate } }
        func end(_ path: [Certificate]) -> Int64 { path.map(\.expires).min() ?? 0 }
        return [self] + (issuers.map { $0.path(among: others) }.max { end($0) < end($1) } ?? [])
    }

    /// Formats Unix seconds as in `2027-01-31 12:00 UTC`.
    public static func dateText(_ seconds: Int64) -> String {
        var (seconds, parts) = (time_t(seconds), tm())
        var text = [UInt8](repeating: 0, count: 64)
        gmtime_r(&seconds, &parts)
        let count = strftime(&text, text.count, "%Y-%m-%d %H:%M UTC", &parts)
        return String(decoding: text.prefix(count), as: UTF8.self)
    }

    /// The cause and the fix if it is not valid now.
    public var dateProblem: String? {
        let now = Int64(time(nil))
        if expires <= now {
            return "the certificate '\(name)' expired on \(Self.dateText(expires)); renew it"
        }
        guard starts > now else { return nil }
        return "the certificate '\(name)' is not valid before \(Self.dateText(starts)); check the clock"
    }

    private static func seconds(_ time: UnsafePointer<ASN1_TIME>?) -> Int64 {
        var parts = tm()
        return ASN1_TIME_to_tm(time, &parts) == 1 ? Int64(timegm(&parts)) : 0
    }

    private static func commonName(_ name: OpaquePointer?) -> String? {
        defer { OpenSSL.clearErrors() }
        let index = X509_NAME_get_index_by_NID(name, NID_commonName, -1)
        guard index >= 0 else { return nil }
        var text: UnsafeMutablePointer<UInt8>?
        let count = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, index)))
        defer { openssl_free(text) }
        return count > 0 ? printable(UnsafeBufferPointer(start: text, count: Int(count))) : nil
    }

    private static func printable(_ bytes: UnsafeBufferPointer<UInt8>) -> String {
        let scalars = String(decoding: bytes.prefix(255), as: UTF8.self).unicodeScalars
        return String(scalars.map { $0.properties.generalCategory == .control ? "?" : Character($0) })
    }
}

extension Certificate {
    /// The binary encoding.
    var der: [UInt8] {
        var bytes: UnsafeMutablePointer<UInt8>?
        let count = i2d_X509(raw, &bytes)
        defer { openssl_free(bytes) }
        return Array(UnsafeBufferPointer(start: bytes, count: max(0, Int(count))))
    }

    /// Decodes consecutive certificates, up to the first invalid one.
    static func all(inDER bytes: UnsafeRawBufferPointer) -> [Certificate] {
        defer { OpenSSL.clearErrors() }
        guard let start = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return [] }
        var certificates: [Certificate] = []
        var next: UnsafePointer<UInt8>? = start
        while let left = next.map({ start + bytes.count - $0 }), left > 0,
            let raw = d2i_X509(nil, &next, left)
        {
            certificates.append(Certificate(owning: raw))
        }
        return certificates
    }

    static func all(inStack stack: OpaquePointer?) -> [Certificate] {
        (0..<max(0, OPENSSL_sk_num(stack))).compactMap { index in
            OpaquePointer(OPENSSL_sk_value(stack, index)).map(Certificate.init(sharing:))
        }
    }
}
