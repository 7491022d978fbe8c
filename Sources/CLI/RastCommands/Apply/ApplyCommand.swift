// `rast apply`: makes the hosts and the cluster match a directory from `rast init`.
internal import ArgumentParser
internal import RastApplyPlan
internal import RastProgramSupport

struct ApplyCommand<Rules: ServeRules>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "apply",
            abstract: "Install or change a cluster so that it matches its directory.",
            discussion: """
                EXAMPLES:
                  rast apply prod --package rast.deb    install or upgrade the cluster
                  rast apply prod                       apply the changes in prod
                  rast apply prod --dry-run             only show the plan

                Compares a directory from `rast init` with the hosts and the cluster, shows a plan, and asks \
                for confirmation. After an interruption or a failure, run it again. The hosts need systemd, \
                ssh and sudo, and this machine must be able to connect to the nodes.

                EXIT STATUS: 0 the cluster matches, 1 refused or incomplete, 2 usage, 3 no leader.
                """)
    }

    @Argument(
        help: "A directory created by `rast init`.", completion: .directory)
    var dir: String
    @Option(help: .file("Also install this Debian package of rast on the hosts."), completion: .file())
    var package: String?
    @Flag(help: "Show the plan without changing anything. Exits with 0 if the plan can be applied.")
    var dryRun = false
    @Flag(help: "Do not ask for confirmation.")
    var yes = false
    @Flag(help: "Change only the members and the tokens. You copy the files and start the nodes.")
    var noSsh = false
    @Option(help: .time("How long a node may take to start, and then to become ready."))
    var timeout = "5m"

    func run() throws {
        try refuse("--package", with: "--no-ssh", if: package != nil && noSsh)
        let timeout = try ClientOptions.nanoseconds(timeout)
        let folder = try ClusterFolder(dir)
        try reconcile(folder, timeoutNanoseconds: timeout)
    }

    /// The folder stays locked throughout, so neither an update nor a second run can interfere.
    private func reconcile(_ folder: borrowing ClusterFolder, timeoutNanoseconds: UInt64) throws {
        let directory = try ClusterDescription(folder, usesSSH: !noSsh, rules: Rules.self)
        try refuse("--package", with: "`--install-to .`", if: package != nil && directory.layout.runsInPlace)
        let bytes = try package.map { try contents(of: $0, for: "--package", bytesMax: 1 << 30) }
        var reconciler = try Reconciler(directory, package: bytes, timeoutNanoseconds: timeoutNanoseconds)
        do {
            if dryRun { try reconciler.showPlan() } else { try reconciler.apply(asks: !yes) }
        } catch let refusal as ApplyRefusal {
            throw StartFailure(refusal.description)
        }
    }
}
