// This node's own snapshots, and the compaction of the log after them (§7, rule 26).
public import RaftCore
public import RastKeyValue
public import RastWire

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
    /// The same for ``SnapshotSchedule/overheadBytes``.
    let overheadBytes: Int
    /// ``Store/effort`` of its state.
    let effort: Int
    let began: Instant
    /// Whether it replaces a snapshot of a diverged state.
    let isOfRepairedState: Bool
    /// The clients that requested it.
    var tickets: [Ticket] = []
}

/// Decides when this node takes its next snapshot.
public struct SnapshotSchedule: Sendable {
    var inProgress: SnapshotInProgress?
    /// The bytes of the entries applied since the last snapshot.
    var logBytes = 0
    /// The further disk space that the log has taken since then, mostly for padding.
    public var overheadBytes = 0
    /// ``Store/effort`` at the last snapshot's entry. A store from a snapshot's file begins with 0.
    var coveredEffort = 0
    /// The work of a replay causes no snapshot before this time.
    fileprivate var workPauseEnd = Instant(nanoseconds: 0)
    /// The end of the pause after a failed snapshot.
    var notBefore = Instant(nanoseconds: 0)
    /// A snapshot is needed even though the log is short.
    var isForced = false
    /// The file of the last snapshot is unusable. It is replaced even if no entry follows it.
    var replacesLast = false
    /// The log up to this entry has a corrupted file or purged values, so a snapshot must cover it.
    var mustCover = LogIndex.zero
    /// A format was activated at or before this entry, so a snapshot must cover it too (rule 29).
    var activation = LogIndex.zero
    /// A newer snapshot allows the disk to remove log entries.
    var allowsCompaction = false
    /// Snapshots that were replaced before the journal knew them. The next compaction removes them.
    var outdated: [EntryID] = []
    /// The number of snapshots that this process has stored. It tells two files of the same entry apart.
    public private(set) var storedCount: UInt64 = 0
    /// ``Replica/stateBytes`` when the last snapshot began; nil before the first one of this process.
    var lastStateBytes: Int?
    /// A full disk causes no further snapshot before this time.
    var pausedUntil = Instant(nanoseconds: 0)

    fileprivate var hasLastFailed = false

    /// Whether a snapshot is being written, and does not repeat a failed one.
    public var isProgressing: Bool { inProgress != nil && !hasLastFailed }

    /// The disk space of the log since the last snapshot.
    var diskBytes: Int { logBytes + overheadBytes }

    /// The last snapshot's file is corrupted or missing. A new one is written from memory (rule 33).
    public mutating func replaceLast() { replacesLast = true }

    /// The log is compacted as soon as a snapshot covers `index`, and that snapshot is taken (rule 33).
    public mutating func replaceLog(through index: LogIndex) {
        mustCover = max(index, LogIndex(1))
        // The pause after a failed routine snapshot is too long for this one.
        notBefore = Instant(nanoseconds: 0)
        allowsCompaction = true
    }

    /// Returns the snapshot in progress, if it is this one.
    fileprivate mutating func end(_ id: EntryID, at now: Instant) -> SnapshotInProgress? {
        guard let taken = inProgress, taken.id == id else { return nil }
        inProgress = nil
        // Snapshots take at most half of the time of a node with a full disk.
        pausedUntil = now + (now - taken.began) + ReplicaTimes.fullDiskSnapshotPause
        // Beside writes, a snapshot gets a quarter of a core. With this pause, that is an eighth on average.
        workPauseEnd = now + (now - taken.began)
        return taken
    }

    /// A snapshot is durable, and replaces the last one.
    mutating func replace(_ last: inout StoredSnapshot?, by stored: StoredSnapshot) {
        if allowsCompaction, let id = last?.id, id != stored.id { outdated.append(id) }
        last = stored
        storedCount += 1
        (replacesLast, allowsCompaction, hasLastFailed) = (false, true, false)
    }
}

