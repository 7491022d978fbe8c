// A range of a log file with the entries to be read back, and the error if that fails.
public import RaftCore
public import RastWire

/// A range of a log file that contains the entries from `stored` to at least `last`.
public struct Extent: Hashable, Sendable {
    public let file: File
    public let offset: UInt64
    public let bytes: Int
    /// The index of the first entry in the range.
    public let stored: LogIndex
    /// The first requested entry.
    public let first: LogIndex
    /// The last requested entry.
    public let last: LogIndex
}

/// The reason why entries could not be read back.
public enum LoadError: Error, Hashable, Sendable {
    /// The disk could not be read.
    case disk(DiskFailure)
    /// The bytes on the disk are corrupted.
    case corrupted(Corruption)
}
