// Snapshots: the node's worker, which crashes may interrupt, and chunks for peers.
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSnapshot
internal import RastWire

extension SimulatedCluster {
    /// The worker writes a snapshot, one file operation at a time.
    func take(_ metadata: SnapshotMetadata, of store: Store, on node: SimulatedNode) {
        node.snapshotTask = SnapshotWriter(metadata, of: store)
        counts.count(.snapshotTaken)
        workLater(node)
        crashSoon(node, within: 8)
    }

    /// Schedules a crash with a higher probability: snapshots are short, and random crashes would rarely hit
    /// them.
    private func crashSoon(_ node: SimulatedNode, within milliseconds: UInt64) {
        guard hasFaults, node.random.happens(profile.crashInSnapshot) else { return }
        let isPower = node.random.happens(600_000) && plan.faults.contains(.powerLost)
        queue.add(
            .crash(node.index, generation: node.generation, isPower: isPower),
            at: after(node.random.draw(0...milliseconds * millisecond)))
    }

    private func workLater(_ node: SimulatedNode) {
        queue.add(
            .work(node.index, generation: node.generation),
            at: after(node.random.longTailed(profile.diskTime)))
    }

    /// The worker has completed its next operation.
    func work(_ node: SimulatedNode, _ generation: Int, _ event: SimulationEvent) throws(Violation) {
        guard isAwake(node, generation: generation, else: event), var snapshotTask = node.snapshotTask else {
            return
        }
        if snapshotTask.isWritten, try !verify(&snapshotTask, on: node) { return }
        let action = snapshotTask.next()
        node.snapshotTask = snapshotTask
        guard let action else { return try finishTaking(snapshotTask, node) }
        if hasFaults, case .write = action, node.random.happens(profile.full / 8) {
            counts.count(.diskFull)
            node.snapshotTask = nil
            interrupt(action, node, isPower: false)
            updateClock(of: node)
            node.process?.service.take(.snapshotFailed(snapshotTask.id, reason: "a fault"))
            return try endIterationSoon(node)
        }
        trace.begin(now)
        trace.node(node.index)
        trace.text("worker did ")
        trace.operation(action)
        trace.end()
        perform(action, node)
        try recordDurable(action, node)
        workLater(node)
    }

    private func finishTaking(_ snapshotTask: SnapshotWriter, _ node: SimulatedNode) throws(Violation) {
        node.snapshotTask = nil
        updateClock(of: node)
        if let (sum, bytes) = node.verifiedDraft {
            node.process?.service.take(.snapshotTaken(snapshotTask.id, sum: sum, bytes: bytes))
        }
        try endIterationSoon(node)
    }

    /// Reads the draft back. Returns whether it is valid and can be renamed.
    private func verify(
        _ snapshotTask: inout SnapshotWriter, on node: SimulatedNode
    ) throws(Violation) -> Bool {
        do throws(SnapshotError) {
            node.verifiedDraft = try snapshotTask.verify(node.disk)
            return true
        } catch {
            // A fault may have changed a bit since.
            guard node.health == .corrupted else {
                throw Violation(
                    "snapshot: node \(node.id) reads back a different snapshot than it wrote: \(error)")
            }
            node.snapshotTask = nil
            updateClock(of: node)
            node.process?.service.take(.snapshotFailed(snapshotTask.id, reason: "a fault"))
        }
        try endIterationSoon(node)
        return false
    }

    /// The crash interrupts the worker's next operation.
    func interruptSnapshot(_ node: SimulatedNode, isPower: Bool) {
        guard var snapshotTask = node.snapshotTask else { return }
        if snapshotTask.isWritten { _ = try? snapshotTask.verify(node.disk) }
        guard let action = snapshotTask.next() else { return }
        counts.count(.crashedInSnapshot)
        interrupt(action, node, isPower: isPower)
    }

    /// A chunk of a snapshot was read for a peer.
    func loadChunk(_ chunk: ChunkRead, _ generation: Int, _ event: SimulationEvent) throws(Violation) {
        let node = nodes[chunk.node]
        guard isAwake(node, generation: generation, else: event) else { return }
        updateClock(of: node)
        let bytes = try? node.disk.read(.snapshot(chunk.snapshot), offset: chunk.offset, count: chunk.count)
        node.process?.service.take(
            .snapshotChunk(bytes ?? nil, of: chunk.snapshot, offset: chunk.offset, for: chunk.peer))
        try endIterationSoon(node)
    }

    /// The received snapshot has been read back.
    func open(_ node: SimulatedNode, _ generation: Int, _ event: SimulationEvent) throws(Violation) {
        guard isAwake(node, generation: generation, else: event) else { return }
        updateClock(of: node)
        node.process?.service.take(.opened(node.disk.incomingSnapshot, reason: "a fault"))
        try endIterationSoon(node)
    }

