// The interface between the journal and the disk: files, operations, failures. The simulator implements it
// too.
public import RaftCore
public import RastWire

/// A file in the data directory.
public enum File: Hashable, Sendable {
    /// `log/<number>.ndjson`: a segment of the log.
    case segment(UInt64)
    /// `log/<number>.spare`: a future segment, renamed when needed. It has zeros, or is a former segment.
    case spare(UInt64)
    /// `vote`: two slots with term, vote and incarnation.
    case vote
    /// `rast.json`: cluster id, node id, format.
    case identity
    /// `rast.json.new`: renamed to `rast.json` when synced.
    case identityDraft
    /// `damaged`: exists while the node's log is corrupted.
    case corruption
    /// `damaged.new`: renamed to `damaged` when synced.
    case corruptionDraft
    /// `stopped`: the end of the log, from a clean stop until the next start.
    case logEnd
    /// `requires-tokens`: empty. Exists while only this node knows that it requires tokens (rule 39).
    case tokenRequirement
    /// `snapshot/<index>-<term>.ndjson`: the state after that entry, verified.
    case snapshot(EntryID)
    /// `snapshot/<index>-<term>.new`: a snapshot that this node is writing.
    case snapshotDraft(EntryID)
    /// `snapshot/incoming.new`: a snapshot that the leader is sending.
    case incoming

    /// Whether the file is an incomplete snapshot.
    public var isDraft: Bool {
        switch self {
        case .snapshotDraft, .incoming: true
        case .segment, .spare, .vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd,
            .tokenRequirement,
            .snapshot:
            false
        }
    }

    /// Whether the node still uses the valid part of the file when the rest is corrupted. Such a file keeps
    /// its name, and a copy is kept for analysis.
    public var isUsableIfCorrupted: Bool {
        switch self {
        case .segment: true
        case .spare, .vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd,
            .tokenRequirement,
            .snapshot,
            .snapshotDraft, .incoming:
            false
        }
    }

    /// The folder that contains the file.
    public var folder: Folder {
        switch self {
        case .segment, .spare: .log
        case .vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd, .tokenRequirement:
            .root
        case .snapshot, .snapshotDraft, .incoming: .snapshot
        }
    }
}

/// A folder of the data directory. It must be synced to make the names in it durable.
public enum Folder: Hashable, Sendable { case root, log, snapshot }

/// An operation for the disk.
///
/// The disk carries out operations one after the other, in order. After a failure, it carries out no later
/// operation, and reports all of them as failed too, unless the operation may fail
/// (``DiskAction/mayFail(by:)``).
public struct DiskOperation: Sendable {
    /// Rises by one with each operation.
    public let id: UInt64
    public let action: DiskAction

    public init(id: UInt64, action: DiskAction) {
        self.id = id
        self.action = action
    }
}

/// A change of the data directory.
public enum DiskAction: Sendable {
    /// Writes at the offset. Creates the file if it does not exist. With `isSynced`, the action completes
    /// when the bytes are durable.
    case write(File, offset: UInt64, [ByteSlice], isSynced: Bool)
    /// Writes `bytes` zeros at the offset, and syncs them. Creates the file if it does not exist. At offset
    /// 0, truncates an existing file to this length.
    ///
    /// With `isAllocatedOnly`, the disk may allocate blocks that read as zeros, instead of writing them.
    case prepare(File, offset: UInt64, bytes: UInt64, isAllocatedOnly: Bool)
    /// Fails for a segment whose content has another name too, because it is renamed to be overwritten.
    case rename(File, to: File)
    case remove(File)
    /// Keeps a corrupted file for analysis: as a copy if ``File/isUsableIfCorrupted``, otherwise by moving
    /// it.
    case keep(File)
    /// Makes the names in a folder durable.
    case syncFolder(Folder)

    /// Whether the node can continue after this failure.
    ///
    /// The disk may have no space for a spare, or for a chunk of a snapshot. Files that are no longer needed
    /// may stay, and need not be reused. A stop without its record counts as a crash.
    public func mayFail(by failure: DiskFailure) -> Bool {
        switch self {
        case .prepare, .write(.incoming, _, _, _): failure.reason == .full
        case .write(.logEnd, _, _, _), .remove(.logEnd), .remove(.tokenRequirement): true
        case .remove(.segment), .remove(.snapshot), .remove(.snapshotDraft), .remove(.incoming), .keep:
            true
        case .rename(.segment, to: .spare), .remove(.spare): true
        case .write, .rename, .remove, .syncFolder: false
        }
    }
}

/// The failure of a disk operation.
public struct DiskFailure: Error, Hashable, Sendable {
    public enum Reason: Hashable, Sendable { case full, readOnly, failed, absent }
    public let reason: Reason
    /// A text for people: the system call, the file, and the system's error message.
    public let message: String
    public init(reason: Reason, message: String) {
        self.reason = reason
        self.message = message
    }
}

/// Synchronous reads from the data directory. Recovery uses them before the event loop starts, and the reader
/// thread while it runs.
public protocol Storage {
    /// The log files with their sizes, in any order.
    func logFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)]
    /// The snapshots and their drafts with their sizes, in any order.
    func snapshotFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)]
    /// At most `count` bytes from `offset` on. Fewer at the end of the file; nil if the file does not exist.
    func read(_ file: File, offset: UInt64, count: Int) throws(DiskFailure) -> [UInt8]?
}
