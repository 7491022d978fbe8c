// Everything that `rast apply` reads from a cluster's directory.
internal import RastApplyPlan
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem

struct ClusterDescription {
    let layout: ClusterLayout
    let formerNodes: [ClusterNode]
    let root: TokenSecret
    let earlierRoots: [FormerToken]
    /// The values of RAST_TOKEN in the nodes' `backup.env`, usually one.
    let backupSecrets: [String]
    /// The entry in the tokens file for such a secret.
    let backupToken: AccessToken?
    let earlierBackups: [FormerToken]
    /// The hashes of the nodes' files in all versions of the directory.
    let knownHashes: Set<String>
    let reloadableOptions: [String]
    let restoredIndexMin: UInt64
    /// Includes the current revision, which may not be saved yet.
    let record: ClusterRecord
    let hasNewRevision: Bool
    private(set) var desired: DesiredCluster
    private var filesByID: [Int: [NodeFile]] = [:]

    init(_ folder: borrowing ClusterFolder, usesSSH: Bool, rules: any ServeRules.Type) throws {
        let layout = try ClusterLayout(reading: folder.path)
        try layout.checkOptions(by: rules)
        try Self.checkDerivedFiles(of: layout)
        let root = try TokenSecret(rootInAdminFolder: layout.adminFolder)
        let former = try folder.history.formerNodes()
        var record = try ClusterRecord(of: layout)
        let savedRevisions = record.revisions
        try record.addRevision(of: layout)
        hasNewRevision = record.revisions != savedRevisions
        self.layout = layout
        self.root = root
        self.record = record
        formerNodes = former.map(\.node)
        earlierRoots = try folder.history.formerRoots().filter { $0.secret != root.secret }
        let tokens = try TokenFileEditor(path: "\(layout.adminFolder)/tokens.json").read()
        let secrets = try TokenSecret.backupSecrets(in: layout.nodes.map { layout.nodeFolder($0.id) })
        backupSecrets = secrets
        backupToken = secrets.compactMap { TokenSecret($0, among: tokens)?.token }.first { !$0.isAdmin }
        earlierBackups = try folder.history.backupTokens().filter {
            !secrets.contains($0.secret) && TokenSecret($0.secret, among: tokens) == nil
        }
        restoredIndexMin = rules.restoredIndexMin
        reloadableOptions = rules.reloadableOptions

        desired = DesiredCluster(path: layout.pastedFolder)
        desired.nodes = layout.nodes.map(\.planned)
        for node in former.map(\.node.planned) where !desired.formerNodes.contains(node) {
            desired.formerNodes.append(node)
        }
        desired.revisions = record.revisions
        desired.hasRun = record.members?.isEmpty == false
        desired.clusterID = record.clusterID
        desired.hasUnknownPast = record.members == nil
        desired.startedNodes = record.started + (record.members ?? [])
        desired.managesHosts = usesSSH && !layout.runsInPlace
        var known: [NodeFile] = []
        if desired.managesHosts {
            for node in layout.nodes { filesByID[node.id] = try NodeFile.all(in: layout.nodeFolder(node.id)) }
            known = try folder.history.nodeFolders().flatMap { try NodeFile.all(in: $0.path) }
        }
        knownHashes = Set((known + filesByID.values.joined()).map(\.hash))
        if desired.managesHosts, Set(layout.nodes.map(\.address.host)).count < layout.nodes.count {
            throw StartFailure("Multiple nodes share a host. Start them yourself, and use --no-ssh.")
        }
    }

    var revision: String { record.revisions.last ?? "" }

    /// The root secrets in the order in which a request tries them.
    ///
    /// A node may switch to a newer tokens file between any two attempts. Trying them from the oldest to the
    /// current one cannot miss such a node. The current one also comes first, because it usually works.
    var rootAttempts: [String] {
        earlierRoots.isEmpty ? [root.secret] : [root.secret] + earlierRoots.map(\.secret) + [root.secret]
    }

    func files(of node: ClusterNode) -> [NodeFile] { filesByID[node.id] ?? [] }

    func node(_ planned: DesiredCluster.Node) -> ClusterNode {
        guard let node = layout.nodes.first(where: { $0.id == planned.id }) else {
            preconditionFailure("only the directory's nodes are updated or added")
        }
        return node
    }

    /// Otherwise a token that was deleted from the original file would stay valid on the hosts.
    private static func checkDerivedFiles(of layout: ClusterLayout) throws {
        var update = try ClusterUpdate(layout)
        try update.deriveAll(renews: false)
        if let file = update.changes.written.first {
            throw StartFailure(
                "\(layout.folder)\(file.path) does not match the rest of the directory. Run "
                    + "`rast init \(layout.pastedFolder) --update` first.")
        }
        for warning in update.warnings { printError("warning: \(warning)") }
    }
}

extension ClusterNode {
    var planned: DesiredCluster.Node { .init(id: id, host: address.host, url: peerURL, isVoter: isVoter) }
}
