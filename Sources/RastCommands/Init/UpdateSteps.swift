// The commands that remain after `rast init --update`, in an order that keeps the cluster available.
internal import RastClientCore
internal import RastKeyValue
internal import RastSystem

/// All other lines are comments, so that a shell accepts the whole text.
///
/// 1. A new root token is imported and the old one revoked.
/// 2. Renamed nodes restart, one at a time.
/// 3. New nodes join, one at a time. Each replaces a voter that leaves, if there is one.
/// 4. The other nodes get their changed files, which needs no restart.
/// 5. Further nodes that leave are removed.
/// 6. The nodes that have left are stopped. That comes last, because their hosts may be gone.
struct UpdateSteps {
    private let update: ClusterUpdate
    /// The folder of this update in the history.
    private let record: String
    /// The operator's context for this cluster, or the one that the steps add.
    private let context: ClusterContext
    private var lacksContext: Bool
    private var hasOldEndpoints: Bool
    private var lines: [String] = []

    static let newRootFile = "new-root.json"
    static let oldRootFile = "old-root.json"
    /// Enough time for a node to notice its new tokens file.
    private static let reloadSeconds = 5

    private var layout: ClusterLayout { update.new }
    private var plan: MemberPlan { update.plan }
    private var rast: String { "rast --context \(Self.word(context.name))" }

    static func text(of update: ClusterUpdate, record: String) -> String {
        var steps = UpdateSteps(update, record: record)
        steps.addAll()
        return steps.lines.joined(separator: "\n")
    }

    private init(_ update: ClusterUpdate, record: String) {
        self.update = update
        self.record = record
        let old = update.old
        let file = try? ContextFile.read()
        let urls = old.nodes.map(\.url)
        let own = (file?.contexts ?? []).filter { $0.endpoints.contains(where: urls.contains) }
        let found =
            own.first { $0.name == old.shortName } ?? own.first { $0.name == file?.current } ?? own.first
        context =
            found
            ?? ClusterContext(
                name: old.shortName, endpoints: urls, tokenFile: "\(old.adminFolder)/root.token",
                caFile: "\(old.adminFolder)/ca.pem")
        lacksContext = found == nil
        hasOldEndpoints = update.plan.changesAddresses
    }

    private mutating func addAll() {
        if let (old, new) = update.rotation { rotateRoot(from: old.name, to: new.name) }
        for (old, new) in plan.renamed { rename(old, to: new) }
        for node in plan.joining { join(node) }
        if hasOldEndpoints {
            heading("Update the context:")
            setEndpoints()
        }
        let done = (plan.joining + plan.renamed.map(\.new)).map(\.id)
        let others = layout.nodes.filter { !done.contains($0.id) && !update.changedFiles(of: $0).isEmpty }
        if !others.isEmpty, !layout.runsInPlace {
            heading("Install the changed files. These nodes need no restart:")
            for node in others { install(on: node) }
        }
        for node in plan.removed {
            heading("Node \(node.id) at \(node.address) leaves, unless you have removed it already:")
            ask("members remove \(node.id)")
        }
        if plan.changesAddresses {
            heading("Check the cluster. Then give programs and Prometheus the new addresses:")
            ask("status")
        }
        for node in plan.leaving { stop(node) }
    }

    /// These steps work from any state: the nodes may have the old or the new file, an earlier run may have
    /// stopped halfway, and the operator may have revoked the old token.
    private mutating func rotateRoot(from oldName: String, to newName: String) {
        heading("The admin token \(newName) replaces \(Self.word(oldName)). This is safe to repeat.")
        addContextIfMissing()
        importNewRoot()
        revokeOldRoot(named: oldName)
    }

    private mutating func importNewRoot() {
        let command = "\(rast) token import \(Self.word("\(record)/\(Self.newRootFile)"))"
        let oldSecret = " --token-file \(Self.word("\(record)/old/admin/root.token"))"
        let secrets = newSecret.isEmpty ? ["", oldSecret] : ["", newSecret, oldSecret]
        lines.append(secrets.map { "\(command)\($0) &>/dev/null ||" }.joined(separator: "\n") + " {")
        let start = lines.count
        lines.append("# No secret works yet. The new one does once the nodes have read their new file.")
        if !layout.runsInPlace {
            for node in layout.nodes where !plan.joining.contains(where: { $0.id == node.id }) {
                install(["tokens.json"], on: node)
            }
        }
        lines.append("sleep \(Self.reloadSeconds)")
        lines.append("\(command)\(newSecret) >/dev/null")
        for index in start..<lines.count { lines[index] = "  " + lines[index] }
        lines.append("}")
    }

    /// The cluster can only record a hash that it knows, and the nodes' files may lack it by now. So the old
    /// hash is imported, without any rights. The import's refusal also tells that it is revoked already. The
    /// second round is for another token of the same name, which prevents the first import.
    private mutating func revokeOldRoot(named name: String) {
        let file = Self.word("\(record)/\(Self.oldRootFile)")
        lines += [
            "# The cluster records the old token as revoked, so that no restore brings it back:",
            "for round in 1 2; do",
            "  \(rast) token import \(file)\(newSecret) 2>&1 | grep -q 'cannot be imported again' && break",
            "  \(rast) token revoke\(newSecret) \(lastArgument(name)) || [ $round = 1 ]",
            "done",
        ]
    }

