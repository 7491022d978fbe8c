// Comparison of state hashes: a member that differs from the majority neither leads nor serves (rule 25).
internal import RaftCore
internal import RastKeyValue
internal import RastWire

/// Whether this member's state matches the majority's, as far as it knows.
public enum StateIntegrity: Hashable, Sendable {
    case trusted
    /// The state differs. This member waits for a snapshot.
    case diverged
    /// The state matches again, and is not durable yet.
    case repaired
}

/// The leader's comparison of the members' hashes after one entry.
struct StateHashRound: Sendable {
    let index: LogIndex
    let since: Instant
    /// The hashes of the members, including this one, each with the incarnation that reported it.
    var answers: [(node: NodeID, incarnation: Incarnation, hash: UInt64)]
    /// The hash of a majority, once known.
    var agreed: UInt64?
}

/// The leader's comparison of state hashes, and its results.
struct StateHashCheck: Sendable {
    var round: StateHashRound?
    /// The peers whose state has diverged.
    var diverged: [NodeID] = []
    /// No majority has the same state.
    var lacksMajority = false
}

extension Replica {
    // Leader ------------------------------------------------------------------------------------------------

    /// The hash request or result that a heartbeat carries to this peer. Nil if the peer has already reported
    /// the majority's hash.
    mutating func hashRequest(for peer: NodeID) -> StateHashExchange? {
        startHashRoundIfDue()
        guard let round = hashCheck.round else { return nil }
        let incarnation = raft.leadership?.peers.first { $0.id == peer }?.incarnation
        let answer = round.answers.first { $0.node == peer && $0.incarnation == incarnation }
        if let answer, round.agreed == nil || answer.hash == round.agreed { return nil }
        return StateHashExchange(index: round.index, hash: round.agreed)
    }

    /// Compares the newest checkpoint, once all members have answered for the previous one, or an election
    /// timeout has passed.
    private mutating func startHashRoundIfDue() {
        guard let last = checkpoints.last, let hash = checkpoints.hash(at: last),
            last > hashCheck.round?.index ?? .zero
        else {
            return
        }
        if let round = hashCheck.round, round.answers.count < raft.membership.all.count,
            checkpoints.hash(at: round.index) != nil,
            now - round.since < settings.electionTimeout
        {
            return
        }
        hashCheck.round = StateHashRound(
            index: last, since: now, answers: [(settings.node, raft.incarnation, hash)])
    }

    /// Processes a peer's hash of this term.
    mutating func receivedHash(
        _ hashExchange: StateHashExchange, from peer: NodeID, in incarnation: Incarnation
    ) {
        let wasDiverged = hashCheck.diverged.contains(peer)
        if hashExchange.isDiverged != wasDiverged {
            if wasDiverged {
                hashCheck.diverged.removeAll { $0 == peer }
            } else {
                hashCheck.diverged.append(peer)
            }
            if !wasDiverged { effects.append(.report(.divergedPeer(peer))) }
        }
        guard hashExchange.index > .zero, hashCheck.round?.index == hashExchange.index else { return }
        hashCheck.round?.answers.removeAll { $0.node == peer }
        if let hash = hashExchange.hash { hashCheck.round?.answers.append((peer, incarnation, hash)) }
        evaluateHashes()
    }

    private mutating func evaluateHashes() {
        guard var round = hashCheck.round, round.agreed == nil else { return }
        // A peer may have another state after a restart.
        round.answers.removeAll { answer in
            answer.node != settings.node
                && raft.leadership?.peers.contains {
                    $0.id == answer.node && $0.incarnation == answer.incarnation
                } != true
        }
        func isQuorum(of hash: UInt64?, withSilent: Bool) -> Bool {
            raft.membership.isQuorum { voter in
                guard let answer = round.answers.first(where: { $0.node == voter }) else {
                    return withSilent
                }
                return answer.hash == hash
            }
        }
        let agreed = round.answers.first { isQuorum(of: $0.hash, withSilent: false) }
        if let agreed {
            hashCheck.round?.agreed = agreed.hash
            hashCheck.lacksMajority = false
            let own = round.answers.first { $0.node == settings.node }
            if own?.hash != agreed.hash { becomeDiverged(at: round.index) }
            return
        }
        // Whether the members that have not answered could still complete a majority.
        let isOpen =
            isQuorum(of: nil, withSilent: true)
            || round.answers.contains { isQuorum(of: $0.hash, withSilent: true) }
        if !isOpen, !hashCheck.lacksMajority { effects.append(.report(.noStateMajority(at: round.index))) }
        hashCheck.lacksMajority = !isOpen
    }

    /// Sends this node's snapshot to peers whose state has diverged.
    mutating func sendToDivergedPeers() {
        guard !hashCheck.diverged.isEmpty, raft.role == .leader, stateIntegrity == .trusted,
            nextSnapshot.inProgress == nil
        else { return }
        guard snapshot != nil, !nextSnapshot.isForced else {
            nextSnapshot.isForced = true
            return
        }
        for peer in hashCheck.diverged where !outgoingSnapshots.contains(where: { $0.peer == peer }) {
            beginSnapshot(to: peer)
        }
    }

    // Member ------------------------------------------------------------------------------------------------

