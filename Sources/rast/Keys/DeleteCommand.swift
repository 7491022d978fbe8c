// `rast delete`: deletes a key, optionally under a condition, or all keys with a prefix.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastServer

struct DeleteCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete",
        abstract: "Delete a key, and print the new revision; or all keys with a prefix.",
        discussion: """
            Deleting an absent key succeeds: it prints a message on standard error instead of a revision. \
            With --if-revision, an absent key fails the condition.

            With --prefix, all keys that begin with KEY are deleted, and their number is printed: 0 if there \
            are none. Up to 10,000 keys disappear at one revision, more of them in several steps. Leases \
            remain. An empty prefix is refused, because scripts can have unset variables: --all deletes \
            every key.

            The request has an Idempotency-Key and is retried until --timeout, but takes effect only once. \
            "Outcome unknown" (exit status 3) means that no response arrived in time: the key may have been \
            deleted, or may still be.

            EXAMPLES:
              rast delete greeting
              rast delete greeting --if-revision 7      only if it has not changed since
              rast delete --prefix flags/               all keys in a folder

            EXIT STATUS: 0 done, 1 the condition is false or the node refuses, 2 usage, 3 no leader, \
            unreachable or outcome unknown.
            """)

    @Argument(help: ArgumentHelp("The key, or with --prefix the beginning of keys.", valueName: "key"))
    var name: String?
    @Flag(help: "Delete all keys that begin with KEY.")
    var prefix = false
    @Flag(help: "Delete all keys of the cluster.")
    var all = false
    @Option(help: ArgumentHelp("Only if the key has this revision.", valueName: "revision"))
    var ifRevision: UInt64?
    @Option(help: "text: the revision, or the number of keys; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        if prefix || all {
            try deleteRange()
        } else if let name {
            try deleteKey(try keyBytes(name))
        } else {
            throw UsageError("KEY is missing; see `rast delete --help`.")
        }
    }

    private func deleteKey(_ key: [UInt8]) throws {
        var request = ClientRequest(.delete, path: keyPath(key))
        request.sendsTimeout = true
        request.addIdempotencyKey()
        if let ifRevision {
            request.headers.append(ClientRequest.Header("If-Match", Array("\"\(ifRevision)\"".utf8)))
        }
        var client = try options.client()
        let response = try send(request, with: &client)
        if response.status == 412 { throw failed("nothing was deleted: \(present(key, response)).") }
        guard response.isSuccess else { throw refused(response) }
        let revision = try revision(of: response)
        if output == .json {
            try writeOutput(response.body)
        } else if JSONValue(response.body)?["deleted"]?.number == 0 {
            let hint = FolderHint(at: key, options).map { " \($0.text): rast delete --prefix \($0.prefix)" }
            printError("there is no key \(quoted(key)): nothing was deleted.\(hint ?? "")")
        } else {
            try writeLine("\(revision)")
        }
    }

    // Ranges ----------------------------------------------------------------------------------------------

    private func deleteRange() throws {
        if ifRevision != nil {
            throw UsageError("--if-revision goes with one key, not with --prefix or --all.")
        }
        let prefix = try argumentBytes(name ?? "", "KEY")
        if all && !prefix.isEmpty {
            throw UsageError("--all deletes every key: leave out \(quoted(prefix)).")
        }
        guard all || !prefix.isEmpty else {
            throw UsageError(
                "--prefix expects the beginning of keys, such as flags/. --all deletes every key.")
        }
        var client = try options.client()
        var deleted: UInt64 = 0
        while true {
            var request = ClientRequest(.delete, path: "/kv")
            appendParameter("prefix", prefix, to: &request.query)
            if all { appendParameter("all", Array("true".utf8), to: &request.query) }
            let response = try sendDelete(request, after: deleted, with: &client)
            // Nothing was deleted: a node deletes a limited number of keys at once.
            if response.problem?.code == "too_many_keys" {
                deleted += try deleteFirstKeys(of: prefix, after: deleted, with: &client)
                continue
            }
            let revision = try revision(of: response)
            deleted += JSONValue(response.body)?["deleted"]?.number ?? 0
            try writeLine(
                output == .json ? "{\"deleted\":\(deleted),\"revision\":\(revision)}" : "\(deleted)")
            return
        }
    }

    /// Half of the number that a node deletes at once, because keys can be added between the list and the
    /// deletion.
    private static let stepKeys = 5_000

    /// Deletes the first keys with a prefix. Returns their number.
    private func deleteFirstKeys(
        of prefix: [UInt8], after deleted: UInt64, with client: inout ClusterClient
    ) throws -> UInt64 {
        var list = ClientRequest(.get, path: "/kv")
        appendParameter("prefix", prefix, to: &list.query)
        appendParameter("limit", Array("\(Self.stepKeys)".utf8), to: &list.query)
        appendParameter("keys", to: &list.query)
        list.sendsTimeout = true
        let page = try send(list, with: &client)
        guard page.isSuccess else { throw refused(page) }
        let entries = JSONValue(page.body)?["entries"]?.elements ?? []
        guard let first = entries.first?["key"]?.bytes, let last = entries.last?["key"]?.bytes else {
            return 0
        }
        var request = ClientRequest(.delete, path: "/kv")
        appendParameter("start", first, to: &request.query)
        appendParameter("end", last + [0], to: &request.query)
        let response = try sendDelete(request, after: deleted, with: &client)
        return JSONValue(response.body)?["deleted"]?.number ?? 0
    }

    /// Sends a deletion. If it fails, the error says how many keys earlier ones have deleted.
    private func sendDelete(
        _ request: ClientRequest, after deleted: UInt64, with client: inout ClusterClient
    ) throws -> ClientResponse {
        var request = request
        request.sendsTimeout = true
        request.addIdempotencyKey()
        func report() { if deleted > 0 { printError("\(deleted) keys were deleted before the error.") } }
        let response: ClientResponse
        do {
            response = try send(request, with: &client)
        } catch {
            report()
            throw error
        }
        guard response.isSuccess || response.problem?.code == "too_many_keys" else {
            report()
            throw refused(response)
        }
        return response
    }
}
