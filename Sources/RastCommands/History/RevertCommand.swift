// `rast revert`: gives a key or a folder its state of a past revision or time.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastProgram

struct RevertCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revert",
        abstract: "Undo changes of a key or a folder, and print the new revision.",
        discussion: """
            Changed and deleted keys get their past values, and keys that were created since are deleted, \
            all at one new revision. Locks, and keys that have or had a TTL or lease, are left alone. \
            Standard error names them, and has the command that undoes the revert. If the cluster does not \
            know the past state exactly, nothing changes. A time without a zone is a local one.

            The request has an Idempotency-Key and is retried until --timeout, but takes effect only once. \
            "Outcome unknown" (exit status 3) means that no response arrived in time: the keys may have been \
            reverted, or may still be.

            EXAMPLES:
              rast revert config/app                    undo its last change
              rast revert config/app --to 41
              rast revert --prefix config/ --to 10m --dry-run
              rast revert --prefix config/ --to 2027-01-04T09:30:00Z

            EXIT STATUS: 0 done, 1 the state is not known, the only key is left alone or the node refuses, \
            2 usage, 3 no leader, unreachable or outcome unknown.
            """)

    @Argument(help: .value("key", "The key, or with --prefix the beginning of keys."))
    var name: String?
    @Flag(help: "Revert all keys that begin with KEY.")
    var prefix = false
    @Flag(help: "Revert all keys of the cluster.")
    var all = false
    @Option(help: PastMoment.help("The state to restore (default: before a key's last change)"))
    var to: String?
    @Flag(help: "Print the keys that would be restored or deleted, and change nothing.")
    var dryRun = false
    @Option(help: "text: the revision, or the keys of a dry run; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        if prefix || all, !dryRun { options.nameCluster(before: "reverting") }
        let keys = try KeySelection(name, isPrefix: prefix, isAll: all)
        let named = try to.map { try PastMoment($0, option: "--to") }
        if named == nil, case .prefix = keys {
            throw UsageError("--to is missing. See the changes: \(keys.command("history"))")
        }
        var client = try options.client()
        let moment = try named ?? Self.beforeLastChange(of: keys, with: &client)
        let response = try client.send(keys.revertRequest(to: moment, isDryRun: dryRun))
        if response.status == 410 { printError("nothing was changed.") }
        guard response.isSuccess else {
            throw moment.refusal(response, of: keys, isRevert: true, with: &client)
        }
        guard let result = JSONValue(response.body), let revision = result["revision"]?.number,
            let restored = result["restored"]?.number, let deleted = result["deleted"]?.number
        else { throw failed("\(response.endpoint): its response is not the result of a revert.") }
        let skipped = result["skipped"]?.number ?? 0
        if output == .json { try writeOutput(response.body) }
        if case .key = keys, skipped > 0 {
            throw failed("nothing was changed: \(keys.text) is or was a lock, or had a TTL or lease.")
        }
        if output == .text { try dryRun ? showPlan(result) : writeLine("\(revision)") }
        let isChange = restored > 0 || deleted > 0
        if !isChange {
            printError("nothing to revert: no \(skipped > 0 ? "other " : "")key differs from \(moment.text).")
        } else if dryRun {
            printError("would restore \(keyCount(restored)) and delete \(deleted). Nothing was changed.")
        } else {
            printError("restored \(keyCount(restored)) and deleted \(deleted).")
        }
        if skipped > 0 {
            let names = Self.names(result["skippedKeys"], of: skipped).joined(separator: ", ")
            printError("left alone because of a lock, TTL or lease: \(names)")
        }
        if isChange, dryRun, case .prefix = keys { keys.warnOfRevert(with: &client) }
        if isChange && !dryRun { KeySelection.printUndo(of: [keys], from: revision, options, with: &client) }
    }

    private static func beforeLastChange(
        of key: KeySelection, with client: inout ClusterClient
    ) throws -> PastMoment {
        let response = try client.send(key.historyRequest())
        if response.problem?.code == "key_not_found" { throw failed("no version of \(key.text) is known.") }
        guard response.isSuccess else { throw refused(response) }
        guard let last = JSONValue(response.body)?["versions"]?.elements?.first?["revision"]?.number, last > 1
        else { throw failed("\(response.endpoint): its response is not a history.") }
        return .revision(last - 1)
    }

    private func showPlan(_ result: JSONValue) throws {
        for (action, member) in [("restore", "restored"), ("delete", "deleted")] {
            for name in Self.names(result["\(member)Keys"], of: result[member]?.number ?? 0) {
                try writeLine("\(action)\t\(name)")
            }
        }
    }

    /// The keys that a response names, and the number of the others.
    private static func names(_ keys: JSONValue?, of count: UInt64) -> [String] {
        let names = (keys?.elements ?? []).map { printable($0.bytes ?? []) }
        return names + (count > names.count ? ["<\(count - UInt64(names.count)) more>"] : [])
    }
}
