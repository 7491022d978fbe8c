// Reads a snapshot from its file, and finds the newest valid snapshot at the start of a node.
public import RaftCore
public import RastJournal
internal import RastKeyValue
internal import RastWire

/// Reads a snapshot from its file, 1 MiB at a time.
public struct SnapshotReader<Source: Storage> {
    private let file: File
    private let storage: Source
    private let keepsRecords: Bool
    private static var readBytes: Int { 1 << 20 }

    /// Reads and decodes the snapshot in `file`. Without `keepsRecords`, it only verifies the snapshot.
    ///
    /// - Throws: `SnapshotError` if the snapshot is invalid, or could not be read.
    public static func decode(
        _ file: File, from storage: Source, keepsRecords: Bool = true
    ) throws(SnapshotError) -> SnapshotDecoder.Decoded {
        let reader = SnapshotReader(file, of: storage, keepsRecords: keepsRecords)
        return try reader.decode()
    }

    /// Finds the newest valid snapshot in a data directory (rule 26).
    ///
    /// A snapshot counts as corrupted only if it was read completely, and is invalid. One that could not be
    /// read may be readable later, so it never counts as lost.
    ///
    /// - Parameters:
    ///   - storage: the data directory.
    ///   - decode: decodes the snapshot with this id.
    /// - Returns: the newest valid snapshot, and newer ones that are corrupted.
    /// - Throws: `RecoveryError` if a snapshot could not be read, or if a newer version wrote it. The node
    ///   must not start without it.
    public static func newest(
        in storage: Source, decode: (EntryID) throws(SnapshotError) -> SnapshotDecoder.Decoded
    ) throws(RecoveryError) -> NewestSnapshot {
        let ids: [EntryID]
        do throws(DiskFailure) {
            ids = try Journal.snapshots(in: storage)
        } catch {
            throw .disk(error)
        }
        var corrupted: [NewestSnapshot.Corrupted] = []
        for id in ids {
            do throws(SnapshotError) {
                let decoded = try decode(id)
                guard decoded.head.last == id else { throw SnapshotError(offset: 0, problem: .name) }
                return NewestSnapshot(decoded: decoded, corrupted: corrupted)
            } catch {
                switch error.problem {
                case .disk(let failure): throw .disk(failure)
                case .line(.format): throw .newer(.snapshot(id))
                case .line, .row, .count, .end, .trailing, .name, .length:
                    corrupted.append(NewestSnapshot.Corrupted(id: id, error: error))
                }
            }
        }
        return NewestSnapshot(decoded: nil, corrupted: corrupted)
    }

    init(_ file: File, of storage: Source, keepsRecords: Bool) {
        self.file = file
        self.storage = storage
        self.keepsRecords = keepsRecords
    }

    func decode() throws(SnapshotError) -> SnapshotDecoder.Decoded {
        var decoder = SnapshotDecoder(keepsRecords: keepsRecords)
        var offset: UInt64 = 0
        while true {
            let bytes: [UInt8]?
            do throws(DiskFailure) {
                bytes = try storage.read(file, offset: offset, count: Self.readBytes)
            } catch {
                throw SnapshotError(offset: offset, problem: .disk(error))
            }
            guard let bytes else {
                let absent = DiskFailure(reason: .absent, message: "\(file) does not exist")
                throw SnapshotError(offset: 0, problem: .disk(absent))
            }
            if bytes.isEmpty { return try checkingName(decoder.finish()) }
            try decoder.feed(bytes.span)
            offset += UInt64(bytes.count)
        }
    }

    /// Throws if a valid snapshot has the name of another one.
    private func checkingName(
        _ decoded: consuming SnapshotDecoder.Decoded
    ) throws(SnapshotError) -> SnapshotDecoder.Decoded {
        if case .snapshot(let id) = file, decoded.head.last != id {
            throw SnapshotError(offset: 0, problem: .name)
        }
        return decoded
    }
}

/// The snapshot with which a node starts, and the corrupted ones that it skipped.
public struct NewestSnapshot: Sendable {
    /// The newest valid snapshot; nil if there is none.
    public var decoded: SnapshotDecoder.Decoded?
    /// Newer snapshots that are corrupted.
    public let corrupted: [Corrupted]

    public struct Corrupted: Sendable {
        public let id: EntryID
        public let error: SnapshotError
    }
}
