// Keeps the store and its copies within the memory that the plan has for them (rule 51).
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastSnapshot
internal import RastWire

/// The memory for a node's data. The default has no limit.
public struct MemorySettings: Hashable, Sendable {
    /// For the store with its history and versions, and for its copies.
    public var dataBytes = 1 << 60
    /// Copies always get this much, so that a store beyond its plan can still be written to a snapshot.
    public var copyBytesMin = 0
    /// The memory of the process; nil if it is not known.
    public var processBytes: Int?
    /// The size of the steps in which snapshots and backups are encoded.
    public var chunkBytes = SnapshotEncoder.defaultChunkBytes

    public init() {}
}

struct CopyRecord {
    fileprivate var encodings: [EncodingPace] = []
    fileprivate var reviewedAt = Instant(nanoseconds: 0)
    /// The first and the last time in a series of waits of entries or queued writes for hurried encoders.
    fileprivate var waits: (first: Instant, last: Instant)?
    /// The room of the encoders since the resident memory has become high.
    fileprivate var reducedRoomBytes: Int?
    /// The received snapshot is loaded as soon as no encoder holds the released store.
    fileprivate var isLoadDue = false

    /// Whether entries or a snapshot may be waiting for another thread, which does not wake the loop.
    var isPolling: Bool { isLoadDue || isHurried }
    fileprivate var isHurried: Bool { encodings.contains { $0.isHurried } }

    static let pollInterval = Interval.milliseconds(2)
    /// A longer gap between two reviews was a pause of the whole process, and not of an encoder.
    fileprivate static let reviewGapMax = Interval.milliseconds(100)
    /// Fewer bytes in flight would leave disks and links idle.
    fileprivate static let inFlightBytesMin = Replica.Options.defaultUnsyncedBytesMax
    /// A row of a snapshot takes at most this many times its length in memory.
    fileprivate static let memoryPerFileByte = 3
}

extension Service {
    /// The memory that is not planned for anything else.
    private var unplannedBytes: Int {
        replica.isStoreReleased ? 0 : max(0, settings.memory.dataBytes - replica.usedDataBytes)
    }

    /// The same, while the process really has it.
    private var spareDataBytes: Int { resident.isHigh ? 0 : unplannedBytes }

    /// The memory that copies of the store may keep alive.
    public var copyRoomBytes: Int { max(spareDataBytes, settings.memory.copyBytesMin) }

    /// The bytes of further writes that a leader may propose. An entry that waits for memory holds up all
    /// later writes and reads, so those in flight must fit, also if a snapshot begins now.
    var affordableWriteBytes: Int {
        guard replica.raft.role == .leader else { return .max }
        let inFlight = replica.backlog.writeBytes
        // A small write must not wait behind large ones that each cause a pause.
        if resident.isCritical, queue.window.hasLargeWrites { return 0 }
        if copies.isHurried, pins.paced.bytesMax > copyRoomBytes {
            return replica.progress.memoryLeft - inFlight
        }
        return inFlight == 0 ? .max : max(copyRoomBytes / 2, CopyRecord.inFlightBytesMin) - inFlight
    }

    /// A slow encoder makes its leader delay the writes of the whole cluster. A follower with a slow encoder
    /// lags instead, which its leader reports.
    var slowEncoderWarning: NodeWarning? {
        guard replica.raft.role == .leader, let waits = copies.waits,
            waits.last - waits.first >= ReplicaTimes.lastingWarning
        else { return nil }
        let fact = "Leader \(node) is short of memory, so writes wait for its snapshot or backup."
        let transfer =
            replica.raft.membership.voters.count > 1
            ? " If only its disk is slow, transfer leadership with `rast transfer-leader`." : ""
        return NodeWarning(.memberStuck, node, fact, "Check its disk, or add memory." + transfer)
    }

    // Holders ---------------------------------------------------------------------------------------------

    mutating func beginSnapshot(_ metadata: SnapshotMetadata, of store: Store) {
        let writer = SnapshotWriter(metadata, of: store, chunkBytes: settings.memory.chunkBytes)
        let pin = pins.pin(store)
        pin.holdsPast = true
        replica.progress.isSnapshotEncoded = false
        add(EncodingPace(writer.encoder, pin: pin))
        tasks.append(.writeSnapshot(writer, headroom: journal.headroom))
    }

    /// Begins a backup of the applied state; nil before the first entry.
    public mutating func beginBackup() -> BackupStream? {
        guard let (metadata, store) = replica.frozen else { return nil }
        let time = replica.wallClock.map { Timestamp(seconds: Int($0 / 1_000)) }
        let backup = BackupStream(
            BackupEncoder(metadata, of: store, at: time, chunkBytes: settings.memory.chunkBytes),
            pin: pins.pin(store))
        add(EncodingPace(backup.encoder, pin: backup.pin, backup: backup))
        return backup
    }

    private mutating func add(_ encoding: EncodingPace) {
        pins.setPaced(true, encoding.pin)
        copies.encodings.append(encoding)
    }

    // A received snapshot ---------------------------------------------------------------------------------

