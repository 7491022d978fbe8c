// `rast undo`: takes back the changes of some revisions, and no others.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport

struct UndoCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "undo",
        abstract: "Undo one change, and print the new revision.",
        discussion: """
            The keys that REVISION changed are restored to their previous values, all at one new revision. \
            No other key changes. If one of them was written since, nothing changes, and the error shows the \
            key and its writer. Add that revision to undo both. Locks, and keys that have or had a TTL or \
            lease, are skipped. A token needs the grants for these keys only.

            `rast history` shows the revisions. `rast revert` rolls back a whole folder instead, whatever \
            has changed since.

            The request has an Idempotency-Key and is retried until --timeout, but takes effect only once.

            EXAMPLES:
              rast undo 41 --dry-run                    print its keys and its writer
              rast undo 41
              rast undo 41-44 47                        several revisions, atomically

            EXIT STATUS: 0 done, 1 a key has changed since, the change is not known, all its keys are \
            skipped or the node refuses, 2 usage, 3 no leader, unreachable or outcome unknown.
            """)

    @Argument(help: .value("revision", "The revision of a change, or a range such as 41-44."))
    var revisions: [String]
    @Flag(help: "Print the keys that would be restored or deleted, and change nothing.")
    var dryRun = false
    @Option(help: .value("id", "Refuse unless the cluster has this id, or its first 16 digits."))
    var cluster: String?
    @Option(help: "text: the revision, or the keys of a dry run; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        if let cluster, ![16, 32].contains(cluster.utf8.count) || !cluster.allSatisfy(\.isHexDigit) {
            throw UsageError("--cluster expects an id as in `rast status -o json`, or its first 16 digits.")
        }
        let undo = UndoLine(revisions: try parsedRevisions(), cluster: cluster)
        var client = try options.client()
        let response = try client.send(undo.request(isDryRun: dryRun))
        if response.status == 404 { throw failed("\(response.endpoint): \(UndoLine.oldCluster)") }
        guard response.isSuccess else {
            if output == .json { try writeOutput(response.body) }
            let failure = refused(response)
            for conflict in JSONValue(response.body)?.list("conflicts").dropFirst() ?? [] {
                printError(
                    "\(quoted(conflict["key"]?.bytes ?? [])) has changed too: \(origin(of: conflict)).")
            }
            throw failure
        }
        let result = try RevertResult(response)
        if output == .json { try writeOutput(response.body) }
        let undone = result.document.list("undone")
        let named = undone.map(origin(of:)).joined(separator: "; ")
        let more = undo.revisions.count > undone.count ? "; \(undo.revisions.count - undone.count) more" : ""
        if !result.isChange, result.skipped > 0 {
            throw failed("nothing was changed: \(result.skippedText)")
        }
        if output == .text { try result.writeText(isDryRun: dryRun) }
        printError("\(dryRun ? "would undo" : "undoing") \(named)\(more).")
        result.explain(
            isDryRun: dryRun, unchanged: "nothing to undo: the keys already have their earlier values.")
        if result.isChange, !dryRun { UndoLine.print(for: [result.revision], options, with: &client) }
    }

    private func parsedRevisions() throws(UsageError) -> [UInt64] {
        var all: Set<UInt64> = []
        for word in revisions {
            let ends = word.split(separator: "-", omittingEmptySubsequences: false).map { UInt64($0) ?? 0 }
            guard ends.count <= 2, let first = ends.first, let last = ends.last, first > 1, first <= last,
                last <= Revision.largest.rawValue
            else {
                throw UsageError(
                    "REVISION expects a number of at least 2, or a range such as 41-44, not "
                        + "\(quoted(Array(word.utf8))). `rast history KEY` shows the revisions of a key.")
            }
            all.formUnion((first...last).prefix(Undo.revisionsMax + 1))
            guard all.count <= Undo.revisionsMax else {
                throw UsageError("At most \(Undo.revisionsMax) revisions can be undone at once.")
            }
        }
        return all.sorted()
    }
}

/// The `revision`, `by` and `time` of a change, in words.
func origin(of change: JSONValue) -> String {
    let writer = change["by"]?.bytes.map { " by \(printable($0))" } ?? ""
    let time = change["time"]?.bytes.map { ", of \(printable($0))" } ?? ""
    return "revision \(change["revision"]?.digits ?? "?")\(writer)\(time)"
}
