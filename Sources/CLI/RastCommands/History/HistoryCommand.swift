// `rast history`: shows the versions of a key or the changes of a folder, or purges them.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport

struct HistoryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history",
        abstract: "Show a key's versions or a folder's recent changes.",
        discussion: """
            The cluster keeps the last 10 versions of each key, including deleted keys, unless the key has a \
            TTL or lease. Versions are listed newest first, with times in UTC. BY is the token that made the \
            change. To reverse a change, pass its revision to `rast undo`.

            --purge requires an admin token. It does not affect backups or the current value, so replace or \
            delete a leaked secret first.

            EXAMPLES:
              rast history config/app
              rast get config/app --at 41               print one version in full
              rast history --prefix config/             list recent changes in a folder
              rast history db/password --purge          permanently delete old versions

            EXIT STATUS: 0 success, 1 no versions found or request rejected, 2 invalid usage, 3 cluster \
            unavailable or outcome unknown.
            """)

    @Argument(help: .value("key", "The key, or a key prefix with --prefix."))
    var name: String?
    @Flag(help: "Show changes to all keys that start with KEY.")
    var prefix = false
    @Flag(help: "Show changes to all keys.")
    var all = false
    @Option(help: .count("With --prefix or --all: the maximum number of changes. (default: 100)"))
    var limit: Int?
    @Flag(help: "Permanently delete the old versions. This cannot be undone.")
    var purge = false
    @OptionGroup var partial: PartialPrefixOption
    @Option(help: "text: a table, or the number of purged values; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup var read: ReadOptions
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let keys = try KeySelection(name, isPrefix: prefix, isAll: all)
        try refuse("--limit", with: "--purge", if: limit != nil && purge)
        if let limit {
            guard prefix || all else { throw UsageError("--limit requires --prefix or --all.") }
            guard limit > 0 else { throw UsageError("--limit expects a positive number, not \(limit).") }
        }
        if purge { try partial.check(keys) }
        var client = try options.client(read)
        var request = keys.historyRequest(purges: purge)
        if let limit { request.add("limit", "\(limit)") }
        // Registrations and locks would bury the changes that a person can undo.
        let hidesExpiring = (prefix || all) && !purge && output == .text && isatty(STDOUT_FILENO) == 1
        if hidesExpiring { request.add("expiring", "no") }
        let response = try client.send(request)
        if case .key(let key) = keys, response.problem?.code == "key_not_found" {
            let hint = FolderHint(at: key, client).map {
                ", but \($0.text): rast history --prefix \($0.prefix)"
            }
            if hint == nil { try keys.refuseFolder(for: "history", options.words, with: &client) }
            throw failed("no versions found for \(keys.text)\(hint ?? ".")")
        }
        guard response.isSuccess else { throw refused(response) }
        if hidesExpiring {
            printError("keys with a TTL or lease are hidden. Use --output json to include them.")
        }
        if purge, JSONValue(response.body)?["deleted"]?.number == 0 {
            try keys.refuseFolder(for: "history", ["--purge"] + options.words, with: &client)
        }
        if output == .json { return try writeOutput(response.body) }
        let document = JSONValue(response.body)
        if purge, let count = document?["deleted"]?.number {
            try writeLine("\(count)")
            printError(
                count == 0
                    ? "no past versions found for \(keys.text). Check the name."
                    : "current values are kept. The nodes are now removing the old versions from their disks."
            )
        } else if let versions = document?["versions"]?.elements {
            try writeTable(
                [["REVISION", "TIME", "BY", "EVENT", "VALUE"]] + versions.map(Self.row(ofVersion:)))
        } else if let changes = document?["changes"]?.elements {
            if changes.isEmpty { return printError("no changes found for \(keys.text).") }
            try writeTable(
                [["REVISION", "TIME", "BY", "PUT", "DELETED", "KEYS"]] + changes.map(Self.row(ofChange:)))
            if let earliest = document?["earliest"]?["revert"], let revision = earliest["revision"]?.number,
                changes.last?["revision"]?.number ?? .max <= revision
            {
                let detail = printable(earliest["detail"]?.bytes ?? [])
                printError("a revert of all these keys can go back to revision \(revision). \(detail)")
            }
        } else {
            throw failed("\(response.endpoint): its response is not a history.")
        }
    }

    // `writeTable` escapes the cells.

    private static func row(ofVersion version: JSONValue) -> [String] {
        let value = version["value"]?.string.map { text in
            if version["encoding"]?.string == "base64" { return preview(of: version) }
            let start = String(text.unicodeScalars.prefix(60))
            return text.isEmpty ? "<empty>" : start + (start.utf8.count < text.utf8.count ? "…" : "")
        }
        return [
            version["revision"]?.digits, version["time"]?.string, version["by"]?.string,
            version["event"]?.string, value,
        ]
        .map { $0 ?? "" }
    }

    private static func row(ofChange change: JSONValue) -> [String] {
        let (put, deleted) = (change["put"]?.number ?? 0, change["deleted"]?.number ?? 0)
        let keys = (change["keys"]?.elements ?? []).prefix(3).compactMap(\.string)
        let others = Int(clamping: put &+ deleted) - keys.count
        return [
            change["revision"]?.digits ?? "", change["time"]?.string ?? "", change["by"]?.string ?? "",
            "\(put)", "\(deleted)",
            keys.joined(separator: ", ") + (others > 0 ? " and \(others) more" : ""),
        ]
    }
}
