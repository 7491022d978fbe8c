// Reads of frontends: each waits until the state has its guarantee, and is answered from the store then.
internal import DequeModule
public import RaftCore
internal import RastAPI
public import RastCollections
internal import RastKeyValue
internal import RastReplica
internal import RastWire

/// A read that waits for a round of heartbeats, a revision or an entry.
struct WaitingRead: Sendable {
    /// The connection that waits.
    let ticket: SlotToken
    let deadline: Instant
    let query: ReadQuery
    let revisionMin: Revision
    let isLocal: Bool
    /// A local read for which the state was too old.
    var wasStale = false
    var claim: ShareClaim?
}

extension Service {
    mutating func read(
        _ query: ReadQuery, _ guarantee: ReadGuarantee, of client: ClientID, for ticket: SlotToken,
        until deadline: Instant
    ) {
        if query.isWatch, let reason = state.endOfStreams {
            return reply(.failed(.noLeader(reason)), to: ticket)
        }
        switch guarantee {
        case .confirmed(let isLocal): readAgain(query, isLocal: isLocal, for: ticket)
        case .afterOwnWrites:
            let guarantee = hasOwnWrites() ? ReadGuarantee.local(atLeast: Revision(0)) : .current
            read(query, guarantee, of: client, for: ticket, until: deadline)
        case .afterKnownWrites:
            let isSettled = replica.applied == replica.raft.log.lastIndex
            read(query, isSettled ? .afterOwnWrites : .current, of: client, for: ticket, until: deadline)
        case .bounded(let revision, let age) where !replica.isFresh(within: age):
            let read = WaitingRead(
                ticket: ticket, deadline: deadline, query: query, revisionMin: revision, isLocal: true,
                wasStale: true)
            guard let waiting = admit(read, of: client) else { return }
            replica.read(for: waiting, until: deadline, onFollower: true)
        case .local(let revision), .bounded(let revision, _):
            replica.noteLocalRead()
            // A backup lets the operator compare the clusters.
            if let obstacle = replica.localReadObstacle, !query.isBackup {
                return fail(ticket, .noLeader(obstacle))
            }
            if replica.stateIntegrity == .trusted, revision <= replica.store.revision {
                answer(query, isLocal: true, for: ticket)
                return
            }
            let read = WaitingRead(
                ticket: ticket, deadline: deadline, query: query, revisionMin: revision, isLocal: true)
            guard let waiting = admit(read, of: client) else { return }
            replica.read(atLeast: revision, for: waiting, until: deadline)
        case .linearizable(let revision, let requestsReadIndex):
            let read = WaitingRead(
                ticket: ticket, deadline: deadline, query: query, revisionMin: revision, isLocal: false)
            guard let waiting = admit(read, of: client) else { return }
            replica.read(for: waiting, until: deadline, onFollower: requestsReadIndex)
        }
    }

    /// Starts a transaction that cannot write. Its frontend evaluates it on the store.
    mutating func query(
        _ transaction: Transaction, onFollower: Bool, of client: ClientID, for ticket: SlotToken,
        until deadline: Instant
    ) {
        let read = WaitingRead(
            ticket: ticket, deadline: deadline, query: .store, revisionMin: Revision(0), isLocal: false)
        guard let waiting = admit(read, of: client) else { return }
        replica.transact(transaction, for: waiting, until: deadline, onFollower: onFollower)
    }

    /// Replies with a result whose response may keep the present records for long.
    mutating func reply(pinning result: ServiceResult, to ticket: SlotToken) {
        reply(.pinned(result, pins.pin(replica.store)), to: ticket)
    }

    /// Whether a local read will do for ``ReadGuarantee/afterOwnWrites``. A node that is catching up asks the
    /// leader, and one without data must not report an empty store.
    private mutating func hasOwnWrites() -> Bool {
        guard replica.applied > .zero, replica.store.revision >= forwards.passedRevision else {
            return false
        }
        if state.isLeader { return replica.raft.log.term(at: replica.applied) == replica.raft.term }
        return state.otherLeader == nil || replica.isFresh(within: replica.settings.electionTimeout)
    }

    /// Whether no request waits for the replica or the leader, and the store has all answered writes.
    public var hasAppliedOwnWrites: Bool {
        !hasWaitingRequests && forwards.requests.isEmpty && replica.store.revision >= forwards.passedRevision
    }

    /// Has a follower apply everything that its leader has acknowledged, by a read without a client.
    ///
    /// - Returns: the token for ``isWaiting(_:)``; nil if there is no other leader.
    public mutating func catchUp(until deadline: Instant) -> SlotToken? {
        guard state.otherLeader != nil else { return nil }
        let read = WaitingRead(
            ticket: .withoutConnection, deadline: deadline, query: .events(after: nil),
            revisionMin: Revision(0), isLocal: false)
        let token = waitingReads.insert(read)
        replica.read(for: Ticket(waitingRead: token), until: deadline, onFollower: true)
        return token
    }

