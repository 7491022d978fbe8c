// The commands that `rast init` prints, to install its files and start the cluster.
internal import RastSystem

extension ClusterLayout {
    /// All other lines are comments, so that a shell accepts a whole step.
    var instructions: String {
        let context = Self.word(shortName)
        return """
            # The files are written. Keep a safe copy of \(Self.word(folder)): a backup contains none of them.
            # The folder admin has the key of the CA and the admin token, so give it to no node.

            \(runsInPlace ? localSteps : remoteSteps)

            # Here, add the context, wait for a leader, and check the cluster:
            rast context add \(context) --endpoints \(Self.word(endpoints)) \
            --cacert \(Self.word("\(adminFolder)/ca.pem")) \
            --token-file \(Self.word("\(adminFolder)/root.token"))
            rast --context \(context) list --timeout 1m
            rast --context \(context) status
            """
    }

    static let enableCommand = "sudo systemctl enable --now rast rast-backup.timer"

    func localStart(of node: ClusterNode) -> String {
        "(cd \(Self.word(nodeFolder(node.id))) && exec rast serve --config rast.json 2>>rast.log) &"
    }

    /// sudo may ask for a password, so it cannot read the files from ssh's input.
    /// `files` are words of a shell.
    func copyCommand(for node: ClusterNode, files: String) -> String {
        "(cd \(Self.word(nodeFolder(node.id))) && tar -cf - \(files)) | ssh \(node.address.host) "
            + "'umask 077; cat >rast-node.tar'"
    }

    /// Unpacks the copied files on a host. No command is recursive, because the folder may have files of
    /// other programs.
    func installCommands(changing files: [String], isFirst: Bool) -> [String] {
        let target = Self.word(installFolder)
        var commands = [
            "sudo tar -xf rast-node.tar --no-same-owner --backup=numbered -C \(target) && rm rast-node.tar"
        ]
        // The node must be able to read its secrets. Only root reads backup.env.
        let keys =
            files.contains { $0.hasPrefix("node") && $0.hasSuffix("-key.pem") } ? ["node*-key.pem"] : []
        let others = files.filter {
            !$0.hasPrefix("node") && !["backup.env", "ca.pem", "rast.json"].contains($0)
        }
        let owned = (keys + others.map(Self.word)).map { "\(target)/\($0)" }
        if !owned.isEmpty { commands.append("sudo chown rast: \(owned.joined(separator: " "))") }
        if isFirst, installFolder != Self.packageFolder {
            commands.insert("sudo mkdir -p \(target)", at: 0)
            commands.append("sudo ln -sfb \(target)/rast.json \(target)/backup.env \(Self.packageFolder)/")
        }
        return commands
    }

    private var localSteps: String {
        (["# Start each node within its folder:"] + nodes.map(localStart)).joined(separator: "\n")
    }

    private var remoteSteps: String {
        let install = installCommands(changing: ["node1-key.pem", "tokens.json"], isFirst: true)
        return """
            # Here, copy the files to the hosts:
            \(nodes.map { copyCommand(for: $0, files: "*") }.joined(separator: "\n"))

            # On each host, install the package of rast without starting it. Then run there:
            \((install + [Self.enableCommand]).joined(separator: " &&\n  "))
            """
    }

    private static func word(_ text: String) -> String { KeySelection.pasted(text) }
}
