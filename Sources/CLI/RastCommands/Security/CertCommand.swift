// `rast cert`: creates a CA, certificates for nodes and clients, and the peers' secret.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport
internal import RastTLS

struct CertCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cert",
        abstract: "Create, renew and list certificates.",
        discussion: """
            Certificates are written to DIR/NAME.pem and private keys to DIR/NAME-key.pem, where the CA is \
            named "ca". Private keys use ECDSA P-256 and are readable only by their owner. Existing files \
            are never overwritten without --force.

            EXAMPLES:
              rast cert create-ca certs
              rast cert create-node certs --host n1 --host 10.0.0.1
              rast cert create-client certs alice
              rast cert create-node certs --name n1 --force       renew it (same hosts)
              rast cert list certs

            EXIT STATUS: 0 success, 1 a file exists or cannot be used, 2 invalid usage.
            """,
        subcommands: [
            CreateCACommand.self, CreateNodeCommand.self, CreateClientCommand.self, CreateSecretCommand.self,
            CertListCommand.self,
        ])
}

struct CreateCACommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create-ca", abstract: "Create a certificate authority (CA).",
        discussion: """
            EXAMPLES:
              rast cert create-ca certs
              rast cert create-ca certs --force       renew the CA
            """)

    @Argument(help: "The output directory, which is created if necessary.", completion: .directory)
    var dir: String
    @Option(help: .count("The validity period in days."))
    var days = CertificateFolder.authorityDays
    @Flag(help: "Renew an existing CA. The private key is reused, so issued certificates stay valid.")
    var force = false

    func run() throws {
        try checkDays(days)
        let folder = try CertificateFolder(dir, creating: true)
        let isRenewal = folder.hasKey(CertificateFolder.authorityName)
        let certificate = try folder.createAuthority(days: days, mayRenew: force)
        try writeLine(
            """
            \(isRenewal ? "Renewed" : "Created") the CA, valid until \
            \(Certificate.dateText(certificate.expires)):
              \(folder.authority)      copy it to all nodes and clients
              \(folder.key(CertificateFolder.authorityName))  keep it secret; nodes and clients do not need it
            """)
        if isRenewal { return }
        try writeLine(
            "Next, for each node:\n  rast cert create-node \(shellQuoted(dir)) --host NAME --host IP")
    }
}

/// The arguments of the commands that issue a certificate.
struct IssueOptions: ParsableArguments {
    @Argument(help: "The directory containing the CA.", completion: .directory)
    var dir: String
    @Option(help: .count("The validity period in days, limited by the CA's expiry date."))
    var days = CertificateFolder.certificateDays
    @Flag(help: "Renew an existing certificate atomically, reusing its private key.")
    var force = false
    @Flag(help: "With --force: replace the key too.")
    var newKey = false

    /// Issues and reports the certificate. Returns the files as words for a shell.
    func issue(_ role: CertificateRole, name: String) throws -> (ca: String, certificate: String, key: String)
    {
        try checkDays(days)
        try Self.check(name: name)
        if newKey, !force { throw UsageError("--new-key needs --force.") }
        let folder = try CertificateFolder(dir)
        let isRenewal = folder.hasKey(name)
        let issued = try folder.issue(
            role, name: name, days: days, newKey ? .replaceKey : force ? .keepKey : .refuse)
        let subject = issued.hosts.isEmpty ? name : issued.hosts.joined(separator: ", ")
        let isShortened = issued.expires < Certificate.validity(days: days - 1).upperBound
        try writeLine(
            """
            \(isRenewal ? "Renewed" : "Created") the certificate for \(subject), valid until \
            \(Certificate.dateText(issued.expires))\(isShortened ? ", when the CA expires" : ""):
              \(folder.certificate(name))
              \(folder.key(name))\(isRenewal && !newKey ? "  unchanged; --new-key replaces it" : "")
            """)
        return (
            shellQuoted(folder.authority), shellQuoted(folder.certificate(name)),
            shellQuoted(folder.key(name))
        )
    }

