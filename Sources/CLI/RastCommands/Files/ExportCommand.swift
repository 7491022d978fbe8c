// `rast export`: writes the keys with a prefix as JSON lines, variables, nested settings or files.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastProgramSupport

struct ExportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Export keys as JSON lines, .env, JSON, YAML or files.",
        discussion: """
            Reads all keys at a single revision and validates their names before writing any output. The \
            default format, JSON lines, preserves full key names, content types and TTLs for `rast import`. \
            The other formats strip PREFIX from the names, and skip keys with a TTL or lease. To save the \
            whole cluster, use `rast backup`.

            EXAMPLES:
              rast export app/ > app.jsonl
              rast export app/env/ --format env > .env
              rast export app/ --format yaml > app.yaml
              rast export app/ --to config

            EXIT STATUS: 0 success, 1 no keys, request rejected or output not written, 2 invalid usage, 3 \
            cluster unavailable or transfer interrupted.
            """)

    enum ExportFormat: String, ExpressibleByArgument, CaseIterable { case jsonl, env, json, yaml }

    @Argument(help: .value("prefix", "Only keys with this prefix."))
    var prefix: String?
    @Option(
        name: [.long, .customLong("output")],
        help: "jsonl (the default): one object per key; env: NAME=value; json, yaml: one nested object."
    )
    var format: ExportFormat?
    @Flag(help: "With env: convert names such as db/host or db-host to DB_HOST.")
    var upper = false
    @Option(
        help: .value(
            "name", "With env: allow a protected variable, such as PATH, that controls which code runs."))
    var allow: [String] = []
    @OptionGroup var empty: EmptyPrefixOption
    @OptionGroup var partial: PartialPrefixOption
    @Option(
        help: .value("dir", "Write one file per key into this directory, keeping any other files."),
        completion: .directory)
    var to: String?
    @Option(help: PastMoment.help("Export a past state"))
    var at: String?
    @OptionGroup var read: ReadOptions
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        try refuse("--format", with: "--to", if: format != nil && to != nil)
        if to == "" { throw UsageError("--to expects the name of a folder.") }
        if upper || !allow.isEmpty, format != .env {
            throw UsageError("--upper and --allow require --format env.")
        }
        if prefix == "" {
            throw UsageError("PREFIX is empty. To export all keys, omit it.")
        }
        let prefix = try argumentBytes(prefix ?? "", "PREFIX")
        if writesSettings { try partial.check(prefix) }
        let moment = try at.map { try PastMoment($0, option: "--at", options) }
        var client = try options.client(read)
        try moment?.requireKnown(below: prefix, with: &client)
        var store = EntryStore(client)
        let entries = try exportable(try store.entries(below: prefix, at: moment?.parameter), below: prefix)
        if let to {
            let files = entries.filter { !$0.isFolderMarker }
            try KeyFolder(path: to).write(files, without: prefix)
            return try writeLine("\(to): \(keyCount(files.count))")
        }
        switch format ?? .jsonl {
        case .env: try writeVariables(entries.filter { !$0.isFolderMarker }, without: prefix)
        case .yaml:
            let document = try SettingsDocument(entries, without: prefix)
            printWarnings(document.warnings(inJSON: false))
            try writeOutput(try document.yaml())
        case .json:
            let document = try SettingsDocument(entries, without: prefix)
            let text = try document.json()
            printWarnings(document.warnings(inJSON: true))
            if (try? SourceText(text, name: "").contents(as: nil))?.hasWholeKeys != false {
                printError("these names look like those of a saved response: import them with --format json.")
            }
            try writeOutput(text)
        case .jsonl:
            for start in stride(from: 0, to: entries.count, by: 256) {
                try writeOutput(entries[start...].prefix(256).flatMap(\.exported))
            }
        }
    }

    /// Whether the output has only names without the prefix, and values.
    private var writesSettings: Bool { to != nil || format ?? .jsonl != .jsonl }

    /// Settings cannot record an expiry, so their import would make a session or a lock permanent.
    private func exportable(_ all: [FileEntry], below prefix: [UInt8]) throws(EntryError) -> [FileEntry] {
        let skipped = writesSettings ? all.filter(\.expires).map(\.key) : []
        if !skipped.isEmpty {
            printError(
                "skipped \(keyCount(skipped.count)) with a TTL or lease, which only --format jsonl can "
                    + "record: \(keyNames(skipped))")
        }
        guard all.count > skipped.count || empty.acceptsEmpty else {
            throw EntryError(
                EmptyPrefixOption.problem(of: prefix, lacking: all.isEmpty ? "keys" : "permanent keys"))
        }
        return skipped.isEmpty ? all : all.filter { !$0.expires }
    }

    private func writeVariables(_ entries: [FileEntry], without prefix: [UInt8]) throws {
        var writer = EnvWriter(allowing: allow)
        let names = try VariableNames.names(of: entries.map(\.key), without: prefix, upper: upper)
        for (entry, name) in zip(entries, names) { try writer.add(entry, as: name) }
        writer.warnings.forEach(printError)
        try writeOutput(writer.text)
    }
}

extension EntryError: CommandFailure { var exitStatus: Int32 { 1 } }
