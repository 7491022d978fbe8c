// Receives a snapshot in chunks, and replaces log and store by it (§7).
internal import RaftCore
public import RastKeyValue
public import RastWire

/// A received snapshot that was read back and verified.
public struct OpenedSnapshot: Sendable {
    public let head: SnapshotHead
    public let store: Store
    /// The checksum and the length of the file.
    public let sum: UInt32
    public let bytes: UInt64
    public init(head: SnapshotHead, store: Store, sum: UInt32, bytes: UInt64) {
        self.head = head
        self.store = store
        self.sum = sum
        self.bytes = bytes
    }
}

/// A snapshot that is being received. Its last entry, checksum and length identify the file.
struct IncomingSnapshotTransfer: Sendable {
    let snapshot: EntryID
    let sum: UInt32
    let bytes: UInt64
    /// The bytes that are on disk, and the bytes that were submitted to it.
    var next: UInt64 = 0
    var submitted: UInt64 = 0
    /// The requests of the chunks that are not answered yet, each with the end of its bytes.
    var pendingAnswers: [(exchange: Exchange, message: Message, end: UInt64)] = []
    var phase = TransferPhase.receiving

    enum TransferPhase: Sendable {
        case receiving
        /// The file is complete on disk, and is being read back.
        case opening
        /// The snapshot is installed in memory, and the journal is storing it.
        case installing(WriteID, StoredSnapshot)
        /// This node applies its own log to the snapshot, to repair its state.
        case repairing
    }

    init(_ chunk: Message.Chunk) {
        snapshot = chunk.snapshot
        sum = chunk.sum
        bytes = chunk.bytes
    }

    func matches(_ chunk: Message.Chunk) -> Bool {
        chunk.snapshot == snapshot && chunk.sum == sum && chunk.bytes == bytes
    }
}

extension Replica {
    /// Receives a chunk from this term's leader. It is answered when the chunk is on disk.
    mutating func receivedChunk(_ exchange: Exchange, _ message: Message) {
        guard case .chunk(let chunk) = message.body, let bytes = incomingChunk else { return }
        incomingChunk = nil
        if incomingSnapshot.map({ !$0.matches(chunk) }) ?? true {
            // Another file must start with its first byte, and must wait while the current one is being
            // verified.
            guard chunk.offset == 0, canReceiveAnother else {
                step(.answerChunk(exchange, message, next: 0, isInstalled: false))
                return
            }
            incomingSnapshot = IncomingSnapshotTransfer(chunk)
            effects.append(.report(.receivesSnapshot(chunk.snapshot, from: message.from, bytes: chunk.bytes)))
        }
        guard let one = incomingSnapshot else { return }
        guard case .receiving = one.phase, chunk.offset == one.submitted,
            one.pendingAnswers.count < OutgoingSnapshots.chunksInFlightMax
        else {
            step(.answerChunk(exchange, message, next: one.next, isInstalled: false))
            return
        }
        let end = chunk.offset + UInt64(bytes.count)
        incomingSnapshot?.submitted = end
        incomingSnapshot?.pendingAnswers.append((exchange, message, end))
        effects.append(.receiveChunk(bytes, offset: chunk.offset, isLast: end == chunk.bytes))
    }

    /// Ends a transfer whose entries this node has got in another way. Returns whether the file of the
    /// incoming snapshot is no longer needed.
    public mutating func releasesIncomingSnapshot() -> Bool {
        if let one = incomingSnapshot, canReceiveAnother, stateIntegrity == .trusted,
            raft.votingStatus == .healthy, one.snapshot.index <= applied
        {
            endTransfer(isInstalled: false)
        }
        return incomingSnapshot == nil
    }

    private var canReceiveAnother: Bool {
        guard let incomingSnapshot else { return true }
        guard case .receiving = incomingSnapshot.phase else { return false }
        return incomingSnapshot.submitted == incomingSnapshot.next
    }

    /// The disk has written everything up to `next`. The last chunk counts only when the whole file is
    /// synced.
    public mutating func received(upTo next: UInt64) {
        guard let one = incomingSnapshot, case .receiving = one.phase, next == one.pendingAnswers.first?.end
        else { return }
        incomingSnapshot?.next = next
        if next < one.bytes {
            answerChunk(next: next, isInstalled: false)
        } else {
            incomingSnapshot?.phase = .opening
            effects.append(.openSnapshot(one.snapshot))
        }
    }

    /// The disk had no space for the chunk. The transfer starts again, after a pause.
    public mutating func notReceived() {
        if case .receiving = incomingSnapshot?.phase { endTransfer(isInstalled: false) }
    }

    /// Answers the oldest pending chunk.
    private mutating func answerChunk(next: UInt64, isInstalled: Bool) {
        guard let (exchange, message, _) = incomingSnapshot?.pendingAnswers.removeFirst() else { return }
        step(.answerChunk(exchange, message, next: next, isInstalled: isInstalled))
    }

    /// The length of the received snapshot.
    public var incomingSnapshotBytes: Int { Int(clamping: incomingSnapshot?.bytes ?? 0) }

    /// The result of reading the received file back, if it is the announced snapshot. Otherwise the transfer
    /// ends.
    private mutating func accept(_ file: OpenedSnapshot?) -> OpenedSnapshot? {
        guard let one = incomingSnapshot, case .opening = one.phase else { return nil }
        if let file, file.head.last == one.snapshot, file.head.cluster == bootstrap.cluster,
            file.sum == one.sum, file.bytes == one.bytes, isRunning, !disk.hasFailed
        {
            return file
        }
        effects.append(.report(.invalidSnapshot(one.snapshot)))
        endTransfer(isInstalled: false)
        return nil
    }

