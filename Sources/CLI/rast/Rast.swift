// The `rast` program: its subcommands, error output and exit status (cli.md).
internal import ArgumentParser
internal import Glibc
internal import RastCommands
internal import RastProgramSupport

@main
struct Rast: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rast",
        abstract: "A distributed key-value store with a plain HTTP API.",
        discussion: """
            EXAMPLES:
              rast dev                       run three nodes on this machine
              rast serve --data DIR          run one node on 127.0.0.1:8001
              rast init prod kv1 kv2 kv3     generate a production configuration
              rast put greeting hello        write a key; `rast get greeting` reads it
              rast watch app/ -- ./reload    run a command after each change
              rast lock nightly -- ./job     run a job on one machine at a time
              rast status --watch            show the leader and all members
              rast backup FILE               back up the store

            Connection options and -o json can appear before or after the command. Requests are retried \
            automatically until --timeout.

            SHELL COMPLETIONS:
              rast --generate-completion-script bash \\
                > ~/.local/share/bash-completion/completions/rast
              rast --generate-completion-script zsh > ~/.zfunc/_rast
              rast --generate-completion-script fish \\
                > ~/.config/fish/completions/rast.fish

            EXIT STATUS: 0 success, 1 the operation failed, 2 invalid usage, 3 cluster unavailable or \
            outcome unknown (the write may still take effect).
            """,
        version: "\(version) (commit \(buildCommit))",
        groupedSubcommands: [
            CommandGroup(name: "Key", subcommands: ClientCommands.keys),
            CommandGroup(name: "Program", subcommands: ClientCommands.programs),
            CommandGroup(
                name: "Cluster",
                subcommands: [DevCommand.self, ServeCommand.self]
                    + ClientCommands.deployment(ServeCommand.self) + ClientCommands.cluster),
            CommandGroup(name: "Security", subcommands: ClientCommands.security),
            CommandGroup(
                name: "Data",
                subcommands: ClientCommands.data + [
                    RestoreCommand.self, RecoverCommand.self, LogCommand.self,
                ]),
            CommandGroup(name: "Testing", subcommands: ClientCommands.testing + [SimulatorLauncher.self]),
        ])

    /// The arguments of the process, with the command first.
    private static let words = CommandLineWords.withCommandFirst(Array(CommandLine.arguments.dropFirst()))

    /// Replaces the parser's own `main`: usage errors exit with 2, and each error takes one line.
    static func main() {
        // Swift's runtime searches for them before the environment, which `setenv` moves.
        if CommandLine.arguments.isEmpty {
            printError("cannot read its arguments: a library in LD_PRELOAD has changed the environment.")
            Glibc.exit(1)
        }
        do {
            var arguments = HelpText.replacingLongOption(in: words)
            try SimulatorLauncher.launchIfNamed(in: arguments)
            if arguments.first == "serve" { arguments = try ServeOptions.completed(arguments) }
            arguments = try prepared(arguments)
            var command = try parseAsRoot(arguments)
            if var serve = command as? ServeCommand {
                serve.givenValues = ServeOptions.values(in: arguments)
                command = serve
            }
            try command.run()
        } catch {
            exitIfFailure(error)
            let code = exitCode(for: error)
            if code.isSuccess { exit(showing: fullMessage(for: error)) }
            printError(oneLine(error))
            Glibc.exit(code == .validationFailure ? 2 : 1)
        }
    }

    /// Prints the help or the version. That is a success only if the user has asked for nothing else.
    private static func exit(showing text: String) -> Never {
        let request = HelpRequest(Array(CommandLine.arguments.dropFirst()), root: configuration)
        if request.isIntended || request.namesHelp {
            printLine(HelpText.arranged(text, for: CommandLine.arguments))
        }
        if request.isIntended { Glibc.exit(0) }
        printError(request.problem)
        Glibc.exit(2)
    }

    fileprivate static func prepared(_ words: [String]) throws(UsageError) -> [String] {
        try CommandLineWords.prepared(words, commands: subcommandNames(of: configuration))
    }

    private static func subcommandNames(of command: CommandConfiguration) -> [String] {
        let subcommands = command.subcommands.map { $0.configuration }
        return subcommands.compactMap(\.commandName) + subcommands.flatMap(\.aliases)
    }

    /// The parser's error and a hint at the right `--help`, without the usage text.
    private static func oneLine(_ error: any Error) -> String {
        let problem = message(for: error).split(separator: "\n").joined(separator: " ")
        let command = configuration.subcommands.map { $0.configuration }
            .first { $0.commandName == words.first }
        let hints = CommandHints(words, subcommands: command.map(subcommandNames(of:)) ?? [])
        if let correction = hints.correction(of: problem) { return correction }
        let text = CommandLineWords.completed(problem, words)
        let hint = fullMessage(for: error).split(separator: "'").last { $0.hasSuffix(" --help") }
        guard let hint else { return text }
        if text.hasSuffix("?") { return "\(text) See `\(hint)`." }
        return "\(text.hasSuffix(".") ? String(text.dropLast()) : text); see `\(hint)`."
    }
}

/// Why the words after `rast` do not parse; nil if they do. The command does not run.
package func syntaxError(in words: [String]) -> String? {
    do {
        let ordered = HelpText.replacingLongOption(in: CommandLineWords.withCommandFirst(words))
        _ = try Rast.parseAsRoot(Rast.prepared(ordered))
        return nil
    } catch {
        return Rast.exitCode(for: error).isSuccess ? nil : Rast.message(for: error)
    }
}
