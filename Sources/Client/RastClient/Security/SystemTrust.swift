// Finds the CAs that a client without a CA file trusts, as OpenSSL does (openssl-env(7)).
internal import NIOSSL

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A system has its CAs in a file and in a folder. `SSL_CERT_FILE` replaces only the file, and `SSL_CERT_DIR`
/// only the folder.
struct SystemTrust {
    /// The certificates that the variables name.
    let certificates: Set<NIOSSLCertificate>
    /// The part of the system's CAs that no variable replaces.
    let remainingRoots: NIOSSLTrustRoots?

    /// Those of Debian and Alpine, of Fedora, and of macOS.
    private static let defaultFiles = [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem",
    ]
    private static let defaultFolders = ["/etc/ssl/certs"]

    init() {
        let variables = ProcessInfo.processInfo.environment
        let file = variables["SSL_CERT_FILE"]
        let folders = variables["SSL_CERT_DIR"]
        var paths = Self.hashedFiles(in: folders ?? "")
        if let file { paths.append(file) }
        certificates = Set(paths.flatMap { (try? PEMText(path: $0, role: "CA").certificates()) ?? [] })
        remainingRoots =
            switch (file, folders) {
            case (nil, nil): .default
            case (nil, .some): Self.defaultFiles.first(where: Platform.exists).map { .file($0) }
            case (.some, nil): Self.defaultFolders.first(where: Platform.exists).map { .file($0) }
            case (.some, .some): nil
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
}
