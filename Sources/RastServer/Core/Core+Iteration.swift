// One iteration of the core: time passes, and the replica's effects are carried out.
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastJournal
internal import RastKeyValue
internal import RastNetwork
internal import RastReplica
internal import RastWire

extension Core {
    /// Opens the log.
    mutating func start() {
        peers.update(to: replica.contacts)
        journal.start(format: replica.logFormat, into: &buffers.operations)
        disk.carryOut(&buffers.operations)
    }

    mutating func beginIteration(at now: UInt64) {
        self.now = now
        peers.now = now
        measureDisk()
        replica.tick(Instant(nanoseconds: now))
        noteSuspension()
        reclaimer.check(&replica, hasCopies: !pins.isEmpty, now: now)
        expireTransfer()
        monitorMembers()
        publish()
    }

    private mutating func noteSuspension() {
        let suspended = suspendedNanoseconds()
        if suspended > suspendedTime + Self.suspensionMin { replica.resumedFromSuspension() }
        suspendedTime = max(suspendedTime, suspended)
    }
    /// Smaller differences come from reading two clocks.
    private static let suspensionMin: UInt64 = 10_000_000

    /// Carries out what the replica has decided. The replies are complete afterwards.
    mutating func finishIteration() {
        reportLostRequests()
        reportDiskSpace()
        scrub()
        replica.iterationEnded()
        if replica.contacts.version != peers.contactsVersion { peers.update(to: replica.contacts) }
        replica.takeEffects(into: &buffers.effects)
        for effect in buffers.effects { carryOut(effect) }
        buffers.effects.removeAll(keepingCapacity: true)
        if journal.hasIncoming, replica.releasesIncomingSnapshot() {
            journal.discardIncoming(into: &buffers.operations)
        }
        noteApplied()
        meters.noteCommitted(through: replica.raft.commit, at: now)
        journal.iterationEnded(
            now: Instant(nanoseconds: now), commit: replica.raft.commit, into: &buffers.operations)
        disk.carryOut(&buffers.operations)
        publish()
    }

    /// Sends requests to peers. They follow the responses to clients.
    mutating func flushPeers() {
        peers.flush()
        reportLostRequests()
    }

    /// Takes over how long the replica took to apply entries.
    private mutating func noteApplied() {
        meters.applying = 0
        if replica.progress.nanoseconds.isEmpty { return }
        for nanoseconds in replica.progress.nanoseconds {
            meters.applies.observe(nanoseconds: nanoseconds)
            meters.applying += nanoseconds
        }
        replica.progress.nanoseconds.removeAll(keepingCapacity: true)
    }

    /// Takes over what frontends are to know.
    mutating func publish() {
        state.isLeader = replica.raft.role == .leader
        state.isRemoved = replica.contacts.isRemoved
        state.otherLeader = state.isLeader || state.isRemoved ? nil : recentLeader

        state.lacksDiskSpace = replica.lacksDiskSpace
        state.format = replica.usableFormat
        state.followsFirstRelease = state.format == .first && followsFirstRelease
        state.term = replica.raft.term.rawValue
        if state.cluster == 0 { state.cluster = replica.view.cluster?.high ?? 0 }
        state.revision = replica.store.revision
        state.historyFloor = replica.store.history.floor
        // The entries that were just applied may be stamped by another clock, with a later time.
        state.clusterTime = max(replica.clusterTime, replica.store.clusterTime)
        state.divergence = replica.stateIntegrity == .trusted ? nil : noLeader(.divergedState)
        state.logBatches = disk.batches
    }

    /// The other node that leads, by the rule of ``Replica/View/leader``: making a view takes longer.
    var recentLeader: NodeID? {
        guard let leader = replica.raft.leader, leader != configuration.node,
            let heard = replica.raft.lastLeaderContact,
            replica.time - heard <= configuration.electionTimeout
        else { return nil }
        return leader
    }

    /// The part of the log that stays for peers that are a little behind, though a snapshot covers it. A full
    /// disk keeps none.
    private var logTailBytes: UInt64 { journal.isFull ? 0 : UInt64(configuration.logTailBytes) }

