// Updates the folder of `rast init` under its lock, and reports the result.
internal import RastKeyValue
internal import RastProgramSupport

struct ClusterFolder: ~Copyable {
    private let path: String
    private let history: FolderHistory
    /// Holds the lock that `rast cert` takes too.
    private let admin: CertificateFolder

    init(_ dir: String) throws {
        let path = ClusterLayout.normalized(folder: dir)
        guard !dir.isEmpty, CertificateFolder.exists("\(path)admin") else {
            throw StartFailure("There is no \(path)admin: specify a folder that `rast init` has written.")
        }
        let admin = try CertificateFolder("\(path)admin")
        history = try FolderHistory(of: path)
        self.path = path
        self.admin = admin
    }

    func update(hosts: [String], replicas: [String], renews: Bool, rotatesRoot: Bool) throws {
        var update = try ClusterUpdate(
            ClusterLayout(reading: path), hosts: hosts, replicas: replicas, pastIDs: history.pastIDs())
        if rotatesRoot { try update.rotateRoot() }
        try update.deriveAll(renews: renews)
        if update.changes.isEmpty {
            try writeLine("# Nothing has changed.")
            if let record = try history.lastRecord() {
                let file = KeySelection.pasted("\(record)/\(FolderHistory.stepsFile)")
                try writeLine("# The steps of the last update are in \(file).")
            }
        } else {
            try writeLine(try apply(update))
        }
        for warning in update.warnings { printError("warning: \(warning)") }
    }

    func undo() throws {
        let record = try history.undo()
        try writeLine("The last update is undone. Its files are in \(record). No host was changed.")
    }

    /// After a change of a tokens file: if it is the original of a cluster's folder, its copies follow.
    /// Otherwise a host that is set up later would accept a removed token.
    static func copyTokens(ifOriginal file: String, created: String? = nil) {
        guard file.split(separator: "/").last == "tokens.json",
            let dir = ClusterLayout.folder(ofAdminFile: file)
        else { return }
        do {
            let folder = try ClusterFolder(dir)
            var layout = try ClusterLayout(reading: dir)
            layout.nodes.removeAll { $0.options.entries.isEmpty }
            var update = try ClusterUpdate(layout)
            try update.copyTokens(created: created)
            if update.changes.isEmpty { return }
            printError("the nodes' folders have the new file too.\n\(try folder.apply(update))")
            for warning in update.warnings { printError("warning: \(warning)") }
        } catch {
            printError("warning: the nodes' folders still have the old file. \(error)")
        }
    }

    /// Returns the report.
    private func apply(_ update: ClusterUpdate) throws -> String {
        let record = try history.nextRecord()
        let steps = UpdateSteps.text(of: update, record: record)
        var notes = [FolderHistory.stepsFile: "set -e\n\n\(steps)\n"]
        if let (old, new) = update.rotation {
            notes[UpdateSteps.oldRootFile] = String(decoding: TokenSet.text(of: [old]), as: UTF8.self)
            notes[UpdateSteps.newRootFile] = String(decoding: TokenSet.text(of: [new]), as: UTF8.self)
        }
        try history.apply(update.changes, notes: notes)
        let summary = Self.summary(of: update.changes).map { "#   \($0)" }
        var lines = ["# Changed in \(KeySelection.pasted(path)):"] + summary
        lines.append("# The old files are in \(KeySelection.pasted("\(record)/old")).")
        if update.plan.changesAddresses {
            lines.append(
                "# If the hosts are wrong, take this back before any step: "
                    + "rast init \(KeySelection.pasted(path)) --undo"
            )
        }
        if steps.isEmpty { return lines.joined(separator: "\n") }
        if !update.new.runsInPlace {
            let file = KeySelection.pasted("\(record)/\(FolderHistory.stepsFile)")
            lines.append("# Run the steps in order, and stop if one fails. This does both: bash \(file)")
        }
        return (lines + ["", steps]).joined(separator: "\n")
    }

    /// A line for each folder.
    private static func summary(of changes: FolderChanges) -> [String] {
        let written = changes.written.map {
            $0.path.split(separator: "/").map { KeySelection.pasted(String($0)) }
        }
        let folders = Dictionary(grouping: written) { $0[0] }.sorted { $0.key < $1.key }
        let lines = folders.map { "\($0.key): \($0.value.map { $0[1] }.sorted().joined(separator: " "))" }
        return lines + (changes.removed.isEmpty ? [] : ["removed: \(changes.removed.joined(separator: " "))"])
    }
}
