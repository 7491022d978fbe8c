// `rast init`: writes the files of a secured cluster, and prints the commands that remain (production.md).
internal import ArgumentParser

struct InitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Generate a production configuration, with TLS and tokens.",
        discussion: """
            DIR/node1, DIR/node2 and so on get the options, certificate, tokens file and backup settings of \
            each host. DIR/admin gets the CA with its key, the admin token, and a scrape job for Prometheus. \
            The command uses no network. It prints the commands that install the files and start the nodes.

            The nodes require a token from their first start on, and also after the loss of all their data.

            EXAMPLES:
              rast init prod kv1.example.com kv2.example.com kv3.example.com
              rast init prod 10.0.0.1 10.0.0.2 10.0.0.3 --name production
              rast init trial 127.0.0.1 127.0.0.2 127.0.0.3 --install-to .

            EXIT STATUS: 0 done, 1 DIR is not empty or cannot be written, 2 usage.
            """)

    @Argument(help: "A new or empty folder.", completion: .directory)
    var dir: String
    @Argument(help: .value("host", "Each node's name or IP address, with :PORT unless that is 8001."))
    var hosts: [String]
    @Option(help: "The cluster's name. (default: the name of DIR)")
    var name: String?
    @Option(help: .value("path", "The folder on the hosts. With a dot, each node runs in DIR/nodeN."))
    var installTo = ClusterLayout.packageFolder

    func run() throws {
        let layout = try ClusterLayout(folder: dir, hosts: hosts, name: name, installFolder: installTo)
        try layout.write()
        try writeLine(layout.instructions)
        for warning in layout.warnings { printError("warning: \(warning)") }
    }
}
