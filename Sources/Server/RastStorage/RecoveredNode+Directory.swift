// Reads a node's data directory at its start, and logs corrupted files.
package import Logging
package import RaftCore
package import RastJournal
internal import RastProgramSupport
package import RastService
internal import RastSnapshot
internal import RastWire

extension RecoveredNode {
    /// Reads everything, and changes nothing on the disk.
    ///
    /// - Parameters:
    ///   - node: the node that the directory must belong to.
    ///   - settings: the journal's.
    ///   - directory: the data directory.
    ///   - namesPeers: whether the options name other members, which can repair the log.
    ///   - logger: gets messages about corrupted files.
    ///   - host: applies the log while this thread reads it.
    ///   - onRead: is called for each read with the file, the offset, and the number of bytes.
    /// - Throws: `RecoveryError` if the node must not start.
    package init(
        node: NodeID, settings: JournalSettings, in directory: DataDirectory, namesPeers: Bool = true,
        _ logger: Logger? = nil, host: any ReplayHost = SingleThreadReplay(),
        onRead: @escaping (File, UInt64, Int) -> Void = { _, _, _ in }
    ) throws(RecoveryError) {
        let storage = ObservedStorage(directory, onRead)
        let count = (try? Journal.snapshots(in: storage).count) ?? 0
        var options = StartOptions(
            node: node, settings: settings, namesPeers: namesPeers,
            incarnationStep: Incarnation(.random(in: 1..<1 << 52)))
        options.host = host
        try self.init(options, from: storage) { id throws(SnapshotError) in
            // Older snapshots are removed for it, so it must be on the disk, not only in the page cache.
            if count > 1 { directory.dropCache(of: .snapshot(id)) }
            return try SnapshotReader.decode(.snapshot(id), from: storage)
        }
        for corrupted in corruptedSnapshots {
            logger?.critical("\(directory.path)/\(File.snapshot(corrupted.id)): \(corrupted.error)")
        }
        for bytes in log.unneededCorruption {
            logger?.warning(
                "\(directory.path)/\(bytes) is corrupted, but no key is lost: the file will be replaced")
        }
        if let corruption = log.corruption {
            logger?.critical(
                """
                \(directory.path): \(corruption). This node keeps all its files, and does not vote or \
                campaign until a leader has repaired it. If none can be elected, stop all members, and \
                compare them with `rast recover`
                """)
        }
    }

    /// The most bytes that a start reads, unless its newest snapshot is corrupted: that, and the log.
    package static func bytesToRead(in directory: DataDirectory) -> UInt64 {
        let newest = (try? Journal.snapshots(in: directory))?.first.map(File.snapshot)
        let logs = ((try? directory.logFiles()) ?? []).filter {
            if case .spare = $0.file { false } else { true }
        }
        let snapshots = ((try? directory.snapshotFiles()) ?? []).filter { $0.file == newest }
        return (logs + snapshots).reduce(0) { $0 + $1.bytes }
    }
}

extension StartFailure {
    package init(_ error: RecoveryError, in directory: DataDirectory) {
        // The text of a failed call has the file's complete path already.
        if case .disk = error {
            self.init("Cannot start: \(error).")
        } else {
            self.init("\(directory.path): \(error).")
        }
    }
}

/// A data directory that reports each read.
private final class ObservedStorage: Storage {
    private let directory: DataDirectory
    private let onRead: (File, UInt64, Int) -> Void

    init(_ directory: DataDirectory, _ onRead: @escaping (File, UInt64, Int) -> Void) {
        self.directory = directory
        self.onRead = onRead
    }

    func logFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { try directory.logFiles() }

    func snapshotFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] {
        try directory.snapshotFiles()
    }

    func read(_ file: File, offset: UInt64, count: Int) throws(DiskFailure) -> [UInt8]? {
        let bytes = try directory.read(file, offset: offset, count: count)
        onRead(file, offset, bytes?.count ?? 0)
        return bytes
    }
}
