// This node's own snapshots, and the compaction of the log after them (§7, rule 26).
public import RaftCore
internal import RastKeyValue
internal import RastWire

/// A complete and durable snapshot on this node's disk.
public struct StoredSnapshot: Hashable, Sendable {
    /// The last entry that the snapshot covers.
    public let id: EntryID
    /// The configuration at that entry.
    public let configuration: ClusterConfiguration
    /// The checksum and the length of the file.
    public let sum: UInt32
    public let bytes: UInt64
    public init(id: EntryID, configuration: ClusterConfiguration, sum: UInt32, bytes: UInt64) {
        self.id = id
        self.configuration = configuration
        self.sum = sum
        self.bytes = bytes
    }
}

/// A snapshot that is being written.
struct SnapshotInProgress: Sendable {
    let id: EntryID
    let configuration: ClusterConfiguration
    /// The bytes of log entries that it covers in addition to the previous one.
    let bytes: Int
    /// Whether it replaces a snapshot of a diverged state.
    let isOfRepairedState: Bool
    /// The clients that requested it.
    var tickets: [Ticket] = []
}

/// Decides when this node takes its next snapshot.
struct SnapshotSchedule: Sendable {
    var inProgress: SnapshotInProgress?
    /// The bytes of the entries applied since the last snapshot.
    var logBytes = 0
    /// The end of the pause after a failed snapshot.
    var notBefore = Instant(nanoseconds: 0)
    /// A snapshot is needed even though the log is short.
    var isForced = false
    /// A newer snapshot allows the disk to remove log entries.
    var allowsCompaction = false
}

extension Replica {
    /// Takes a snapshot if the log has grown enough since the last one. Only one is in progress at a time.
    mutating func takeSnapshotIfDue() {
        // Until a received snapshot is durable, its entries would count as growth of the log.
        if case .installing = incomingSnapshot?.phase { return }
        guard nextSnapshot.inProgress == nil, now >= nextSnapshot.notBefore, let index = snapshotDue else {
            return
        }
        let isLarge = nextSnapshot.logBytes >= settings.snapshotBytes
        guard isLarge || applied - index >= settings.snapshotEntries || nextSnapshot.isForced else { return }
        takeSnapshot()
    }

    /// The index of the last snapshot, or nil if no new one is needed or possible.
    private var snapshotDue: LogIndex? {
        let index = snapshot?.id.index ?? .zero
        // A diverged state is never written. A repaired one replaces the old snapshot, even at the same
        // index.
        guard isRunning, !disk.hasFailed, stateIntegrity != .diverged else { return nil }
        return applied > index || stateIntegrity == .repaired && applied > .zero ? index : nil
    }

    /// Takes a snapshot of the applied state for a client. Answered by `.snapshotted` or `.failed`.
    public mutating func takeSnapshot(for ticket: Ticket) {
        if nextSnapshot.inProgress != nil {
            nextSnapshot.inProgress?.tickets.append(ticket)
        } else if snapshotDue != nil {
            takeSnapshot()
            nextSnapshot.inProgress?.tickets.append(ticket)
        } else if let snapshot, !disk.hasFailed, stateIntegrity == .trusted {
            effects.append(.snapshotted(ticket, snapshot))
        } else {
            effects.append(.failed(ticket, .noLeader(unavailability)))
        }
    }

    private mutating func takeSnapshot() {
        guard let (metadata, store) = frozen else { return }
        nextSnapshot.inProgress = SnapshotInProgress(
            id: metadata.last, configuration: metadata.configuration, bytes: nextSnapshot.logBytes,
            isOfRepairedState: stateIntegrity == .repaired)
        nextSnapshot.isForced = false
        effects.append(.takeSnapshot(metadata, store))
    }

    /// The snapshot was written, synced, read back and verified.
    public mutating func snapshotTaken(_ id: EntryID, sum: UInt32, bytes: UInt64) {
        guard let taken = nextSnapshot.inProgress, taken.id == id else { return }
        nextSnapshot.inProgress = nil
        // A snapshot installed meanwhile may be newer.
        if snapshot.map({ $0.id.index < id.index }) ?? true
            || stateIntegrity == .repaired && snapshot?.id == id
        {
            snapshot = StoredSnapshot(id: id, configuration: taken.configuration, sum: sum, bytes: bytes)
            nextSnapshot.logBytes = max(0, nextSnapshot.logBytes - taken.bytes)
            effects.append(.report(.snapshotTaken(id, bytes: bytes)))
        }
        if let snapshot { for ticket in taken.tickets { effects.append(.snapshotted(ticket, snapshot)) } }
        nextSnapshot.allowsCompaction = true
        if stateIntegrity == .repaired, taken.isOfRepairedState { becomeTrusted() }
    }

    /// The snapshot could not be written. The log keeps its entries, and the replica retries later.
    public mutating func snapshotFailed(_ id: EntryID) {
        guard let taken = nextSnapshot.inProgress, taken.id == id else { return }
        nextSnapshot.inProgress = nil
        // A repaired node does not serve until its state is durable, so it retries sooner.
        let isRepaired = stateIntegrity == .repaired
        nextSnapshot.notBefore = now + (isRepaired ? settings.repairRetryTime : settings.snapshotRetryTime)
        if isRepaired { nextSnapshot.isForced = true }
        for ticket in taken.tickets { effects.append(.failed(ticket, .snapshotFailed)) }
    }

    /// Removes outdated snapshots and log segments, unless a peer is still receiving one of these snapshots.
    mutating func compactIfDue() {
        guard nextSnapshot.allowsCompaction, let snapshot, !disk.hasFailed, stateIntegrity != .diverged else {
            return
        }
        guard outgoingSnapshots.allSatisfy({ $0.snapshot == snapshot || !$0.isResponsive(at: now) }) else {
            return
        }
        nextSnapshot.allowsCompaction = false
        effects.append(.compact(snapshot.id))
    }

    /// The disk no longer has the entries up to `index`.
    public mutating func compacted(through index: LogIndex) {
        guard isRunning, index > raft.log.base.index else { return }
        step(.compacted(through: index))
    }
}
