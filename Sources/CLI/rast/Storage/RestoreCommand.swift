// `rast restore`: creates the first node of a new cluster from a backup.
internal import ArgumentParser
internal import RaftCore
internal import RastCommands
internal import RastJSON
internal import RastKeyValue
internal import RastProgramSupport
internal import RastServer
internal import RastService
internal import RastSnapshot
internal import RastStorage
internal import RastSystem
internal import RastWire

struct RestoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Create a new cluster from a backup.",
        discussion: """
            Verifies the backup, writes it to an empty or new data directory, and prints the commands to \
            start the cluster. If the restore is interrupted, run it again; the node cannot start until then.

            Restore on one node only, because every restore creates a separate cluster with a new id and a \
            higher revision. Start the other nodes with empty directories and the same --peers, and they \
            copy the data automatically.

            Manual: docs/operations/backups.md

            EXAMPLES:
              rast restore backup.gz --data data/1
              rast serve --id 1 --data data/1 --listen HOST1:8001 --peers 1=URL,2=URL,3=URL
              rast serve --id 2 --data empty/2 --listen HOST2:8001 \\
                --peers 1=URL,2=URL,3=URL
              ssh backups cat rast.gz | rast restore - --data data/1

            EXIT STATUS: 0 success, 1 invalid backup or directory, 2 invalid usage.
            """)

    @Argument(help: .file("The backup, or - for standard input."), completion: .file())
    var file: String
    @Option(help: .value("dir", "The new data directory."), completion: .directory)
    var data: String
    @Option(
        help: .value(
            "id", "The new node's id (default: the id that `rast init` configured for this directory, or 1).")
    )
    var id: String?
    @Option(
        help: ArgumentHelp(
            """
            How much to add to the backup's revision (default: a number that no other restore uses). It must \
            exceed the number of writes since the backup.
            """, valueName: "count"))
    var bump: UInt64?
    @Option(help: "text: a summary and the next commands; json: the summary as an object.")
    var output = OutputFormat.text

    func run() throws {
        let installed = InstalledNode(data: data)
        let node = try RastServer.NodeConfiguration.nodeID(id ?? installed?.id ?? "1", for: "--id")
        if file.isEmpty { throw UsageError("FILE expects a file name.") }
        // Check --bump before the long read.
        _ = try newRevision(after: .empty)
        // Keeps the directory locked until the end.
        let restoring = try RestoredDirectory(at: data)
        let source = try BackupFile.read(
            file, keepsRecords: true, consequence: " Nothing was restored.", check: checkMemory)
        let (backup, protection) = (source.content, source.label.protection)
        let revision = try newRevision(after: backup.store.revision)
        // Cluster time has the same upper limit as revisions, and must be able to advance.
        guard backup.store.clusterTime.milliseconds <= maxSafeInteger / 2 else {
            throw failed(
                "\(file) has a cluster time of \(backup.store.clusterTime), too close to the limit for a "
                    + "new cluster. Nothing was restored.")
        }
        let cluster = ClusterID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max))
        var bar = ProgressBar("writing")
        var done: UInt64 = 0
        defer { bar.clear() }
        try restoring.write(backup.store, cluster: cluster, node: node, revision: revision) { count in
            done += UInt64(count)
            bar.show(min(1, Double(done) / Double(backup.bytes)), bytes: done)
        }
        bar.clear()
        if bump == nil { Self.warnIfAheadOfClock(revision) }
        let keys = backup.head.keys
        if output == .json {
            try writeLine(
                "{\"cluster\":\"\(cluster)\",\"node\":\(node),\"keys\":\(keys),\"revision\":\(revision)}")
        } else {
            try writeLine(
                "\(data): node \(node) of the new cluster \(cluster), "
                    + "\(keyCount(keys)) at revision \(revision)"
            )
            try writeLine("Restored from the backup \(source.origin).")
            let hasTokens = backup.store.tokens != nil
            let instructions = RestoreInstructions(
                node: node, data: data, protection: protection, hasTokens: hasTokens)
            try writeLine(installed.map(instructions.text(for:)) ?? instructions.text)
            try writeLine(RestoreInstructions.clientAdvice)
        }
        if let installed, installed.id != "\(node)" {
            printError(
                "warning: \(installed.optionsFile) has the id \(installed.id), so that node will not start.")
        }
    }

    /// A process that runs out of memory ends without an explanation.
    private func checkMemory(for head: SnapshotHead) throws {
        let needed = head.loadingBytes
        guard let limit = MemoryLimit.remaining(), needed > limit.bytes else { return }
        throw failed(
            "Restoring \(file) needs about \(readable(bytes: needed)) of memory, but only "
                + "\(readable(bytes: limit.bytes)) of what \(limit.reason) is left. Nothing was restored.")
    }

    /// The minimum number of revisions left for a new cluster: more than three years of 10,000 writes per
    /// second.
    private static let revisionsLeftMin: UInt64 = 1_000_000_000_000

    /// The revision of the new cluster. It uses at most half of the remaining revisions, so that the cluster
    /// can be written to, backed up and restored again.
    private func newRevision(after backup: Revision) throws -> Revision {
        let half = (Revision.largest.rawValue - backup.rawValue) / 2
        guard half >= Self.revisionsLeftMin else {
            throw failed(
                "\(file) is at revision \(backup) of \(Revision.largest): too few are left for a new "
                    + "cluster. Nothing was restored.")
        }
        if let bump, bump > half {
            throw UsageError(
                "--bump expects at most \(half), half of the remaining revisions, not \(bump).")
        }
        return Revision(backup.rawValue + (bump ?? Self.automaticBump(after: backup, most: half)))
    }

    static func warnIfAheadOfClock(_ revision: Revision) {
        guard revision > RestoredRevision.revision(atMicroseconds: wallClockMicroseconds()) ?? .empty else {
            return
        }
        printError(
            "the revision is ahead of this machine's clock. Check the clock. A later restore of older data "
                + "needs --bump to get above revision \(revision) and its writes.")
    }

    static func automaticBump(after backup: Revision, most: UInt64) -> UInt64 {
        RestoredRevision.bump(
            after: backup, most: most, microseconds: wallClockMicroseconds(), random: .random(in: 0 ... .max))
    }
}
