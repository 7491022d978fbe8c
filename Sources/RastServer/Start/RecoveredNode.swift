// The data that a start reads back: the newest valid snapshot, and the log after it (rules 6 to 12, 26).
package import Logging
package import RaftCore
package import RastJournal
internal import RastKeyValue
internal import RastNetwork
package import RastReplica
internal import RastSnapshot
internal import RastWire

/// Everything that is read back before the event loop begins.
package struct RecoveredNode {
    package let journal: Journal
    package let log: RecoveryReport
    package let snapshot: StoredSnapshot?
    package let replay: Replay

    /// Reads everything, and changes nothing on the disk.
    ///
    /// - Parameters:
    ///   - node: the node that the directory must belong to.
    ///   - settings: the journal's.
    ///   - directory: the data directory.
    ///   - isRepairable: whether the cluster has other members, which can repair the log.
    ///   - logger: gets messages about corrupted files.
    ///   - onRead: is called for each read with the file, the offset, and the number of bytes.
    /// - Throws: `StartFailure` if something cannot be read, or belongs to another node or version.
    package init(
        node: NodeID, settings: JournalSettings, in directory: DataDirectory, isRepairable: Bool = true,
        _ logger: Logger? = nil,
        onRead: @escaping (File, UInt64, Int) -> Void = { _, _, _ in }
    ) throws(StartFailure) {
        do throws(RecoveryError) {
            let storage = ObservedStorage(directory, onRead)
            var newest = try Self.openSnapshot(in: storage)
            for corrupted in newest.corrupted {
                logger?.critical("\(directory.path)/\(File.snapshot(corrupted.id)): \(corrupted.error)")
            }
            snapshot = newest.decoded.map {
                StoredSnapshot(
                    id: $0.head.last, configuration: $0.head.configuration, sum: $0.sum, bytes: $0.bytes)
            }
            var replay = Replay(newest.decoded?.store ?? Store())
            let snapshotCluster = newest.decoded?.head.cluster
            // A second reference to the store would keep everything that the log replaces.
            newest.decoded = nil
            (journal, log) = try Journal.recover(
                node: node, settings: settings, snapshot: snapshot?.id, corrupted: newest.corrupted.map(\.id),
                isRepairable: isRepairable,
                incarnationStep: Incarnation(.random(in: 1..<1 << 52)), from: storage
            ) { bytes, line throws(RecoveryError) in replay.apply(bytes, line) }
            self.replay = replay
            if let snapshot, let snapshotCluster, let cluster = log.cluster, cluster != snapshotCluster {
                throw .cluster(found: snapshotCluster, expected: cluster, .snapshot(snapshot.id))
            }
        } catch {
            // The text of a failed call has the file's complete path already.
            if case .disk = error { throw StartFailure("Cannot start: \(error).") }
            throw StartFailure("\(directory.path): \(error).")
        }
        if let corruption = log.corruption { logger?.critical("\(directory.path): \(corruption)") }
    }

    private static func openSnapshot(in storage: ObservedStorage) throws(RecoveryError) -> NewestSnapshot {
        let count = (try? Journal.snapshots(in: storage).count) ?? 0
        return try SnapshotReader.newest(in: storage) { id throws(SnapshotError) in
            // Older snapshots are removed for it, so it must be on the disk, not only in the page cache.
            if count > 1 { storage.directory.dropCache(of: .snapshot(id)) }
            return try SnapshotReader.decode(.snapshot(id), from: storage)
        }
    }

    /// The most bytes that a start reads, unless its newest snapshot is corrupted: that, and the log.
    static func bytesToRead(in directory: DataDirectory) -> UInt64 {
        let newest = (try? Journal.snapshots(in: directory))?.first.map(File.snapshot)
        let logs = ((try? directory.logFiles()) ?? []).filter {
            if case .spare = $0.file { false } else { true }
        }
        let snapshots = ((try? directory.snapshotFiles()) ?? []).filter { $0.file == newest }
        return (logs + snapshots).reduce(0) { $0 + $1.bytes }
    }

    /// The initial state of the replica.
    var origin: Replica.RecoveredState {
        Replica.RecoveredState(
            incarnation: log.incarnation, cluster: log.cluster, hardState: log.hardState, snapshot: snapshot,
            base: log.base, runs: log.runs, commit: log.commit, tail: log.tail, replay: replay,
            isCorrupted: log.corruption != nil, hasLostData: log.hasLostData)
    }
}

/// A data directory that reports each read.
private final class ObservedStorage: Storage {
    let directory: DataDirectory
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
