// Adapts the words of the command line for the parser: their order, and negative numbers.
internal import Glibc
package import RastProgramSupport

/// The words of a command line, as the parser gets them.
package enum CommandLineWords {
    /// Commands whose arguments are free text, and may be negative numbers.
    private static let textCommands: Set = [
        "get", "put", "edit", "expire", "delete", "list", "watch", "history", "revert",
    ]
    /// Commands whose argument is always a prefix. They accept `--prefix` too, as the commands for keys do.
    static let prefixCommands: Set = ["list", "watch", "diff", "export", "usage", "exec", "quota"]
    /// Before a word that is an argument, though it begins with a dash. No argument of a process has a NUL.
    private static let mark: Character = "\0"

    /// The options that may come before the command. Each has a value.
    private static let globalOptions: Set<Substring> = [
        "--context", "--endpoints", "--timeout", "--token-file", "--cacert", "--cert", "--cert-key", "--key",
        "--output",
    ]
    private static let commandsWithSubcommands: Set = [
        "members", "token", "cert", "context", "lease", "quota",
    ]

    /// Moves global options behind the command and its subcommand, and writes `-o` as `--output`.
    package static func withCommandFirst(_ words: [String]) -> [String] {
        let end = words.firstIndex(of: "--") ?? words.endIndex
        var rest = (words[..<end].map(withLongOutput) + words[end...])[...]
        var (path, options) = ([String](), [String]())
        while let word = rest.first {
            if globalOptions.contains(word.prefix { $0 != "=" }) {
                let count = word.contains("=") ? 1 : 2
                options += rest.prefix(count)
                rest = rest.dropFirst(count)
                continue
            }
            if word.hasPrefix("-") { break }
            path.append(rest.removeFirst())
            guard path.count == 1, commandsWithSubcommands.contains(word) else { break }
        }
        return path + options + rest
    }

    /// The arguments and the options that select a cluster, up to the first option of the command itself.
    static func leadingArguments(in words: [String]) -> (arguments: [String], cluster: [String]) {
        var arguments: [String] = []
        var cluster: [String] = []
        var rest = words.dropFirst()
        while let word = rest.popFirst() {
            let name = word.prefix { $0 != "=" }
            if globalOptions.contains(name) {
                let value = word.contains("=") ? nil : rest.popFirst()
                if name != "--output" { cluster += [word, value].compactMap { $0 } }
            } else if word.hasPrefix("-") {
                break
            } else {
                arguments.append(word)
            }
        }
        return (arguments, cluster)
    }

    /// kubectl also takes `-o=json` and `-ojson`.
    private static func withLongOutput(_ word: String) -> String {
        if word == "-o" || word.hasPrefix("-o=") { return "--output" + word.dropFirst(2) }
        return ["-ojson", "-otext", "-oyaml"].contains(word) ? "--output=" + word.dropFirst(2) : word
    }

    /// Prepares the words for the parser.
    ///
    /// - Throws: `UsageError` if the first word is no command, with the one that was probably meant.
    package static func prepared(_ words: [String], commands: [String]) throws(UsageError) -> [String] {
        if let first = words.first, globalOptions.contains(first.prefix { $0 != "=" }) {
            throw UsageError(
                "A command is missing after \(first.prefix { $0 != "=" }) and its value; see `rast --help`.")
        }
        guard let command = words.first, !command.hasPrefix("-") else { return words }
        guard commands.contains(command) || command == "help" else {
            throw UsageError(CommandHints.unknownCommand(in: words, among: commands))
        }
        let words = withoutNeedlessPrefixFlag(withCertificateKey(words))
        guard textCommands.contains(command) else { return words }
        let end = words.firstIndex(of: "--") ?? words.endIndex
        let marked = words[..<end].map { isNegativeNumber($0) ? "\(mark)\($0)" : $0 }
        let hasPrefixFlag = ["delete", "history", "revert"].contains(command)
        return marked.flatMap { hasPrefixFlag ? splitPrefix($0) : [$0] } + words[end...]
    }

    private static func withoutNeedlessPrefixFlag(_ words: [String]) -> [String] {
        let own = words.prefix { $0 != "--" }
        guard prefixCommands.contains(words[0]), !own.contains(where: { $0.prefix { $0 != "=" } == "--key" })
        else { return words }
        return own.flatMap(splitPrefix).filter { $0 != "--prefix" } + words[own.endIndex...]
    }

    /// Renames curl's `--key` to `--cert-key` if there is a certificate.
    ///
    /// `rast watch` has its own `--key`. There, it is renamed only if it names a file and `--cert` is given.
    private static func withCertificateKey(_ words: [String]) -> [String] {
        let names = words.prefix { $0 != "--" }.map { $0.prefix { $0 != "=" } }
        let isWatch = words.first == "watch"
        guard !names.contains("--cert-key"),
            names.contains("--cert") || !isWatch && environmentValue("RAST_CERT") != nil
        else { return words }
        var renamed = words
        for index in names.indices where names[index] == "--key" {
            let attached = words[index].dropFirst("--key".count)
            let value = attached.isEmpty ? words.dropFirst(index + 1).first : String(attached.dropFirst())
            if !isWatch || access(value ?? "", F_OK) == 0 { renamed[index] = "--cert-key\(attached)" }
        }
        return renamed
    }

    /// An argument as the user gave it.
    static func unmarked(_ text: String) -> String { text.first == mark ? String(text.dropFirst()) : text }

    /// Completes an error of the parser: without marks, and with advice for a size, or for an argument that
    /// begins with a dash.
    package static func completed(_ error: String, _ words: [String]) -> String {
        let error = error.filter { $0 != mark }
        if error.hasSuffix(" <bytes>'"), error.contains("is invalid") {
            return "\(error): it expects bytes, or a size such as 64MiB, 512Mi or 1.5GB"
        }
        guard error.trimmingPrefix("Error: ").hasPrefix("Unknown option '-"), !error.contains("Did you mean"),
            let command = words.first, textCommands.contains(command),
            command == "put" || !error.contains("'--")
        else { return error }
        return dashAdvice(for: "rast \(command)")
    }

    /// The error for an argument that is taken for an option. It is not quoted, because it may be a secret.
    package static func dashAdvice(for command: String) -> String {
        "An argument starts with a dash, but is not a valid option here. If it is not meant as an option, "
            + "put -- before it, as in `\(command) -- …`."
    }

    /// No option of `rast` begins with a digit.
    private static func isNegativeNumber(_ word: String) -> Bool {
        let rest = word.dropFirst().drop { $0 == "." }
        return word.hasPrefix("-") && word.utf8.count > 1 && rest.first.map { "0"..."9" ~= $0 } == true
    }

    /// `--prefix` of `rast delete`, `history` and `revert` is a flag, so that it may come after the prefix.
    private static func splitPrefix(_ word: String) -> [String] {
        let option = "--prefix="
        return word.hasPrefix(option) ? ["--prefix", String(word.dropFirst(option.count))] : [word]
    }
}
