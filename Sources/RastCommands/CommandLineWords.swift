// Adapts the words of the command line for the parser: their order, negative numbers, and names of commands.
internal import Glibc
package import RastProgramSupport

/// The words of a command line, as the parser gets them.
package enum CommandLineWords {
    /// Commands whose arguments are free text, and may be negative numbers.
    private static let textCommands: Set = [
        "get", "put", "edit", "expire", "delete", "list", "watch", "history", "revert",
    ]
    /// Commands whose argument is always a prefix. They accept `--prefix` too, as the commands for keys do.
    private static let prefixCommands: Set = ["list", "watch", "diff", "export", "usage", "exec", "quota"]
    /// The arguments before `--`, for commands that run another one.
    private static let argumentNames = ["lock": ["NAME"], "exec": ["PREFIX"], "register": ["KEY", "VALUE"]]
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
            let wrong = "Unknown command \"\(command)\""
            guard let likely = likelyCommand(for: command, among: commands) else {
                throw UsageError("\(wrong); see `rast --help`.")
            }
            throw UsageError("\(wrong): did you mean `rast \(likely)`? See `rast --help`.")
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
        guard error.hasPrefix("Error: Unknown option '-") || error.hasPrefix("Unknown option '-"),
            !error.contains("'--"), let command = words.first, textCommands.contains(command)
        else { return error }
        let text = error.hasSuffix(".") ? String(error.dropLast()) : error
        return "\(text). Before arguments that begin with a dash, write -- as in `rast \(command) -- …`."
    }

    /// The right command line for a frequent mistake that the parser reports; nil for other errors.
    package static func correction(of error: String, _ words: [String]) -> String? {
        func isUnknown(_ option: String) -> Bool { error.contains("Unknown option '\(option)'") }
        if words.first != "serve", isUnknown("--token") || error.contains("'--token=") {
            return "Other users could see a token on the command line: use --token-file or RAST_TOKEN."
        }
        switch words.first {
        case let name? where argumentNames[name] != nil && !words.contains("--"):
            let names = argumentNames[name] ?? []
            // Options before the command may have values, which look like the command.
            let start = names.count + 1
            let isPlain = words.count > start && !words[1...start].contains { $0.hasPrefix("-") }
            guard error.contains("nexpected argument") || isPlain && error.contains("Unknown option") else {
                return nil
            }
            let command = isPlain ? words[start...].map(shellWord).joined(separator: " ") : "COMMAND"
            let arguments = (isPlain ? words[1..<start].map(shellWord) : names).joined(separator: " ")
            return "Write -- before the command: rast \(name) \(arguments) -- \(command)"
        case let command? where ["diff", "watch"].contains(command) && isUnknown("--prefix"):
            return "Specify either --prefix or --key."
        case "get" where isUnknown("--prefix"):
            return "`rast get` reads one key. For a folder: rast list PREFIX"
        case let command? where command != "serve" && isUnknown("--key"):
            return "--key is the private key of a client certificate, and needs --cert; "
                + "see `rast \(command) --help`."
        case "put" where isUnknown("--value"): return "The value needs no option: rast put KEY VALUE"
        default: return nil
        }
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

    // Mistyped commands -----------------------------------------------------------------------------------

    /// Names that other programs have for the same thing.
    private static let synonyms = [
        "rm": "delete", "remove": "delete", "unset": "delete", "set": "put", "write": "put", "store": "put",
        "add": "put", "read": "get", "cat": "get", "show": "get", "ls": "list", "keys": "list",
        "scan": "list", "start": "serve", "run": "serve", "server": "serve", "nodes": "members",
        "info": "status", "ping": "health", "check": "health", "transaction": "txn", "subscribe": "watch",
        "follow": "watch", "dump": "backup", "save": "backup", "migrate": "import",
        "load": "bench", "benchmark": "bench", "leader": "transfer-leader", "simulator": "simulate",
        "version": "--version", "tls": "cert", "certificate": "cert", "config": "context", "login": "context",
        "rollback": "revert", "versions": "history", "purge": "history", "du": "usage", "rename": "move",
    ]

    /// The command that a wrong name probably means: a synonym, the only one that begins with it, or the
    /// closest one by spelling.
    private static func likelyCommand(for name: String, among commands: [String]) -> String? {
        let name = name.lowercased()
        if let command = synonyms[name] { return command }
        let longer = commands.filter { $0.hasPrefix(name) }
        if longer.count == 1 { return longer[0] }
        let closest = commands.map { (command: $0, distance: distance(Array(name), Array($0))) }
            .min { $0.distance < $1.distance }
        // One error in three letters.
        return closest.flatMap { $0.distance <= max(1, name.count / 3) ? $0.command : nil }
    }

    /// The number of letters to insert, delete, replace, or swap with the next one.
    private static func distance(_ from: [Character], _ to: [Character]) -> Int {
        var rows = [Array(0...to.count)]
        for row in 1..<(from.count + 1) {
            var next = [row]
            for column in 1..<(to.count + 1) {
                let isSame = from[row - 1] == to[column - 1]
                var least = min(
                    rows[row - 1][column] + 1, next[column - 1] + 1,
                    rows[row - 1][column - 1] + (isSame ? 0 : 1))
                if row > 1, column > 1, from[row - 1] == to[column - 2], from[row - 2] == to[column - 1] {
                    least = min(least, rows[row - 2][column - 2] + 1)
                }
                next.append(least)
            }
            rows.append(next)
        }
        return rows[from.count][to.count]
    }
}
