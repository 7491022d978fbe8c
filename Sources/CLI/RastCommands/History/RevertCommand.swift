// `rast revert`: rolls a key or a folder back to a past revision or time.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport

struct RevertCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revert",
        abstract: "Roll back a key or folder to an earlier state.",
        discussion: """
            Atomically restores changed and deleted keys, deletes keys that were created later, and prints \
            the new revision. A permanent value is restored even if its key has been given a TTL. Other \
            keys with a TTL or lease, and locks, are skipped. If the history is incomplete, nothing is \
            changed. Times without a time zone are local.

            To reverse a single change and keep later ones, use `rast undo`.

            EXAMPLES:
              rast revert config/app                    its last different value
              rast revert config/app --to 41
              rast revert --prefix config/ --to 10m --dry-run
              rast revert --prefix config/ --to 2027-01-04T09:30:00Z

            EXIT STATUS: 0 success, 1 history unavailable, no different value, the only key was skipped or \
            request rejected, 2 invalid usage, 3 cluster unavailable or outcome unknown.
            """)

    @Argument(help: .value("key", "The key, or a key prefix with --prefix."))
    var name: String?
    @Flag(help: "Revert all keys that start with KEY.")
    var prefix = false
    @Flag(help: "Revert every key in the cluster.")
    var all = false
    @Option(help: PastMoment.help("The state to restore (default: a key's last different value)"))
    var to: String?
    @Flag(help: "Preview which keys would be restored or deleted.")
    var dryRun = false
    @OptionGroup var consent: BulkChangeOption
    @Option(help: "text: the revision, or the keys of a dry run; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let keys = try KeySelection(name, isPrefix: prefix, isAll: all)
        try consent.check(keys)
        if prefix || all, !dryRun { options.nameCluster(before: "reverting") }
        let named = try to.map { try PastMoment($0, option: "--to", options) }
        if named == nil, case .prefix = keys {
            throw UsageError("--to is missing. See the changes: \(keys.command("history"))")
        }
        var client = try options.client()
        let moment = try named ?? lastDifferentValue(of: keys, with: &client)
        // A single key is overwritten as readily as by `rast put`.
        let isAccepted = consent.yes || !(prefix || all)
        let (response, verdict) = try client.sendAfterDryRun(
            { keys.revertRequest(to: moment, isDryRun: $0) }, isDryRun: dryRun, isAccepted: isAccepted,
            options)
        if response.status == 410 { printError("nothing was changed.") }
        guard response.isSuccess else {
            throw moment.refusal(response, of: keys, isRevert: true, with: &client)
        }
        let result = try RevertResult(response)
        if !result.isChange, result.skipped == 0 {
            let words = ["--to", to ?? moment.parameter] + (dryRun ? ["--dry-run"] : [])
            try keys.refuseFolder(for: "revert", words + options.words, with: &client)
        }
        if output == .json { try writeOutput(response.body) }
        if case .key = keys, result.skipped > 0 {
            throw failed("nothing was changed: \(keys.text) is a lock, or has or had a TTL or lease.")
        }
        if output == .text { try result.writeText(isDryRun: dryRun) }
        let other = result.skipped > 0 ? "other " : ""
        result.explain(
            isDryRun: dryRun, unchanged: "nothing to revert: no \(other)key differs from \(moment.text).")
        if case .key = keys, result.deleted > 0 {
            let hint =
                moment.isRevision ? " --to takes a revision of the store, not a version of the key." : ""
            printError(
                "\(keys.text) was created after \(moment.text), so it \(dryRun ? "would be" : "was") deleted."
                    + "\(hint) See its revisions: \(keys.command("history", options.words))")
        }
        guard result.isChange else { return }
        if dryRun { return try verdict.require(isAccepted: isAccepted, isDryRun: true, options) }
        UndoLine.print(for: [result.written], verdict, options, with: &client)
    }

    /// Refuses if the last change has undone an earlier one: another user may just have reverted the key.
    private func lastDifferentValue(
        of key: KeySelection, with client: inout ClusterClient
    ) throws -> PastMoment {
        let response = try client.send(key.historyRequest())
        if response.problem?.code == "key_not_found" {
            try key.refuseFolder(
                for: "revert", ["--to", "REVISION"] + (dryRun ? ["--dry-run"] : []) + options.words,
                with: &client)
            throw failed("no versions found for \(key.text).")
        }
        guard response.isSuccess else { throw refused(response) }
        let history = JSONValue(response.body)
        let versions = history?.list("versions") ?? []
        guard let target = RevertTarget(versions) else {
            throw failed("\(response.endpoint): its response is not a history.")
        }
        printError("the last change of \(key.text) is \(origin(of: target.lastChange)).")
        guard let previous = target.previous, let revision = previous["revision"]?.number else {
            guard let earliest = history?["earliest"]?["revert"], earliest["cause"]?.string != "start",
                let revision = earliest["revision"]?.number, let detail = earliest["detail"]?.bytes
            else {
                throw failed("nothing was changed, because the history of \(key.text) has no other value.")
            }
            throw failed(
                "nothing was changed, because no other value of \(key.text) is retained. Its history before "
                    + "revision \(revision) is incomplete. \(printable(detail))")
        }
        let dryRunWords = dryRun ? ["--dry-run"] : []
        guard Self.isPermanent(previous) else {
            let cause = "nothing was changed, because the previous value of \(key.text) had a TTL or lease."
            let permanent = versions.filter(Self.isPermanent).compactMap { $0["revision"]?.number }
            guard let last = permanent.first(where: { $0 < revision }) else { throw failed(cause) }
            let command = key.command("revert", ["--to", "\(last)"] + dryRunWords + options.words)
            throw failed("\(cause) To restore its last permanent value: \(command)")
        }
        if target.isRestored {
            var command = key.command("revert", ["--to", "\(revision)"] + dryRunWords + options.words)
            if !target.isRepeated, let last = target.lastChange["revision"]?.number {
                let undo = UndoLine(revisions: [last], cluster: UndoLine.clusterID(with: &client))
                command = ([undo.command(options)] + dryRunWords).joined(separator: " ")
            }
            throw failed(
                "nothing was changed, because that change has itself restored an earlier value. To take it "
                    + "back: \(command)")
        }
        printError("its last different value is that of \(origin(of: previous)).")
        return .revision(revision)
    }

    private static func isPermanent(_ version: JSONValue) -> Bool {
        version["event"]?.string == "put" && version["ttl"] == nil && version["lease"] == nil
    }
}