    public func isWaiting(_ read: SlotToken) -> Bool { waitingReads.contains(read) }

    /// Reads once more for a response that was postponed. The state is newer than the one with the guarantee.
    private mutating func readAgain(_ query: ReadQuery, isLocal: Bool, for ticket: SlotToken) {
        if replica.stateIntegrity != .trusted {
            fail(ticket, .noLeader(replica.view.unavailability))
        } else if replica.localReadObstacle == .otherCluster {
            fail(ticket, .noLeader(.otherCluster))
        } else if query.needsLeaseTimes, let failure = unavailability {
            // Only the leader knows how long leases live.
            fail(ticket, failure)
        } else {
            answer(query, isLocal: isLocal, for: ticket)
        }
    }

    /// The state has the read's guarantee now.
    mutating func readable(_ ticket: Ticket) {
        guard let token = ticket.waitingRead, waitingReads.contains(token) else { return }
        let slot = Int(token.slot)
        let (revision, deadline) = (waitingReads[slot].revisionMin, waitingReads[slot].deadline)
        if revision > replica.store.revision {
            replica.read(atLeast: revision, for: ticket, until: deadline)
            return
        }
        if case .keepAlive(let lease, let arrival) = waitingReads[slot].query {
            let outcome = replica.keepAlive(lease, since: arrival, for: ticket, until: deadline)
            // `.readable` comes again once it is decided whether the lease has ended.
            if case .held = outcome { return }
            guard let read = waitingReads.remove(token) else { return }
            answer(outcome, of: lease, for: read.ticket)
            return
        }
        if case .keepAlives(let leases, let arrival) = waitingReads[slot].query {
            return keepAlive(leases, since: arrival, for: ticket, until: deadline)
        }
        guard let read = waitingReads.remove(token) else { return }
        answer(read.query, isLocal: read.isLocal, for: read.ticket)
    }

    /// While the end of one lease is undecided, the others are extended, and all are tried again afterwards.
    private mutating func keepAlive(
        _ leases: [UInt64], since arrival: Instant, for ticket: Ticket, until deadline: Instant
    ) {
        var found: [Lease?] = []
        for lease in leases {
            switch replica.keepAlive(lease, since: arrival, for: ticket, until: deadline) {
            case .alive(let lease): found.append(lease)
            case .absent: found.append(nil)
            case .held: continue
            case .failed(let failure): return failed(ticket, failure)
            }
        }
        guard found.count == leases.count, let token = ticket.waitingRead,
            let read = waitingReads.remove(token)
        else { return }
        reply(.keptAlive(found, revision: replica.store.revision), to: read.ticket)
    }

    mutating func failed(_ ticket: Ticket, _ failure: RequestFailure) {
        guard let token = ticket.waitingRead else {
            fail(SlotToken(rawValue: ticket.rawValue), failure)
            return
        }
        if repeatsCheck(token, ticket, after: failure) { return }
        guard let read = waitingReads.remove(token) else { return }
        if read.wasStale { return reply(.failed(.refused(.tooStale)), to: read.ticket) }
        fail(read.ticket, failure)
    }

    /// Without a leader, it is not known whether the event exists that a watch resumes after. The watch waits
    /// until this node has it, and asks for a leader again from time to time. Returns whether it does.
    private mutating func repeatsCheck(
        _ token: SlotToken, _ ticket: Ticket, after failure: RequestFailure
    ) -> Bool {
        guard waitingReads.contains(token), replica.stateIntegrity == .trusted,
            case .resumedWatch(let id) = waitingReads[Int(token.slot)].query,
            waitingReads[Int(token.slot)].deadline > now
        else { return false }
        let deadline = waitingReads[Int(token.slot)].deadline
        switch failure {
        case .notLeader, .noLeader(.election), .noLeader(.noQuorum):
            // A node that is shutting down waits for nothing.
            if replica.view.unavailability == .closing { return false }
            replica.read(
                atLeast: id.revision, for: ticket,
                until: min(deadline, now + replica.settings.electionTimeout))
        case .timedOut: replica.read(for: ticket, until: deadline, onFollower: true)
        case .noLeader, .overloaded, .diskFull, .storeFull, .idempotencyFull, .snapshotFailed, .quotaExceeded:
            return false
        }
        return true
    }

