// Tells a request for the help or the version from an argument that the parser mistakes for one.
internal import ArgumentParser
internal import RastCommands

/// A command line for which the parser wants to print the help or the version, and exit with 0.
///
/// The parser splits a word with one dash into short flags, and lets `-h` and `--version` outrank every
/// error. So it also takes `rast put KEY -Xhy7` and `rast get KEY --version 1` for such requests, and a
/// script would continue as if they had worked.
struct HelpRequest {
    /// The names of the command and its subcommand.
    private var path: [String] = []
    /// The words after those names.
    private var arguments: ArraySlice<String>

    private static let longOptions = ["--help", HelpText.longOption, "--help-hidden"]
    /// The first words with which the parser itself is addressed.
    private static let parserCommands = [
        "help", "--generate-completion-script", "---completion", "--experimental-dump-help",
    ]

    init(_ typed: [String], root: CommandConfiguration) {
        arguments = typed[...]
        var command = root
        for word in CommandLineWords.withCommandFirst(typed) {
            let subcommands = command.subcommands.map { $0.configuration }
            guard
                let named = subcommands.first(where: { $0.commandName == word || $0.aliases.contains(word) })
            else { break }
            command = named
            path.append(word)
            arguments = arguments.drop { $0 != word }.dropFirst()
        }
    }

    /// Whether the user has asked for nothing else.
    var isIntended: Bool {
        guard let first = arguments.first else { return true }
        if path.isEmpty, Self.parserCommands.contains(where: first.hasPrefix) { return true }
        return arguments.count == 1 && (Self.longOptions + ["-h", "-help", "--version"]).contains(first)
    }

    /// Whether an argument is unmistakably the option for the help.
    var namesHelp: Bool { arguments.contains(where: Self.longOptions.contains) }

    /// The usage error for a request that is not intended.
    var problem: String {
        let command = (["rast"] + path).joined(separator: " ")
        if namesHelp { return "Nothing was done, because of --help. For the help alone: \(command) --help" }
        guard arguments.contains("--version") else { return CommandLineWords.dashAdvice(for: command) }
        return "--version prints the version of rast, and takes no other arguments. For an earlier version "
            + "of a key, see `rast history --help`."
    }
}
