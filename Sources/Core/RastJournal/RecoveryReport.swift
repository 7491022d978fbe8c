// The result of a recovery: the state of the node's data directory.
public import RaftCore
public import RastWire

/// The persistent state with which a node starts.
public struct RecoveryReport: Sendable {
    /// The cluster of the node; nil if the node has never belonged to one.
    public let cluster: ClusterID?
    /// The incarnation of this start, higher than all earlier ones. It is durable when `.started` is
    /// reported.
    public let incarnation: Incarnation
    /// Term and vote. If the node has lost its vote: the highest term in the log, and no vote.
    public let hardState: HardState
    /// Whether term and vote are lost, though other files exist. The node must not vote or campaign.
    public internal(set) var hasLostData: Bool
    /// Whether the node has inherited the requirement for tokens, which its log may not contain (rule 39).
    public let hasRequirementFile: Bool
    /// The entry after which the log begins: zero, or an entry that the snapshot covers.
    public let base: EntryID
    /// The terms of the entries after `base`, run-length encoded.
    public let runs: [Message.Run]
    /// The last entry.
    public let last: EntryID
    /// The highest index known to be committed, from the snapshot's last entry to `last`. Recovery has
    /// delivered the entries between the snapshot and this index.
    public let commit: LogIndex
    /// The entries after `commit`.
    public let tail: [EntryBlock]
    /// Corruption of the log, found now or recorded before.
    public let corruption: Corruption?
    /// The first of durable batches that an earlier start has made invalid, if no entry has followed. Either
    /// a leader has repaired the log, or they are the only copy.
    public let invalidated: Corruption?
    /// Corrupted bytes that recovery has done without.
    public var unneededCorruption: [CorruptedBytes]
    /// Whether the node has ever voted, or has an entry or a snapshot (rule 1).
    public let hasHistory: Bool
    /// The total size of all valid batches.
    public let bytes: UInt64
    /// The size of the incomplete writes at the end of the log, which recovery has discarded.
    public let tornBytes: UInt64
}

/// The position of corrupted bytes.
public struct CorruptedBytes: Hashable, Sendable, CustomStringConvertible {
    public let file: File
    /// The offset of the page, batch or block that contains them.
    public let offset: UInt64

    public init(file: File, offset: UInt64) {
        self.file = file
        self.offset = offset
    }

    public var description: String { "\(file), byte \(offset)" }
}
