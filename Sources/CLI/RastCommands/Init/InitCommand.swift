// `rast init`: writes or updates the files of a secured cluster, and prints the remaining commands.
internal import ArgumentParser
internal import RastProgramSupport

struct InitCommand<Rules: ServeRules>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "init",
            abstract: "Generate or update a production configuration, with TLS and tokens.",
            discussion: """
                EXAMPLES:
                  rast init prod kv1 kv2 kv3                  describe a new cluster
                  rast init prod --update kv2 kv3 kv5         replace kv1 with kv5
                  rast init prod --update kv2=db2 kv3 kv5     rename kv2 to db2
                  rast init prod --update --renew             renew the certificates
                  rast init trial 127.0.0.1 127.0.0.2 127.0.0.3 --install-to .

                Writes each host's files to DIR/nodeN, and the CA and root token to DIR/admin. It works \
                offline: run `rast apply DIR` afterwards. With --update, list either all hosts or none, \
                because an omitted host is removed.

                EXIT STATUS: 0 done, 1 DIR is invalid or cannot be written, 2 usage.
                """)
    }

    @Argument(
        help: "A new or empty directory, or an existing one with --update.", completion: .directory)
    var dir: String
    @Argument(help: .value("host", "Each node's name or IP address, optionally with :PORT (default: 8001)."))
    var hosts: [String] = []
    @Option(help: "The cluster's name. (default: the name of DIR)")
    var name: String?
    @Option(
        help: .value(
            "path",
            "The directory on the hosts. With a dot, each node runs in DIR/nodeN. "
                + "(default: \(ClusterLayout.packageFolder))"))
    var installTo: String?
    @Flag(help: "Update an existing DIR, keeping its CA, tokens, node ids and custom options.")
    var update = false
    @Flag(help: "With --update: renew the certificates of all nodes.")
    var renew = false
    @Flag(help: "With --update: replace the admin token in DIR/admin/root.token.")
    var rotateRoot = false
    @Flag(help: "With --update: replace the token in the nodes' backup.env.")
    var rotateBackup = false
    @Option(help: .value("host", "With --update: add a read replica, which does not vote. May be repeated."))
    var replica: [String] = []
    @Flag(help: "Revert the last update of DIR. This does not change any host.")
    var undo = false

    func run() throws {
        let hasUpdateOptions = renew || rotateRoot || rotateBackup || !replica.isEmpty
        if hasUpdateOptions, !update {
            throw UsageError("--renew, --rotate-root, --rotate-backup and --replica need --update.")
        }
        guard update || undo else { return try create() }
        if name != nil || installTo != nil {
            throw UsageError("--name and --install-to can only be set for a new cluster.")
        }
        try refuse("--undo", with: "a change", if: undo && (hasUpdateOptions || !hosts.isEmpty))
        let folder = try ClusterFolder(dir)
        if undo { return try folder.undo() }
        try folder.update(
            hosts: hosts, replicas: replica, renews: renew, rotatesRoot: rotateRoot,
            rotatesBackup: rotateBackup,
            rules: Rules.self)
    }

    private func create() throws {
        let layout = try ClusterLayout(
            folder: dir, hosts: hosts, name: name, installFolder: installTo ?? ClusterLayout.packageFolder)
        try layout.write()
        try writeLine(layout.instructions)
        for warning in layout.warnings { printError("warning: \(warning)") }
    }
}
