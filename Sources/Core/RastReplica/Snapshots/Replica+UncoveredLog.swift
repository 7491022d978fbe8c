// The log since the last snapshot, for an owner that keeps the log of a small store short (decision 26).
public import RaftCore
internal import RastWire

/// The part of the log that the next snapshot would cover.
public struct UncoveredLog: Sendable {
    public let entries: Int
    /// Its size on disk, and the part of that which is not entries.
    public let diskBytes: Int
    public let overheadBytes: Int
    /// See ``Replica/nextSnapshotBytes``.
    public let snapshotBytes: Int

    public init(entries: Int, diskBytes: Int, overheadBytes: Int, snapshotBytes: Int) {
        (self.entries, self.diskBytes) = (entries, diskBytes)
        (self.overheadBytes, self.snapshotBytes) = (overheadBytes, snapshotBytes)
    }
}

extension Replica {
    public var uncoveredLog: UncoveredLog {
        UncoveredLog(
            entries: Int(applied - min(applied, snapshot?.id.index ?? .zero)),
            diskBytes: nextSnapshot.diskBytes, overheadBytes: nextSnapshot.overheadBytes,
            snapshotBytes: nextSnapshotBytes)
    }

    /// Whether a snapshot is due or being written, or the log is not yet compacted after it.
    public var isSnapshotPending: Bool {
        nextSnapshot.isForced || nextSnapshot.inProgress != nil || nextSnapshot.allowsCompaction
    }

    /// Has a snapshot taken at the end of this iteration. Returns false if none can begin now.
    public mutating func requestSnapshot() -> Bool {
        guard mayScrub, stateIntegrity == .trusted, !isSnapshotPending, !isBusyWithSnapshot,
            now >= nextSnapshot.notBefore
        else { return false }
        nextSnapshot.isForced = true
        return true
    }

    /// Whether another member is silent, or is known to lack entries up to `index`.
    public func hasPeer(behind index: LogIndex) -> Bool {
        let survey = survey
        return raft.membership.all.contains { id in
            id != settings.node && (!survey.isAnswering(id) || raft.progress(of: id)?.match ?? index < index)
        }
    }
}
