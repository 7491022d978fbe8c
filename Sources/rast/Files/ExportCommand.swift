// `rast export`: writes the keys with a prefix as JSON lines, variables or files.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastImport
internal import RastServer

struct ExportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Write keys as JSON lines, as variables, or as files.",
        discussion: """
            All keys are of one revision. Nothing is written unless all of them were read and have valid \
            names. JSON lines have whole keys, content types and TTLs, and `rast import` stores them again. \
            Variables and files are named by the keys without PREFIX. For a cluster, use `rast backup`.

            EXAMPLES:
              rast export app/ > app.jsonl
              rast export app/env/ --format env > .env
              rast export app/ --to config

            EXIT STATUS: 0 done, 1 refused or not written, 2 usage, 3 no leader, unreachable or interrupted.
            """)

    enum ExportFormat: String, ExpressibleByArgument, CaseIterable { case jsonl, env }

    @Argument(help: .value("prefix", "Only keys with this prefix."))
    var prefix: String?
    @Option(help: "jsonl (the default): an object for each key; env: NAME='value', safe for a shell.")
    var format: ExportFormat?
    @Option(help: .value("dir", "Write a file for each key. Other files stay."), completion: .directory)
    var to: String?
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        try refuse("--format", with: "--to", if: format != nil && to != nil)
        if to == "" { throw UsageError("--to expects the name of a folder.") }
        let prefix = try argumentBytes(prefix ?? "", "PREFIX")
        var store = EntryStore(try options.client())
        let entries = try store.entries(below: prefix)
        if entries.isEmpty { printError("no key begins with \(quoted(prefix)).") }
        if let to {
            let files = entries.filter { !$0.isFolderMarker }
            try KeyFolder(path: to).write(files, without: prefix)
            try writeLine("\(to): \(keyCount(files.count))")
        } else if format == .env {
            let lines = try entries.filter { !$0.isFolderMarker }.map {
                try EnvFile.assignment(of: $0, to: Array($0.key.dropFirst(prefix.count)))
            }
            try writeOutput(Array(lines.joined()))
        } else {
            for start in stride(from: 0, to: entries.count, by: 256) {
                try writeOutput(entries[start...].prefix(256).flatMap(\.exported))
            }
        }
    }
}

extension EntryError: CommandFailure { var exitStatus: Int32 { 1 } }
