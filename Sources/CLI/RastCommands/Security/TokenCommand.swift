// `rast token`: creates, updates, lists, revokes and imports the tokens of a cluster, or those in a file.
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
        abstract: "Manage access tokens.",
        discussion: """
            Creating the first token, which must be an admin token, enables authentication on every node. \
            After that, these commands require an admin token. The cluster stores only a hash of each secret.

            With --file, the commands edit a tokens file for `rast serve --tokens FILE` instead. Copy that \
            file to every node.

            EXAMPLES:
              rast token create root --admin --to root.token
              export RAST_TOKEN_FILE=root.token
              rast token create ci --grant app/:rw --lock app/ --expires 90d
              rast token create api --certificate api.example.com --grant app/:r
              rast token update ci --add-grant shared/:r
              rast token revoke ci
              rast token import tokens.json
            """,
        subcommands: [
            CreateToken.self, UpdateTokenCommand.self, ListTokens.self, RevokeToken.self, ImportTokens.self,
        ])
}

struct TokenOptions: ParsableArguments {
    @Option(help: .file("Use this tokens file instead of the cluster."), completion: .file())
    var file: String?
    @OptionGroup(title: "Cluster") var cluster: ClientOptions
}

private struct CreateToken: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create a token and print its secret, which is shown only once.",
        discussion: """
            EXAMPLES:
              rast token create root --admin --to root.token
              rast token create ci --grant app/:rw --lock app/ --expires 90d
              rast token create api --certificate api.example.com --grant app/:r
            """)

    @Argument(help: "The token's name, as shown in errors and the audit log.")
    var name: String
    @OptionGroup var rights: GrantOptions
    @Flag(help: "Allow backups, which contain all keys.")
    var backup = false
    @Flag(help: "Allow access to all keys and to cluster administration.")
    var admin = false
    @Option(
        help: .value(
            "name", "Authenticate by a client certificate with this common name, instead of a secret."))
    var certificate: String?
    @Option(
        help: .file("Write the secret to this new file, which only you can read."), completion: .file())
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
        if let file = options.file { ClusterFolder.copyTokens(ifOriginal: file, created: name) }
        if token.grants.isEmpty, !admin, !backup {
            printError("\"\(name)\" has no --grant: it can read only /status and /metrics.")
        }
        if isatty(STDERR_FILENO) == 1, let folder = token.folderWithoutLocks {
            printError("to allow `rast lock` too, a token needs --lock \(shellQuoted(folder)).")
        }
        if secret != nil, isatty(STDOUT_FILENO) == 1 {
            printError("save this token now. It cannot be shown again, because only its hash is stored.")
        }
    }

    /// Returns the secret; nil for a certificate's token.
    private func create(_ token: AccessToken) throws -> String? {
        if let file = options.file { return try TokenFileEditor(path: file).create(token) }
        var client = try TokensClient(options.cluster)
        return try client.create(token)
    }
}

private struct ListTokens: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List all tokens, including those in the nodes' tokens files.",
        discussion: """
            EXAMPLES:
              rast token list
              rast token list --file tokens.json
            """)

    @Option(help: "text: a table; json: one object per token.")
    var output = OutputFormat.text
    @OptionGroup var options: TokenOptions

    func run() throws {
        if let file = options.file { return try writeTokens(TokenFileEditor(path: file).read(), as: output) }
        var client = try TokensClient(options.cluster)
        let inventory = try client.inventory()
        if output == .json {
            try writeOutput(inventory.items.flatMap(\.encoded))
        } else {
            try writeTokenTable(inventory.items.map { ($0.token, $0.rightsText) })
        }
        if let gap = inventory.gap { printError("warning: the list is incomplete: \(gap).") }
        if let unknown = inventory.unknownFiles {
            printError("warning: the list may be incomplete: \(unknown).")
        }
        if !inventory.otherFiles.isEmpty {
            printError(
                "warning: the tokens file of \(memberNames(inventory.otherFiles)) differs. One row may stand "
                    + "for several tokens with the same name and rights, but different secrets.")
        }
    }
}

func writeTokens(_ tokens: [AccessToken], as output: OutputFormat) throws {
    if output == .json { return try writeOutput(tokens.flatMap { $0.encoded(as: .visible) + [0x0A] }) }
    try writeTokenTable(tokens.map { ($0, $0.rightsText) })
}

