// A member whose state differs from the majority's neither leads nor serves, and repairs it (rule 25).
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
    /// The store was freed, because the memory cannot hold it beside the snapshot that is being loaded.
    case released
}

extension StateIntegrity {
    /// The reason for which clients are refused.
    public var unavailability: Unavailability? {
        switch self {
        case .trusted: nil
        case .diverged, .repaired: .divergedState
        case .released: .behind
        }
    }
}

/// The state hashes of this member, and the repair of its state.
struct StateVerifier: Sendable {
    var checkpoints: StateHashCheckpoints
    /// The hash request in the heartbeat that is being processed.
    var request: StateHashExchange?
    var repair: StateRepair?

    /// This member's hash, for the response to a heartbeat.
    func answer(isDiverged: Bool) -> StateHashExchange? {
        guard let index = request?.index else {
            return isDiverged ? StateHashExchange(index: .zero, hash: nil, isDiverged: true) : nil
        }
        return StateHashExchange(index: index, hash: checkpoints.hash(at: index), isDiverged: isDiverged)
    }

    /// Whether this member's hash differs from the majority's, as reported by this term's leader.
    func differs(from majority: StateHashExchange) -> Bool {
        guard let hash = majority.hash, let own = checkpoints.hash(at: majority.index) else { return false }
        return own != hash
    }
}

/// A correct state from a snapshot, to which a member applies its own log.
struct StateRepair: Sendable {
    private(set) var store: Store
    private(set) var applied: LogIndex
    private(set) var checkpoints: StateHashCheckpoints
    private var format: FormatVersion
    private var isLoading = false
    /// After a failed read, the disk is not read before this time.
    private var resumeAt = Instant(nanoseconds: 0)

    /// Nil if the log does not continue after the snapshot.
    init?(from opened: OpenedSnapshot, in log: LogShape, checkpointsEvery interval: UInt64) {
        let last = opened.head.last
        guard last.index >= log.base.index, log.term(at: last.index) == last.term else { return nil }
        (store, applied, checkpoints) = (opened.store, last.index, StateHashCheckpoints(every: interval))
        format = opened.head.configuration.membership.roster.format
    }

    /// Applies at most 4,096 cached entries up to `goal`. Returns whether the next ones must be read.
    mutating func advance(to goal: LogIndex, from cache: LogCache, at now: Instant) -> Bool {
        guard !isLoading, resumeAt <= now else { return false }
        for _ in 0..<4_096 where applied < goal && !isLoading {
            isLoading = !cache.withCommand(at: applied.next) { apply($0) }
        }
        return isLoading
    }

    /// Applies entries that were read from disk, up to `goal`.
    mutating func loaded(_ blocks: [EntryBlock], through goal: LogIndex) {
        isLoading = false
        for block in blocks where block.count > 0 {
            while (block.first...block.last).contains(applied.next), applied < goal {
                block.withCommand(at: applied.next) { apply($0) }
            }
        }
    }

    mutating func notLoaded(until moment: Instant) { (isLoading, resumeAt) = (false, moment) }

    private mutating func apply(_ command: Span<UInt8>) {
        applied = applied.next
        _ = store.apply(command, index: applied.rawValue)
        format = MembershipCommand.membership(in: command)?.roster.format ?? format
        if checkpoints.isCheckpoint(applied) { checkpoints.add(store, in: format) }
    }
}

extension Replica {
    mutating func becomeDiverged(at index: LogIndex) {
        guard stateIntegrity == .trusted else { return }
        effects.append(.report(.divergedState(at: index)))
        stopServing(as: .diverged)
    }

    /// The state is no longer fit for clients, or for a leader.
    mutating func stopServing(as integrity: StateIntegrity) {
        stateIntegrity = integrity
        let failure = unavailableFailure
        waiting.failReads { effects.append(.failed($0, failure)) }
        // The result of these writes in a diverged state is not a valid response.
        waiting.skip(through: raft.log.lastIndex) { effects.append(.failed($0, .timedOut(.unknown))) }
        let successor = leading.hashCheck.trustedMember(besides: settings.node)
        step(raft.role == .leader ? .transfer(to: successor) : .stateTrusted(false))
    }

    /// Called after a leadership transfer or a loss of leadership: a diverged member must not lead or
    /// campaign.
    mutating func stepDownIfDiverged() {
        if stateIntegrity != .trusted, raft.isStateTrusted { step(.stateTrusted(false)) }
    }

    /// This member's state is correct and durable.
    mutating func becomeTrusted() {
        guard stateIntegrity != .trusted else { return }
        if stateIntegrity != .released { effects.append(.report(.stateRepaired)) }
        stateIntegrity = .trusted
        step(.stateTrusted(true))
    }

    /// Continues the repair, and replaces the store when it has reached the last applied entry.
    mutating func continueRepair() {
        guard var repair = verifier.repair.take() else { return }
        guard repair.applied >= raft.log.base.index else {
            // The log's beginning was being removed when the divergence was found, so the entries after the
            // snapshot are gone. The leader sends a newer snapshot.
            if case .repairing = incomingSnapshot?.phase { endTransfer(isInstalled: false) }
            return
        }
        if repair.advance(to: applied, from: cache, at: now) {
            effects.append(.load(after: repair.applied, through: applied, for: settings.node))
        }
        guard repair.applied == applied else {
            verifier.repair = repair
            return
        }
        exchangeStore(for: repair.store)
        (verifier.checkpoints, stateIntegrity) = (repair.checkpoints, .repaired)
        clusterClock.follow(store.clusterTime, at: now, leads: raft.role == .leader)
        endTransfer(isInstalled: true)
        // A restart would still begin with the diverged snapshot.
        if snapshot == nil { becomeTrusted() } else { nextSnapshot.isForced = true }
    }
}
