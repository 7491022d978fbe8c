// `rast txn`: runs a transaction from a file or standard input.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport

struct TxnCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "txn",
        abstract: "Run a transaction and print its revision.",
        discussion: """
            FILE contains the same JSON as a POST /txn request: {"if":[...],"then":[...],"else":[...]}. If \
            any condition fails, the "else" operations run and the command exits with 1. A transaction that \
            changes multiple keys also prints an undo command.

            EXAMPLES:
              rast txn move.json
              rast txn - --output json < move.json      also print the results of reads
              echo '{"then":[{"add":{"key":"visits","by":1}}]}' | rast txn -

            EXIT STATUS: 0 success, 1 condition failed or request rejected, 2 invalid usage, 3 cluster \
            unavailable or outcome unknown.
            """)

    @Argument(help: .file("The transaction, or - for standard input."), completion: .file())
    var file: String
    @Option(help: "text: the revision; json: the node's response, with the values that were read.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        var client = try options.client()
        let bytes = try fileContents(file, limit: (4, "a transaction"))
        let text = JSONFile(bytes, name: file == "-" ? "standard input" : file)
        if let error = text.syntaxError { throw failed(error) }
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
        let changes = (result?.list("results") ?? []).map {
            $0["delete"]?["deleted"]?.number ?? ($0["put"] ?? $0["add"] ?? $0["expire"]).map { _ in 1 } ?? 0
        }
        if changes.reduce(0, +) > 1 { UndoLine.print(for: [revision], options, with: &client) }
        if isElse { throw failed("a condition failed, so the \"else\" operations were applied.") }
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
