// Keeps the endpoints and paths of the operator's context in line with the cluster's directory.
internal import RastProgramSupport

struct OperatorContext {
    /// The saved context that points to a current or former node.
    private(set) var existing: ClusterContext?
    /// Nil if there is no place for contexts, or if the name is used for other endpoints, such as a proxy.
    private(set) var wanted: ClusterContext?
    private(set) var note: String?

    init(_ directory: ClusterDescription) throws {
        let layout = directory.layout
        let file = try ContextFile.read()
        let admin = Path.resolved(layout.adminFolder) ?? layout.adminFolder
        let urls = (layout.nodes + directory.formerNodes).map(\.url)
        let authority = try fileContents("\(admin)/ca.pem")
        // A mistyped or former host may belong to another cluster, whose context must not be redirected.
        let own = file.contexts.filter { context in
            guard context.endpoints.contains(where: urls.contains) else { return false }
            return context.name == layout.shortName
                || context.caFile.flatMap { try? fileContents($0) } == authority
        }
        existing =
            own.first { $0.name == layout.shortName } ?? own.first { $0.name == file.current } ?? own.first
        wanted = existing
        if existing == nil, ContextFile.path != nil,
            !file.contexts.contains(where: { $0.name == layout.shortName })
        {
            wanted = ClusterContext(
                name: layout.shortName, endpoints: [], tokenFile: "\(admin)/root.token",
                caFile: layout.hasOwnClientTLS
                    ? environmentValue("RAST_CACERT").flatMap(Path.resolved) : "\(admin)/ca.pem")
            wanted?.certificateFile = environmentValue("RAST_CERT").flatMap(Path.resolved)
            wanted?.keyFile = environmentValue("RAST_KEY").flatMap(Path.resolved)
        }
        if let existing {
            wanted?.tokenFile = Self.moved(existing.tokenFile, named: "root.token", to: admin)
            wanted?.caFile = Self.moved(existing.caFile, named: "ca.pem", to: admin)
            // Another copy of the directory still has the root token that this one replaces.
            if let secret = existing.tokenFile.flatMap({ try? TokenSecret.secret(inFile: $0) }),
                directory.earlierRoots.contains(where: { $0.secret == secret })
            {
                wanted?.tokenFile = "\(admin)/root.token"
            }
        }
        wanted?.endpoints = layout.nodes.map(\.url)
        if wanted == nil, let other = file.contexts.first(where: { $0.name == layout.shortName }) {
            let options = [
                "--endpoints", layout.endpoints, "--cacert", "\(admin)/ca.pem", "--token-file",
                "\(admin)/root.token",
            ]
            note =
                "your context \(other.name) points to other endpoints, and was not changed. To add one for "
                + "these nodes, run: rast context add NAME \(shellCommand(options))"
        }
    }

    var isCurrent: Bool {
        wanted?.endpoints.sorted() == existing?.endpoints.sorted() && wanted?.tokenFile == existing?.tokenFile
            && wanted?.caFile == existing?.caFile
    }

    /// Follows a directory that was moved. A path that still works stays, because this may be a mere copy.
    private static func moved(_ path: String?, named name: String, to admin: String) -> String? {
        guard let path, path.hasSuffix("/admin/\(name)"), !Path.exists(path) else { return path }
        return "\(admin)/\(name)"
    }

    mutating func save() throws {
        guard let wanted else { return }
        try ContextFile.change { file in
            file.contexts.removeAll { $0.name == wanted.name }
            file.contexts = (file.contexts + [wanted]).sorted { $0.name < $1.name }
        }
        if existing == nil { printLine("    Use it with: rast --context \(shellQuoted(wanted.name)) status") }
        existing = wanted
    }
}