extension Replica {
    /// Takes a snapshot if the log has grown enough since the last one. Only one is in progress at a time.
    mutating func takeSnapshotIfDue() {
        // Until a received snapshot is durable, its entries would count as growth of the log.
        if case .installing = incomingSnapshot?.phase { return }
        guard nextSnapshot.inProgress == nil, let index = snapshotDue else { return }
        if disk.bytesLeft != nil, snapshotFreesSpace { return takeSnapshot() }
        guard now >= nextSnapshot.notBefore else { return }
        let repairsLog = index < nextSnapshot.mustCover && nextSnapshot.mustCover <= applied
        let coversActivation = index < nextSnapshot.activation && nextSnapshot.activation <= applied
        // While a peer delays the compaction, a further snapshot would only take space.
        let isLong = isLogLong && !isCompactionDelayed
        guard isLong || repairsLog || coversActivation || nextSnapshot.isForced || nextSnapshot.replacesLast
        else { return }
        takeSnapshot()
    }

    /// Whether the log since the last snapshot is worth a new one (decision 26).
    @inline(never)
    private var isLogLong: Bool {
        let bytes = nextSnapshot.diskBytes
        let entries = applied - (snapshot?.id.index ?? .zero)
        let isLong = bytes >= settings.snapshotBytes || entries >= settings.snapshotEntries
        if disk.isSpaceShort { return isLong || bytes >= max(Self.shortSpaceLogBytes, nextSnapshotBytes) }
        let work = entries + Self.workPerEffort * UInt64(max(0, store.effort - nextSnapshot.coveredEffort))
        // Each iteration asks, and reading the store's size copies the store.
        guard isLong || work >= settings.snapshotEntries else { return false }
        // After large deletes, the next snapshot is smaller than the last one. Base64 or the escapes of JSON
        // seldom double the size of the data.
        let stateBytes = min(Int(snapshot?.bytes ?? 0), 2 * store.memoryBytes)
        let grownBytes = settings.growsSnapshotBytes ? stateBytes / 2 * 3 : 0
        if bytes >= max(settings.snapshotBytes, grownBytes) { return true }
        guard settings.growsSnapshotEntries else { return entries >= settings.snapshotEntries }
        let workMax = max(settings.snapshotEntries, UInt64(stateBytes / Self.snapshotBytesPerWork))
        return work >= workMax && now >= nextSnapshot.workPauseEnd
    }

    /// The work of a replay is counted in entries. A further changed key or a step of eviction counts more,
    /// because it mostly waits for memory.
    private static let workPerEffort: UInt64 = 2
    /// A start loads this many bytes of a snapshot in about the time of one unit of work.
    private static let snapshotBytesPerWork = 256
    /// The least log for which a disk that is short of space gets an early snapshot: a segment.
    private static let shortSpaceLogBytes = 64 << 20

    /// The applied state and its metadata, for long work beside further writes. Nil before the first entry.
    public var frozen: (metadata: SnapshotMetadata, store: Store)? {
        guard applied > .zero, let term = raft.log.term(at: applied), let cluster = bootstrap.cluster else {
            return nil
        }
        let metadata = SnapshotMetadata(
            cluster: cluster, last: EntryID(term: term, index: applied),
            configuration: raft.configuration(at: applied))
        return (metadata, store)
    }

    /// The index of the last snapshot, or nil if no new one is needed or possible. Inlined, this and
    /// ``isLogLong`` would make the compiler copy the replica.
    @inline(never)
    private var snapshotDue: LogIndex? {
        let index = snapshot?.id.index ?? .zero
        // A diverged state is never written. A repaired one replaces the old snapshot, even at the same
        // index.
        guard isRunning, !disk.hasFailed, stateIntegrity != .diverged, stateIntegrity != .released else {
            return nil
        }
        let replacesLast = stateIntegrity == .repaired || nextSnapshot.replacesLast
        return applied > index || replacesLast && applied > .zero ? index : nil
    }

