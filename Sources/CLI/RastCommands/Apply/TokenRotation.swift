// Makes the directory's root token or backup token the only one of its kind that the cluster accepts.
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport
internal import RastTLS

/// Removing an old token from the tokens files is not enough: it may have been imported into the cluster, and
/// a host that is down keeps its old file. So the cluster must record the token's hash as revoked.
///
/// The API does not list revoked hashes, and an earlier token that fails may merely be absent from the nodes'
/// current files. A rotation therefore begins by storing a *marker*, a token without rights or secret, and
/// removes it last. It is complete if no earlier token works, the current one is stored, and no marker is.
struct TokenRotation {
    enum Kind: String { case root, backup }

    let kind: Kind
    let probe: ClusterProbe

    private var directory: ClusterDescription { probe.directory }
    /// Nil if the operator has put a token into `backup.env` that is not in the tokens file.
    private var current: AccessToken? { kind == .root ? directory.root.token : directory.backupToken }
    private var earlier: [FormerToken] { kind == .root ? directory.earlierRoots : directory.earlierBackups }
    private var markerName: String { "unfinished-\(kind)-rotation" }

    func isEarlierAccepted() throws -> Bool { try earlier.contains(where: isAccepted) }

    func isNeeded() throws -> Bool { try isEarlierAccepted() || isUnrecorded() }

    /// Whether the stored tokens show that the rotation has not begun, or was interrupted.
    func isUnrecorded() throws -> Bool {
        if earlier.isEmpty { return false }
        let response = try probe.sendAsRoot(.read("/cluster/tokens".utf8))
        guard response.isSuccess else { throw refused(response) }
        let fromFile = Int(clamping: response.number("Rast-File-Tokens") ?? 0)
        let stored = (TokenInventory.tokens(in: response) ?? []).dropLast(fromFile).map(\.name)
        if stored.contains(markerName) { return true }
        guard let current, earlier.contains(where: { !$0.wasUndone }) else { return false }
        return !stored.contains(current.name)
    }

    func perform() throws {
        let marker = AccessToken(name: markerName, hash: Crypto.sha256(Crypto.randomBytes(32)))
        var marking = try store(marker)
        // A cluster that has no tokens at all accepts only an admin as its first one.
        if marking.problem?.code == "admin_required" {
            try importCurrent()
            marking = try store(marker)
        }
        guard marking.isSuccess || marking.problem?.code == "token_exists" else { throw refused(marking) }
        try importCurrent()
        var tokens = TokensClient(probe.client(as: directory.root.secret))
        for former in earlier { try revoke(former.token, with: &tokens) }
        _ = try tokens.remove(markerName)
    }

    /// Asks every ready node, because their tokens files may differ. No response is not a rejection.
    private func isAccepted(_ former: FormerToken) throws -> Bool {
        let all = probe.client(as: former.secret)
        return try all.endpoints.contains { endpoint in
            var node = ClusterClient([endpoint], timeoutNanoseconds: all.timeoutNanoseconds)
            return try !node.send(ClientRequest(.get, path: "/token")).isDenied
        }
    }

    private func store(_ token: AccessToken) throws -> ClientResponse {
        var request = ClientRequest(.post, path: "/cluster/tokens")
        request.isRepeatable = true
        request.attach(json: token.encoded(as: .imported))
        return try probe.sendAsRoot(request)
    }

    private func importCurrent() throws {
        guard let current else { return }
        let response = try store(current)
        if response.isSuccess { return }
        let folder = directory.layout.pastedFolder
        let (file, command) =
            switch kind {
            case .root: ("root.token", "`rast init \(folder) --update --rotate-root`")
            case .backup: ("backup.env", "`rast init \(folder) --update --rotate-backup`")
            }
        throw StartFailure(
            "The cluster does not accept the token in \(file): \(response.errorText)\n"
                + "Create a new one with \(command).")
    }

    /// The cluster revokes by name, and only records hashes that it knows. So the hash is first imported,
    /// without any rights, under a name that no other token has.
    private func revoke(_ token: AccessToken, with tokens: inout TokensClient) throws {
        let alias = "former-\(kind)-\(hexadecimalHash(of: token.hash).prefix(12))"
        if try tokens.adopt(AccessToken(name: alias, hash: token.hash))?.wasRevoked == true { return }
        if token.name != current?.name { _ = try tokens.remove(token.name) }
        _ = try tokens.remove(alias)
    }
}
