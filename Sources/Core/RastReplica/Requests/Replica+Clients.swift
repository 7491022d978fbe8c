// Client requests: writes are proposed, and reads wait for a read round.
public import RaftCore
public import RastKeyValue
internal import RastWire

extension Replica {
    /// Writes one key. Answered by `.replied` or `.failed`.
    public mutating func put(
        key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>,
        precondition: borrowing Precondition, lifetime: Lifetime = .unbounded,
        idempotencyKey: IdempotencyKey? = nil,
        for ticket: Ticket, until deadline: Instant
    ) {
        let growth = StoreGrowth(
            keyCount: key.count, contentTypeCount: contentType.count, valueCount: value.count,
            lifetime: lifetime, idempotencyKey: idempotencyKey)
        let keys = GrowingKeys(lifetime)
        let place = place(growth, replacing: key, keys: keys, idempotencyKey, for: ticket, until: deadline) {
            Command.appendPut(
                key: key, value: value, contentType: contentType, precondition: precondition,
                lifetime: lifetime, idempotencyKey: idempotencyKey, at: $0, to: &$1)
        }
        guard let place else {
            return
        }
        append(at: place, by: author, from: forwarded.nextOrigin) {
            Command.appendPut(
                key: key, value: value, contentType: contentType, precondition: precondition,
                lifetime: lifetime, idempotencyKey: idempotencyKey, at: $0, to: &$1)
        }
    }

    public mutating func delete(
        key: Span<UInt8>, precondition: borrowing Precondition, idempotencyKey: IdempotencyKey? = nil,
        for ticket: Ticket,
        until deadline: Instant
    ) {
        propose(StoreGrowth(idempotencyKey: idempotencyKey), idempotencyKey, for: ticket, until: deadline) {
            Command.appendDelete(
                key: key, precondition: precondition, idempotencyKey: idempotencyKey, at: $0, to: &$1)
        }
    }

    /// Runs a transaction at one revision. Answered by `.replied` or `.failed`.
    ///
    /// One that cannot write is a ``read(for:until:onFollower:)``, without an entry or a stored reply. After
    /// `.readable`, the caller evaluates it on the store.
    public mutating func transact(
        _ transaction: Transaction, idempotencyKey: IdempotencyKey? = nil, for ticket: Ticket,
        until deadline: Instant, onFollower: Bool = false
    ) {
        if transaction.isReadOnly { return read(for: ticket, until: deadline, onFollower: onFollower) }
        let growth = StoreGrowth(transaction, idempotencyKey: idempotencyKey)
        var idempotencyKey = idempotencyKey
        let mayBeLarge = growth.answerBytes >= IdempotencyKey.answerBytesMax
        if mayBeLarge, ReplayRules(format: logFormat.rawValue).keepsLargeReplies {
            idempotencyKey?.largeBytesMax = storeLimit.largeBytesMax
        }
        if let failure = refusal(ofCopiesIn: transaction, idempotencyKey) {
            return effects.append(.failed(ticket, failure))
        }
        propose(growth, keys: .of(transaction), idempotencyKey, for: ticket, until: deadline) {
            Command.append(transaction, idempotencyKey: idempotencyKey, at: $0, to: &$1)
        }
    }

    /// Deletes a range of keys at one revision. Answered by `.replied` or `.failed`.
    public mutating func delete(
        _ range: KeyRange, idempotencyKey: IdempotencyKey? = nil, for ticket: Ticket, until deadline: Instant
    ) {
        propose(StoreGrowth(idempotencyKey: idempotencyKey), idempotencyKey, for: ticket, until: deadline) {
            Command.appendDelete(range: range, idempotencyKey: idempotencyKey, at: $0, to: &$1)
        }
    }

    /// Grants a lease with this id, or with a new one if it is nil. Answered by `.replied` or `.failed`.
    public mutating func grant(
        _ lease: UInt64?, ttlMilliseconds: UInt64, idempotencyKey: IdempotencyKey? = nil, for ticket: Ticket,
        until deadline: Instant
    ) {
        let growth = StoreGrowth.lease(idempotencyKey: idempotencyKey, hasCreator: author != nil)
        let (id, orNext) = (lease ?? nextLeaseID, lease == nil)
        propose(growth, idempotencyKey, for: ticket, until: deadline) {
            Command.appendGrant(
                id, orNext: orNext, ttlMilliseconds: ttlMilliseconds, idempotencyKey: idempotencyKey, at: $0,
                to: &$1)
        }
    }

