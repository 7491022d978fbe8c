// Writes a snapshot to disk as a sequence of disk actions, and verifies it before it gets its name (rule 26).
public import RaftCore
public import RastJournal
public import RastKeyValue
public import RastWire

/// Writes a snapshot of a store to a draft, syncs and verifies it, and renames it.
///
/// The owner of the disk carries out the actions of ``next()`` in order, and stops after a failure. When
/// `next` returns nil and ``isWritten`` is true, ``verify(_:)`` must read the draft back. The actions after
/// that give the draft its final name. So every file with the name of a snapshot was valid on the disk.
public struct SnapshotWriter: Sendable {
    public let id: EntryID
    public let encoder: SharedEncoder
    private var offset: UInt64 = 0
    /// The last chunk of the encoder.
    private var chunk: [UInt8] = []
    /// The part of `chunk` that is not written yet.
    private var unwritten = 0..<0
    private var unsynced = 0
    private var phase = WritingPhase.beginning

    private enum WritingPhase: Sendable { case beginning, rows, written, verified, renamed, complete }

    /// Whether the draft is durable, and must be verified.
    public var isWritten: Bool { if case .written = phase { true } else { false } }

    /// The maximum length of a write, and of the unsynced bytes. The log's writes wait for each sync. If
    /// syncs are slow, the writer uses fewer and larger ones.
    private var writeBytes = SnapshotWriter.writeBytesMin
    private static let writeBytesMin = 128 << 10
    private static let writeBytesMax = 1 << 20
    /// The limit while longer writes hardly lengthen a sync, as on a disk that is far away.
    private static let distantWriteBytesMax = 8 << 20
    private var shortestSyncNanoseconds = UInt64.max
    private static let slowSyncNanoseconds: UInt64 = 5_000_000

    public init(
        _ metadata: SnapshotMetadata, of store: Store, chunkBytes: Int = SnapshotEncoder.defaultChunkBytes
    ) {
        id = metadata.last
        encoder = SharedEncoder(SnapshotEncoder(metadata, of: store, chunkBytes: chunkBytes))
    }

    /// The next action for the disk; nil if the draft must be verified, or if the snapshot is complete.
    public mutating func next() -> DiskAction? {
        switch phase {
        case .beginning:
            // The draft of an earlier attempt may be longer.
            phase = .rows
            return .remove(.snapshotDraft(id))
        case .rows:
            if unwritten.isEmpty {
                // Release the last chunk before the encoder allocates the next one.
                chunk = []
                chunk = encoder.next() ?? []
                unwritten = chunk.indices
            }
            if !unwritten.isEmpty { return write() }
            // Sync the last bytes before the draft is read back.
            phase = .written
            return .write(.snapshotDraft(id), offset: offset, [], isSynced: true)
        case .verified:
            phase = .renamed
            return .rename(.snapshotDraft(id), to: .snapshot(id))
        case .renamed:
            phase = .complete
            return .syncFolder(.snapshot)
        case .written, .complete: return nil
        }
    }

    /// Adapts the size of writes to the duration of the last action. Calling this is optional.
    public mutating func took(nanoseconds: UInt64) {
        guard case .rows = phase, offset > 0, unsynced == 0 else { return }
        let isSlow = nanoseconds > Self.slowSyncNanoseconds
        shortestSyncNanoseconds = min(shortestSyncNanoseconds, nanoseconds)
        let isDistant = nanoseconds < shortestSyncNanoseconds + shortestSyncNanoseconds / 4
        let bytesMax = isDistant ? Self.distantWriteBytesMax : Self.writeBytesMax
        writeBytes = isSlow ? min(2 * writeBytes, bytesMax) : max(writeBytes / 2, Self.writeBytesMin)
    }

    private mutating func write() -> DiskAction {
        let part = unwritten.prefix(writeBytes - unsynced)
        unwritten = part.endIndex..<unwritten.endIndex
        let start = offset
        offset += UInt64(part.count)
        unsynced += part.count
        let isSynced = unsynced == writeBytes
        if isSynced { unsynced = 0 }
        return .write(.snapshotDraft(id), offset: start, [ByteSlice(chunk, part)], isSynced: isSynced)
    }

    /// Reads the draft back, and verifies every byte. Only then can it get its final name.
    ///
    /// - Parameter storage: reads from the disk, not from the page cache.
    /// - Returns: checksum and length of the file.
    /// - Throws: `SnapshotError` if the file differs from the written one, or if the encoder was cancelled.
    public mutating func verify(
        _ storage: some Storage
    ) throws(SnapshotError) -> (sum: UInt32, bytes: UInt64) {
        precondition(isWritten, "a draft is written before it is verified")
        guard let written = encoder.file else { throw SnapshotError(offset: offset, problem: .end) }
        let found = try SnapshotReader.decode(.snapshotDraft(id), from: storage, keepsRecords: false)
        guard found.sum == written.sum, found.bytes == written.bytes else {
            throw SnapshotError(offset: 0, problem: .line(.checksum))
        }
        phase = .verified
        return (found.sum, found.bytes)
    }
}
