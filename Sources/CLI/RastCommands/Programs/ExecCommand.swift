// `rast exec`: runs a command with keys as its environment variables (cli.md).
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport

struct ExecCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exec",
        abstract: "Run a command with keys as environment variables.",
        usage: "rast exec [<options>] <prefix> ... -- <command> ...",
        discussion: """
            Each key under PREFIX becomes an environment variable, with the prefix removed from its name. \
            Keys override inherited variables, and values are never interpreted by a shell. Invalid \
            variables and protected names such as PATH or LD_PRELOAD are skipped with a warning. If the \
            first prefix sets no variable, the command is not started. Signals are forwarded to it.

            With --restart, the command is restarted when its values change, and keeps running during \
            cluster outages. Add --one-at-a-time for a rolling restart that stops if an instance fails.

            Manual: docs/guide/programs.md

            EXAMPLES:
              rast exec app/ -- printenv PORT         the value of the key app/PORT
              rast exec all/ app/ --upper -- env      app/db/host becomes DB_HOST
              rast exec app/ --restart -- ./server    restart it after changes
              rast exec app/ --restart --one-at-a-time -- ./server
              rast exec app/ --fallback /var/lib/app/values -- ./server
              rast exec app/ --allow NODE_OPTIONS -- node server.js

            EXIT STATUS: COMMAND's status (128 + N if killed by signal N), or 1 request rejected, no keys \
            or conflicting variable names, 2 invalid usage, 3 cluster unavailable, 126 or 127 COMMAND could \
            not be run.
            """)

    /// The prefixes, and then the command: the parser allows only one list of arguments.
    @Argument(
        help: .value(
            "prefix", "One or more key prefixes, such as app/. Later prefixes override earlier ones."))
    var words: [String]
    @Flag(help: "Use every key in the cluster, instead of a prefix.")
    var all = false
    @OptionGroup var partial: PartialPrefixOption
    @OptionGroup var stop: StopOptions
    @Flag(help: "Convert names such as db/host, db-host or db.host to DB_HOST.")
    var upper = false
    @Flag(help: "Remove trailing newlines from each value.")
    var trimNewline = false
    @Option(help: .value("name", "Let a key set this protected variable. May be repeated."))
    var allow: [String] = []
    @Flag(help: "Let the command inherit RAST_TOKEN and RAST_TOKEN_FILE.")
    var keepToken = false
    @Flag(help: "Restart the command when its variables change.")
    var restart = false
    @Option(
        help: .time("Wait until the keys have been unchanged for this long before restarting. (default: 1s)"))
    var settle: String?
    @OptionGroup var empty: EmptyPrefixOption
    @Flag(help: "Do a rolling restart of the instances that share the first prefix.")
    var oneAtATime = false
    @Option(help: .time("How long an instance must stay up before the next one restarts. (default: 5s)"))
    var minUptime: String?
    @Flag(help: "Treat an exit with status 0 as a failure, even long after a rollout.")
    var exitIsFailure = false
    @Option(help: .value("name", "The lock for rolling restarts. (default: restart/PREFIX)"))
    var lock: String?
    @Option(
        help: .file("Cache the values in this file, and start from it during an outage."),
        completion: .file())
    var fallback: String?
    @OptionGroup var read: ReadOptions
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let command = Array(CommandLine.arguments.drop { $0 != "--" }.dropFirst())
        let given = Array(words.dropLast(command.count))
        try checkUsage(prefixes: given, hasCommand: !command.isEmpty)
        var job = try JobOptions(command, stop)
        (job.endsDescendants, job.isRepeated) = (restart, restart)
        let prefixes = try checkedPrefixes(given)
        let allowsEmpty = empty.acceptsEmpty
        var builder = EnvironmentBuilder(prefixes: prefixes, keepsToken: keepToken)
        builder.allowed = allow.flatMap { Notation.list($0) }
        (builder.isUpper, builder.trimsNewlines) = (upper, trimNewline)
        let settle = try timeOption("--settle", settle ?? "1s")
        var client = try options.client(read)
        let file = fallback.map { FallbackFile(path: $0, prefixes: prefixes, client: client) }
        var turns: RestartTurns?
        if oneAtATime {
            let uptime = try timeOption("--min-uptime", minUptime ?? "5s")
            turns = try RestartTurns(try options.client(), lock: lock, prefixes: prefixes, minUptime: uptime)
            turns?.isExitFailure = exitIsFailure
        }
        try CommandRunner.run(job, as: "exec-runner") { runner in
            var readers = prefixes.map { KeyReader(prefix: $0) }
            var isFallback = false
            func saved(after error: any Error) throws -> KeyState {
                guard let file else { throw error }
                isFallback = true
                return try file.keys(after: error)
            }
            let follower =
                restart
                ? try KeyFollower(
                    readers, client: client, settle: settle, waker: runner.waker, fallback: saved) : nil
            var keys: KeyState
            do {
                keys = try follower?.first ?? KeyState(reading: &readers, by: &client)
                if file != nil, !restart { keys.cluster = try? client.learnMembers() }
            } catch {
                keys = try saved(after: error)
            }
            var variables = try builder.variables(from: keys.ranges)
            if !allowsEmpty, let kept = file?.replacement(for: variables, by: &builder) {
                (keys, variables) = kept
                isFallback = true
            }
            if !allowsEmpty, variables.isBaseEmpty {
                let lacking = keys.ranges[0].isEmpty ? "keys" : "usable variables"
                throw CommandError(
                    description: EmptyPrefixOption.problem(of: prefixes[0], lacking: lacking),
                    exitStatus: 1)
            }
            if !isFallback { try turns?.begin(mayLackLeader: file != nil || read.consistency == .local) }
            // With turns, values must prove themselves before they replace others.
            let isFirst = turns?.isRollingOut == false && fallback.map { access($0, F_OK) != 0 } == true
            if !isFallback, turns == nil || isFirst { file?.save(keys) }
            try runner.start(environment: variables.environment)
            guard let follower else { return runner.waitForEnd() }
            let service = RestartedCommand(
                runner, follower, builder, keys, variables, allowsEmpty: allowsEmpty, fallback: file)
            if let turns { try turns.follow(service) } else { try service.follow() }
            return runner.waitForEnd()
        }
    }

    /// An empty prefix may be an unset variable, and would pass the secrets of every folder.
    private func checkedPrefixes(_ given: [String]) throws(UsageError) -> [[UInt8]] {
        let words = given.isEmpty ? [""] : given
        guard words.contains("") == all else {
            throw UsageError(
                all
                    ? "PREFIX and --all cannot be used together."
                    : "A non-empty PREFIX is expected before --, such as app/. For all keys, add --all.")
        }
        var prefixes: [[UInt8]] = []
        for word in words {
            let prefix = try argumentBytes(word, "PREFIX")
            try partial.check(prefix)
            prefixes.append(prefix)
        }
        return prefixes
    }

    private func checkUsage(prefixes: [String], hasCommand: Bool) throws(UsageError) {
        if !hasCommand, prefixes.count > 1 {
            let count = max(1, prefixes.prefix { $0.hasSuffix("/") }.count)
            let words = prefixes.map(shellQuoted)
            let command = count < words.count ? Array(words[count...]) : ["COMMAND"]
            let line = (words.prefix(count) + ["--"] + command).joined(separator: " ")
            throw UsageError("Put -- before the command: rast exec \(line)")
        }
        if fallback == "" || fallback == "-" { throw UsageError("--fallback expects the name of a file.") }
        let needs = [
            ("--settle", settle != nil, "--restart", restart),
            ("--one-at-a-time", oneAtATime, "--restart", restart),
            ("--min-uptime", minUptime != nil, "--one-at-a-time", oneAtATime),
            ("--exit-is-failure", exitIsFailure, "--one-at-a-time", oneAtATime),
            ("--lock", lock != nil, "--one-at-a-time", oneAtATime),
        ]
        for (option, isGiven, other, hasOther) in needs where isGiven && !hasOther {
            throw UsageError("\(option) needs \(other).")
        }
    }
}
