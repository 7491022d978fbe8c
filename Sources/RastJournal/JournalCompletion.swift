// The results that the journal reports after the disk has completed operations.
public import RaftCore

public enum JournalCompletion: Hashable, Sendable {
    /// Everything that must be durable before the first message to a peer is durable (rule 10).
    case started
    /// The entries of this write, and of all earlier ones, are durable.
    case persisted(WriteID)
    /// Term and vote are durable.
    case stored(HardState)
    /// The id of the cluster is durable. The journal accepts entries.
    case storedIdentity
    /// The record of the log's corruption is durable.
    case storedCorruption
    /// The record of the log's corruption is removed durably.
    case clearedCorruption
    /// The log no longer contains entries up to this one. A durable snapshot covers them (rule 26).
    case compacted(through: LogIndex)
    /// The incoming snapshot is written up to this offset. After the last chunk, it is also synced.
    case received(next: UInt64)
    /// The disk has no space for the incoming snapshot. The transfer must start over.
    case notReceived(DiskFailure)
    /// A file that is no longer needed could not be removed. The next start tries again.
    case notRemoved(File, DiskFailure)
    /// All operations after `stop` have completed.
    case stopped
    /// The disk has failed. The journal reports this once, and nothing after it (rule 10).
    case failed(DiskFailure)
}