    /// Ends a lease and deletes its keys at one revision. Answered by `.replied` or `.failed`.
    ///
    /// With `prefixes`, the reply is `.leaseForbidden` unless each key begins with one of them.
    public mutating func revoke(
        _ lease: UInt64, within prefixes: [[UInt8]]? = nil, idempotencyKey: IdempotencyKey? = nil,
        for ticket: Ticket, until deadline: Instant
    ) {
        let growth = StoreGrowth(idempotencyKey: idempotencyKey)
        let place = propose(growth, idempotencyKey, for: ticket, until: deadline) {
            if let prefixes {
                Command.appendRevoke(lease, within: prefixes, idempotencyKey: idempotencyKey, at: $0, to: &$1)
            } else {
                Command.appendRevoke(lease, idempotencyKey: idempotencyKey, at: $0, to: &$1)
            }
        }
        if let place { leading.leaseEnds.addRevocation(of: lease, at: place.index) }
    }

    /// Proposes a rare command. By default it adds no key. Answered by `.replied` or `.failed`.
    public mutating func administer(
        growth: StoreGrowth? = nil, idempotencyKey: IdempotencyKey? = nil,
        for ticket: Ticket, until deadline: Instant,
        _ append: (ClusterTime, inout [UInt8]) -> Void
    ) {
        propose(
            growth ?? StoreGrowth(idempotencyKey: nil), keys: .unknown, idempotencyKey, for: ticket,
            until: deadline, append)
    }

    /// Whether this node would propose an undo.
    public var acceptsUndos: Bool { isServing && raft.role == .leader }

    /// Starts a linearizable read. `.readable` follows when the store may be read for it.
    ///
    /// By default, a follower fails the read and names the leader. With `onFollower`, it requests a read
    /// index from the leader, and reads its own store when that index is applied (thesis §6.4).
    public mutating func read(for ticket: Ticket, until deadline: Instant, onFollower: Bool = false) {
        guard isServing, raft.leadership != nil || onFollower && knownLeader != nil else {
            effects.append(.failed(ticket, unavailableFailure))
            return
        }
        // The named peers may be a cluster that has acknowledged later writes.
        if let conflict = identity.unavailability {
            return effects.append(.failed(ticket, .noLeader(conflict)))
        }
        guard waiting.readsCount < settings.readsMax else {
            effects.append(.failed(ticket, .overloaded))
            return
        }
        waiting.addRead(for: ticket, until: deadline)
    }

    /// Starts a local read of a state that has at least `revision`. `.readable` follows when that is applied.
    public mutating func read(atLeast revision: Revision, for ticket: Ticket, until deadline: Instant) {
        if stateIntegrity != .trusted {
            effects.append(.failed(ticket, unavailableFailure))
        } else if store.revision >= revision {
            effects.append(.readable(ticket))
        } else if waiting.readsCount < settings.readsMax {
            waiting.add(Waiting.LocalRead(ticket: ticket, deadline: deadline, threshold: .revision(revision)))
        } else {
            effects.append(.failed(ticket, .overloaded))
        }
    }

    /// The use of the limits for waiting requests.
    public var backlog: (writes: Int, writeBytes: Int, reads: Int) {
        (waiting.writesCount, proposalBytes, waiting.readsCount)
    }

    /// Proposes the command that `append` encodes, if this node may propose. Otherwise the request fails.
    @discardableResult
    private mutating func propose(
        _ growth: StoreGrowth, keys: GrowingKeys = .ownKey, _ idempotencyKey: IdempotencyKey?,
        for ticket: Ticket, until deadline: Instant,
        _ append: (ClusterTime, inout [UInt8]) -> Void
    ) -> EntryID? {
        let place = place(growth, keys: keys, idempotencyKey, for: ticket, until: deadline, append)
        if let place { self.append(at: place, by: author, from: forwarded.nextOrigin, append) }
        return place
    }

    /// Encodes the command of a proposed entry.
    @inline(__always)
    mutating func append(
        at place: EntryID, by author: Author? = nil, from origin: WriteOrigin? = nil,
        _ append: (ClusterTime, inout [UInt8]) -> Void
    ) {
        let time = clusterTime
        let before = cache.bytes
        var clock = wallClock.map {
            LeaderClock(wallClockMilliseconds: $0, at: time, versionBytesMax: past.versionBytes)
        }
        if clock?.isClose(to: leading.clock) != false { clock = nil }
        if let clock { leading.clock = clock }
        cache.append(index: place.index, term: place.term) {
            origin?.appendOpening(to: &$0)
            clock?.appendOpening(to: &$0)
            $0.append(commandBy: author) { append(time, &$0) }
            if clock != nil { $0.append(UInt8(ascii: "}")) }
            if origin != nil { $0.append(UInt8(ascii: "}")) }
        }
        proposalBytes += cache.bytes - before
    }