    /// This member's hash, for the response to a heartbeat.
    var hashAnswer: StateHashExchange? {
        let isDiverged = stateIntegrity == .diverged
        guard let index = requestedHash?.index else {
            return isDiverged ? StateHashExchange(index: .zero, hash: nil, isDiverged: true) : nil
        }
        return StateHashExchange(index: index, hash: checkpoints.hash(at: index), isDiverged: isDiverged)
    }

    /// Compares this member's hash with the majority's, as reported by this term's leader.
    mutating func learnMajorityHash(_ hashExchange: StateHashExchange) {
        guard let hash = hashExchange.hash, let own = checkpoints.hash(at: hashExchange.index), own != hash
        else {
            return
        }
        becomeDiverged(at: hashExchange.index)
    }

    private mutating func becomeDiverged(at index: LogIndex) {
        guard stateIntegrity == .trusted else { return }
        stateIntegrity = .diverged
        effects.append(.report(.divergedState(at: index)))
        let failure = unavailableFailure
        waiting.failReads { effects.append(.failed($0, failure)) }
        // The result of these writes in a diverged state is not a valid response.
        waiting.skip(through: raft.log.lastIndex) { effects.append(.failed($0, .timedOut(.unknown))) }
        if raft.role == .leader {
            let agreed = hashCheck.round?.agreed
            step(
                .transfer(
                    to: hashCheck.round?.answers.first { $0.hash == agreed && $0.node != settings.node }?.node
                ))
        } else {
            step(.stateTrusted(false))
        }
    }

    /// Called after a leadership transfer or a loss of leadership: a diverged member must not lead or
    /// campaign.
    mutating func stepDownIfDiverged() {
        if stateIntegrity != .trusted, raft.isStateTrusted { step(.stateTrusted(false)) }
    }

    /// This member's state is correct and durable.
    mutating func becomeTrusted() {
        guard stateIntegrity != .trusted else { return }
        stateIntegrity = .trusted
        effects.append(.report(.stateRepaired))
        step(.stateTrusted(true))
    }

    // Repair ------------------------------------------------------------------------------------------------

    /// A correct state, to which this member applies its own log.
    struct Repair: Sendable {
        var store: Store
        var applied: LogIndex
        var checkpoints: StateHashCheckpoints
        var isLoading = false
        /// After a failed read, the disk is not read before this time.
        var resumeAt = Instant(nanoseconds: 0)
    }

    /// Starts a repair from a snapshot of entries that this member had already applied to a diverged state.
    ///
    /// - Returns: false if the log does not continue after the snapshot.
    mutating func beginRepair(_ opened: OpenedSnapshot) -> Bool {
        let index = opened.head.last.index
        guard index >= raft.log.base.index, raft.log.term(at: index) == opened.head.last.term else {
            return false
        }
        repair = Repair(
            store: opened.store, applied: index,
            checkpoints: StateHashCheckpoints(every: settings.checkpointInterval))
        return true
    }

    /// Applies the log to the snapshot's state, at most 4,096 entries in each iteration.
    mutating func continueRepair() {
        // (The nil check comes first, because the exchange moves a large struct in each iteration.)
        guard self.repair != nil, var repair = exchange(&self.repair, with: nil) else { return }
        guard repair.applied >= raft.log.base.index else {
            // The log's beginning was being removed when the divergence was found, so the entries after the
            // snapshot are gone. The leader sends a newer snapshot.
            if let incomingSnapshot, case .repairing = incomingSnapshot.phase {
                dropIncomingSnapshot(incomingSnapshot.snapshot)
            }
            return
        }
        var left = 4_096
        while repair.applied < applied, left > 0, !repair.isLoading, repair.resumeAt <= now {
            let next = repair.applied.next
            if cache.withCommand(at: next, { repair.apply($0, at: next) }) {
                left -= 1
            } else {
                repair.isLoading = true
                effects.append(.load(after: repair.applied, through: applied, for: settings.node))
            }
        }
        if repair.applied < applied {
            self.repair = repair
        } else {
            finish(repair)
        }
    }

    /// Applies entries that were read from disk for the repair.
    mutating func loadedForRepair(_ blocks: [EntryBlock]) {
        guard var repair = exchange(&self.repair, with: nil) else { return }
        repair.isLoading = false
        for block in blocks {
            for place in block.starts.indices {
                let index = block.first + UInt64(place)
                guard index == repair.applied.next, index <= applied else { continue }
                block.withCommand(at: index) { repair.apply($0, at: index) }
            }
        }
        self.repair = repair
    }

    private mutating func finish(_ repair: Repair) {
        effects.append(.release(store))
        store = repair.store
        checkpoints = repair.checkpoints
        clusterClock.follow(store.clusterTime, at: now, leads: raft.role == .leader)
        stateIntegrity = .repaired
        answerRepaired()
        // A restart would still begin with the diverged snapshot.
        if snapshot == nil { becomeTrusted() } else { nextSnapshot.isForced = true }
    }
}

extension Replica.Repair {
    mutating func apply(_ command: Span<UInt8>, at index: LogIndex) {
        _ = store.apply(command, index: index.rawValue)
        applied = index
        if checkpoints.isCheckpoint(index) { checkpoints.add(index, store.hash) }
    }
}
