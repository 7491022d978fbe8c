// Names the right command after a frequent mistake, such as a command or an option of etcdctl or Consul.
internal import RastClientCore

/// The hints for a command line that the parser has refused. So a hint never changes a valid command.
package struct CommandHints {
    /// The words after `rast`, with the command first.
    private let words: [String]
    /// The names and aliases of the command's subcommands.
    private let subcommands: [String]

    package init(_ words: [String], subcommands: [String]) {
        self.words = words
        self.subcommands = subcommands
    }

    /// The message that replaces this error of the parser; nil if the mistake is no frequent one.
    package func correction(of error: String) -> String? {
        guard let command = words.first else { return nil }
        // The parser takes PEM text for an option, because it begins with dashes.
        if words.prefix(while: { $0 != "--" }).contains(where: { $0.contains("-----BEGIN") }) {
            return command == "put"
                ? "The value starts with a dash: put -- before the key, or use --file."
                : "An argument is PEM text instead of a path; specify a file, not its contents."
        }
        return wrongSubcommand(of: command) ?? missingSeparator(of: command, error)
            ?? wrongOption(of: command, error) ?? wrongArguments(of: command, error)
    }

    private static func line(_ words: [String]) -> String {
        shellCommand(["rast"] + words)
    }

    // Options and arguments -------------------------------------------------------------------------------

    /// The arguments before `--`, for commands that run another one.
    private static let argumentNames = ["lock": ["NAME"], "exec": ["PREFIX"], "register": ["KEY", "VALUE"]]
    /// The options with which other programs select a folder.
    private static let recursiveOptions: Set = ["--recurse", "--recursive", "-recurse", "-r", "-R", "-rf"]
    /// Commands that take one key, or a folder with `--prefix`.
    private static let keyOrFolderCommands: Set = ["delete", "history", "revert", "copy", "cp", "move", "mv"]
    private static let keyCommands: Set = ["get", "put", "edit", "expire", "delete", "history", "revert"]

    private func missingSeparator(of command: String, _ error: String) -> String? {
        guard let names = Self.argumentNames[command], !words.contains("--") else { return nil }
        // Options before the program may have values, which look like the program.
        let start = names.count + 1
        let isPlain = words.count > start && !words[1...start].contains { $0.hasPrefix("-") }
        guard error.contains("nexpected argument") || isPlain && error.contains("Unknown option") else {
            return nil
        }
        let program = isPlain ? shellCommand(words[start...]) : "COMMAND"
        let arguments = (isPlain ? words[1..<start].map(shellQuoted) : names).joined(separator: " ")
        return "Put -- before the command: rast \(command) \(arguments) -- \(program)"
    }

    private func wrongOption(of command: String, _ error: String) -> String? {
        func isUnknown(_ option: String) -> Bool { error.contains("Unknown option '\(option)'") }
        if command == "serve" { return nil }
        if isUnknown("--token") || error.contains("'--token=") {
            return "Other users could see a token on the command line: use --token-file or RAST_TOKEN."
        }
        let recursive = words.firstIndex { Self.recursiveOptions.contains($0) && isUnknown($0) }
        if command == "get", isUnknown("--prefix") || recursive != nil {
            return "`rast get` reads one key. For a folder: rast list PREFIX"
        }
        if let recursive { return wrongRecursion(of: command, at: recursive) }
        if ["diff", "watch"].contains(command), isUnknown("--prefix") {
            return "Specify either --prefix or --key."
        }
        if isUnknown("--key") {
            let certificate = "--key is the private key of a client certificate, and needs --cert"
            return Self.keyCommands.contains(command)
                ? "Pass the key as an argument: rast \(command) KEY. \(certificate)."
                : "\(certificate); see `rast \(command) --help`."
        }
        if command == "put", isUnknown("--value") {
            return "Pass the value as an argument: rast put KEY VALUE"
        }
        return nil
    }

    private func wrongRecursion(of command: String, at index: Int) -> String? {
        var corrected = words
        if Self.keyOrFolderCommands.contains(command) {
            corrected[index] = "--prefix"
            return "Unknown option '\(words[index])'. For a folder: \(Self.line(corrected))"
        }
        guard CommandLineWords.prefixCommands.contains(command) else { return nil }
        corrected.remove(at: index)
        return "Unknown option '\(words[index])'. Subfolders are always included: \(Self.line(corrected))"
    }

    private func wrongArguments(of command: String, _ error: String) -> String? {
        let (arguments, cluster) = CommandLineWords.leadingArguments(in: words)
        if command == "undo", error.contains("Missing expected argument") {
            return "REVISION is missing. `rast history --prefix PREFIX` and `rast history --all` show the "
                + "revisions of recent changes."
        }
        if command == "diff", arguments.count == 2 {
            let exports = arguments.map { "<(\(Self.line(["export", $0, "--format", "yaml"] + cluster)))" }
            return "`rast diff` compares two versions of one folder. To compare two folders: diff -u "
                + exports.joined(separator: " ")
        }
        return nil
    }

    // Commands --------------------------------------------------------------------------------------------

    /// Names that other programs have for the same thing. Two words take precedence over one.
    private static let synonyms = [
        "rm": "delete", "remove": "delete", "unset": "delete", "set": "put", "write": "put", "store": "put",
        "read": "get", "cat": "get", "show": "get", "ls": "list", "keys": "list",
        "scan": "list", "start": "serve", "run": "serve", "server": "serve", "nodes": "members",
        "info": "status", "ping": "health", "check": "health", "transaction": "txn", "subscribe": "watch",
        "follow": "watch", "dump": "backup", "save": "backup", "migrate": "import",
        "load": "bench", "benchmark": "bench", "leader": "transfer-leader", "simulator": "simulate",
        "version": "--version", "tls": "cert", "certificate": "cert", "config": "context", "login": "context",
        "rollback": "revert", "versions": "history", "purge": "history", "du": "usage", "rename": "move",
        "snapshot": "backup", "snapshot restore": "restore", "snapshot status": "backup --verify",
        "snapshot inspect": "backup --verify", "endpoint": "status", "endpoint health": "health",
        "move-leader": "transfer-leader", "user": "token", "role": "token", "auth": "token", "acl": "token",
    ]
    /// `rast put` would overwrite the counter that these are meant to change.
    private static let counterCommands: Set = [
        "add", "inc", "incr", "incrby", "increment", "decr", "decrement",
    ]
    /// Each row has the names for one action of subcommands.
    private static let subcommandSynonyms = [
        ["revoke", "remove", "delete", "del", "rm"], ["create", "add", "set", "new"], ["list", "ls", "show"],
        ["update", "edit"],
    ]

    /// The error for words that begin with no command, with the one that was probably meant.
    static func unknownCommand(in words: [String], among commands: [String]) -> String {
        // Consul and Vault have their commands for keys below `kv`.
        let names = words.dropFirst(words.first == "kv" ? 1 : 0).prefix(2).map { $0.lowercased() }
        if let name = names.first, counterCommands.contains(name) {
            return """
                Unknown command "\(name)". To change a counter, use a transaction: \
                echo '{"then":[{"add":{"key":"KEY","by":1}}]}' | rast txn -
                """
        }
        let likely =
            synonyms[names.joined(separator: " ")]
            ?? names.first.flatMap { synonyms[$0] ?? similarName(to: $0, among: commands) }
        return unknown(words.prefix(1), meaning: likely, help: "rast --help")
    }

    private func wrongSubcommand(of command: String) -> String? {
        guard !subcommands.isEmpty, words.count > 1, !words[1].hasPrefix("-"), !subcommands.contains(words[1])
        else { return nil }
        let name = words[1].lowercased()
        let synonym = Self.subcommandSynonyms.first { $0.contains(name) }?.first { subcommands.contains($0) }
        let likely = synonym ?? Self.similarName(to: name, among: subcommands)
        return Self.unknown(
            words.prefix(2), meaning: likely.map { "\(command) \($0)" }, help: "rast \(command) --help")
    }

    private static func unknown(_ typed: ArraySlice<String>, meaning likely: String?, help: String) -> String
    {
        let wrong = "Unknown command \"\(typed.joined(separator: " "))\""
        guard let likely else { return "\(wrong); see `\(help)`." }
        return "\(wrong): did you mean `rast \(likely)`? See `\(help)`."
    }

    /// The only name that begins with the typed one, or else the closest one by spelling.
    private static func similarName(to typed: String, among names: [String]) -> String? {
        let longer = names.filter { $0.hasPrefix(typed) }
        if longer.count == 1 { return longer[0] }
        let closest = names.map { (name: $0, distance: distance(Array(typed), Array($0))) }
            .min { $0.distance < $1.distance }
        // One error in three letters.
        return closest.flatMap { $0.distance <= max(1, typed.count / 3) ? $0.name : nil }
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
