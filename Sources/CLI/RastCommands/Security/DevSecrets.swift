// The credentials of `rast dev`: a peer secret, or with `--secure`, certificates and a token.
internal import Glibc
internal import RastAccess
package import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport
internal import RastTLS

/// Absolute paths, so that printed commands work in any folder.
package struct DevSecrets {
    package let caFile: String
    package let tokenFile: String
    /// The Authorization field for `curl -H @FILE`, which keeps the token off the command line.
    package let headerFile: String
    /// The options of `rast serve` that use the files.
    package let serveArguments: [String]
    package let credentials: Credentials

    /// The options of `rast serve` for a cluster without TLS, which needs a peer secret to create tokens.
    package static func peerSecretArguments(in parent: String) throws -> [String] {
        let path = "\(parent)/peer-secret"
        if !Path.exists(path) {
            try Path.createFolders(parent, mode: 0o755)
            try AtomicFile.replace(path, with: randomDigits(bytes: 32) + "\n", mode: 0o600)
        }
        return ["--peer-secret-file", path]
    }

    /// Creates the files in `parent`. A later start keeps the CA's key and the tokens, so clients keep
    /// working.
    package init(in parent: String) throws {
        let current = parent.hasPrefix("/") ? nil : getcwd(nil, 0)
        defer { free(current) }
        let prefix = current.map { String(cString: $0) + "/" } ?? ""
        let folder = try CertificateFolder("\(prefix)\(parent)/secrets", creating: true)
        try folder.createAuthority(days: CertificateFolder.authorityDays, mayRenew: true)
        try folder.issue(
            .node(hosts: ["127.0.0.1", "localhost"]), name: "node", days: CertificateFolder.certificateDays,
            .keepKey)
        caFile = folder.authority
        tokenFile = folder.file("admin.token")
        headerFile = folder.file("admin.header")
        let hashes = folder.file("tokens.json")
        if !Path.exists(hashes) || !Path.exists(tokenFile) {
            let editor = TokenFileEditor(path: hashes)
            // The secret of an earlier admin token is lost.
            if Path.exists(hashes), try editor.read().contains(where: { $0.name == "admin" }) {
                try editor.remove(name: "admin")
            }
            let secret = try editor.create(AccessToken(name: "admin", hash: [], isAdmin: true)) ?? ""
            try AtomicFile.replace(tokenFile, with: secret + "\n", mode: 0o600)
        }
        let (certificate, key) = (folder.certificate("node"), folder.key("node"))
        serveArguments = [
            "--tls-cert", certificate, "--tls-key", key, "--tokens", hashes,
            "--peer-tls-cert", certificate, "--peer-tls-key", key, "--peer-tls-ca", caFile,
        ]
        credentials = try Credentials(ca: caFile)
        guard let authorization = try Credentials(token: .file(tokenFile)).authorization() else { return }
        try AtomicFile.replace(
            headerFile, with: "Authorization: \(String(decoding: authorization, as: UTF8.self))\n",
            mode: 0o600)
    }
}
