// `rast init`: writes or updates the files of a secured cluster, and prints the remaining commands.
internal import ArgumentParser
internal import RastProgramSupport

struct InitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Generate or update a production configuration, with TLS and tokens.",
        discussion: """
            DIR/node1, DIR/node2 and so on get the options, certificate, tokens file and backup settings of \
            each host. DIR/admin gets the CA with its key, the admin token, and a scrape job for Prometheus. \
            The command uses no network. It prints the commands that install the files and start the nodes.

            The nodes require a token from their first start on, and also after the loss of all their data.

            --update makes an existing DIR match the listed hosts, or its present ones. A host that is not \
            listed leaves, and OLD=NEW renames one. It keeps the CA, the tokens, the ids and your own \
            options. Replaced files and the remaining commands are saved in DIR/admin/history.

            EXAMPLES:
              rast init prod kv1.example.com kv2.example.com kv3.example.com
              rast init prod 10.0.0.1 10.0.0.2 10.0.0.3 --name production
              rast init trial 127.0.0.1 127.0.0.2 127.0.0.3 --install-to .
              rast init prod --update kv2 kv3 kv5         kv1 leaves, kv5 joins
              rast init prod --update kv2=db2 kv3 kv5     kv2 is now called db2
              rast init prod --update --renew

            EXIT STATUS: 0 done, 1 DIR does not fit or cannot be written, 2 usage.
            """)

    @Argument(help: "A new or empty folder, or with --update an existing one.", completion: .directory)
    var dir: String
    @Argument(help: .value("host", "Each node's name or IP address, with :PORT unless that is 8001."))
    var hosts: [String] = []
    @Option(help: "The cluster's name. (default: the name of DIR)")
    var name: String?
    @Option(
        help: .value(
            "path",
            "The folder on the hosts. With a dot, each node runs in DIR/nodeN. "
                + "(default: \(ClusterLayout.packageFolder))"))
    var installTo: String?
    @Flag(help: "Change the cluster of an existing DIR, and derive its files again.")
    var update = false
    @Flag(help: "With --update: renew the certificates of all nodes.")
    var renew = false
    @Flag(help: "With --update: replace the admin token in DIR/admin/root.token.")
    var rotateRoot = false
    @Option(help: .value("host", "With --update: add a read replica, which does not vote. May be repeated."))
    var replica: [String] = []
    @Flag(help: "Take back the last update of DIR, if you have run none of its steps.")
    var undo = false

    func run() throws {
        let hasUpdateOptions = renew || rotateRoot || !replica.isEmpty
        if hasUpdateOptions, !update {
            throw UsageError("--renew, --rotate-root and --replica need --update.")
        }
        guard update || undo else { return try create() }
        if name != nil || installTo != nil {
            throw UsageError("--name and --install-to are for a new cluster. An update keeps both.")
        }
        try refuse("--undo", with: "a change", if: undo && (hasUpdateOptions || !hosts.isEmpty))
        let folder = try ClusterFolder(dir)
        if undo { return try folder.undo() }
        try folder.update(hosts: hosts, replicas: replica, renews: renew, rotatesRoot: rotateRoot)
    }

    private func create() throws {
        let layout = try ClusterLayout(
            folder: dir, hosts: hosts, name: name, installFolder: installTo ?? ClusterLayout.packageFolder)
        try layout.write()
        try writeLine(layout.instructions)
        for warning in layout.warnings { printError("warning: \(warning)") }
    }
}