    /// Loads the received snapshot beside the store if both fit, so that local reads continue meanwhile.
    /// Otherwise the file is verified first, because the store cannot be brought back once it is released.
    mutating func openIncomingSnapshot() {
        let needed = replica.incomingSnapshotBytes * CopyRecord.memoryPerFileByte
        let isStoreSmall = replica.usedDataBytes + pins.totalBytes <= settings.memory.copyBytesMin
        let fits = isStoreSmall || needed <= copyRoomBytes - pins.totalBytes
        tasks.append(.openSnapshot(keepsRecords: fits))
    }

    mutating func loadIncomingSnapshot(_ verified: OpenedSnapshot?) {
        copies.isLoadDue = replica.releaseStore(for: verified)
    }

    // Each iteration --------------------------------------------------------------------------------------

    /// Counts the writes of this iteration, and sets the memory that the next one may take.
    mutating func reviewCopies() {
        if !copies.encodings.isEmpty { reviewEncodings() }
        pins.update(to: replica.store)
        replica.spareBytes = max(0, spareDataBytes - pins.totalBytes)
        replica.progress.memoryLeft = copies.encodings.isEmpty ? .max : paceEntries()
        resident.pause.advance(to: now)
        replica.progress.isPaused = resident.pause.isActive
        copies.reviewedAt = now
        guard copies.isLoadDue, copies.encodings.allSatisfy({ $0.retryAt != nil }) else { return }
        copies.isLoadDue = false
        tasks.append(.openSnapshot(keepsRecords: true))
    }

    /// Removes the encodings that have ended or stalled.
    @inline(never)
    private mutating func reviewEncodings() {
        let isWaiting = replica.waitsForMemory || queue.waitsForMemory || copies.isLoadDue
        let waited =
            isWaiting ? min(now - copies.reviewedAt, CopyRecord.reviewGapMax) : Interval(nanoseconds: 0)
        let syncTime = Interval(nanoseconds: (replica.syncMicroseconds(of: node) ?? 0) * 1_000)
        for var encoding in exchange(&copies.encodings, with: []) {
            if encoding.reviewFile(at: now) { pins.setPaced(encoding.retryAt == nil, encoding.pin) }
            if encoding.hasStalled(afterWaiting: waited, syncTime: syncTime) { giveUp(encoding) }
            guard encoding.hasEnded else {
                copies.encodings.append(encoding)
                continue
            }
            encoding.encoder.cancel()
            // A backup keeps its pin while its client reads from the file.
            pins.remove(encoding.pin)
        }
        replica.progress.isSnapshotEncoded = copies.encodings.allSatisfy(\.isBackup)
        if copies.encodings.isEmpty || !resident.isHigh { copies.reducedRoomBytes = nil }
        // Waits up to `lagMax` apart count as one series, because a slow commit may lie between them.
        if let waits = copies.waits, now - waits.last > replica.settings.lagMax { copies.waits = nil }
        // With critical memory, writes also wait without an encoder, and `memoryWarning` reports that.
        if isWaiting, !resident.isCritical { copies.waits = (copies.waits?.first ?? now, now) }
        if !copies.isHurried { copies.waits = nil }
    }

    private mutating func giveUp(_ encoding: EncodingPace) {
        encoding.pin.revoke()
        let name = encoding.isBackup ? "backup" : "snapshot"
        log(.warning, "gave up a \(name) to free its memory, because it made no progress: check the disk")
    }

    /// Hurries the encoders if their copies may not fit. Returns the memory that entries may take now.
    @inline(never)
    private mutating func paceEntries() -> Int {
        if resident.isHigh, copies.reducedRoomBytes == nil { reduceRoom() }
        let room = encoderRoomBytes
        let (held, heldMax) = pins.paced
        let free = room - held
        let inFlight = replica.backlog.writeBytes
        if copies.isLoadDue || resident.isCritical || heldMax > room && held + inFlight > room / 3 {
            hurryEncodings(freeBytes: free - inFlight)
        }
        guard heldMax > room else { return max(free, room / 2) }
        return free - (copies.encodings.map(\.reserveBytes).max() ?? 0)
    }

    private var encoderRoomBytes: Int {
        max(copyRoomBytes, min(copies.reducedRoomBytes ?? 0, unplannedBytes))
    }

    /// The encoders may already hold more than the minimum room. Entries would then wait until they end, so
    /// they get half of that minimum in addition to what they hold, and divide it anew.
    private mutating func reduceRoom() {
        copies.reducedRoomBytes = pins.paced.bytes + settings.memory.copyBytesMin / 2
        let free = encoderRoomBytes - pins.paced.bytes - replica.backlog.writeBytes
        for index in copies.encodings.indices where copies.encodings[index].isHurried {
            copies.encodings[index].hurry(freeBytes: free)
        }
    }

    private mutating func hurryEncodings(freeBytes: Int) {
        for index in copies.encodings.indices {
            guard !copies.encodings[index].isHurried, copies.encodings[index].retryAt == nil else { continue }
            copies.encodings[index].hurry(freeBytes: freeBytes)
            if let backup = copies.encodings[index].backup { tasks.append(.spoolBackup(backup)) }
        }
    }
}
