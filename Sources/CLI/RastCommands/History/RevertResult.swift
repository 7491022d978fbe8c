// Prints the response to a revert or an undo.
internal import RastClientCore
internal import RastImportExport
internal import RastProgramSupport

struct RevertResult {
    let document: JSONValue
    let revision: UInt64
    let restored: UInt64
    let deleted: UInt64

    init(_ response: ClientResponse) throws(StartFailure) {
        guard let document = JSONValue(response.body), let revision = document["revision"]?.number,
            let restored = document["restored"]?.number, let deleted = document["deleted"]?.number
        else { throw StartFailure("\(response.endpoint): its response is not the result of a revert.") }
        (self.document, self.revision, self.restored, self.deleted) = (document, revision, restored, deleted)
    }

    var isChange: Bool { restored > 0 || deleted > 0 }
    var written: WrittenRevision { WrittenRevision(revision, keyCount: Int(clamping: restored + deleted)) }
    var skipped: UInt64 { document["skipped"]?.number ?? 0 }
    var skippedText: String {
        "skipped because of a lock, TTL or lease: \(names("skipped").joined(separator: ", "))"
    }

    /// Writes the new revision, or the keys of a dry run.
    func writeText(isDryRun: Bool) throws {
        guard isDryRun else { return try writeLine("\(revision)") }
        for (action, member) in [("restore", "restored"), ("delete", "deleted")] {
            for name in names(member) { try writeLine("\(action)\t\(name)") }
        }
    }

    /// Prints the numbers of keys on standard error, or else the text for `unchanged` ones.
    func explain(isDryRun: Bool, unchanged: String) {
        if !isChange {
            printError(unchanged)
        } else if isDryRun {
            printError("would restore \(keyCount(restored)) and delete \(deleted). Nothing was changed.")
        } else {
            printError("restored \(keyCount(restored)) and deleted \(deleted).")
        }
        if skipped > 0 { printError(skippedText) }
    }

    /// The keys that the response names, and the number of the others.
    private func names(_ member: String) -> [String] {
        let count = document[member]?.number ?? 0
        let names = document.list("\(member)Keys").map { printable($0.bytes ?? []) }
        return names + (count > names.count ? ["<\(count - UInt64(names.count)) more>"] : [])
    }
}