    private mutating func carryOut(_ effect: Effect) {
        switch effect {
        case .replied(let ticket, let reply, let revision):
            replied(reply, revision: revision, to: SlotToken(rawValue: ticket.rawValue))
        case .readable(let ticket): readable(ticket)
        case .failed(let ticket, let failure): failed(ticket, failure)
        case .changedMembers(let ticket, let result): changedMembers(ticket, result)
        case .send(let request): peers.send(request)
        case .answer(let exchange, let body): respond(to: exchange, body)
        case .refuse(let exchange, let refusal): refuse(exchange, refusal)
        case .persist(let write, let lines, let first, let last):
            journal.append(lines, first: first, last: last, write: write)
            if replica.raft.role == .leader { meters.noteProposed(through: last.index, at: now) }
        case .storeVote(let hardState): journal.store(hardState, into: &buffers.operations)
        case .storeIdentity(let cluster): journal.store(identity: cluster, into: &buffers.operations)
        case .storeFormat(let format): journal.store(format: format, into: &buffers.operations)
        case .storeDataLoss: journal.storeDataLoss(into: &buffers.operations)
        case .clearCorruption: journal.clearCorruption(into: &buffers.operations)
        case .load(let after, let through, let peer): load(after: after, through: through, for: peer)
        case .takeSnapshot(let metadata, let store):
            pins.beginSnapshot(of: store)
            worker.take(metadata, of: store, headroom: journal.headroom)
        case .snapshotted(let ticket, let snapshot):
            // Operators request snapshots to free disk space.
            journal.releaseReusable()
            reply(
                .snapshotStored(index: snapshot.id.index.rawValue, bytes: snapshot.bytes),
                to: SlotToken(rawValue: ticket.rawValue))
        case .compact(let id):
            journal.compact(to: id, keepingBytes: logTailBytes, into: &buffers.operations)
        case .loadChunk(let id, let offset, let count, let peer):
            reader.readSnapshot(id, offset: offset, count: count, for: peer)
        case .receiveChunk(let bytes, let offset, let isLast):
            let isTaken = journal.receive(
                [ByteSlice(bytes)], offset: offset, isLast: isLast, into: &buffers.operations)
            if !isTaken { replica.notReceived() }
        case .openSnapshot: worker.open()
        case .installSnapshot(let id, let discardsLog, let write):
            journal.install(
                id, discardsLog: discardsLog, write: write, keepingBytes: logTailBytes,
                into: &buffers.operations)
        case .release(let store): worker.release(store)
        case .rejoined(let hardState):
            journal.rejoined()
            journal.store(hardState, into: &buffers.operations)
        case .learnURL(let node, let url): peers.learnURL(of: node, url)
        case .setDataAside: end = .withoutData
        case .report(let event): take(event)
        }
    }

    /// Logs an event for the operator, and notes those that concern the core.
    private mutating func take(_ event: OperatorEvent) {
        var urls: [String] = []
        // Each change is logged. Only the events that the replica repeats are limited.
        var kind = LimitedMessages.unlimited
        switch event {
        case .waitingFor(let nodes):
            // In a usual start, the peers answer within a second.
            if now < meters.startedAt + 1_000_000_000 { return }
            urls = nodes.map { waitingPlace(of: $0) }
            kind = LimitedMessages("waiting for \(nodes)")
        case .members(.expected): kind = LimitedMessages("expected by a cluster")
        case .refusedPeer(let node, _):
            kind = LimitedMessages("refused messages of \(node.map(\.description) ?? "unknown nodes")")
        case .became(_, _, let leader): meters.noteLeader(leader)
        case .transferred(let isDone): transferred(isDone)
        case .joinedCluster, .otherCluster, .conflictingClusters, .clustersMatch, .readmitsRolledBack,
            .setsDataAside, .lostData, .recovered, .corruptedEntry, .diskStalls, .majorityDiskFull,
            .storeNearsLimit,
            .storeFull, .storeBelowLimit, .snapshotTaken, .sendsSnapshot, .receivesSnapshot,
            .installedSnapshot,
            .invalidSnapshot, .admits, .admitted, .rejoined, .membership, .members, .divergedState,
            .stateRepaired,
            .divergedPeer,
            .noStateMajority:
            break
        }
        log.log(event.level, event.message(urls: urls), limitedAs: kind)
    }

    /// The URL of a node that the first start waits for, and why it does not answer.
    private func waitingPlace(of id: NodeID) -> String {
        guard let place = peers.members.firstIndex(where: { $0.id == id }) else { return "\(id)" }
        let location = peers.locations[place]
        return "\(peers.peerURL(at: place))" + (location.failure.map { " (\($0))" } ?? "")
    }
}
