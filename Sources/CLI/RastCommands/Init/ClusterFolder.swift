// Updates the folder of `rast init` under its lock, and reports the result.
internal import Glibc
internal import RastKeyValue
internal import RastProgramSupport

struct ClusterFolder: ~Copyable {
    let path: String
    let history: FolderHistory
    /// Holds the lock that `rast cert` takes too.
    private let admin: CertificateFolder

    init(_ dir: String) throws {
        let path = ClusterLayout.normalized(folder: dir)
        guard !dir.isEmpty, Path.exists("\(path)admin") else {
            throw StartFailure("There is no \(path)admin: specify a directory created by `rast init`.")
        }
        let admin = try CertificateFolder("\(path)admin")
        history = try FolderHistory(of: path)
        self.path = path
        self.admin = admin
    }

    func update(
        hosts: [String], replicas: [String], renews: Bool, rotatesRoot: Bool, rotatesBackup: Bool,
        rules: any ServeRules.Type
    ) throws {
        let layout = try ClusterLayout(reading: path)
        try layout.checkOptions(by: rules)
        let unlisted = Set(try ClusterRecord(of: layout).members ?? []).subtracting(layout.nodes.map(\.id))
        var update = try ClusterUpdate(
            layout, hosts: hosts, replicas: replicas, pastIDs: history.pastIDs(),
            unremoved: history.formerNodes().filter { unlisted.contains($0.node.id) })
        if rotatesRoot { try update.rotateRoot(formerNames: history.formerRoots().map(\.token.name)) }
        if rotatesBackup { try update.rotateBackup(formerNames: history.backupTokens().map(\.token.name)) }
        try update.deriveAll(renews: renews)
        if update.changes.isEmpty {
            recordRevision()
            try writeLine("# Nothing has changed.")
            try writeLine(
                "# The options are valid. To apply edits or earlier updates, run: "
                    + "rast apply \(layout.pastedFolder)"
            )
            try writeLine("# To revert an edited option, edit it again: --undo does not cover manual edits.")
        } else {
            try writeLine(try apply(update))
        }
        for warning in update.warnings { printError("warning: \(warning)") }
    }

    func undo() throws {
        try warnAboutLaterEdits()
        let record = try history.undo()
        recordRevision()
        try writeLine("The last update is undone. Its files are in \(record). No host was changed.")
    }

    /// The operator probably wants to revert the edit, whereas the last update may be months old.
    private func warnAboutLaterEdits() throws {
        guard let last = try history.records().last, Int(last) != nil else { return }
        let record = "\(history.root)/\(last)"
        func modified(_ file: String) -> Int? { Path.regularFileStatus(file)?.st_mtim.tv_sec }
        guard let updated = modified("\(record)/paths") else { return }
        let files = try Path.names(inFolder: path).filter { ClusterNode.id(inName: $0) != nil }.map {
            "\(path)\($0)/rast.json"
        }
        guard let edited = files.first(where: { modified($0) ?? 0 > updated }) else { return }
        let paths = try history.paths(of: record).map { shellQuoted($0.path) }
        printError(
            "warning: \(edited) was edited after the last update. --undo reverts that earlier update, which "
                + "changed: \(paths.joined(separator: " "))")
        if TerminalQuestion.isPossible, !TerminalQuestion.ask("Undo it?", default: false) {
            throw StartFailure("Nothing was changed.")
        }
    }

    /// After a change of a tokens file: if it is the original of a cluster's folder, its copies follow.
    /// Otherwise a host that is set up later would accept a removed token.
    static func copyTokens(ifOriginal file: String, created: String? = nil) {
        guard Path.name(of: file) == "tokens.json",
            let dir = ClusterLayout.folder(ofAdminFile: file)
        else { return }
        do {
            let folder = try ClusterFolder(dir)
            var layout = try ClusterLayout(reading: dir)
            layout.nodes.removeAll { $0.options.entries.isEmpty }
            var update = try ClusterUpdate(layout)
            try update.copyTokens(created: created)
            if update.changes.isEmpty { return }
            printError("the file was also copied to the nodes' folders.\n\(try folder.apply(update))")
            for warning in update.warnings { printError("warning: \(warning)") }
        } catch {
            printError("warning: the nodes' folders still have the old file. \(error)")
        }
    }

    /// Returns the report.
    private func apply(_ update: ClusterUpdate) throws -> String {
        let record = try history.nextRecord()
        // A pipeline may have applied hand edits. If a node's folder is missing, it cannot have.
        try? saveRevision()
        try history.apply(update.changes)
        recordRevision()
        let summary = Self.summary(of: update.changes).map { "#   \($0)" }
        var lines = ["# Changed in \(shellQuoted(path)):"] + summary
        lines.append("# The old files are in \(shellQuoted("\(record)/old")).")
        return (lines + ["", update.instructions(record: record)]).joined(separator: "\n")
    }

    /// `rast apply` records the revision too, but a deployment pipeline may discard its checkout.
    private func recordRevision() {
        do {
            try saveRevision()
        } catch {
            printError("warning: \(error)")
        }
    }

    private func saveRevision() throws {
        let layout = try ClusterLayout(reading: path)
        var record = try ClusterRecord(of: layout)
        try record.addRevision(of: layout)
        try record.save()
    }

    /// A line for each folder.
    private static func summary(of changes: FolderChanges) -> [String] {
        let written = changes.written.map {
            $0.path.split(separator: "/").map { shellQuoted(String($0)) }
        }
        let folders = Dictionary(grouping: written) { $0[0] }.sorted { $0.key < $1.key }
        let lines = folders.map { "\($0.key): \($0.value.map { $0[1] }.sorted().joined(separator: " "))" }
        return lines + (changes.removed.isEmpty ? [] : ["removed: \(changes.removed.joined(separator: " "))"])
    }
}
