// `rast undo`: takes back the changes of some revisions, and no others.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport

struct UndoCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "undo",
        abstract: "Undo a single change, keeping later ones.",
        discussion: """
            Atomically restores the keys that REVISION changed and prints the new revision. If any of those \
            keys has been written since, the command fails and shows the conflicting revision; add that \
            revision to undo both. A permanent value is restored even if its key has been given a TTL. \
            Locks, leased keys and values that had a TTL are skipped.

            Use `rast history` to find revisions, or `rast revert` to roll back a whole folder.

            EXAMPLES:
              rast undo 41 --dry-run                    show the keys and who changed them
              rast undo 41
              rast undo 41-44 47                        undo multiple revisions atomically

            EXIT STATUS: 0 success, 1 conflict, history unavailable, all keys skipped or request rejected, 2 \
            invalid usage, 3 cluster unavailable or outcome unknown.
            """)

    @Argument(help: .value("revision", "The revision of a change, or a range such as 41-44."))
    var revisions: [String]
    @Flag(help: "Preview which keys would be restored or deleted.")
    var dryRun = false
    @Flag(help: "Accept that the values which the undo replaces are too large to keep.")
    var yes = false
    @Option(help: .value("id", "Fail unless the cluster has this id. The first 16 digits are enough."))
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
        let (response, verdict) = try client.sendAfterDryRun(
            undo.request, isDryRun: dryRun, isAccepted: yes, options)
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
            isDryRun: dryRun,
            unchanged: "nothing to undo: that change left the values as they were. If it repeated a value, "
                + "also name the revision that introduced it, which `rast history KEY` lists.")
        guard result.isChange else { return }
        if dryRun { return try verdict.require(isAccepted: yes, isDryRun: true, options) }
        UndoLine.print(for: [result.written], verdict, options, with: &client)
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
