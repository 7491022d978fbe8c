// `rast usage`: shows the largest folders, or the clients of each node.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport

struct UsageCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "usage",
        abstract: "Show the largest folders or the busiest clients.",
        discussion: """
            Like du, shows a total for each folder directly under the prefix, largest first, followed by any \
            quotas. SIZE is the size of the keys and values; MEMORY is what counts toward quotas and \
            --max-store-bytes. Only keys that your token can read are included.

            --clients shows connections, watches, request rates and leases per token and address. It \
            requires an admin token and works without a leader.

            EXAMPLES:
              rast usage
              rast usage logs/ --limit 5
              rast usage --clients
              rast usage --output json | jq -r '.folders[0].prefix'

            EXIT STATUS: 0 success, 1 request rejected, 2 invalid usage, 3 cluster unavailable.
            """)

    @Argument(help: .value("prefix", "Only keys with this prefix."))
    var prefix: String?
    @Flag(help: "Show tokens and addresses instead of folders.")
    var clients = false
    @Option(help: .count("The maximum number of rows in a table."))
    var limit = 20
    @OptionGroup var read: ReadOptions
    @Option(help: "text: tables; json: one object, or with --clients one object per node.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    private static let limitMax = 10_000

    func run() throws {
        guard (1...Self.limitMax).contains(limit) else {
            throw UsageError("--limit expects a number from 1 to \(Self.limitMax), not \(limit).")
        }
        try refuse("PREFIX", with: "--clients", if: clients && prefix != nil)
        if clients { return try ClientUsageReport(options).write(as: output, limit: limit) }
        let prefix = try argumentBytes(prefix ?? "", "PREFIX")
        var request = ClientRequest.read("/usage".utf8)
        request.add("prefix", prefix)
        request.add("limit", "\(limit)")
        if read.consistency == .local { request.add("consistency", "local") }
        var client = try options.client()
        let response = try client.send(request)
        guard response.isSuccess, let usage = JSONValue(response.body) else {
            throw refused(response)
        }
        if output == .json { return try writeOutput(response.body) }
        try writeTable([["SIZE", "MEMORY", "KEYS", "NAME"]] + Self.rows(of: usage))
        if case let quotas = usage.list("quotas"), !quotas.isEmpty {
            try writeLine("")
            try QuotaCommand.show(quotas)
        }
        if usage["partial"]?.boolean == true {
            printError("only the keys that your token may read are counted.")
        }
    }

    /// Folders and single keys by their size, then the rest, and the total.
    private static func rows(of usage: JSONValue) -> [[String]] {
        let (folders, keys) = (usage.list("folders"), usage.list("largestKeys"))
        let named = (folders + keys).sorted { Size($0).bytes > Size($1).bytes }
        var rows = named.map { Size($0).row(($0["prefix"] ?? $0["key"])?.string ?? "") }
        let (total, direct) = (Size(usage), usage["direct"].map(Size.init) ?? Size())
        let moreFolders = Int(usage["folderCount"]?.number ?? 0) - folders.count
        if moreFolders > 0 {
            let rest = total.without([direct] + folders.map(Size.init))
            rows.append(rest.row(moreFolders == 1 ? "(1 more folder)" : "(\(moreFolders) more folders)"))
        }
        let moreKeys = direct.without(keys.map(Size.init))
        if moreKeys.keys > 0 { rows.append(moreKeys.row("(more keys outside of folders)")) }
        rows.append(total.row("(all keys)"))
        if let count = usage["leases"]?["count"]?.number, count > 0 {
            let memory = readable(bytes: usage["leases"]?["memoryBytes"]?.number ?? 0)
            rows.append(["", memory, "", "(\(leaseCount(count)): see rast usage --clients)"])
        }
        return rows
    }

    private struct Size {
        var (keys, bytes, memoryBytes): (UInt64, UInt64, UInt64) = (0, 0, 0)

        init() {}

        init(_ row: JSONValue) {
            keys = row["keys"]?.number ?? 1
            bytes = row["bytes"]?.number ?? 0
            memoryBytes = row["memoryBytes"]?.number ?? 0
        }

        func without(_ parts: [Size]) -> Size {
            parts.reduce(into: self) { rest, part in
                rest.keys -= min(rest.keys, part.keys)
                rest.bytes -= min(rest.bytes, part.bytes)
                rest.memoryBytes -= min(rest.memoryBytes, part.memoryBytes)
            }
        }

        func row(_ name: String) -> [String] {
            [readable(bytes: bytes), readable(bytes: memoryBytes), "\(keys)", name]
        }
    }
}
