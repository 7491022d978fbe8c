// `rast token update`: changes the rights or the expiry of a token.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport

struct UpdateTokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "update",
        abstract: "Change a token's grants or expiry without changing its secret.",
        discussion: """
            The --add and --remove options change individual grants, with removals applied first. In \
            contrast, --grant and --lock replace all existing grants and locks, and remove admin rights. \
            Settings that you do not specify are unchanged.

            The command prints any permissions that it removed and how to restore them. Streams that lose \
            access are closed.

            EXAMPLES:
              rast token update ci --add-grant shared/:r
              rast token update ci --remove-grant app/ --add-grant app/:r
              rast token update ci --expires never
            """)

    @Argument(help: "The token's name.")
    var name: String
    @Option(help: .value("prefix:r|w|rw", "Add a grant, keeping the others. May be repeated."))
    var addGrant: [String] = []
    @Option(help: .value("prefix", "Remove the grant for this prefix. May be repeated."))
    var removeGrant: [String] = []
    @Option(help: .value("name", "Add a lock, keeping the other grants. May be repeated."))
    var addLock: [String] = []
    @Option(help: .value("name", "Remove a lock. May be repeated."))
    var removeLock: [String] = []
    @OptionGroup var rights: GrantOptions
    @Flag(inversion: .prefixedNo, help: "Allow backups, which contain all keys.")
    var backup: Bool?
    @Flag(inversion: .prefixedNo, help: "Allow access to all keys and to cluster administration.")
    var admin: Bool?
    @Option(help: .value("name", "Fail unless the token belongs to certificates with this common name."))
    var certificate: String?
    @Flag(help: "Allow removing your own admin rights, even if the cluster has no other admin.")
    var force = false
    @Option(help: "text: a table; json: an object.")
    var output = OutputFormat.text
    @OptionGroup var options: TokenOptions

    func run() throws {
        let update = try checkedUpdate()
        if let file = options.file { return try apply(update, inFile: file) }
        var client = try TokensClient(options.cluster)
        let tokens = try client.list()
        if update.isAdmin == false, !force, try client.isOnlyAdmin(name, among: tokens) {
            throw failed("This is the last admin token: create another one first, or add --force.")
        }
        let old = tokens.first { $0.name == name && $0.origin != .file }
        let new = try client.update(name, try withRemovals(update, from: old))
        try report(from: old ?? new, to: new, target: options.cluster.words)
    }

    private func apply(_ update: TokenUpdate, inFile file: String) throws {
        let editor = TokenFileEditor(path: file)
        let old = try editor.read().first { $0.name == name }
        let new = try editor.update(name: name, try withRemovals(update, from: old))
        try report(from: old ?? new, to: new, target: ["--file", file])
        ClusterFolder.copyTokens(ifOriginal: file)
        printError(
            "If it was imported, the cluster's copy takes precedence: update that too, without --file.")
    }

    private func report(from old: AccessToken, to new: AccessToken, target: [String]) throws {
        try writeTokens([new], as: output)
        RemovedRights(from: old, to: new).report(target: target)
    }

    private var isPartial: Bool { !(addGrant + removeGrant + addLock + removeLock).isEmpty }

    /// The update without its removals, which depend on the token.
    private func checkedUpdate() throws -> TokenUpdate {
        if isPartial, !(rights.grant + rights.lock).isEmpty {
            throw UsageError(
                "--grant and --lock replace all grants. To keep the others, use --add-grant and --add-lock.")
        }
        var update = TokenUpdate()
        update.certificate = certificate
        update.isAdmin = admin
        update.mayBackUp = backup
        let replacement = try rights.grants()
        if !replacement.isEmpty {
            update.grants = replacement
            update.isAdmin = admin ?? false
        }
        let added = try rights.grants(addGrant, locks: addLock, optionPrefix: "--add-")
        if !added.isEmpty { update.addedGrants = added }
        if rights.expires != nil { update.expires = .some(try rights.expiry()) }
        if update.isEmpty, !isPartial {
            throw UsageError(
                "Nothing to update: specify --add-grant, --remove-grant, --grant, --lock, --expires, --admin "
                    + "or --backup.")
        }
        do throws(TokenFileError) {
            _ = try TokenUpdate(update.encoded)
        } catch {
            throw UsageError("The token is not valid: \(error.problem).")
        }
        return update
    }

    /// A mistyped removal fails, because it would leave the right in place.
    private func withRemovals(_ update: TokenUpdate, from token: AccessToken?) throws -> TokenUpdate {
        if isPartial, token?.isAdmin == true, admin == nil {
            throw StartFailure(
                "Grants do not restrict an admin token. Add --no-admin to remove its admin rights, or "
                    + "--admin to keep them. Nothing was changed.")
        }
        if removeGrant.isEmpty, removeLock.isEmpty { return update }
        var update = update
        update.removedGrants = []
        // The update itself reports an unknown token.
        guard let token else { return update }
        func remove(_ option: String, _ value: String, where matches: (Grant) -> Bool) throws {
            let found = token.grants.filter(matches)
            if found.isEmpty {
                let present =
                    token.grants.isEmpty ? "no grants" : token.grants.map(\.text).joined(separator: " ")
                throw StartFailure(
                    "\(option) \(shellQuoted(value)) matches no grant. The token has "
                        + "\(printable(Array(present.utf8))). Nothing was changed.")
            }
            update.removedGrants? += found
        }
        for text in removeGrant {
            // A grant may also be named as the list shows it.
            try remove("--remove-grant", text) { $0.prefix.elementsEqual(text.utf8) || $0.text == text }
        }
        for lock in removeLock {
            let pair = GrantOptions.grants(forLock: lock)
            try remove("--remove-lock", lock) { pair.contains(where: $0.hasKeys) }
        }
        return update
    }
}
