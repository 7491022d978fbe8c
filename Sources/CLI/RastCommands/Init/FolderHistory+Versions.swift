// Finds the nodes and tokens of earlier versions of a directory, which the cluster may still have.
internal import RastKeyValue
internal import RastProgramSupport

struct FormerNode {
    let node: ClusterNode
    /// The folder in the history that contains its files.
    let folder: String
}

struct FormerToken {
    let secret: String
    let token: AccessToken
    /// The rotation that created the token was undone, so the cluster has probably never seen it.
    let wasUndone: Bool
}

extension FolderHistory {
    /// All earlier versions of the nodes' folders, oldest first. Each contains only the replaced files.
    func nodeFolders() throws -> [(id: Int, path: String)] {
        try versions().flatMap { version in
            try Path.names(inFolder: version).compactMap { name in
                ClusterNode.id(inName: name).map { ($0, "\(version)/\(name)") }
            }
        }
    }

    /// Skips invalid options, which an undo may have moved here. No node can have run with them.
    func formerNodes() throws -> [FormerNode] {
        try nodeFolders().compactMap { id, folder in
            let path = "\(folder)/rast.json"
            let node = try? ClusterLayout.node(id, NodeOptions(file: path), in: path)
            return node.map { FormerNode(node: $0, folder: folder) }
        }
    }

    func formerRoots() throws -> [FormerToken] {
        for record in try records().filter({ Int($0) != nil }).map({ "\(root)/\($0)" }) {
            guard try paths(of: record).contains(where: { $0.path == "admin/root.token" }),
                !Path.exists("\(record)/old/admin/root.token")
            else { continue }
            throw StartFailure(
                "\(record)/old/admin/root.token is missing, so its revocation cannot be verified. Restore "
                    + "it, or revoke that token with `rast token revoke NAME` and delete the file's line "
                    + "from \(record)/paths.")
        }
        return try versions().filter { Path.exists("\($0)/admin/root.token") }.map {
            let root = try TokenSecret(rootInAdminFolder: "\($0)/admin")
            return FormerToken(secret: root.secret, token: root.token, wasUndone: $0.hasSuffix("/new"))
        }
    }

    /// The tokens that earlier versions of both `backup.env` and the tokens file contain. An unreadable
    /// version, which an undo may have moved here, has never been in force.
    func backupTokens() throws -> [FormerToken] {
        let tokens = try versions().flatMap {
            (try? TokenFileEditor(path: "\($0)/admin/tokens.json").read()) ?? []
        }
        let folders = try nodeFolders().map(\.path)
        func secrets(in folders: [String]) -> Set<String> {
            Set(folders.flatMap { (try? TokenSecret.backupSecrets(in: [$0])) ?? [] })
        }
        let applied = try versions().filter { $0.hasSuffix("/old") }
        let replaced = secrets(in: folders.filter { folder in applied.contains { folder.hasPrefix($0) } })
        return secrets(in: folders).sorted().compactMap {
            TokenSecret($0, among: tokens.filter { !$0.isAdmin })
        }.map {
            FormerToken(secret: $0.secret, token: $0.token, wasUndone: !replaced.contains($0.secret))
        }
    }

    /// An update that was undone may have been applied first, so its files count too.
    private func versions() throws -> [String] {
        try records().map { "\(root)/\($0)/\($0.hasSuffix(".undone") ? "new" : "old")" }
    }
}