    /// The member has installed a snapshot, which now replaces the beginning of its log.
    func installed(_ id: EntryID, on node: SimulatedNode, discardsLog: Bool) throws(Violation) {
        counts.count(.snapshotInstalled)
        crashSoon(node, within: 12)
        let index = Int(id.index.rawValue)
        guard index <= table.committed.count, table.committed[index - 1].record.term == id.term.rawValue
        else {
            throw Violation("snapshot: node \(node.id) installs \(id), which is not committed")
        }
        node.log.install(id, table, discardsLog: discardsLog)
        node.checkedIndex = max(node.checkedIndex, index)
        try checkers.checkState(node, at: index)
    }

    /// Traces and checks events about snapshots, membership and state hashes.
    func noteProgress(_ operatorEvent: OperatorEvent, _ node: SimulatedNode) {
        switch operatorEvent {
        case .snapshotTaken(let id, _): trace.text("has a snapshot at ", id)
        case .sendsSnapshot(let id, let peer):
            trace.text("sends ", peer.rawValue)
            trace.text(" the snapshot at ", id)
        case .receivesSnapshot(let id, let peer, _):
            trace.text("receives from ", peer.rawValue)
            trace.text(" the snapshot at ", id)
        case .installedSnapshot(let id, _): trace.text("has installed the snapshot at ", id)
        case .invalidSnapshot(let id): trace.text("cannot use the snapshot at ", id)
        case .admits(let peer, _): trace.text("admits ", peer.rawValue)
        case .admitted: trace.text("was admitted as learner")
        case .rejoined:
            trace.text("has its vote back")
            node.isRegainingVote = true
            let count = node.durable.written.count
            if count <= node.committedAtLoss {
                pendingViolation = Violation(
                    "readmission: node \(node.id) gets its vote back with \(count) entries, and "
                        + "\(node.committedAtLoss) were committed when it lost its disk")
            }
        case .divergedState(let index):
            trace.text("has a diverged state at ", index.rawValue)
            node.hasDivergedState = true
            if !stateWasChanged {
                pendingViolation = Violation("state: node \(node.id) differs without a fault")
            }
        case .stateRepaired:
            trace.text("has the majority's state again")
            node.hasDivergedState = false
        case .divergedPeer(let peer): trace.text("learns of a diverged state from ", peer.rawValue)
        case .noStateMajority(let index):
            trace.text("finds no majority with equal states at ", index.rawValue)
        case .members(.formatActive(let format)): trace.text("activates format ", format.rawValue)
        case .members(.removed): trace.text("knows that it was removed")
        case .membership(let membership, let isCommitted):
            trace.text(isCommitted ? "commits " : "has ")
            trace.text("voters \(membership.voters) \(membership.outgoing) \(membership.learners)")
        case .became, .waitingFor, .joinedCluster, .otherCluster, .conflictingClusters, .clustersMatch,
            .readmitsRolledBack, .setsDataAside, .lostData, .transferred, .recovered, .refusedPeer,
            .diskStalls, .majorityDiskFull, .storeNearsLimit, .storeFull, .storeBelowLimit, .corruptedEntry:
            return
        }
    }
}

extension SimulatedDisk {
    /// The received snapshot; nil if it is not valid.
    var incomingSnapshot: OpenedSnapshot? {
        guard let file = try? SnapshotReader.decode(.incoming, from: self) else { return nil }
        return OpenedSnapshot(head: file.head, store: file.store, sum: file.sum, bytes: file.bytes)
    }
}

/// A chunk that a leader reads from its own snapshot for a peer.
struct ChunkRead {
    let node: Int
    let snapshot: EntryID
    let offset: UInt64
    let count: Int
    let peer: NodeID
}

extension [LogRecord] {
    /// Replaces the log up to the snapshot with the committed entries. Later entries stay if they follow the
    /// same history.
    mutating func install(_ id: EntryID, _ table: EntryTable, discardsLog: Bool) {
        let index = Int(id.index.rawValue)
        // Equal records imply equal logs before them.
        if !discardsLog, count >= index, self[index - 1] == table.committed[index - 1].record { return }
        self = table.committed[..<index].map(\.record)
    }
}

extension SimulatedNode {
    /// The memberships that may be in effect, from the node's current or last log.
    var memberships: [Membership] {
        guard let process else { return lastMemberships }
        return process.replica.raft.configurations.suffix(2).map(\.membership)
    }

    /// A file was renamed, and the new name is not durable yet.
    func noteRenamed(to file: File) {
        switch file {
        case .snapshot(let id): renamedSnapshots.append(id)
        case .segment:
            let page = try? disk.read(file, offset: 0, count: pageBytes)
            newSegmentBase = page.flatMap { $0 }.flatMap { try? SegmentHead($0.span, at: 0) }?.base
        case .spare, .vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd, .snapshotDraft,
            .incoming:
            return
        }
    }

    /// The states that the next start may find: the durable state, with or without pending changes.
    func possibleStates(_ table: EntryTable) -> [DurableState] {
        var states = [durable]
        if let unconfirmed { states.append(unconfirmed) }
        for id in renamedSnapshots {
            for var state in states {
                state.useSnapshot(id, table)
                states.append(state)
            }
        }
        if let newSegmentBase {
            for var state in states {
                state.continueLog(after: newSegmentBase)
                states.append(state)
            }
        }
        return states
    }
}
