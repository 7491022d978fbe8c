// The work that the service leaves to its host, and the results of that work.
public import RaftCore
public import RastAPI
public import RastCollections
public import RastJournal
public import RastKeyValue
public import RastReplica
public import RastSnapshot
public import RastWire

/// Work that needs a socket, a file, a thread or a clock.
public enum ServiceTask: Sendable {
    /// Answered by ``Service/receivedResponse(from:route:body:)`` or ``Service/lostRequests(to:on:)``.
    case send(PeerRequest)
    /// Answered by ``Service/forwarded(_:number:)``, ``Service/notForwarded(_:wasSent:)`` or
    /// ``Service/overloaded(forwarding:)``.
    case forward(ForwardedRequest)
    /// The response is no longer needed. Answered by ``Service/notForwarded(_:wasSent:)``.
    case cancelForwarding(to: NodeID, number: UInt64)
    /// A peer has reported the URL at which clients reach it.
    case learnURL(NodeID, [UInt8])

    /// Answered by `.entries` or `.unreadable`.
    case readEntries([Extent], after: LogIndex, for: NodeID)
    /// Answered by `.snapshotChunk`.
    case readChunk(EntryID, offset: UInt64, count: Int, for: NodeID)
    /// Answered by `.snapshotTaken` or `.snapshotFailed`. `headroom` is the disk space that the log may take.
    indirect case writeSnapshot(SnapshotWriter, headroom: UInt64)
    /// Reads the received snapshot back, to load it or only to verify it. Answered by `.opened`.
    case openSnapshot(keepsRecords: Bool)
    /// Calls ``BackupStream/spoolNext(makeFile:)`` on the thread for backups, until it returns false.
    case spoolBackup(BackupStream)
    /// Needs no answer, and may be left undone: the store then computes the merge when it needs the result.
    case mergeVersions(MergeWork)
    /// Frees a store, which may take long.
    indirect case release(Store)
    /// A read is answered by `.scrubbed`. The other events are for the operator.
    indirect case scrub(ScrubEvent)
    /// Answered by `.usage`.
    case measureDisk
    /// Removes the corrupted files that were kept for people.
    case removeKeptFiles

    /// The host adds its own numbers, and replies.
    indirect case completeMetrics(Metrics, ticket: SlotToken)
    indirect case report(OperatorEvent)
    indirect case log(LogMessage)
}

/// The result of a ``ServiceTask`` that another thread has carried out.
public enum BackgroundResult: Sendable {
    case usage(DiskUsage)
    case scrubbed(ScrubResult)
    /// Entries were read for a peer.
    case entries([EntryBlock], for: NodeID)
    /// They could not be read.
    case unreadable(LoadError, after: LogIndex, for: NodeID)
    /// A chunk of a snapshot was read for a peer; nil if it could not be read.
    case snapshotChunk([UInt8]?, of: EntryID, offset: UInt64, for: NodeID)
    case snapshotTaken(EntryID, sum: UInt32, bytes: UInt64)
    case snapshotFailed(EntryID, reason: String)
    /// The received snapshot was read back; nil, and the reason, if it is not valid.
    case opened(OpenedSnapshot?, hasRecords: Bool, reason: String)
}

/// The size of the data directory and the free space, in bytes.
public struct DiskUsage: Sendable {
    public var logBytes: UInt64 = 0
    /// Nil where the system does not say.
    public var freeBytes: UInt64?
    /// Snapshots that are being written, received or replaced.
    public var draftBytes: UInt64 = 0
    /// Corrupted files that are kept for people, and may be removed for space.
    public var keptBytes: UInt64 = 0
    /// The number of open descriptors of the process, where the system says.
    public var openDescriptors: UInt64?
    /// Of each cgroup of the process, always in the same order.
    public var quotaPeriods: [QuotaPeriods] = []

    public init() {}
}
