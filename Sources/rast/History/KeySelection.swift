// The keys of `rast history` and `rast revert`, and command lines about them that a user can paste.
internal import RastBlockingClient
internal import RastServer

/// One key, or all keys with a prefix.
enum KeySelection {
    case key([UInt8])
    /// An empty prefix selects all keys.
    case prefix([UInt8])

    /// Reads KEY, --prefix and --all. An empty prefix is refused, because scripts can have unset variables.
    init(_ name: String?, isPrefix: Bool, isAll: Bool) throws(UsageError) {
        if isAll {
            try refuse("KEY", with: "--all", if: !(name ?? "").isEmpty)
            self = .prefix([])
        } else if isPrefix {
            guard let name, !name.isEmpty else {
                throw UsageError(
                    "--prefix expects the beginning of keys, such as flags/. --all means every key.")
            }
            self = .prefix(try argumentBytes(name, "KEY"))
        } else {
            guard let name else { throw UsageError("KEY is missing: give a key, --prefix PREFIX or --all.") }
            self = .key(try keyBytes(name))
        }
    }

    /// For messages, such as `the key "a"`.
    var text: String {
        switch self {
        case .key(let key): "the key \(quoted(key))"
        case .prefix(let prefix): prefix.isEmpty ? "the keys" : "the keys with the prefix \(quoted(prefix))"
        }
    }

    /// A command line for these keys.
    func command(_ name: String, _ options: [String] = []) -> String {
        let (flags, argument): ([String], [UInt8]) =
            switch self {
            case .key(let key): ([], key)
            case .prefix(let prefix): ([prefix.isEmpty ? "--all" : "--prefix"], prefix)
            }
        let word = argument.isEmpty ? [] : [String(decoding: argument, as: UTF8.self)]
        let rest = argument.first == UInt8(ascii: "-") ? options + ["--"] + word : word + options
        return (["rast", name] + flags + rest).map(Self.pasted).joined(separator: " ")
    }

    /// Prints the command that undoes the changes of these keys from a revision on.
    func printUndo(of revision: UInt64, _ cluster: ClientOptions) {
        let credentials = cluster.credentials
        let given: KeyValuePairs = [
            "--endpoints": cluster.endpoints, "--token-file": credentials.tokenFile,
            "--cacert": credentials.cacert, "--cert": credentials.cert, "--cert-key": credentials.certKey,
            // The user may switch to another context before pasting the command.
            "--context": (try? credentials.context(for: cluster.endpoints))?.name,
        ]
        let options = given.flatMap { name, value -> [String] in
            value.map { $0.hasPrefix("-") ? ["\(name)=\($0)"] : [name, $0] } ?? []
        }
        printError("to undo this: \(command("revert", ["--to", "\(max(revision, 2) - 1)"] + options))")
    }

    /// Quotes a word for a shell. Characters that a terminal would interpret need the form `$'\n'`.
    private static func pasted(_ word: String) -> String {
        let shown = printable(Array(word.utf8))
        if shown.utf8.elementsEqual(word.utf8) { return shellWord(word) }
        return "$'\(shown.unicodeScalars.map { $0 == "'" ? "\\'" : String($0) }.joined())'"
    }
}