private func writeTokenTable(_ tokens: [(token: AccessToken, rights: String)]) throws {
    let now = Timestamp(seconds: Int(wallClockSeconds()))
    let rows = tokens.map { token, rights in
        let expiry = token.isExpired(at: now) ? "expired" : token.expires?.description ?? "never"
        return [token.name, expiry, rights]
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
        var rights = grants.map(\.text)
        if mayBackUp { rights.append("backup") }
        if isAdmin { rights = ["admin"] }
        if let certificate { rights.append("(certificate \(certificate))") }
        return rights.joined(separator: " ")
    }
}

private struct RevokeToken: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke", abstract: "Revoke a token and close its streams and pending requests.",
        discussion: """
            Revokes and lists every token with this name, including one in the nodes' tokens file. Later \
            backups record the revocation. If any member still accepts the token, the command fails and \
            explains what to do.

            To replace a leaked secret in a tokens file, first revoke the token in the cluster, and then \
            edit the file. In the opposite order, you would revoke the replacement.

            EXAMPLES:
              rast token revoke ci                        revoke it in the cluster
              rast token revoke ci --file tokens.json     then remove it from the file
            """)

    @Argument(help: "The token's name.")
    var name: String
    @Flag(help: "Allow revoking your own token, even if it is the last admin token.")
    var force = false
    @OptionGroup var options: TokenOptions

    func run() throws {
        if let file = options.file {
            try TokenFileEditor(path: file).remove(name: name)
            ClusterFolder.copyTokens(ifOriginal: file)
            printError(
                """
                removed \(quoted(Array(name.utf8))) from this file only. If `rast token list` shows an \
                imported copy, revoke it without --file before you reuse the name. To invalidate a secret \
                in old copies of the file too, first revoke it in the cluster, and then edit the file.
                """)
            return
        }
        var client = try TokensClient(options.cluster)
        let before = try client.inventory()
        if !force, try client.isOnlyAdmin(name, among: before.items.map(\.token)) {
            throw failed("This is the last admin token: create another one first, or add --force.")
        }
        let refusal = try client.remove(name)
        let isInFile = !before.fileItems(named: name).isEmpty
        if isInFile { try checkFiles(before, &client) }
        for item in before.items where item.token.name == name && refusal == nil {
            let rights = item.rightsText.isEmpty ? "no grants" : item.rightsText
            printError("revoked \(quoted(Array(name.utf8))): \(rights)")
        }
        if let unknown = before.unknownFiles {
            let doubt = "a token of this name may stay valid: \(unknown). Check `rast token list` later."
            // The revocation of a cluster's token must not fail only because a node is down.
            if isInFile, refusal == nil { throw failed("The token is revoked, but \(doubt)") }
            printError("warning: \(doubt)")
        }
        if let refusal { throw refused(refusal) }
        guard let gap = before.gap else { return }
        throw failed(
            "The token is revoked, but a token of this name in a file may stay valid: \(gap). Give all "
                + "members the same file, and check `rast token list`.")
    }

    /// Fails if a member still accepts a token of this name. The leader knows only its own file.
    private func checkFiles(_ before: TokenInventory, _ client: inout TokensClient) throws {
        // A caller that has revoked its own token can no longer check.
        let after = try client.inventoryIfAdmitted()
        if after == nil, before.revokesFileTokens { return }
        guard let item = (after ?? before).fileItems(named: name).first else { return }
        let owner =
            item.holders.isEmpty
            ? "the nodes' tokens file" : "the tokens file of \(memberNames(item.holders))"
        throw failed(
            "A token of this name \(after == nil ? "may stay" : "stays") valid, because it is in \(owner). "
                + "Run `rast token import FILE` with that file, and revoke it again.")
    }
}

private struct ImportTokens: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Import a tokens file into the cluster, keeping the secrets valid.",
        discussion: """
            Imported tokens take precedence over the file, are included in backups, and can be changed with \
            `rast token update`. The import is safe to repeat.

            EXAMPLES:
              rast token import tokens.json
            """)

    @Argument(help: .file("The file passed to `rast serve --tokens`."), completion: .file())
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
        try writeLine("Keep --tokens with an admin token: you need it to connect if all disks are lost.")
    }
}
