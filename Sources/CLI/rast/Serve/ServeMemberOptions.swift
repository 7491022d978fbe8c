// The options of `rast serve` for a member: joining, leadership and upgrades.
internal import ArgumentParser
internal import RaftCore
internal import RastCommands
internal import RastJSON
internal import RastProgramSupport
internal import RastServer
internal import RastWire

struct ServeMemberOptions: ParsableArguments {
    @Option(help: .value("list", "Join an existing cluster through one or more peer URLs."))
    var join: ListArgument?
    @Option(
        help: .value(
            "learner|voter",
            "With --join: whether a new member votes once it has caught up. Default: learner."))
    var role: String?
    @Flag(help: "Join as a voter if this node is not in --peers, or was removed. Set it on all nodes.")
    var autoJoin = false
    @Option(
        help: .value(
            "url", "The node's URL for peers. Default: its URL in --peers, or its client URL."))
    var advertisePeer: String?
    @Option(
        help: .value("number", "Do not activate a newer data format, so that a downgrade stays possible."))
    var holdFormat: UInt64?
    @Option(
        help: .value(
            "number", "0 to 100. Leadership moves to the healthy voter with the highest priority."))
    var leaderPriority = LeadershipReport.defaultPriority

    /// `hasID`: whether `--id` is given. `peersToJoin`: the URLs of a `--peers` without this node.
    func apply(
        to configuration: inout RastServer.NodeConfiguration, hasID: Bool, peersToJoin: [BaseURL]
    ) throws(UsageError) {
        configuration.joinsByItself = autoJoin
        if autoJoin, join != nil {
            throw UsageError("--auto-join finds the cluster by --peers: omit --join.")
        }
        if !peersToJoin.isEmpty {
            guard hasID else {
                throw UsageError("--auto-join needs --id, because --peers does not list node 1.")
            }
            configuration.join = JoinSettings(urls: peersToJoin, isVoter: true, hasID: true)
        }
        if let advertisePeer {
            configuration.advertisePeer = try BaseURL(advertisePeer, for: "--advertise-peer")
        }
        if let holdFormat, FormatVersion(holdFormat) < .oldestServed {
            throw UsageError(
                "--hold-format must be at least \(FormatVersion.oldestServed), because this release serves "
                    + "no older format. Raise or remove it, or keep running the release that wrote the data.")
        }
        configuration.heldFormat = holdFormat.map { FormatVersion($0) }
        if !LeadershipReport.priorities.contains(leaderPriority) {
            throw UsageError("--leader-priority expects a number from 0 to 100, not \(leaderPriority).")
        }
        configuration.leaderPriority = leaderPriority
        if let role, role != "learner", role != "voter" {
            throw UsageError("--role expects learner or voter, not \"\(role)\".")
        }
        guard let join else {
            if role == "learner" {
                throw UsageError("--role learner needs --join: --peers lists only voters.")
            }
            return
        }
        var urls: [BaseURL] = []
        for text in Notation.list(join.argument) { urls.append(try BaseURL(text, for: "--join")) }
        configuration.join = JoinSettings(urls: urls, isVoter: role == "voter", hasID: hasID)
    }
}
