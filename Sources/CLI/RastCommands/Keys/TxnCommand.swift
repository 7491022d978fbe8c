// `rast txn`: runs a transaction from a file or standard input.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastProgramSupport

struct TxnCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "txn",
        abstract: "Run a transaction and print its revision.",
        discussion: """
            FILE contains the same JSON as a POST /txn request: {"if":[...],"then":[...],"else":[...]}. If \
            any condition fails, the "else" operations run and the command exits with 1. A transaction that \
            changes multiple keys also prints an undo command, and needs --yes if it is too large to undo.

            EXAMPLES:
              rast txn move.json
              rast txn - --output json < move.json      also print the results of reads
              echo '{"then":[{"add":{"key":"visits","by":1}}]}' | rast txn -

            EXIT STATUS: 0 success, 1 condition failed or request rejected, 2 invalid usage, 3 cluster \
            unavailable or outcome unknown.
            """)

    @Argument(help: .file("The transaction, or - for standard input."), completion: .file())
    var file: String
    @Flag(help: "Accept a change that is too large to undo.")
    var yes = false
    @Option(help: "text: the revision; json: the node's response, with the values that were read.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        var client = try options.client()
        let bytes = try fileContents(file, limit: (4, "a transaction"))
        let text = JSONFile(bytes, name: file == "-" ? "standard input" : file)
        if let error = text.syntaxError { throw failed(error) }
        let transaction = JSONValue(text.text)
        let verdict = try transaction.flatMap { try self.verdict(about: $0, with: &client) }
        let response = try client.transact(text.text)
        if response.status == 400 { throw failed(text.located(response.errorText)) }
        guard response.isApplied else { throw refused(response) }
        let revision = try revision(of: response)
        // JSON output promises the results, which only the lost response had. Status 1 would mean that
        // nothing was applied.
        if output == .json, !response.isSuccess {
            printError(response.errorText)
            throw ExitCode(3)
        }
        try output.write(text: "\(revision)", json: response.body)
        let result = JSONValue(response.body)
        let isElse = result?["succeeded"]?.boolean == false
        let results = result?.list("results") ?? []
        let changes = results.map {
            $0["delete"]?["deleted"]?.number ?? ($0["put"] ?? $0["add"] ?? $0["expire"]).map { _ in 1 } ?? 0
        }
        let written = WrittenRevision(revision, keyCount: Int(clamping: changes.reduce(0, +)))
        if var verdict, written.keyCount > 1 {
            let operations = transaction?.list(isElse ? "else" : "then") ?? []
            verdict.skippedCount += zip(operations, results).count { Self.createsExpiringKey($0, result: $1) }
            UndoLine.print(for: [written], verdict, options, with: &client)
        }
        if isElse { throw failed("a condition failed, so the \"else\" operations were applied.") }
    }

    /// Nil for a transaction that changes at most one key.
    private func verdict(
        about transaction: JSONValue, with client: inout ClusterClient
    ) throws -> UndoVerdict? {
        let affected = AffectedKeys(transaction: transaction)
        // The node refuses an empty prefix, and explains why.
        guard Set(affected.keys).count > 1 || !affected.prefixes.isEmpty, !affected.prefixes.contains([])
        else { return nil }
        let verdict = try UndoVerdict(about: affected, isAccepted: yes, with: &client)
        try verdict.require(isAccepted: yes, options)
        return verdict
    }

    private static func createsExpiringKey(_ operation: JSONValue, result: JSONValue) -> Bool {
        ["put", "add"].contains { kind in
            let expiry = operation[kind]?["ttl"] ?? operation[kind]?["lease"]
            return expiry != nil && expiry?.string != "keep" && result[kind]?["version"]?.number == 1
        }
    }
}

extension ClusterClient {
    /// Sends a transaction so that it takes effect at most once.
    mutating func transact(_ json: [UInt8]) throws -> ClientResponse {
        var request = ClientRequest(.post, path: "/txn")
        request.sendsTimeout = true
        request.attach(json: json)
        request.addIdempotencyKey()
        return try send(request)
    }
}
