// `rast exec`: runs a command with keys as its environment variables (cli.md).
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastJSON
internal import RastServer

struct ExecCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exec",
        abstract: "Run a command with keys as its variables.",
        usage: "rast exec [<options>] <prefix> -- <command> ...",
        discussion: """
            Each key with the prefix becomes an environment variable, named without the prefix. It replaces \
            an inherited one. No shell reads the values. A key is left out with a message if it cannot be a \
            variable, or if its name is one that selects code, such as PATH or LD_PRELOAD.

            With --restart, the command gets SIGTERM after a change, and SIGKILL 10 s later. Then it starts \
            with the new values. It keeps running while no node answers. Signals are passed on to it.

            EXAMPLES:
              rast exec app/ -- printenv PORT         the value of the key app/PORT
              rast exec app/ --restart -- ./server    restart it after each change
              rast exec app/ --allow NODE_OPTIONS -- node server.js

            EXIT STATUS: that of the command (128 plus the signal number if a signal ended it), 1 the node \
            refuses, 2 usage, 3 no leader or unreachable, 126 or 127 the command cannot run.
            """)

    @Argument(help: .value("prefix", "The prefix of the keys, such as app/."))
    var prefix: String
    @OptionGroup var program: CommandArguments
    @Flag(help: "Restart the command when its variables change.")
    var restart = false
    @Option(help: .value("name", "Let a key set this protected variable. May be repeated."))
    var allow: [String] = []
    @Flag(help: "Let the command inherit RAST_TOKEN and RAST_TOKEN_FILE.")
    var keepToken = false
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let prefix = try argumentBytes(prefix, "PREFIX")
        var runner = try CommandRunner(program)
        var reader = KeyReader(try options.client(), prefix: prefix)
        let keys = try reader.read() ?? []
        if keys.isEmpty { printError("no key begins with \(quoted(prefix)): the command gets no values.") }
        let allowed = allow.flatMap { Notation.list($0) }
        var builder = EnvironmentBuilder(prefix: prefix, allowed: allowed, keepsToken: keepToken)
        var environment = builder.environment(with: keys)
        let follower = restart ? try KeyFollower(reader, after: keys) : nil
        // SIGHUP makes many servers reload, so it does not end the restarts.
        func stop(among signals: [Int32]) -> Int32? { signals.first { $0 != SIGHUP } }
        func takeChange() -> Bool {
            guard let new = follower?.takeChanged().map({ builder.environment(with: $0) }) else {
                return false
            }
            defer { environment = new }
            return new != environment
        }
        var processes: ProcessTree?
        while true {
            runner.passSignals(to: &processes)
            if let signal = stop(among: runner.stopSignals) { throw ExitCode(128 + signal) }
            processes = try runner.start(environment: environment)
            let status = try runner.supervise(&processes, wokenBy: follower?.waker) {
                stop(among: $0) == nil && takeChange()
            }
            if let status { throw ExitCode(status) }
            printError("the keys have changed: \(runner.command[0]) is restarted.")
            runner.end(&processes)
            _ = takeChange()
        }
    }
}