    /// Frees the store, so that the received snapshot can take its memory (rule 51). This node keeps voting
    /// and answering peers, but serves no clients until ``opened(_:)``.
    ///
    /// - Parameter verified: the result of reading the file without its records.
    /// - Returns: whether the snapshot must now be loaded.
    public mutating func releaseStore(for verified: OpenedSnapshot?) -> Bool {
        guard let verified = accept(verified) else { return false }
        if stateIntegrity != .diverged {
            guard verified.head.last.index > raft.commit, raft.leadership == nil else {
                endTransfer(isInstalled: false)
                return false
            }
            // The disk of a repaired node still has a diverged state, until a snapshot replaces it.
            stopServing(as: stateIntegrity == .trusted ? .released : .diverged)
        }
        effects.append(.release(store))
        (store, isStoreReleased) = (store.withoutData, true)
        return true
    }

    /// The result of `.openSnapshot`, or nil if the file differs from the announced snapshot.
    public mutating func opened(_ file: OpenedSnapshot?) {
        guard let opened = accept(file) else { return }
        if stateIntegrity == .released, opened.head.last.index <= raft.commit {
            // Another leader has sent the entries meanwhile, so the log needs no snapshot. The store does.
            skipCachedEntries(through: opened.head.last.index)
            replaceStore(by: opened)
            return endTransfer(isInstalled: false)
        }
        if stateIntegrity != .trusted {
            // A repair ends at the last applied entry, which must not be before the snapshot's.
            (progress.effortLeft, progress.memoryLeft, progress.isPaused) = (.max, .max, false)
            if hasUnappliedEntries { applyCommitted() }
        }
        if stateIntegrity != .trusted, opened.head.last.index <= raft.commit {
            guard stateIntegrity == .diverged,
                let repair = StateRepair(
                    from: opened, in: raft.log, checkpointsEvery: settings.checkpointInterval)
            else { return endTransfer(isInstalled: false) }
            verifier.repair = repair
            incomingSnapshot?.phase = .repairing
            return
        }
        self.opened = opened
        step(.install(opened.head.last, opened.head.configuration))
        self.opened = nil
    }

    /// Answers the pending chunks. Without `isInstalled`, the leader starts again if need be.
    mutating func endTransfer(isInstalled: Bool) {
        while incomingSnapshot?.pendingAnswers.isEmpty == false {
            answerChunk(next: isInstalled ? incomingSnapshot?.bytes ?? 0 : 0, isInstalled: isInstalled)
        }
        incomingSnapshot = nil
        guard stateIntegrity == .released else { return }
        // The disk has changed the file since it was verified. The leader repairs this like any wrong state.
        stateIntegrity = .diverged
        effects.append(.report(.divergedState(at: applied)))
    }

    /// RaftCore has installed the snapshot. Store, log cache and waiting clients follow.
    mutating func install(_ write: WriteID, _ id: EntryID, discardsLog: Bool) {
        guard let opened else { preconditionFailure("an installed snapshot was opened before") }
        let stored = StoredSnapshot(
            id: id, configuration: opened.head.configuration, sum: opened.sum, bytes: opened.bytes)
        incomingSnapshot?.phase = .installing(write, stored)
        if discardsLog {
            cache = LogCache()
            proposalBytes = 0
            submitted = id.index
            waiting.truncate(after: id.index)
        } else {
            skipCachedEntries(through: id.index)
        }
        replaceStore(by: opened)
        nextSnapshot.logBytes = 0
        nextSnapshot.overheadBytes = 0
        formats.markDirectory(for: opened.head.configuration, &effects)
        effects.append(.installSnapshot(id, discardsLog: discardsLog, write))
    }

    private mutating func skipCachedEntries(through last: LogIndex) {
        for index in applied.next.rawValue...last.rawValue {
            proposalBytes -= cache.lineBytes(at: LogIndex(index))
            notePurge(at: LogIndex(index))
        }
        proposalBytes = max(0, proposalBytes)
    }

    mutating func exchangeStore(for new: Store) {
        effects.append(.release(store))
        (store, isStoreReleased) = (new, false)
        upkeep.abandonRelocation()
        freezeStoreSize(false)
    }

    private mutating func replaceStore(by opened: OpenedSnapshot) {
        let id = opened.head.last
        exchangeStore(for: opened.store)
        verifier = StateVerifier(checkpoints: StateHashCheckpoints(every: settings.checkpointInterval))
        applied = id.index
        nextSnapshot.coveredEffort = store.effort
        clusterClock.follow(store.clusterTime, at: now, leads: false)
        forwarded.missedTerm = id.term
        waiting.skip(through: id.index) { effects.append(.failed($0, .timedOut(.unknown))) }
        if stateIntegrity == .released { becomeTrusted() }
    }

    /// A write is durable. If it includes the installed snapshot, the transfer is complete.
    mutating func finishInstalling(_ write: WriteID) {
        guard let one = incomingSnapshot, case .installing(let own, let stored) = one.phase,
            own.sequence <= write.sequence
        else { return }
        nextSnapshot.replace(&snapshot, by: stored)
        effects.append(.report(.installedSnapshot(stored.id, bytes: stored.bytes)))
        endTransfer(isInstalled: true)
        becomeTrusted()
    }
}
