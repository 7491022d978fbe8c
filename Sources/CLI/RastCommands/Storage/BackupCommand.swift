// `rast backup`: downloads a snapshot of the store, and verifies it before the file gets its final name.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport
internal import RastSnapshot
internal import RastWire

struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Back up the whole store to a file, or verify a backup.",
        discussion: """
            Saves a consistent snapshot as gzip-compressed JSON lines without blocking writes. Older backups \
            are replaced or removed only after the new file has been verified and synced to disk. The \
            command fails if the transfer stalls for \(pauseSeconds) seconds, or for --timeout if specified.

            An existing FILE is replaced only if it is a backup of the same cluster. If FILE is a directory, \
            the backup is named after the time and the cluster. Use `rast restore` to create a new cluster \
            from a backup.

            EXAMPLES:
              rast backup /srv/backups --keep 14
              rast backup --verify backup.gz                works offline
              rast backup backup.gz --endpoints http://10.0.0.1:8001,http://10.0.0.2:8001
              rast backup backup.gz --consistency local     from any node; may be stale
              rast backup - >b.part && mv b.part b.gz       fails if incomplete
              zcat backup.gz | jq -r 'select(.key) | .key'

            EXIT STATUS: 0 success, 1 request rejected or backup incomplete, 2 invalid usage, 3 cluster \
            unavailable or transfer interrupted.
            """)

    @Argument(help: .file("The backup file, a directory, or - for standard output."), completion: .file())
    var file: String
    @Option(
        help: .count(
            "Treat FILE as a directory, and keep only this many of the cluster's automatically named backups."
        ))
    var keep: Int?
    @Flag(help: "Verify the existing backup FILE, and print its time and cluster.")
    var verify = false
    @Option(help: "Use local to back up any node, even without a leader. The data may be stale.")
    var consistency = ConsistencyOption.linearizable
    @Option(help: "text: a summary; json: the same as an object.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    /// A node compresses backups at a low priority, so a chunk can take seconds on a busy machine.
    private static let pauseSeconds: UInt64 = 30

    func run() throws {
        if file.isEmpty { throw UsageError("FILE expects a file name.") }
        try refuse("--verify", with: "--keep", if: verify && keep != nil)
        if verify { return try BackupFile.read(file, keepsRecords: false).report(as: file, in: output) }
        if file == "-" && isatty(1) == 1 {
            throw UsageError(
                "A backup is binary data: specify a file, or use a pipe: rast backup - | …")
        }
        var client = try options.client()
        let folder = try folder()
        let replaced = file != "-" && folder == nil ? try clusterOfReplacedBackup() : nil
        let writer = BackupWriter(to: file == "-" ? nil : try AtomicFile(folder?.draft ?? file))
        defer { writer.end() }
        let backup = try download(with: &client, to: writer)
        let cluster = backup.content.head.cluster
        // A node that has started on an empty directory, as after a failed mount, is a new cluster.
        if let replaced, replaced != cluster {
            throw StartFailure(
                "\(file) is a backup of cluster \(replaced), but the endpoints belong to cluster \(cluster), "
                    + "which has \(keyCount(backup.content.head.keys)). Nothing was changed. If that is the "
                    + "right cluster, move the old file away, or choose another name.")
        }
        let path = folder?.newPath(for: cluster)
        try writer.commit(as: path)
        if file == "-" { return }
        var removed: [String]?
        if let keep, let path { removed = try folder?.prune(to: keep, upTo: path, of: cluster) }
        try backup.report(as: path ?? file, removed: removed, in: output)
    }

    /// The folder that FILE names; nil if it names a file.
    private func folder() throws -> BackupFolder? {
        let isFolder = file != "-" && (Path.isFolder(file) || file.hasSuffix("/"))
        guard let keep else { return isFolder ? try BackupFolder(creating: file) : nil }
        guard keep >= 1 else { throw UsageError("--keep expects a positive number, not \(keep).") }
        guard isFolder || file != "-" && !file.hasSuffix(".gz") && access(file, F_OK) != 0 else {
            throw UsageError("--keep expects a folder, not \(file): rast backup FOLDER --keep \(keep)")
        }
        return try BackupFolder(creating: file)
    }

    private func download(with client: inout ClusterClient, to writer: BackupWriter) throws -> BackupFile {
        if options.givenTimeout == nil { client.idleTimeoutNanoseconds = Self.pauseSeconds * 1_000_000_000 }
        var request = ClientRequest.read("/backup".utf8)
        if consistency == .local { request.add("consistency", "local") }
        let response: ClientResponse
        do throws(ClientError) {
            response = try client.send(request, to: writer)
        } catch {
            writer.bar.clear()
            if let errorText = writer.errorText { throw failed("\(file): \(errorText)") }
            throw error
        }
        guard response.isSuccess else { throw refused(response) }
        do throws(BackupError) {
            return try writer.finish()
        } catch {
            throw failed("\(response.endpoint): its response is not a complete backup: it is \(error).")
        }
    }

    /// The cluster of the backup in FILE; nil if there is nothing to lose.
    ///
    /// A mistaken argument must not replace a token file, a key or a node's data.
    private func clusterOfReplacedBackup() throws(StartFailure) -> ClusterID? {
        var status = stat()
        guard stat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_size > 0 else {
            return nil
        }
        if let cluster = BackupFile.cluster(of: file, followsLink: true) { return cluster }
        let problem = access(file, R_OK) == 0 ? "is not a backup" : "cannot be read"
        throw StartFailure("\(file) exists and \(problem): choose another file, or remove it first.")
    }
}

/// Writes a backup to a file, and verifies it as it arrives.
private final class BackupWriter: BodySink {
    /// Nil for standard output.
    private let file: AtomicFile?
    private var decoder: BackupDecoder? = BackupDecoder(keepsRecords: false)
    private var isCommitted = false
    var bar = ProgressBar("backup")
    private var bytes: UInt64 = 0
    /// Why the transfer was cancelled.
    private(set) var errorText: String?

    init(to file: AtomicFile?) { self.file = file }

    func received(_ bytes: ArraySlice<UInt8>) -> Bool {
        do {
            try decoder?.feed(Array(bytes).span)
            if let file { try file.write(bytes) } else { try writeOutput(Array(bytes)) }
        } catch {
            errorText =
                error is BackupError ? "the received data is not a backup: it is \(error)." : "\(error)"
            return false
        }
        self.bytes += UInt64(bytes.count)
        bar.show(share, bytes: self.bytes)
        return true
    }

    /// The fraction of keys received.
    private var share: Double? {
        guard let keys = decoder?.head?.keys, let count = decoder?.count, keys > 0 else { return nil }
        return Double(count) / Double(keys)
    }

    /// Verifies the end of the backup.
    func finish() throws(BackupError) -> BackupFile {
        bar.clear()
        guard let decoder = decoder.take() else { preconditionFailure("finish() must be called once") }
        return try BackupFile(decoder)
    }

    /// Renames the file to its final name.
    func commit(as path: String?) throws(StartFailure) {
        try file?.commit(as: path)
        isCommitted = true
    }

    /// Removes an incomplete file.
    func end() { if !isCommitted { file?.discard() } }
}