    private static func check(name: String) throws(UsageError) {
        guard (1...200).contains(name.utf8.count), !name.hasPrefix("."),
            name.allSatisfy({ $0.isLetter || $0.isNumber || "-_.@:".contains($0) })
        else {
            throw UsageError(
                "The name expects up to 200 letters, digits and -_.@: with no dot first, "
                    + "not \(quoted(Array(name.utf8))).")
        }
        guard name.lowercased() != CertificateFolder.authorityName, !name.lowercased().hasSuffix("-key")
        else {
            throw UsageError("The name \"\(name)\" is reserved for the CA or for keys: choose another.")
        }
    }
}

struct CreateNodeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create-node", abstract: "Create a node certificate for client and peer connections.",
        discussion: """
            EXAMPLES:
              rast cert create-node certs --host n1 --host 10.0.0.1
              rast cert create-node certs --name n1 --force       renew for the same hosts
            """)

    @OptionGroup var options: IssueOptions
    @Option(help: "A host name or IP address that clients or peers use to reach the node. May be repeated.")
    var host: [String] = []
    @Option(help: "The base name for the files (default: the first host).")
    var name: String?

    func run() throws {
        var hosts = host.flatMap { Notation.list($0) }
        if hosts.isEmpty, options.force, let name {
            hosts = try Certificate.all(inFile: CertificateFolder(options.dir).certificate(name))[0].hosts
        }
        guard let first = hosts.first else {
            throw UsageError(
                "--host is missing: specify each name and IP address by which the node is reached.")
        }
        if let wrong = hosts.first(where: { !Certificate.canName(host: $0) }) {
            throw UsageError(
                "--host expects a name, an IP address or *.example.com, without scheme and port, "
                    + "not \(quoted(Array(wrong.utf8))).")
        }
        let name = name ?? first.replacing("*", with: "wildcard").filter { $0 != "[" && $0 != "]" }
        _ = try options.issue(.node(hosts: hosts), name: name)
        if let cluster = ClusterLayout.folder(ofAdminFile: "\(options.dir)/ca.pem") {
            return try writeLine(
                """
                This folder belongs to `rast init`, which installs the certificates named nodeN:
                  rast init \(shellQuoted(ClusterLayout.normalized(folder: cluster))) --update
                To add a node, also list all hosts there.
                """)
        }
        try writeLine(
            """
            Copy these two files and ca.pem, but never ca-key.pem, to a folder of the node. Use it with:
              rast serve --certs FOLDER …
            """)
    }
}

struct CreateClientCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create-client",
        abstract: "Create a client certificate for nodes that use --tls-client-ca.",
        discussion: """
            EXAMPLES:
              rast cert create-client certs alice
            """)

    @OptionGroup var options: IssueOptions
    @Argument(help: "The client's name, also used for the file names.")
    var name: String

    func run() throws {
        let (ca, certificate, key) = try options.issue(.client, name: name)
        try writeLine(
            """
            Use it with curl or rast:
              rast status --cacert \(ca) --cert \(certificate) --key \(key)
            """)
    }
}

struct CreateSecretCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create-secret", abstract: "Create a shared secret to authenticate peers without TLS.",
        discussion: """
            EXAMPLES:
              rast cert create-secret peer.secret
            """)

    @Argument(help: "The new file.", completion: .file())
    var file: String
    @Flag(help: "Replace an existing file. Nodes with the old secret reject the new one.")
    var force = false

    func run() throws {
        guard !file.isEmpty else { throw UsageError("FILE expects a path.") }
        let secret = randomDigits(bytes: 32)
        if file == "-" { return try writeLine(secret) }
        guard force || !Path.exists(file) else {
            throw StartFailure("\(file) already exists: choose another file, or replace it with --force.")
        }
        try AtomicFile.replace(file, with: secret + "\n", mode: 0o600)
        try writeLine(
            """
            Created \(file). Copy it to all nodes, and use it with:
              rast serve --peer-secret-file \(shellQuoted(file)) …
            """)
    }
}

private func checkDays(_ days: Int) throws(UsageError) {
    guard (1...36_500).contains(days) else { throw UsageError("--days expects 1 to 36500, not \(days).") }
}
