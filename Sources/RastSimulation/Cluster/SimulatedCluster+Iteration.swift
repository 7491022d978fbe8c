// One iteration of a node's event loop: the same steps, in the same order, as in the server.
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastWire

extension SimulatedCluster {
    /// The node's timer has fired. A timer that was replaced by an earlier one does nothing.
    func tick(_ node: SimulatedNode) throws(Violation) {
        guard node.isUp, !node.isPaused, node.nextTick == now else { return }
        node.nextTick = .max
        updateClock(of: node)
        try endIteration(node)
    }

    /// As the server's loop: after 2 ms in a read round, 10 ms while clients or appends wait, or 50 ms.
    private func tickLater(_ node: SimulatedNode) {
        guard after(2 * Self.millisecond) < node.nextTick else { return }
        let isInRound = node.process?.hasReadRoundDeadline == true
        let rest = (isInRound ? 2 : node.process?.isWaiting == true ? 10 : 50) * Self.millisecond
        guard after(rest) < node.nextTick else { return }
        node.nextTick = after(rest)
        queue.add(.tick(node.index), at: node.nextTick)
    }

    func tickSoon(_ node: SimulatedNode, within time: UInt64) {
        node.nextTick = after(node.random.next(below: time))
        queue.add(.tick(node.index), at: node.nextTick)
    }

    /// Updates the member's clock. Each iteration begins with this.
    func updateClock(of node: SimulatedNode) {
        noteLeader(node)
        node.process?.replica.tick(node.clock(at: now))
        noteLeader(node)
        checkClusterTime(node)
    }

    /// The member has new input. The iteration ends now, or within 0.3 ms together with further input.
    func endIterationSoon(_ node: SimulatedNode) throws(Violation) {
        guard node.random.happens(400_000) else { return try endIteration(node) }
        guard !node.isIterationDue else { return }
        node.isIterationDue = true
        queue.add(
            .endIteration(node.index, generation: node.generation),
            at: after(node.random.draw(10_000...300_000)))
    }

    func iterationIsDue(_ node: SimulatedNode, _ generation: Int, _ event: SimulationEvent) throws(Violation)
    {
        guard isAwake(node, generation: generation, else: event), node.isIterationDue else { return }
        try endIteration(node)
    }

    func endIteration(_ node: SimulatedNode) throws(Violation) {
        node.isIterationDue = false
        if let pendingViolation { throw pendingViolation }
        node.process?.updateDiskSpace()
        try scrub(node)
        node.process?.replica.iterationEnded()
        var effects: [Effect] = []
        swap(&effects, &node.effects)
        node.process?.replica.takeEffects(into: &effects)
        // Record new entries first: checks of messages compare with them.
        for effect in effects {
            if case .persist(_, let slices, let first, _) = effect {
                try recordNewEntries(node, slices, first)
            }
            if case .report(.membership(let members, _)) = effect {
                try checkFormat(of: members, on: node)
                try checkMembers(committedBy: node)
            }
            if case .installSnapshot(let id, let discardsLog, _) = effect {
                try installed(id, on: node, discardsLog: discardsLog)
            }
        }
        try check(node)
        for effect in effects { try carryOut(effect, node) }
        effects.removeAll(keepingCapacity: true)
        swap(&effects, &node.effects)
        node.process?.discardUnusedIncoming(into: &node.operations)
        guard let commit = node.process?.replica.raft.commit else { return }
        node.process?.journal.iterationEnded(now: node.clock(at: now), commit: commit, into: &node.operations)
        startDisk(node)
        tickLater(node)
    }

    /// Records the entries that the member gave to its journal.
    private func recordNewEntries(
        _ node: SimulatedNode, _ slices: [ByteSlice], _ first: LogIndex
    ) throws(Violation) {
        for slice in slices {
            try node.log.appendLines(slice.bytes.span, slice.range)
            model.note(slice.bytes.span, slice.range)
        }
        for index in Int(first.rawValue)...max(Int(first.rawValue), node.log.count) {
            guard index <= node.log.count else { continue }
            try table.observe(node.log[index - 1], at: index, on: node.index)
        }
    }

