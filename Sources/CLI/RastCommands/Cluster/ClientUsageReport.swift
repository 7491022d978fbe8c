// `rast usage --clients`: asks every member for its clients, and prints them with the leases of each token.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport

/// The responses of the members to `/usage/clients`. Both of its requests work at a node's connection limit.
struct ClientUsageReport {
    private var nodes: [(usage: JSONValue, body: [UInt8])] = []
    /// A node has refused the request, as opposed to not answering.
    private var isRefused = false

    /// Reports the members that give no usage on standard error. Fails if none does.
    init(_ options: ClientOptions) throws {
        let timeout = try ClientOptions.nanoseconds(options.timeout)
        let view = ClusterView(of: try options.nodes(), timeoutNanoseconds: timeout, needsReports: false)
        if let denial = view.denial {
            printError(denial.text)
            throw ExitCode(denial.exitStatus)
        }
        guard view.others.isEmpty else {
            throw failed("the nodes belong to \(view.others.count + 1) different clusters.")
        }
        for row in view.rows where row.status == nil {
            printError("\(row.url): \(row.errorText ?? "not asked")")
        }
        let endpoints = view.rows.compactMap { $0.status == nil ? nil : $0.endpoint }
        let request = ClientRequest(.get, path: "/usage/clients")
        for answer in ClusterClient.send(request, toEach: endpoints, timeoutNanoseconds: timeout) {
            switch answer {
            case .failure(let failure): printError("\(failure.endpoint): \(failure.reason)")
            case .success(let response):
                if response.isDenied, nodes.isEmpty { throw refused(response) }
                if response.isSuccess, let usage = JSONValue(response.body) {
                    nodes.append((usage, response.body))
                } else {
                    printError("\(response.endpoint): \(response.errorText)")
                    isRefused = true
                }
            }
        }
        if nodes.isEmpty { throw ExitCode(isRefused ? 1 : 3) }
    }

    func write(as output: OutputFormat, limit: Int) throws {
        if output == .json { return try writeOutput(nodes.flatMap(\.body)) }
        let waits = nodes.contains { $0.usage["waitingWrites"] != nil || $0.usage["delayedWrites"] != nil }
        let titles =
            ["NODE", "CONNECTIONS", "WATCHES", "REQUESTS/S"] + (waits ? ["WAITING", "DELAYED"] : [])
        let fields = ["watches", "requestsPerSecond"] + (waits ? ["waitingWrites", "delayedWrites"] : [])
        let clients = nodes.flatMap { Self.clientRows(of: $0.usage, fields, limit: limit) }
        try writeTable([titles + ["ADDRESS", "TOKEN"]] + clients)
        // Grants do not advance the revision, so the node with the most leases decides among equal ones.
        func progress(_ usage: JSONValue) -> (UInt64, UInt64) {
            (usage["revision"]?.number ?? 0, usage["leaseCount"]?.number ?? 0)
        }
        guard let newest = nodes.map(\.usage).max(by: { progress($0) < progress($1) }) else { return }
        let creators = newest.list("leases").prefix(limit)
        if creators.isEmpty { return }
        var rows = creators.map {
            [$0["count"]?.digits ?? "", $0["keys"]?.digits ?? "", $0["by"]?.string ?? ""]
        }
        let (all, shown) = (progress(newest).1, creators.reduce(0) { $0 + ($1["count"]?.number ?? 0) })
        if all > shown { rows.append(["\(all - shown)", "", "(other tokens)"]) }
        try writeLine("")
        try writeTable([["LEASES", "KEYS", "TOKEN"]] + rows)
    }

    private static func clientRows(of usage: JSONValue, _ fields: [String], limit: Int) -> [[String]] {
        func row(_ client: JSONValue, _ address: String, limit: String = "") -> [String] {
            let start = [usage["node"]?.digits ?? "", (client["connections"]?.digits ?? "") + limit]
            let numbers = fields.map { client[$0]?.digits ?? "0" }
            return start + numbers + [address, client["token"]?.string ?? ""]
        }
        let rows = usage.list("clients").prefix(limit).map { row($0, $0["address"]?.string ?? "(others)") }
        let count = usage["clientCount"]?.number ?? 0
        let title = count > rows.count ? "(all \(count) clients)" : "(all clients)"
        return rows + [row(usage, title, limit: " of \(usage["maxConnections"]?.digits ?? "?")")]
    }
}
