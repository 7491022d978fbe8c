// Prints the changes of a folder for `rast history`, and the commands that show further ones.
internal import RastClientCore

struct ChangeTable {
    let keys: KeySelection
    /// The options of the selection, with durations as times, so that further pages select the same period.
    let selection: [(name: StaticString, value: String)]
    let otherWords: [String]

    func write(_ document: JSONValue) throws {
        let changes = document.list("changes")
        guard let oldest = changes.last?["revision"]?.number else {
            printError("no changes found for \(keys.text).")
            return explainUnseen(in: document)
        }
        try writeTable([["REVISION", "TIME", "BY", "PUT", "DELETED", "KEYS"]] + changes.map(Self.row))
        explain(busy: document.list("busy"))
        explainUnseen(in: document)
        explainNextPage(of: document, before: oldest)
        if let earliest = document["earliest"]?["revert"], let revision = earliest["revision"]?.number,
            oldest <= revision
        {
            let detail = printable(earliest["detail"]?.bytes ?? [])
            printError("a revert of all these keys can go back to revision \(revision). \(detail)")
        }
    }

    func explainNextPage(of document: JSONValue, before oldest: UInt64) {
        guard document["more"]?.boolean == true else { return }
        let kept = selection.filter { "\($0.name)" != "to" }.flatMap { ["--\($0.name)", $0.value] }
        let words = kept + ["--to", "\(oldest - 1)"] + otherWords
        printError("for older changes: \(keys.command("history", words))")
        if selection.isEmpty {
            printError("to search a period without its busy folders, add --from and --to.")
        }
    }

    /// Names the keys whose changes the node could not see.
    func explainUnseen(in document: JSONValue) {
        let unknown = document.list("unknown").compactMap(\.bytes)
        let ranges = document.list("gaps").map { gap in
            let (first, last) = (quoted(gap["first"]?.bytes ?? []), quoted(gap["last"]?.bytes ?? []))
            return first == last ? first : "keys from \(first) to \(last)"
        }
        let names = (unknown.isEmpty ? [] : [KeySummary.text(of: unknown)]) + ranges
        if !names.isEmpty {
            printError(
                "changes may be missing, because their versions are gone: \(names.joined(separator: ", "))")
        }
        if let revision = document["unknownThrough"]?.number {
            printError(
                "changes up to revision \(revision) may be missing, because the cluster was restored or "
                    + "upgraded then.")
        }
    }

    private func explain(busy folders: [JSONValue]) {
        if folders.isEmpty { return }
        let names = folders.map { folder in
            let place = folder["subfolders"]?.boolean == true ? "" : "the keys directly in "
            return
                "\(place)\(quoted(folder["prefix"]?.bytes ?? [])) (\(folder["writes"]?.number ?? 0) writes)"
        }
        printError("busy folders are hidden: \(names.joined(separator: ", ")). Add --busy to include them.")
    }

    /// `writeTable` escapes the cells.
    private static func row(ofChange change: JSONValue) -> [String] {
        let (put, deleted) = (change["put"]?.number ?? 0, change["deleted"]?.number ?? 0)
        let keys = (change["keys"]?.elements ?? []).prefix(3).compactMap(\.string)
        let others = Int(clamping: put &+ deleted) - keys.count
        let missing = change["missing"]?.number.map { " (and up to \($0) whose versions are gone)" } ?? ""
        return [
            change["revision"]?.digits ?? "", change["time"]?.string ?? "", change["by"]?.string ?? "",
            "\(put)", "\(deleted)",
            keys.joined(separator: ", ") + (others > 0 ? " and \(others) more" : "") + missing,
        ]
    }
}