    /// The option for the new root token; empty if the context names its file.
    private var newSecret: String {
        let file = "\(layout.adminFolder)/root.token"
        let usesRoot = context.tokenFile.flatMap(resolvedPath) == resolvedPath(file)
        return usesRoot ? "" : " --token-file \(Self.word(file))"
    }

    private mutating func rename(_ old: ClusterNode, to node: ClusterNode) {
        heading("Node \(node.id) moves from \(old.address) to \(node.address), with its data.")
        lines.append(
            "# Its peers may warn of refused connections for some seconds, until they know the new name.")
        if layout.runsInPlace {
            lines.append("# Stop its process, and start it again:")
            lines.append(layout.localStart(of: node))
        } else {
            install(on: node, then: "sudo systemctl restart rast")
        }
        if hasOldEndpoints { setEndpoints() }
        ask("list --limit 1 --endpoints \(Self.word(node.url)) --timeout 2m >/dev/null")
    }

    private mutating func join(_ node: ClusterNode) {
        let old = plan.predecessor(of: node)
        let role =
            old.map { ", and replaces node \($0.id) at \($0.address)" }
            ?? (node.isVoter ? "" : " as a read replica")
        heading("Node \(node.id) at \(node.address) joins\(role).")
        let member = "--id \(node.id) --url \(Self.word(node.url))"
        let request = old.map { "members replace \($0.id) \(member)" } ?? "members add \(member) --role voter"
        // A node that finds only itself in `peers` founds a cluster, unless a leader calls it.
        if node.isVoter, layout.nodes.count(where: \.isVoter) == 1 { ask("\(request) --wait 0 >/dev/null") }
        if layout.runsInPlace {
            lines.append(layout.localStart(of: node))
        } else {
            lines.append("# Its host needs the package of rast, installed but never started.")
            lines.append(layout.copyCommand(for: node, files: "*"))
            let files = update.changedFiles(of: node)
            run(
                layout.installCommands(changing: files, isFirst: true) + [ClusterLayout.enableCommand],
                on: node)
        }
        // A read replica asks for its own admission.
        if node.isVoter { ask(request) }
        if hasOldEndpoints { setEndpoints() }
    }

    private mutating func stop(_ node: ClusterNode) {
        guard !layout.runsInPlace else {
            let files = Self.word(layout.folder + node.name)
            return heading("Stop the process of node \(node.id). Then delete \(files) with its data.")
        }
        heading("Stop node \(node.id), unless its host is gone. Its data and backups stay there:")
        run(["sudo systemctl disable --now rast rast-backup.timer"], on: node)
    }

    /// Keeps the context's credentials. This step follows the first join or rename, so that at least one of
    /// the new endpoints serves.
    private mutating func setEndpoints() {
        lines.append(contextCommand(endpoints: layout.endpoints) + (lacksContext ? "" : " --force"))
        lacksContext = false
        hasOldEndpoints = false
    }

    private func contextCommand(endpoints: String) -> String {
        let options: KeyValuePairs<String, String?> = [
            "--endpoints": endpoints, "--cacert": context.caFile, "--token-file": context.tokenFile,
            "--cert": context.certificateFile, "--cert-key": context.keyFile,
        ]
        let words = options.flatMap { name, value in value.map { [name, $0] } ?? [] }
        return (["rast", "context", "add", context.name] + words).map(Self.word).joined(separator: " ")
    }

    private mutating func addContextIfMissing() {
        if lacksContext { lines.append(contextCommand(endpoints: update.old.endpoints)) }
        lacksContext = false
    }

    private mutating func ask(_ command: String) {
        addContextIfMissing()
        lines.append("\(rast) \(command)")
    }

    /// Only changed files go to a running node, so that nothing else on its host is overwritten.
    private mutating func install(on node: ClusterNode, then last: String? = nil) {
        install(update.changedFiles(of: node), on: node, then: last)
    }

    private mutating func install(_ files: [String], on node: ClusterNode, then last: String? = nil) {
        lines.append(layout.copyCommand(for: node, files: files.map(Self.word).joined(separator: " ")))
        run(layout.installCommands(changing: files, isFirst: false) + [last].compactMap { $0 }, on: node)
    }

    private mutating func run(_ commands: [String], on node: ClusterNode) {
        lines.append("ssh -t \(node.address.host) \(Self.word(commands.joined(separator: " && ")))")
    }

    private mutating func heading(_ text: String) { lines += (lines.isEmpty ? [] : [""]) + ["# \(text)"] }

    private static func word(_ text: String) -> String { KeySelection.pasted(text) }
}

/// A token's name at the end of a command, where it must not be read as an option.
func lastArgument(_ name: String) -> String { (name.hasPrefix("-") ? "-- " : "") + KeySelection.pasted(name) }
