// A folder with a CA and the certificates that it issued: NAME.pem and NAME-key.pem.
internal import Glibc
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem
internal import RastTLS

/// Creates and renews the files. It locks the folder, so that two commands cannot mix their keys.
struct CertificateFolder: ~Copyable {
    /// How to treat existing files.
    enum Renewal {
        case refuse
        /// Only the certificate changes, so a reader never sees a mismatched pair.
        case keepKey
        case replaceKey
    }

    let path: String
    private let descriptor: Descriptor

    /// `rast apply` holds the lock for its whole run, even while it waits at a prompt.
    private static let lockSeconds: UInt64 = 600
    static let authorityName = "ca"
    static let authorityDays = 3_650
    /// Apple's systems reject server certificates of more than 825 days.
    static let certificateDays = 730

    init(_ path: String, creating: Bool = false) throws(StartFailure) {
        if creating { try Path.createFolders(path, mode: 0o755) }
        let raw = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard raw >= 0 else {
            let code = errno
            let advice = code == ENOENT ? " Create it with `rast cert create-ca \(shellQuoted(path))`." : ""
            throw StartFailure("Cannot open \(path): \(String(cString: strerror(code))).\(advice)")
        }
        let descriptor = Descriptor(owning: raw)
        try Self.lock(raw, path: path)
        self.descriptor = descriptor
        self.path = path
    }

    /// Some network file systems cannot lock folders. A single command works there anyway.
    private static func lock(_ descriptor: Int32, path: String) throws(StartFailure) {
        let start = monotonicNanoseconds()
        var hasReported = false
        while flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK {
            let seconds = (monotonicNanoseconds() - start) / 1_000_000_000
            if seconds >= lockSeconds {
                throw StartFailure(
                    "Another rast command is still using \(path). Try again when it has finished.")
            }
            if seconds >= 10, !exchange(&hasReported, with: true) {
                printError("waiting for another rast command that is using \(path)")
            }
            usleep(20_000)
        }
    }

    func file(_ name: String) -> String { path.hasSuffix("/") ? path + name : "\(path)/\(name)" }
    func certificate(_ name: String) -> String { file("\(name).pem") }
    func key(_ name: String) -> String { file("\(name)-key.pem") }
    func hasKey(_ name: String) -> Bool { Path.exists(key(name)) }
    var authority: String { certificate(Self.authorityName) }

    func isEmpty() throws -> Bool { try descriptor.names().isEmpty }

    /// The names of the files that should contain certificates, the CA first.
    func certificateFiles() throws -> [String] {
        let first = "\(Self.authorityName).pem"
        return try descriptor.names().filter {
            ($0.hasSuffix(".pem") || $0.hasSuffix(".crt")) && !$0.hasSuffix("-key.pem")
                && $0 != "key.pem" && $0 != "privkey.pem"
        }.sorted { ($0 == first ? "" : $0) < ($1 == first ? "" : $1) }
    }

    @discardableResult
    func createAuthority(days: Int, mayRenew: Bool) throws -> Certificate {
        let (key, validity) = (key(Self.authorityName), Certificate.validity(days: days))
        let created: CertificateAuthority
        if Path.exists(authority) {
            guard mayRenew else {
                throw StartFailure(
                    "\(authority) already exists: renew it with --force, or create a new CA in another "
                        + "folder.")
            }
            created = try CertificateAuthority(renewing: authority, key: key, validity: validity)
        } else if Path.exists(key) {
            throw StartFailure("\(key) exists without \(authority): restore that file, or remove the key.")
        } else {
            // Distinct names show in errors which CA is meant.
            created = try CertificateAuthority(name: "rast CA \(randomDigits(bytes: 4))", validity: validity)
            try AtomicFile.replace(key, with: created.keyPEM, mode: 0o600)
        }
        try AtomicFile.replace(authority, with: created.certificatePEM, mode: 0o644)
        return created.certificate
    }

    /// Issues a certificate that ends with the CA at the latest.
    @discardableResult
    func issue(_ role: CertificateRole, name: String, days: Int, _ renewal: Renewal) throws -> Certificate {
        guard Path.exists(authority) else {
            throw StartFailure(
                "There is no \(authority): run `rast cert create-ca \(shellQuoted(path))` first.")
        }
        if renewal == .refuse, let file = [certificate(name), key(name)].first(where: Path.exists) {
            throw StartFailure("\(file) already exists: renew it with --force, or choose another name.")
        }
        let issuer = try CertificateAuthority(certificate: authority, key: key(Self.authorityName))
        let keepsKey = renewal == .keepKey && hasKey(name)
        let validity = Certificate.validity(days: days).clamped(to: 0..<issuer.certificate.expires)
        let issued = try issuer.issue(
            role, name: name, validity: validity, keyFile: keepsKey ? key(name) : nil)
        if let old = try? Certificate.all(inFile: certificate(name)).first,
            old.kind != issued.certificate.kind
        {
            throw StartFailure(
                "\(certificate(name)) is the certificate of a \(old.kind): choose another name.")
        }
        if !keepsKey { try AtomicFile.replace(key(name), with: issued.keyPEM, mode: 0o600) }
        try AtomicFile.replace(certificate(name), with: issued.certificatePEM, mode: 0o644)
        return issued.certificate
    }
}

extension Certificate {
    /// Its use in one word.
    var kind: String { isAuthority ? "ca" : isForServers ? "node" : "client" }
}

/// Unpredictable bytes as hexadecimal digits.
func randomDigits(bytes: Int) -> String {
    String(decoding: Hexadecimal.digits(of: Crypto.randomBytes(bytes)), as: UTF8.self)
}