    /// Answers from the store as it is now.
    private mutating func answer(_ query: ReadQuery, isLocal: Bool, for ticket: SlotToken) {
        let revision = replica.store.revision
        switch query {
        case .tokens: reply(.accepted, to: ticket)
        case .record(let key):
            let bytes = key.bytes
            let record = replica.store.record(bytes.span.extracting(key.range))
            reply(.record(record, revision: revision, staleness: isLocal ? staleness : nil), to: ticket)
        case .records:
            let records = replica.store.records
            reply(.records(records, revision: revision, staleness: isLocal ? staleness : nil), to: ticket)
        case .change(let key, let known): answerChange(of: key, after: known ?? revision, for: ticket)
        case .events(let known):
            let since = max(known ?? revision, .empty)
            let isKnown = replica.store.history.holds(after: .end(of: since))
            reply(isKnown ? .hasEvents(since: since) : .changed, to: ticket)
        case .watch(let known): answerWatch(after: known ?? .end(of: revision), for: ticket)
        case .resumedWatch(let known):
            if known > .end(of: revision) {
                let oldest = replica.store.history.floor
                reply(.unknownEvent(known, oldest: oldest, revision: revision), to: ticket)
            } else {
                answerWatch(after: known, for: ticket)
            }
        case .currentState: reply(pinning: .currentState(replica.store), to: ticket)
        case .store: reply(pinning: .store(replica.store, staleness: isLocal ? staleness : nil), to: ticket)
        case .backup:
            guard let backup = beginBackup() else {
                fail(ticket, .noLeader(replica.view.unavailability))
                return
            }
            let result = ServiceResult.backup(backup, replica.store, staleness: isLocal ? staleness : nil)
            reply(.pinned(result, backup.pin), to: ticket)
        case .lease(let lease), .keepAlive(let lease, _):
            let remaining = replica.remainingTimes(lease)
            let result = ServiceResult.leases(replica.store, LeaseTimes { $0 == lease ? remaining : nil })
            let isLarge = replica.store.lease(lease)?.keyCount ?? 0 >= ServiceResult.largeEntries
            if isLarge { reply(pinning: result, to: ticket) } else { reply(result, to: ticket) }
        case .keepPlace(let key, let arrival):
            replica.keepPlace(key, since: arrival)
            reply(.record(replica.store.record(key.span), revision: revision, staleness: nil), to: ticket)
        case .leases, .keepAlives:
            reply(.leases(replica.store.withoutPast, LeaseTimes(replica.remainingTimes)), to: ticket)
        }
    }

    private mutating func answerWatch(after id: EventID, for ticket: SlotToken) {
        let revision = replica.store.revision
        // A node that has not reached the event yet sends nothing before it (rule 24).
        if replica.store.history.holds(after: id) {
            reply(.watch(after: id, revision: revision), to: ticket)
        } else {
            reply(.compacted(oldest: replica.store.history.floor, revision: revision), to: ticket)
        }
    }

    private mutating func answerChange(of key: ByteSlice, after known: Revision, for ticket: SlotToken) {
        let after = max(known, .empty)
        let bytes = key.bytes
        let current = replica.store.record(bytes.span.extracting(key.range))?.revision
        // Of an absent key, the history tells whether it was deleted since.
        let isKnown = current != nil || replica.store.history.holds(after: .end(of: after))
        // A restore skips a million revisions for each second since the last one, and may have brought an
        // older value back.
        let skipped = max(replica.store.history.floor, after).rawValue - after.rawValue
        let isRestored = skipped >= 1_000_000 && current != after
        guard isKnown, !isRestored, (current ?? after) <= after else {
            reply(.changed, to: ticket)
            return
        }
        reply(
            .unchanged(since: after, revision: replica.store.revision, exists: current != nil), to: ticket)
    }

    private mutating func answer(_ outcome: KeepAliveResult, of lease: UInt64, for ticket: SlotToken) {
        switch outcome {
        case .alive, .held: answer(.lease(lease), isLocal: false, for: ticket)
        case .absent: reply(.leaseNotFound(revision: replica.store.revision), to: ticket)
        case .failed(let failure): fail(ticket, failure)
        }
    }

    /// How old a local read may be.
    private var staleness: Staleness {
        let isLeader = replica.raft.role == .leader
        let contact = replica.raft.lastLeaderContact.map { (now - $0).milliseconds }
        return Staleness(
            appliedIndex: replica.applied.rawValue, leaderContactMilliseconds: isLeader ? 0 : contact)
    }
}

extension ReadQuery {
    fileprivate var isBackup: Bool { if case .backup = self { true } else { false } }

    /// Whether it begins a watch, which goes on only while this node is healthy (rule 37).
    fileprivate var isWatch: Bool {
        switch self {
        case .watch, .resumedWatch, .currentState: true
        case .tokens, .record, .records, .change, .events, .store, .backup, .leases, .lease, .keepAlive,
            .keepAlives, .keepPlace:
            false
        }
    }

    fileprivate var needsLeaseTimes: Bool {
        switch self {
        case .leases, .lease, .keepAlive, .keepAlives, .keepPlace: true
        case .tokens, .record, .records, .change, .events, .store, .backup, .watch, .resumedWatch,
            .currentState:
            false
        }
    }
}

extension Ticket {
    /// Set in tickets of waiting reads. No connection has so high a slot.
    private static let readBit: UInt64 = 1 << 31

    init(waitingRead token: SlotToken) { self.init(token.rawValue | Self.readBit) }

    /// The token in ``Service/waitingReads``; nil: the ticket is a connection's token.
    fileprivate var waitingRead: SlotToken? {
        rawValue & Self.readBit == 0 ? nil : SlotToken(rawValue: rawValue & ~Self.readBit)
    }
}
