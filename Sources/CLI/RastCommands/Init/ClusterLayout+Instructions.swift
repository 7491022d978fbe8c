// The commands that `rast init` prints, to install its files and start the cluster.

extension ClusterLayout {
    /// All other lines are comments, so that a shell accepts a whole step.
    var instructions: String {
        let summary = """
            # Created \(pastedFolder). Keep a secure copy of it, because backups do not include these files.
            # Its admin folder contains the CA key and the root token. Never copy that folder to a node.
            """
        if runsInPlace { return [summary, localSteps, contextSteps].joined(separator: "\n\n") }
        return """
            \(summary)

            # Install and start the cluster. Omit --package if the hosts already have rast:
            rast apply \(pastedFolder) --package rast_*.deb
            """
    }

    private var contextSteps: String {
        let context = shellQuoted(shortName)
        return """
            # On this machine, add a context, wait for a leader, and check the cluster:
            rast context add \(context) --endpoints \(shellQuoted(endpoints)) \
            --cacert \(shellQuoted("\(adminFolder)/ca.pem")) \
            --token-file \(shellQuoted("\(adminFolder)/root.token"))
            rast --context \(context) list --timeout 1m
            rast --context \(context) status
            """
    }

    func localStart(of node: ClusterNode) -> String {
        "(cd \(shellQuoted(nodeFolder(node.id))) && exec rast serve --config rast.json 2>>rast.log) &"
    }

    private var localSteps: String {
        (["# Start each node within its folder:"] + nodes.map(localStart)).joined(separator: "\n")
    }
}
