// `rast token`: creates, updates, lists, removes and imports the tokens of a cluster, or those in a file.
internal import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem

struct TokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Create, update, list, remove and import access tokens.",
        discussion: """
            The cluster stores only hashes. Its first token must be an admin. From then on, every node \
            requires a token, and these commands need an admin token.

            With --file, they change a file for `rast serve --tokens FILE` instead. Each node needs a copy.

            EXAMPLES:
              rast token create root --admin --to root.token
              export RAST_TOKEN_FILE=root.token
              rast token create ci --grant app/:rw --lock app/ --expires 90d
              rast token create api --certificate api.example.com --grant app/:r
              rast token update ci --grant app/:rw --grant shared/:r --lock app/
              rast token remove ci
              rast token import tokens.json
            """,
        subcommands: [
            CreateToken.self, UpdateToken.self, ListTokens.self, RemoveToken.self, ImportTokens.self,
        ])
}

private struct TokenOptions: ParsableArguments {
    @Option(help: .file("Use this tokens file instead of the cluster."), completion: .file())
    var file: String?
    @OptionGroup(title: "Cluster") var cluster: ClientOptions
}

private struct CreateToken: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create a token, and print its secret once.")

    @Argument(help: "The token's name in errors and in the audit log.")
    var name: String
    @OptionGroup var rights: GrantOptions
    @Flag(help: "Allow backups, which contain all keys.")
    var backup = false
    @Flag(help: "Allow all keys, and the administration of the cluster.")
    var admin = false
    @Option(
        help: .value(
            "name", "Authenticate by a client certificate with this common name, instead of a secret."))
    var certificate: String?
    @Option(help: .file("Write the secret to this new file, which only you can read."), completion: .file())
    var to: String?
    @Option(help: "text: the secret; json: an object with the name, and the secret in \"token\".")
    var output = OutputFormat.text
    @OptionGroup var options: TokenOptions

    func run() throws {
        try refuse("--to", with: "--certificate", if: to != nil && certificate != nil)
        if to == "" || to == "-" || to != nil && to == options.file {
            throw UsageError("--to expects the name of a new file.")
        }
        let token = AccessToken(
            name: name, hash: [], certificate: certificate, grants: try rights.grants(),
            isAdmin: admin, mayBackUp: backup, expires: try rights.expiry())
        do throws(TokenFileError) {
            _ = try AccessToken.read(token.encoded(as: .file), as: .file)
        } catch {
            throw UsageError("The token is not valid: \(error.problem).")
        }
        var secret: String?
        if let to {
            try SecretFile.write(to: to) { try create(token) ?? "" }
        } else {
            secret = try create(token)
        }
        if output == .json {
            let report = JSONWriter.line {
                token.write(to: &$0)
                $0.field("token", secret)
            }
            try writeOutput(report)
        } else if let secret {
            try writeLine(secret)
        }
        if token.grants.isEmpty, !admin, !backup {
            printError("\"\(name)\" has no --grant: it can read only /status and /metrics.")
        }
        if isatty(STDERR_FILENO) == 1, let folder = token.folderWithoutLocks {
            printError("to allow `rast lock` too, a token needs --lock \(shellWord(folder)).")
        }
        if secret != nil, isatty(STDOUT_FILENO) == 1 {
            printError("keep this token: only its hash is stored.")
        }
    }

    /// Returns the secret; nil for a certificate's token.
    private func create(_ token: AccessToken) throws -> String? {
        if let file = options.file { return try TokenFileEditor(path: file).create(token) }
        var client = try TokensClient(options.cluster)
        return try client.create(token)
    }
}

private struct UpdateToken: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "update",
        abstract: "Change the grants or the expiry of a token. Its secret stays the same.",
        discussion: """
            --grant and --lock together replace all grants and locks of the token, and remove its admin \
            rights. Other settings are unchanged unless you specify them. Streams that lose access are \
            closed.
            """)

    @Argument(help: "The token's name.")
    var name: String
    @OptionGroup var rights: GrantOptions
    @Flag(inversion: .prefixedNo, help: "Allow backups, which contain all keys.")
    var backup: Bool?
    @Flag(inversion: .prefixedNo, help: "Allow all keys, and the administration of the cluster.")
    var admin: Bool?
    @Option(help: .value("name", "Fail unless the token belongs to certificates with this common name."))
    var certificate: String?
    @Flag(help: "Allow removing your own admin rights, even if the cluster has no other admin.")
    var force = false
    @Option(help: "text: a table; json: an object.")
    var output = OutputFormat.text
    @OptionGroup var options: TokenOptions

    func run() throws {
        var update = TokenUpdate()
        (update.certificate, update.isAdmin, update.mayBackUp) = (certificate, admin, backup)
        let grants = try rights.grants()
        if !grants.isEmpty { (update.grants, update.isAdmin) = (grants, admin ?? false) }
        if rights.expires != nil { update.expires = .some(try rights.expiry()) }
        if update.isEmpty {
            throw UsageError("Nothing to update: specify --grant, --lock, --expires, --admin or --backup.")
        }
        do throws(TokenFileError) {
            _ = try TokenUpdate(update.encoded)
        } catch {
            throw UsageError("The token is not valid: \(error.problem).")
        }
        if let file = options.file {
            try writeTokens([try TokenFileEditor(path: file).update(name: name, update)], as: output)
            return printError(
                "If it was imported, the cluster's copy takes precedence: update that too, without --file.")
        }
        var client = try TokensClient(options.cluster)
        if update.isAdmin == false, !force, try client.isOnlyAdmin(name) {
            throw failed("This is the last admin token: create another one first, or add --force.")
        }
        try writeTokens([try client.update(name, update)], as: output)
    }
}