    /// Takes a snapshot of the applied state for a client. Answered by `.snapshotted` or `.failed`.
    public mutating func takeSnapshot(for ticket: Ticket) {
        if nextSnapshot.inProgress != nil {
            nextSnapshot.inProgress?.tickets.append(ticket)
        } else if case .installing = incomingSnapshot?.phase {
            // A snapshot of the same entry would replace the received file, which then counts as corrupted.
            effects.append(.failed(ticket, .noLeader(.behind)))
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
        nextSnapshot.lastStateBytes = stateBytes
        nextSnapshot.inProgress = SnapshotInProgress(
            id: metadata.last, configuration: metadata.configuration, bytes: nextSnapshot.logBytes,
            overheadBytes: nextSnapshot.overheadBytes, effort: store.effort, began: now,
            isOfRepairedState: stateIntegrity == .repaired)
        nextSnapshot.isForced = false
        effects.append(.takeSnapshot(metadata, store))
    }

    /// The snapshot was written, synced, read back and verified.
    public mutating func snapshotTaken(_ id: EntryID, sum: UInt32, bytes: UInt64) {
        guard let taken = nextSnapshot.end(id, at: now) else { return }
        // A snapshot installed meanwhile may be newer.
        if let snapshot, snapshot.id.index > id.index {
            nextSnapshot.outdated.append(id)
        } else if snapshot?.id != id || stateIntegrity == .repaired || nextSnapshot.replacesLast {
            let stored = StoredSnapshot(id: id, configuration: taken.configuration, sum: sum, bytes: bytes)
            nextSnapshot.replace(&snapshot, by: stored)
            nextSnapshot.overheadBytes = max(0, nextSnapshot.overheadBytes - taken.overheadBytes)
            nextSnapshot.logBytes = max(0, nextSnapshot.logBytes - taken.bytes)
            // A received snapshot may have replaced the store meanwhile.
            nextSnapshot.coveredEffort = min(taken.effort, store.effort)
            effects.append(.report(.snapshotTaken(id, bytes: bytes)))
        }
        if let snapshot { for ticket in taken.tickets { effects.append(.snapshotted(ticket, snapshot)) } }
        nextSnapshot.allowsCompaction = true
        if stateIntegrity == .repaired, taken.isOfRepairedState { becomeTrusted() }
    }

    /// The snapshot could not be written. The log keeps its entries, and the replica retries later.
    public mutating func snapshotFailed(_ id: EntryID) {
        guard let taken = nextSnapshot.end(id, at: now) else { return }
        nextSnapshot.hasLastFailed = true
        // A repaired node does not serve until its state is durable, and a corrupted file may fail a start.
        let isRepaired = stateIntegrity == .repaired
        let isUrgent =
            isRepaired || nextSnapshot.replacesLast || nextSnapshot.mustCover > snapshot?.id.index ?? .zero
        nextSnapshot.notBefore = now + (isUrgent ? settings.repairRetryTime : settings.snapshotRetryTime)
        if isRepaired { nextSnapshot.isForced = true }
        for ticket in taken.tickets { effects.append(.failed(ticket, .snapshotFailed)) }
    }

    /// Removes outdated snapshots and log segments, unless a peer is still receiving one of these snapshots.
    mutating func compactIfDue() {
        guard nextSnapshot.allowsCompaction, let snapshot, !disk.hasFailed, stateIntegrity != .diverged else {
            return
        }
        if isCompactionDelayed { return }
        nextSnapshot.allowsCompaction = false
        effects.append(.compact(snapshot.id))
        // The journal removes a snapshot that is older than its newest one.
        for id in nextSnapshot.outdated { effects.append(.compact(id)) }
        nextSnapshot.outdated = []
    }

    /// Whether a peer holds a part of an outdated snapshot, and gets the rest. A full disk does not wait for
    /// that.
    private var isCompactionDelayed: Bool {
        disk.bytesLeft == nil && leading.snapshots.sendsOther(than: snapshot, at: now)
    }

    /// The disk no longer has the entries up to `index`.
    public mutating func compacted(through index: LogIndex) {
        guard isRunning, index > raft.log.base.index else { return }
        step(.compacted(through: index))
    }
}
