// `rast delete`: deletes a key, optionally under a condition, or all keys with a prefix.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastJSON
internal import RastProgramSupport

struct DeleteCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete",
        abstract: "Delete a key, or all keys with a prefix.",
        discussion: """
            Prints the new revision. Deleting a key that does not exist succeeds with a note on standard \
            error, unless the name is a folder or you specify --if-revision.

            With --prefix, prints the number of deleted keys and an undo command. Up to 10,000 keys are \
            deleted atomically. The prefix must end in a separator, such as a slash. If the values are too \
            large for the version history, so that the deletion could not be undone, it needs --yes.

            EXAMPLES:
              rast delete greeting
              rast delete greeting --if-revision 7      only if still at revision 7
              rast delete --prefix flags/ --dry-run     preview the keys to be deleted
              rast delete --prefix flags/               delete a whole folder

            EXIT STATUS: 0 success, 1 condition failed, KEY is a folder or request rejected, 2 invalid \
            usage, 3 cluster unavailable or outcome unknown.
            """)

    @Argument(help: .value("key", "The key, or a key prefix with --prefix."))
    var name: String?
    @Flag(help: "Delete all keys that start with KEY.")
    var prefix = false
    @Flag(help: "Delete every key in the cluster.")
    var all = false
    @Flag(help: "With --prefix or --all: list the keys without deleting them.")
    var dryRun = false
    @OptionGroup var consent: BulkChangeOption
    @Option(help: .value("revision", "Only if the key has this revision."))
    var ifRevision: UInt64?
    @Option(help: "text: the revision, or the number of keys; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        if prefix || all {
            try deleteRange()
        } else if dryRun {
            throw UsageError("--dry-run requires --prefix or --all.")
        } else if let name {
            try deleteKey(try keyBytes(name))
        } else {
            throw UsageError("KEY is missing; see `rast delete --help`.")
        }
    }

    private func deleteKey(_ key: [UInt8]) throws {
        var request = ClientRequest.write(.delete, keyPath(key))
        if let ifRevision { WriteCondition.revision(ifRevision).apply(to: &request) }
        var client = try options.client()
        let response = try client.send(request)
        if response.status == 412 { throw failed("nothing was deleted: \(present(key, response)).") }
        guard response.isSuccess else { throw refused(response) }
        let revision = try revision(of: response)
        let isAbsent = JSONValue(response.body)?["deleted"]?.number == 0
        if isAbsent { try refuseFolder(key, client) }
        if output == .json { return try writeOutput(response.body) }
        if isAbsent { return printError("there is no key \(quoted(key)): nothing was deleted.") }
        try writeLine("\(revision)")
    }

    /// A script that means a folder must not continue as if that were gone.
    private func refuseFolder(_ name: [UInt8], _ client: ClusterClient) throws {
        let folder = PrefixFlaw(of: name) == .endsWithinName ? name + "/".utf8 : name
        guard name.last == UInt8(ascii: "/") || FolderHint(at: folder, client) != nil else { return }
        // A command to paste would bypass the guard against an unset variable.
        if let flaw = PrefixFlaw(of: folder), flaw == .onlySeparators {
            throw failed(
                "nothing was deleted. " + flaw.explanation(of: quoted(name), consent: "--prefix --yes"))
        }
        let command = KeySelection.prefix(folder).command("delete", options.words)
        throw failed("nothing was deleted, because \(quoted(name)) is a folder. Use: \(command)")
    }

    // Ranges ----------------------------------------------------------------------------------------------

    private func deleteRange() throws {
        if ifRevision != nil {
            throw UsageError("--if-revision cannot be used with --prefix or --all.")
        }
        let prefix = try argumentBytes(name ?? "", "KEY")
        if all && !prefix.isEmpty {
            throw UsageError("--all deletes every key: omit \(quoted(prefix)).")
        }
        guard all || !prefix.isEmpty else {
            throw UsageError(
                "--prefix expects a key prefix, such as flags/. --all deletes every key.")
        }
        try consent.check(prefix)
        if !dryRun { options.nameCluster(before: "deleting") }
        var client = try options.client()
        if dryRun { try showKeys(prefix, with: &client) }
        let verdict = try UndoVerdict(
            about: AffectedKeys(prefixes: [prefix]), isAccepted: consent.yes, with: &client)
        try verdict.require(isAccepted: consent.yes, isDryRun: dryRun, options)
        if dryRun { return }
        var deleted = DeletedKeys()
        defer { UndoLine.print(for: deleted.revisions, verdict, options, with: &client) }
        do {
            try deleteAll(prefix, counting: &deleted, with: &client)
        } catch {
            if deleted.count > 0 {
                printError("\(deleted.count) keys were deleted before the error.")
                warnOfUnknownStep(after: error)
            }
            throw error
        }
    }

    /// The sum of the steps of a deletion.
    private struct DeletedKeys {
        var count: UInt64 = 0
        /// Of the steps that have deleted keys.
        var revisions: [WrittenRevision] = []

        mutating func add(_ response: ClientResponse) {
            guard let step = JSONValue(response.body), let deleted = step["deleted"]?.number, deleted > 0
            else {
                return
            }
            count += deleted
            guard let revision = step["revision"]?.number else { return }
            revisions.append(WrittenRevision(revision, keyCount: Int(clamping: deleted)))
        }
    }

    private func showKeys(_ prefix: [UInt8], with client: inout ClusterClient) throws {
        var (count, expiring) = (0, 0)
        var cursor: [UInt8]?
        repeat {
            var request = ClientRequest.keys(prefix: prefix)
            if let cursor { request.add("cursor", cursor) }
            let page = JSONValue(try client.expectSuccess(request).body)
            let entries = page?["entries"]?.elements ?? []
            let lines = entries.flatMap { entry -> [UInt8] in
                let key = entry["key"]
                let json = jsonObject(["key": jsonString(key?.string ?? "")])
                return (output == .json ? json : Array(printable(key?.bytes ?? []).utf8)) + [0x0A]
            }
            try writeOutput(lines)
            count += entries.count
            expiring += entries.count { $0["ttl"] != nil || $0["lease"] != nil }
            cursor = page?["next"]?.bytes
        } while cursor != nil
        let warning = expiring > 0 ? ", \(expiring) with a TTL or lease, which undo cannot restore" : ""
        printError("would delete \(keyCount(count))\(warning). Nothing was changed.")
    }

    private func deleteAll(
        _ prefix: [UInt8], counting deleted: inout DeletedKeys, with client: inout ClusterClient
    ) throws {
        while true {
            var request = ClientRequest.write(.delete, "/kv".utf8)
            request.add("prefix", prefix)
            if all { request.add("all", "true") }
            if PartialPrefixOption.isPartial(prefix) { request.add("partial", "yes") }
            let response = try sendDelete(request, with: &client)
            // Nothing was deleted: a node deletes a limited number of keys at once.
            if response.problem?.code == "too_many_keys" {
                if let step = try deleteFirstKeys(of: prefix, with: &client) { deleted.add(step) }
                continue
            }
            let revision = try revision(of: response)
            deleted.add(response)
            let count = deleted.count
            try writeLine(
                output == .json ? "{\"deleted\":\(count),\"revision\":\(revision)}" : "\(count)")
            return
        }
    }

    /// Half of the number that a node deletes at once, because keys can be added between the list and the
    /// deletion.
    private static let stepKeys = 5_000

    /// Deletes the first keys with a prefix. Returns the response; nil if there are none.
    private func deleteFirstKeys(
        of prefix: [UInt8], with client: inout ClusterClient
    ) throws -> ClientResponse? {
        var list = ClientRequest.keys(prefix: prefix)
        list.add("limit", "\(Self.stepKeys)")
        let page = try client.expectSuccess(list)
        let entries = JSONValue(page.body)?["entries"]?.elements ?? []
        guard let first = entries.first?["key"]?.bytes, let last = entries.last?["key"]?.bytes else {
            return nil
        }
        var request = ClientRequest.write(.delete, "/kv".utf8)
        request.add("start", first)
        request.add("end", last + [0])
        return try sendDelete(request, with: &client)
    }

    private func sendDelete(
        _ request: ClientRequest, with client: inout ClusterClient
    ) throws -> ClientResponse {
        let response = try client.send(request)
        guard response.isSuccess || response.problem?.code == "too_many_keys" else { throw refused(response) }
        return response
    }
}
