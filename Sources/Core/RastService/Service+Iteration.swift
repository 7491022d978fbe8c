// One iteration of the service: time passes, and the replica's effects are carried out.
public import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastWire

extension Service {
    public mutating func beginIteration(at now: Instant) {
        self.now = max(now, self.now)
        measureDisk()
        replica.tick(now)
        expireTransfer()
        publish()
    }

    /// Advances the clocks within an iteration. A TTL or the age of a state must not count from a time before
    /// its request (rule 17). `wallClock` is in milliseconds since 1970.
    public mutating func advance(to now: Instant, wallClock: UInt64) {
        self.now = max(now, self.now)
        replica.advance(to: now)
        replica.wallClock = wallClock
    }

    /// Has the replica decide. The simulator checks ``effects`` before they are carried out.
    public mutating func decide() {
        reportDiskSpace()
        reviewLogSize()
        scrub()
        erasePurgedValues()
        continueQueue()
        replica.iterationEnded()
        replica.takeEffects(into: &effects)
        if let merge = replica.takeMerge() { tasks.append(.mergeVersions(merge)) }
    }

    /// The replies are complete afterwards.
    public mutating func carryOutEffects() {
        var batch = exchange(&effects, with: [])
        batch.takeEach { carryOut($0) }
        effects = consume batch
        continueForwards()
        if journal.hasIncoming, replica.releasesIncomingSnapshot() {
            journal.discardIncoming(into: &operations)
        }
        meters.noteApplied(&replica.progress.nanoseconds)
        meters.noteCommitted(through: replica.raft.commit, at: now)
        let isElectionSlow =
            state.leaderlessReason == .election && replica.alarms(of: node).contains(.slowSync)
        journal.pauseUpkeep(isElectionSlow, into: &operations)
        // A leader admits few writes beyond the applied ones. A follower can only delay its acknowledgements.
        let holdsEntries = replica.waitsForMemory && replica.raft.leadership == nil
        journal.iterationEnded(
            now: now, commit: replica.raft.commit, holdsEntries: holdsEntries, into: &operations)
        reviewCopies()
        publish()
    }

    private mutating func carryOut(_ effect: consuming Effect) {
        switch consume effect {
        case .replied(let ticket, let reply, let revision):
            replied(reply, revision: revision, to: SlotToken(rawValue: ticket.rawValue))
        case .readable(let ticket): readable(ticket)
        case .failed(let ticket, let failure): failed(ticket, failure)
        case .changedMembers(let ticket, let result): changedMembers(ticket, result)
        case .send(let request): tasks.append(.send(request))
        case .answer(let exchange, let body): respond(to: exchange, body)
        case .refuse(let exchange, let refusal): refuse(exchange, refusal)
        case .persist(let write, let lines, let first, let last):
            journal.append(lines, first: first, last: last, write: write)
            if replica.raft.role == .leader { meters.noteProposed(through: last.index, at: now) }
        case .storeVote(let hardState): journal.store(hardState, into: &operations)
        case .storeIdentity(let cluster): journal.store(identity: cluster, into: &operations)
        case .storeFormat(let format): journal.store(format: format, into: &operations)
        case .storeDataLoss: journal.storeDataLoss(into: &operations)
        case .storeRequirementFile(let isSet): journal.store(hasRequirementFile: isSet, into: &operations)
        case .clearCorruption: journal.clearCorruption(into: &operations)
        case .load(let after, let through, let peer):
            let extents = journal.extents(after: after, through: through, bytesMax: settings.loadBytesMax)
            // The replica learns of a compaction only once its files are removed, which may take seconds.
            guard !extents.isEmpty else { return replica.notLoaded(for: peer) }
            tasks.append(.readEntries(extents, after: after, for: peer))
        case .takeSnapshot(let metadata, let store):
            noteSnapshotBegan()
            beginSnapshot(metadata, of: store)
        case .snapshotted(let ticket, let snapshot):
            // Operators request snapshots to free disk space.
            journal.releaseReusable()
            reply(
                .snapshotStored(index: snapshot.id.index.rawValue, bytes: snapshot.bytes),
                to: SlotToken(rawValue: ticket.rawValue))
        case .compact(let id):
            journal.compact(to: id, keepingBytes: logTailBytes(behind: id.index), into: &operations)
        case .loadChunk(let id, let offset, let count, let peer):
            tasks.append(.readChunk(id, offset: offset, count: count, for: peer))
        case .receiveChunk(let bytes, let offset, let isLast):
            let isTaken = journal.receive(
                [ByteSlice(bytes)], offset: offset, isLast: isLast, into: &operations)
            if !isTaken { replica.notReceived() }
        case .openSnapshot: openIncomingSnapshot()
        case .installSnapshot(let id, let discardsLog, let write):
            journal.install(
                id, discardsLog: discardsLog, write: write, keepingBytes: logTailBytes(behind: id.index),
                into: &operations)
        case .release(let store):
            pins.noteStoreReplaced()
            tasks.append(.release(store))
        case .rejoined(let hardState):
            journal.rejoined()
            journal.store(hardState, into: &operations)
        case .learnURL(let node, let url): tasks.append(.learnURL(node, url))
        case .setDataAside: end = .withoutData
        case .refuseToOpen(let holder): end = .unservedFormat(holder)
        case .report(let event): take(event)
        }
    }

    private mutating func take(_ event: OperatorEvent) {
        if case .became(_, _, let leader) = event { meters.noteLeader(leader) }
        if case .transferred(let isDone) = event { transferred(isDone) }
        tasks.append(.report(event))
    }

    private mutating func erasePurgedValues() {
        if replica.takeDurablePurge() { journal.beginErasure() }
        guard journal.isErasing, replica.mayScrub else { return }
        switch journal.continueErasure(now: now, into: &operations) {
        case .replaceLog(let index): replica.nextSnapshot.replaceLog(through: index)
        case .completed: log(.notice, "purge complete: the older log and snapshot files are removed")
        case nil: return
        }
    }

    /// Has the scrubber take its next step (rule 33).
    private mutating func scrub() {
        guard scrubber.isDue(at: now), replica.mayScrub else { return }
        let version = replica.nextSnapshot.storedCount
        let snapshot = replica.snapshot.map {
            ScrubbedSnapshot(id: $0.id, sum: $0.sum, bytes: $0.bytes, version: version)
        }
        for event in scrubber.advance(now: now, &journal, snapshot: snapshot, into: &operations) {
            switch event {
            case .replaceSnapshot: replica.nextSnapshot.replaceLast()
            case .replaceLog(let index): replica.nextSnapshot.replaceLog(through: index)
            case .read, .found, .repaired, .passCompleted: tasks.append(.scrub(event))
            }
        }
    }
}
