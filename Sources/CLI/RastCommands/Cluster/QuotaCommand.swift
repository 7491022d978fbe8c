// `rast quota`: sets, lists and removes the limits for the memory of prefixes.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastKeyValue
internal import RastProgramSupport

struct QuotaCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "quota",
        abstract: "Limit the memory used by a key prefix.",
        discussion: """
            A quota limits the MEMORY column of `rast usage`. Writes that would exceed it are rejected, but \
            you can always delete keys or make values smaller. If quotas are nested, a write must satisfy \
            all of them. Changing a quota requires an admin token.

            EXAMPLES:
              rast quota set data/ 100MiB
              rast quota list
              rast quota remove data/

            EXIT STATUS: 0 success, 1 request rejected, 2 invalid usage, 3 cluster unavailable.
            """,
        subcommands: [SetQuota.self, ListQuotas.self, RemoveQuota.self])

    static func show(_ quotas: [JSONValue]) throws {
        let rows = quotas.map { quota -> [String] in
            let (used, limit) = (quota["usedBytes"]?.number ?? 0, quota["bytes"]?.number ?? 0)
            let percent = limit == 0 ? "-" : "\(used * 100 / limit)%"
            return [readable(bytes: limit), readable(bytes: used), percent, quota["prefix"]?.string ?? ""]
        }
        try writeTable([["QUOTA", "USED", "USE%", "PREFIX"]] + rows)
    }
}

private struct SetQuota: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Set or change the quota for a prefix.",
        discussion: """
            EXAMPLES:
              rast quota set data/ 100MiB
            """)

    @Argument(help: "The key prefix, such as data/.")
    var prefix: String
    @Argument(help: "The limit, such as 100MiB.")
    var size: String
    @OptionGroup var partial: PartialPrefixOption
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        guard let bytes = Notation.bytes(size) else {
            throw UsageError("SIZE expects a size such as 100MiB, not \"\(size)\".")
        }
        var request = try ClientRequest(.put, quota: prefix)
        try partial.check(Array(prefix.utf8))
        if PrefixFlaw(of: Array(prefix.utf8)) == .endsInStar { request.add("partial", "yes") }
        request.attach(json: JSONWriter.object { $0.field("bytes", bytes) })
        var client = try options.client()
        _ = try client.expectSuccess(request)
        // The quota is set, whether or not this read succeeds.
        let listed = (try? client.send(.read("/quotas".utf8))).flatMap { JSONValue($0.body) }
        guard let quota = listed?.list("quotas").first(where: { $0["prefix"]?.string == prefix }) else {
            return
        }
        try QuotaCommand.show([quota])
        if quota["usedBytes"]?.number ?? 0 > UInt64(bytes) {
            printError("warning: the keys already exceed this quota. They are kept, but cannot grow.")
        }
    }
}

private struct ListQuotas: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the quotas that apply to your token, with their usage.",
        discussion: """
            EXAMPLES:
              rast quota list
            """)

    @OptionGroup var read: ReadOptions
    @Option(help: "text: a table; json: one object per quota.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        var request = ClientRequest.read("/quotas".utf8)
        if read.consistency == .local { request.add("consistency", "local") }
        var client = try options.client()
        let body = try client.expectSuccess(request).body
        let quotas = JSONValue(body)?.list("quotas") ?? []
        guard output == .json else { return try QuotaCommand.show(quotas) }
        try writeOutput(quotas.flatMap { Array(body[$0.range]) + [0x0A] })
    }
}

private struct RemoveQuota: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a quota without deleting any keys.",
        discussion: """
            EXAMPLES:
              rast quota remove data/
            """)

    @Argument(help: "The prefix, as `rast quota list` shows it.")
    var prefix: String
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let request = try ClientRequest(.delete, quota: prefix)
        var client = try options.client()
        let body = try client.expectSuccess(request).body
        guard JSONValue(body)?["deleted"]?.number == 1 || client.hasRepeatedWrite else {
            throw failed("\(quoted(Array(prefix.utf8))) has no quota: `rast quota list` shows the prefixes.")
        }
    }
}

extension ClientRequest {
    fileprivate init(_ method: RequestMethod, quota prefix: String) throws(UsageError) {
        let bytes = try argumentBytes(prefix, "PREFIX")
        guard Quota.isValid(prefix: bytes) else {
            throw UsageError("PREFIX expects 1 to \(Command.shortKeyBytesMax) bytes, such as data/.")
        }
        self.init(method, path: "/quotas")
        add("prefix", bytes)
        (sendsTimeout, isRepeatable) = (true, true)
    }
}
