// The commands that `rast init --update` prints.
internal import RastKeyValue
internal import RastSystem

extension ClusterUpdate {
    /// All other lines are comments, so that a shell accepts the whole text.
    ///
    /// - Parameter record: this update's folder in the history.
    /// - Returns: a summary of the changes, and the commands that apply them.
    func instructions(record: String) -> String {
        var lines = plan.renamed.map {
            "# Node \($0.new.id) moves from \($0.old.address) to \($0.new.address)."
        }
        lines += plan.joining.map {
            "# Node \($0.id) at \($0.address) joins\($0.isVoter ? "" : " as a read replica")."
        }
        lines += plan.leaving.map { "# Node \($0.id) at \($0.address) leaves." }
        if let (old, new) = rotation {
            lines.append("# The admin token \(new.name) replaces \(shellQuoted(old.name)).")
            lines.append("# The cluster rejects the new root.token until you apply the change.")
        }
        if let newBackup { lines.append("# The token \(newBackup.name) replaces the one in backup.env.") }
        if plan.changesAddresses {
            lines.append("# If that is wrong, revert it with: rast init \(new.pastedFolder) --undo")
        }
        if new.runsInPlace { lines += localStarts(record: record) }
        if !plan.joining.isEmpty, !new.runsInPlace {
            lines.append("# If a new host does not have rast yet, add --package FILE.deb below.")
        }
        lines += ["# Apply the change to the cluster:", "rast apply \(new.pastedFolder)"]
        for node in plan.leaving where new.runsInPlace {
            let folder = shellQuoted(new.nodeFolder(node.id))
            lines.append("# Stop the process of node \(node.id). Then delete \(folder) with its data.")
        }
        return lines.joined(separator: "\n")
    }

    /// `rast apply` does not manage the processes of nodes that run in their folders.
    private func localStarts(record: String) -> [String] {
        var lines: [String] = []
        for (_, node) in plan.renamed {
            lines += ["# Stop the process of node \(node.id), and start it again:", new.localStart(of: node)]
        }
        for node in plan.joining {
            // A node that finds only itself in `peers` founds a cluster, unless a leader calls it.
            if node.isVoter, new.nodes.count(where: \.isVoter) == 1 {
                let admin = rotation == nil ? old.adminFolder : "\(record)/old/admin"
                let words = [
                    "rast", "members", "add", "\(node.id)", node.url, "--role", "voter", "--endpoints",
                    old.endpoints,
                    "--cacert", "\(old.adminFolder)/ca.pem", "--token-file", "\(admin)/root.token",
                ]
                lines.append(shellCommand(words) + " >/dev/null")
            }
            lines.append(new.localStart(of: node))
        }
        return lines
    }
}
