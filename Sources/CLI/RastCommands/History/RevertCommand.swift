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
            the new revision. Locks and keys that have or had a TTL or lease are skipped. If the history is \
            incomplete, nothing is changed. Times without a time zone are local.

            To reverse a single change and keep later ones, use `rast undo`.

            EXAMPLES:
              rast revert config/app                    the value before its last change
              rast revert config/app --to 41
              rast revert --prefix config/ --to 10m --dry-run
              rast revert --prefix config/ --to 2027-01-04T09:30:00Z

            EXIT STATUS: 0 success, 1 history unavailable, the only key was skipped or request rejected, 2 \
            invalid usage, 3 cluster unavailable or outcome unknown.
            """)

    @Argument(help: .value("key", "The key, or a key prefix with --prefix."))
    var name: String?
    @Flag(help: "Revert all keys that start with KEY.")
    var prefix = false
    @Flag(help: "Revert every key in the cluster.")
    var all = false
    @Option(help: PastMoment.help("The state to restore (default: before a key's last change)"))
    var to: String?
    @Flag(help: "Preview which keys would be restored or deleted.")
    var dryRun = false
    @OptionGroup var partial: PartialPrefixOption
    @Option(help: "text: the revision, or the keys of a dry run; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let keys = try KeySelection(name, isPrefix: prefix, isAll: all)
        try partial.check(keys)
        if prefix || all, !dryRun { options.nameCluster(before: "reverting") }
        let named = try to.map { try PastMoment($0, option: "--to", options) }
        if named == nil, case .prefix = keys {
            throw UsageError("--to is missing. See the changes: \(keys.command("history"))")
        }
        var client = try options.client()
        let moment = try named ?? beforeLastChange(of: keys, with: &client)
        let response = try client.send(keys.revertRequest(to: moment, isDryRun: dryRun))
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
            throw failed("nothing was changed: \(keys.text) is or was a lock, or had a TTL or lease.")
        }
        if output == .text { try result.writeText(isDryRun: dryRun) }
        let other = result.skipped > 0 ? "other " : ""
        result.explain(
            isDryRun: dryRun, unchanged: "nothing to revert: no \(other)key differs from \(moment.text).")
        guard result.isChange else { return }
        if !dryRun { return UndoLine.print(for: [result.revision], options, with: &client) }
        if case .prefix = keys { keys.warnOfRevert(with: &client) }
    }

    /// Refuses if that change has undone an earlier one, because another user may just have reverted the key.
    private func beforeLastChange(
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
        let versions = JSONValue(response.body)?.list("versions") ?? []
        guard let last = versions.first, let revision = last["revision"]?.number, revision > 1 else {
            throw failed("\(response.endpoint): its response is not a history.")
        }
        printError("the last change of \(key.text) is \(origin(of: last)).")
        // Before its first version, a key is absent.
        let isFirstBefore = versions.count == 2 && versions[1]["version"]?.number == 1
        if versions.count > 2 || isFirstBefore,
            last["value"]?.bytes == versions.dropFirst(2).first?["value"]?.bytes
        {
            let words = ["--to", "\(revision - 1)"] + (dryRun ? ["--dry-run"] : []) + options.words
            throw failed(
                "nothing was changed, because that change has itself undone \(origin(of: versions[1])). To "
                    + "apply that revision again: \(key.command("revert", words))")
        }
        return .revision(revision - 1)
    }
}