    /// Proposes an entry, whose command the caller must append. If this node may not, the request fails.
    ///
    /// - Parameters:
    ///   - growth: the memory that the write adds to the store.
    ///   - key: the key that a put replaces; otherwise empty.
    ///   - keys: the keys that it may enlarge.
    ///   - idempotencyKey: the client's idempotency key.
    ///   - ticket: the client.
    ///   - deadline: the end of the client's time limit.
    ///   - encode: appends the command, in case it must be tried on a copy of the store.
    /// - Returns: the entry's id; nil if the request failed.
    private mutating func place(
        _ growth: StoreGrowth, replacing key: Span<UInt8> = Span(), keys: GrowingKeys = .ownKey,
        _ idempotencyKey: IdempotencyKey?,
        for ticket: Ticket, until deadline: Instant, _ encode: (ClusterTime, inout [UInt8]) -> Void
    ) -> EntryID? {
        guard isServing, raft.leadership != nil else {
            effects.append(.failed(ticket, unavailableFailure))
            return nil
        }
        guard waiting.writesCount < settings.proposalsMax, proposalBytes < settings.proposalBytesMax else {
            effects.append(.failed(ticket, .overloaded))
            return nil
        }
        guard !raft.lacksDiskSpace || growth.bytes == 0 && hasSpaceForDeletes else {
            effects.append(.failed(ticket, .diskFull))
            return nil
        }
        guard !leading.hashCheck.lacksMajority else {
            effects.append(.failed(ticket, .noLeader(.noStateMajority)))
            return nil
        }
        if let unavailability = identity.unavailability {
            effects.append(.failed(ticket, .noLeader(unavailability)))
            return nil
        }
        // Most writes fit. This test of plain fields saves them a call that copies the whole replica.
        let taken = store.memoryBytes + max(waiting.growthBytes, proposalBytes)
        if growth.answerBytes > 0 || taken + growth.bytes > storeLimit.bytesMaxWithTTL
            || storeLimit.quotas.mayLimitWrites(in: raft.term),
            let failure = checkMemory(for: growth, replacing: key, keys, idempotencyKey, encode)
        {
            effects.append(.failed(ticket, failure))
            return nil
        }
        guard let place = proposeEntry() else {
            storeLimit.projection = nil
            effects.append(.failed(ticket, .noLeader(.election)))
            return nil
        }
        waiting.add(
            Waiting.Write(
                index: place.index, term: place.term, ticket: ticket, deadline: deadline,
                growthBytes: growth.bytes + growth.answerBytes))
        return place
    }

    /// Proposes an entry and returns its id, or nil if consensus refuses.
    mutating func proposeEntry() -> EntryID? {
        raft.step(.propose(count: 1), into: &outputs)
        guard case .appended(let index, _, let term) = outputs.removeLast() else { return nil }
        return EntryID(term: term, index: index)
    }

    var isServing: Bool { isFit && !isOpening }

    /// Whether this node takes part in consensus with a state that it trusts, and is not shutting down.
    var isFit: Bool { isRunning && !isClosing && !disk.hasFailed && stateIntegrity == .trusted }

    /// The leader, if it is this node or was active within the election timeout.
    var knownLeader: NodeID? {
        guard isRunning, let leader = raft.leader else { return nil }
        if leader == settings.node { return leader }
        // The leader takes no forwarded requests from a removed node.
        if contacts.isRemoved { return nil }
        guard let heard = raft.lastLeaderContact, now - heard <= settings.electionTimeout else { return nil }
        return leader
    }

    /// The failure of a request that needs the leader, while this node does not serve it.
    var unavailableFailure: RequestFailure {
        if let leader = knownLeader, leader != settings.node { return .notLeader(leader) }
        return .noLeader(unavailability)
    }

    var unavailability: Unavailability {
        if disk.hasFailed { return .diskFailed }
        if isRemoved, !isClosing { return .removed }
        if bootstrap.hasLostData, !bootstrap.isComplete { return .lostData }
        if isClosing { return .closing }
        if identity.state == .claimed { return .otherCluster }
        if hasOutdatedDisk { return .outdatedDisk }
        guard isRunning else {
            return bootstrap.peers.isEmpty ? .election : .starting
        }
        if raft.votingStatus == .corrupted { return .corrupted }
        if let fault = stateIntegrity.unavailability { return fault }
        if identity.state.isInConflict { return .otherCluster }
        guard let since = leaderlessSince else { return .election }
        let isLong = (now - since).nanoseconds > 2 * settings.electionTimeout.nanoseconds
        return isLong && !(now - since < ReplicaTimes.slowElection && isMajorityElecting)
            ? .noQuorum : .election
    }

    /// Whether this node has had no leader for so long that it warns of that.
    public var isLeaderOverdue: Bool { now - (leaderlessSince ?? now) >= ReplicaTimes.lastingWarning }

    /// Whether a majority answers, can vote, and has no leader either. Its votes may wait for slow disks.
    private var isMajorityElecting: Bool {
        let survey = survey
        return raft.membership.isQuorum { id in
            guard id != settings.node else { return raft.votingStatus == .healthy }
            guard let report = contacts[id]?.report, survey.isAnswering(id) else { return false }
            return report.leadership?.isReady == false
                && report.alarms.isDisjoint(with: [.corrupted, .noVote])
        }
    }
}