private struct ListTokens: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the tokens, with their expiry dates and grants.")

    @Option(help: "text: a table; json: an object for each token.")
    var output = OutputFormat.text
    @OptionGroup var options: TokenOptions

    func run() throws {
        let tokens: [AccessToken]
        if let file = options.file {
            tokens = try TokenFileEditor(path: file).read()
        } else {
            var client = try TokensClient(options.cluster)
            tokens = try client.list()
        }
        try writeTokens(tokens, as: output)
    }
}

private func writeTokens(_ tokens: [AccessToken], as output: OutputFormat) throws {
    let now = Timestamp(seconds: Int(wallClockSeconds()))
    if output == .json { return try writeOutput(tokens.flatMap { $0.encoded(as: .visible) + [0x0A] }) }
    let rows = tokens.map { token in
        let expiry = token.isExpired(at: now) ? "expired" : token.expires?.description ?? "never"
        return [token.name, expiry, token.rightsText]
    }
    try writeTable([["NAME", "EXPIRES", "GRANTS"]] + rows)
}

extension AccessToken {
    /// A folder that it may write, if it may take no lock. Locks are keys outside of that folder.
    fileprivate var folderWithoutLocks: String? {
        guard let prefixes = writablePrefixes, !prefixes.contains(where: { $0.starts(with: "lock".utf8) })
        else {
            return nil
        }
        return prefixes.first { $0.last == UInt8(ascii: "/") }.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Its rights on one line, such as `app/:rw backup`.
    var rightsText: String {
        var rights = grants.map { grant in
            let rights = (grant.mayRead ? "r" : "") + (grant.mayWrite ? "w" : "")
            return "\(grant.isExact ? "=" : "")\(String(decoding: grant.prefix, as: UTF8.self)):\(rights)"
        }
        if mayBackUp { rights.append("backup") }
        if isAdmin { rights = ["admin"] }
        if let certificate { rights.append("(certificate \(certificate))") }
        return rights.joined(separator: " ")
    }
}

private struct RemoveToken: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Revoke a token, and close its streams and waiting requests.",
        aliases: ["revoke"])

    @Argument(help: "The token's name.")
    var name: String
    @Flag(help: "Allow revoking your own token, even if it is the last admin token.")
    var force = false
    @OptionGroup var options: TokenOptions

    func run() throws {
        if let file = options.file {
            try TokenFileEditor(path: file).remove(name: name)
            printError("If it was imported, the cluster's copy stays valid: remove that too, without --file.")
            return
        }
        var client = try TokensClient(options.cluster)
        if !force, try client.isOnlyAdmin(name) {
            throw failed("This is the last admin token: create another one first, or add --force.")
        }
        // Asked first, because the caller may revoke its own token.
        let hasFile = client.hasTokensFile()
        try client.remove(name)
        if hasFile {
            printError("A different token of this name in a --tokens file stays valid: see --file.")
        }
    }
}

private struct ImportTokens: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Import the tokens of a file into the cluster. Their secrets stay the same.",
        discussion: """
            It is safe to repeat. Afterwards, `rast token remove` revokes a token on all nodes, even on \
            those that still have it in their file.
            """)

    @Argument(help: .file("The file of `rast serve --tokens`."), completion: .file())
    var file: String
    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    func run() throws {
        let now = Timestamp(seconds: Int(wallClockSeconds()))
        let all = try TokenFileEditor(path: file).read()
        if all.isEmpty {
            throw UsageError("\(file) has no tokens: specify the file of `rast serve --tokens`.")
        }
        let tokens = all.filter { !$0.isExpired(at: now) }
        var client = try TokensClient(cluster)
        var (refusals, revoked) = (0, 0)
        // In a cluster without tokens, the first one must be an admin.
        for token in tokens.filter(\.isAdmin) + tokens.filter({ !$0.isAdmin }) {
            guard let (reason, wasRevoked) = try client.adopt(token) else { continue }
            printError("\(quoted(Array(token.name.utf8))) is not imported: \(reason)")
            if wasRevoked { revoked += 1 } else { refusals += 1 }
        }
        let imported = tokens.count - refusals - revoked
        var summary = "The cluster has \(imported) of the file's \(all.count) tokens."
        if all.count > tokens.count { summary += " \(all.count - tokens.count) had expired." }
        if revoked > 0 { summary += " \(revoked) had been revoked." }
        try writeLine(summary)
        if refusals > 0 { throw ExitCode(1) }
        try writeLine("Keep --tokens with an admin token: it keeps the cluster closed if all disks are lost.")
    }
}
