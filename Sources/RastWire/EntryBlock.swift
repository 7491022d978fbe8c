// Encoded entries, shared without a copy by log cache, disk writes and peer connections.
public import RaftCore

/// Consecutive encoded entries: complete lines of JSON, each with its newline.
///
/// Disk, network and memory use the same bytes. They do not change after the block is complete, so the log
/// cache, the disk thread and the peer connections share one reference-counted buffer.
public struct EntryBlock: Sendable {
    /// The lines, in order.
    public var bytes: [UInt8]
    /// The index of the first entry.
    public let first: LogIndex
    /// The offset of each line in `bytes`; `starts.count` is the number of entries.
    public var starts: [UInt32]

    public init(first: LogIndex, bytes: [UInt8] = [], starts: [UInt32] = []) {
        self.first = first
        self.bytes = bytes
        self.starts = starts
    }

    @inlinable public var count: Int { starts.count }
    /// The index of the last entry; `first.previous` if the block is empty.
    @inlinable public var last: LogIndex { LogIndex(first.rawValue + UInt64(starts.count) - 1) }
}

/// A slice of a shared buffer, which is written to the disk or to a peer without a copy.
public struct ByteSlice: Sendable {
    public let bytes: [UInt8]
    public let range: Range<Int>
    @inlinable public init(_ bytes: [UInt8], _ range: Range<Int>) {
        self.bytes = bytes
        self.range = range
    }
    @inlinable public init(_ bytes: [UInt8]) { self.init(bytes, 0..<bytes.count) }
    @inlinable public var count: Int { range.count }
}
