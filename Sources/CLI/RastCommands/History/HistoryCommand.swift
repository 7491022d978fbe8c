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

            --from, --to and --by select the changes of a period or a token. With --from, the table hides \
            folders that changed more than 100 times in that period, such as queues and counters, and names \
            them. The command also names the keys whose versions from that period are gone. Times \
            without a time zone are local.

            --purge requires an admin token. It does not affect backups or the current value, so replace or \
            delete a leaked secret first.

            EXAMPLES:
              rast history config/app
              rast get config/app --at 41               print one version in full
              rast history --prefix config/             list recent changes in a folder
              rast history --prefix shop/ --from '2027-01-04 09:00' --to '2027-01-04 10:00'
              rast history --all --from 2d --by deploy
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
    @Option(help: PastMoment.help("Only changes after this state"))
    var from: String?
    @Option(help: PastMoment.help("Only changes up to this state"))
    var to: String?
    @Option(help: .value("name", "Only changes made with this token."))
    var by: String?
    @Flag(inversion: .prefixedNo, help: "Whether to list busy folders. (default: not in a table with --from)")
    var busy: Bool?
    @Flag(help: "Permanently delete the old versions. This cannot be undone.")
    var purge = false
    @OptionGroup var partial: PartialPrefixOption
    @Option(help: "text: a table, or the number of purged values; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup var read: ReadOptions
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let keys = try KeySelection(name, isPrefix: prefix, isAll: all)
        try checkOptions()
        if purge { try partial.check(keys) }
        let selection = try selection()
        var client = try options.client(read)
        var request = keys.historyRequest(purges: purge)
        for (name, value) in selection { request.add(name, value) }
        if prefix || all, !(busy ?? (from == nil || output == .json)) { request.add("busy", "no") }
        // The limit of a revert is costly to find, and does not belong to a search.
        if prefix || all, output == .text, from ?? to ?? by != nil { request.add("earliest", "no") }
        // Registrations and locks would bury the changes that a person can undo.
        let hidesExpiring = (prefix || all) && !purge && output == .text && isatty(STDOUT_FILENO) == 1
        if hidesExpiring { request.add("expiring", "no") }
        let response = try client.send(request)
        if case .key(let key) = keys, response.problem?.code == "key_not_found" {
            let hint = FolderHint(at: key, client).map {
                ", but \($0.text): \(KeySelection.prefix($0.prefix).command("history"))"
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
        let words = (busy.map { [$0 ? "--busy" : "--no-busy"] } ?? []) + options.words
        let table = ChangeTable(keys: keys, selection: selection, otherWords: words)
        if purge, let count = document?["deleted"]?.number {
            try writeLine("\(count)")
            printError(
                count == 0
                    ? "no past versions found for \(keys.text). Check the name."
                    : "current values are kept. The nodes are now removing the old versions from their disks."
            )
        } else if let document, let versions = document["versions"]?.elements {
            guard let oldest = versions.last?["revision"]?.number else {
                table.explainUnseen(in: document)
                throw failed("no version of \(keys.text) matches.")
            }
            try writeTable(
                [["REVISION", "TIME", "BY", "EVENT", "VALUE"]] + versions.map(Self.row(ofVersion:)))
            table.explainUnseen(in: document)
            table.explainNextPage(of: document, before: oldest)
        } else if let document, document["changes"] != nil {
            try table.write(document)
        } else {
            throw failed("\(response.endpoint): its response is not a history.")
        }
    }

    private func checkOptions() throws(UsageError) {
        let ofFolders = [("--limit", limit != nil), (busy == true ? "--busy" : "--no-busy", busy != nil)]
        for (option, isGiven) in ofFolders + [
            ("--from", from != nil), ("--to", to != nil), ("--by", by != nil),
        ] {
            try refuse(option, with: "--purge", if: isGiven && purge)
        }
        for (option, isGiven) in ofFolders where isGiven && !prefix && !all {
            throw UsageError("\(option) requires --prefix or --all.")
        }
        if let limit, limit <= 0 { throw UsageError("--limit expects a positive number, not \(limit).") }
        if by == "" { throw UsageError("--by expects the name of a token.") }
    }

    /// The options that select changes. They have the names of the API's parameters.
    private func selection() throws -> [(name: StaticString, value: String)] {
        let all: [(StaticString, String?)] = [
            ("from", try from.map { try PastMoment($0, option: "--from", options).parameter }),
            ("to", try to.map { try PastMoment($0, option: "--to", options).parameter }),
            ("by", by.map(CommandLineWords.unmarked)), ("limit", limit.map { "\($0)" }),
        ]
        return all.compactMap { name, value in value.map { (name, $0) } }
    }

    /// `writeTable` escapes the cells.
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
}