    private func carryOut(_ effect: Effect, _ node: SimulatedNode) throws(Violation) {
        switch effect {
        case .replied(let ticket, let reply, let revision):
            try checkReply(reply, revision, to: ticket, by: node)
            send(response: .replied(reply, revision), to: ticket)
        case .readable(let ticket): try answerRead(node, ticket)
        case .changedMembers(let ticket, let result): try answered(ticket, try? result.get())
        case .failed(let ticket, _) where ticket.rawValue >= SimulatedOperator.firstTicket:
            try answered(ticket, nil)
        case .failed(let ticket, let failure):
            if failure == .timedOut(.notApplied) { try checkNotApplied(ticket, by: node) }
            send(response: .failed(failure), to: ticket)
        case .send(let peerRequest): try send(peerRequest, from: node)
        case .answer(let exchange, let body): try answer(Int(exchange.rawValue), body, from: node)
        case .refuse(let exchange, let refusal): refuse(Int(exchange.rawValue), refusal, from: node)
        case .persist(let write, let slices, let first, let last):
            node.process?.journal.append(slices, first: first, last: last, write: write)
            if bug == .acknowledgeBeforeSync { node.process?.replica.persisted(write) }
        case .storeVote(let hardState):
            node.process?.journal.store(hardState, into: &node.operations)
            if bug == .voteBeforeSync { node.process?.replica.stored(hardState) }
        case .storeIdentity(let cluster):
            node.process?.journal.store(identity: cluster, into: &node.operations)
        case .storeFormat(let format): node.process?.journal.store(format: format, into: &node.operations)
        case .storeDataLoss: node.process?.journal.storeDataLoss(into: &node.operations)
        case .clearCorruption:
            node.knowsCorruption = false
            node.process?.journal.clearCorruption(into: &node.operations)
        case .load(let after, let through, let peer):
            finishRead(
                .load(node.index, generation: node.generation, after: after, through: through, peer: peer),
                on: node)
        case .takeSnapshot(let metadata, let store): take(metadata, of: store, on: node)
        case .compact(let id):
            node.process?.journal.compact(to: id, keepingBytes: Self.tailBytes, into: &node.operations)
        case .loadChunk(let id, let offset, let count, let peer):
            let chunk = ChunkRead(
                node: node.index, snapshot: id, offset: offset, count: count, peer: peer)
            finishRead(.loadChunk(chunk, generation: node.generation), on: node)
        case .receiveChunk(let bytes, let offset, let isLast):
            let isTaken = node.process?.journal.receive(
                [ByteSlice(bytes)], offset: offset, isLast: isLast, into: &node.operations)
            if isTaken != true { node.process?.replica.notReceived() }
        case .openSnapshot: finishRead(.open(node.index, generation: node.generation), on: node)
        case .installSnapshot(let id, let discardsLog, let write):
            node.process?.journal.install(
                id, discardsLog: discardsLog, write: write, keepingBytes: Self.tailBytes,
                into: &node.operations)
        case .rejoined(let hardState):
            node.regainedVoteCount = hardState.count
            node.process?.journal.rejoined()
            node.process?.journal.store(hardState, into: &node.operations)
        case .setDataAside:
            throw Violation("leader completeness: the leader lacks committed entries of node \(node.id)")
        case .learnURL, .release, .snapshotted: break
        case .report(let operatorEvent): note(operatorEvent, node)
        }
    }

    /// Schedules the end of a read from the node's disk.
    private func finishRead(_ event: SimulationEvent, on node: SimulatedNode) {
        queue.add(event, at: after(node.random.longTailed(profile.diskTime)))
    }

    private func note(_ operatorEvent: OperatorEvent, _ node: SimulatedNode) {
        trace.begin(now)
        trace.node(node.index)
        switch operatorEvent {
        case .became(let role, let term, let leader):
            if role == .leader, availability.isActive { availability.elections += 1 }
            if let leader, leader != node.id {
                trace.text("follower of ", leader.rawValue)
            } else {
                trace.text("\(role)")
            }
            trace.text(" in term ", term.rawValue)
        case .waitingFor(let peers): trace.text("waits for nodes \(peers)")
        case .joinedCluster: trace.text("has joined the cluster")
        case .otherCluster(let peer, _): trace.text("finds data of another cluster on node ", peer.rawValue)
        case .conflictingClusters(let others): trace.text("finds data of other clusters on nodes \(others)")
        case .clustersMatch: trace.text("finds no data of other clusters any more")
        case .readmitsRolledBack(let peer): trace.text("readmits, with an older disk, node ", peer.rawValue)
        case .setsDataAside(let leader, let commit):
            trace.text("has committed entries that its leader lacks: leader ", leader.rawValue)
            trace.text(" up to ", commit.rawValue)
        case .lostData: trace.text("has lost its data")
        case .transferred(let isDone): trace.text(isDone ? "transferred leadership" : "keeps leadership")
        case .recovered: trace.text("has repaired its log")
        case .refusedPeer(let peer, let why):
            trace.text("refused \(peer.map { "\($0)" } ?? "a peer"): \(why)")
        case .diskStalls: trace.text("waits for its disk")
        case .majorityDiskFull(let lack):
            trace.text(lack ? "has followers with full disks" : "has no followers with full disks")
        case .storeNearsLimit(let bytes, _): trace.text("has a store of ", UInt64(bytes))
        case .storeFull: trace.text("has a full store")
        case .storeBelowLimit: trace.text("has capacity in its store again")
        case .corruptedEntry(let index): trace.text("has read a corrupted entry ", index.rawValue)
        case .snapshotTaken, .sendsSnapshot, .receivesSnapshot, .installedSnapshot, .invalidSnapshot, .admits,
            .admitted, .rejoined, .membership, .members, .divergedState, .stateRepaired, .divergedPeer,
            .noStateMajority:
            noteProgress(operatorEvent, node)
        }
        trace.end()
    }

    /// Reads entries from the log for a peer that lacks them.
    func load(
        _ node: SimulatedNode, _ generation: Int, _ after: LogIndex, _ through: LogIndex, _ peer: NodeID,
        _ event: SimulationEvent
    ) throws(Violation) {
        guard isAwake(node, generation: generation, else: event), let process = node.process else { return }
        updateClock(of: node)
        trace.begin(now)
        trace.node(node.index)
        trace.text("reads for ", peer.rawValue)
        trace.text(" after ", after.rawValue)
        trace.end()
        do throws(LoadError) {
            var blocks: [EntryBlock] = []
            for extent in process.journal.extents(after: after, through: through, bytesMax: 1 << 15) {
                blocks.append(try Journal.load(extent, from: node.disk))
            }
            node.process?.replica.loaded(blocks, for: peer)
        } catch {
            switch error {
            case .corrupted(let corruption):
                guard node.health == .corrupted else {
                    throw Violation(
                        "disk: node \(node.id) reads corrupted data without a fault: \(corruption)")
                }
                if process.replica.repairsOwnLog(readFor: peer) {
                    process.scrubber.report(ScrubFinding(corruption))
                    process.replica.notLoaded(for: peer)
                    break
                }
                node.process?.journal.store(corruption: corruption, into: &node.operations)
                node.process?.replica.foundCorruption(at: max(corruption.index, after.next))
            case .disk(let failure): throw Violation("disk: \(failure.message)")
            }
        }
        try endIterationSoon(node)
    }
}
