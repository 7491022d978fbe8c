// The store's memory limit and the quotas: the leader refuses writes that would exceed them.
internal import RaftCore
public import RastKeyValue
internal import RastWire

/// Whether the store refuses writes, and when the log says so.
struct StoreWarnings: Sendable {
    /// The size of the largest refused write; nil once the store has enough memory for it.
    private var refused: Int?

    /// Whether writes that add to the store were refused recently.
    var isRefusing: Bool { refused != nil }

    /// Records a refused write that would have added `added` bytes to `taken`. Returns whether to log
    /// it: only the first one, and not a write that is too large for an almost empty store.
    mutating func refuse(_ added: Int, beside taken: Int, of bytesMax: Int) -> Bool {
        let wanted = min(added, bytesMax / 4)
        guard taken + wanted > bytesMax - bytesMax / 16 else { return false }
        let isNew = refused == nil
        refused = max(wanted, refused ?? 0)
        return isNew
    }

    /// Whether the store has enough memory again.
    mutating func isOver(_ taken: Int, of bytesMax: Int) -> Bool {
        guard let refused, taken + refused <= bytesMax - bytesMax / 16 else { return false }
        self.refused = nil
        return true
    }
}

extension Replica {
    /// The limit of the store: the highest one that a majority allows. So a majority can hold the store,
    /// whichever member leads.
    public var storeBytesMax: Int { storeLimit.bytesMax }

    /// The memory of the store with its history and versions. Inlined, this would copy the store.
    @inline(never)
    public var usedDataBytes: Int { store.memoryBytes + store.pastMemoryBytes }

    /// Follows the members and their reports. A member without a report counts as small as the smallest one.
    mutating func reviewStoreLimit() {
        let members = seatedMembers
        let own = ownStoreBytesMax
        let limits = members.compactMap { id in
            id == settings.node ? own : contacts[id]?.report?.leadership?.storeBytesMax
        }
        let ofMajority = limits.sorted(by: >).prefix(members.count / 2 + 1).last ?? own
        storeLimit.bytesMax = min(ofMajority, storeLimit.frozenBytes ?? .max)
    }

    /// The limit that this node reports to its peers.
    var ownStoreBytesMax: Int {
        let earlier = activeFormat.hasBoundedCopies ? .max : settings.earlierStoreBytesMax
        return min(settings.storeBytesMax, earlier, storeLimit.frozenBytes ?? .max)
    }

    /// Lowers the limit to the present size of the store while the process is about to run out of memory.
    /// Call this regularly: the limit follows the store down, because its gaps may be too small for new keys.
    public mutating func freezeStoreSize(_ isFrozen: Bool) {
        let bytes =
            isFrozen ? max(1, min(storeLimit.countedBytes(of: store), storeLimit.frozenBytes ?? .max)) : nil
        if exchange(&storeLimit.frozenBytes, with: bytes) != bytes { reviewStoreLimit() }
    }

    /// Whether this node refuses writes that add to the store, or would refuse them as leader.
    public var isStoreFull: Bool {
        storeLimit.warnings.isRefusing || storeLimit.countedBytes(of: store) >= storeLimit.bytesMax
    }

    /// The failure of a put whose value has not arrived yet, or nil if the store may have memory for it.
    public func refusal(of growth: StoreGrowth, replacing key: Span<UInt8>) -> RequestFailure? {
        let fits = storeBytesTaken + growth.bytes <= storeLimit.bytesMax
        return fits || growth.bytes <= store.memoryBytes(ofKey: key) ? nil : storeFullFailure
    }

    var storeFullFailure: RequestFailure {
        .storeFull(bytes: storeLimit.countedBytes(of: store), bytesMax: storeLimit.bytesMax)
    }

    /// The maximum growth by entries that are not applied yet. For those of earlier leaders, only the length
    /// of their lines is known.
    private var proposedGrowthBytes: Int { max(waiting.growthBytes, proposalBytes) }

    private var storeBytesTaken: Int { storeLimit.countedBytes(of: store) + proposedGrowthBytes }

    /// Decides whether the store has memory for a write, which must then be proposed as the next entry.
    ///
    /// Upper bounds decide for most writes. Any other one is tried on a copy of the store that has all
    /// proposed entries, so that concurrent writes cannot use the same freed memory twice.
    ///
    /// - Parameters:
    ///   - growth: the most memory that the write adds to the store.
    ///   - key: the key that a put replaces; otherwise empty.
    ///   - keys: the keys that it may enlarge.
    ///   - idempotencyKey: the client's idempotency key.
    ///   - encode: appends the write's command.
    /// - Returns: the failure for the client; nil if the write is admitted.
    mutating func checkMemory(
        for growth: StoreGrowth, replacing key: Span<UInt8>, _ keys: GrowingKeys,
        _ idempotencyKey: IdempotencyKey?,
        _ encode: (ClusterTime, inout [UInt8]) -> Void
    ) -> RequestFailure? {
        let (index, owner) = (raft.log.lastIndex.next, idempotencyKey?.owner ?? 0)
        // The key is looked up only if a limit is near.
        func isOverwrite() -> Bool { !key.isEmpty && growth.bytes <= store.memoryBytes(ofKey: key) }
        let hasAppliedTrials = applied >= storeLimit.lastTrial && raft.log.term(at: applied) == raft.term
        if idempotencyKey?.largeBytesMax ?? 0 > 0 { storeLimit.lastLargeReply = index }
        let large = storeLimit.proposedLargeBytes(in: store)
        let taken = storeLimit.countedBytes(of: store, addedReplyBytes: large) + proposedGrowthBytes
        let fits =
            growth.bytes == 0 || storeLimit.hasRoom(for: keys, upTo: taken + growth.bytes)
            || hasAppliedTrials && isOverwrite()
        var replyFits = true
        if let idempotencyKey {
            replyFits = storeLimit.admits(
                reply: growth.answerBytes, for: idempotencyKey, in: store, plus: proposedGrowthBytes + large)
        }
        if storeLimit.quotas.mayLimitWrites(in: raft.term) {
            storeLimit.quotas.follow(store, in: raft.term, lastIndex: raft.log.lastIndex, cache)
        }
        var charges = storeLimit.quotas.charges(of: keys, key: key, bytes: growth.bytes)
        let isHarmless = !charges.isEmpty && hasAppliedTrials && isOverwrite()
        if fits, replyFits,
            charges.isEmpty || storeLimit.quotas.admits(charges, isHarmless: isHarmless, in: store)
        {
            storeLimit.quotas.record(charges, at: index)
            storeLimit.shares.reserve(growth.answerBytes, for: owner, at: index)
            return nil
        }
        let before = storeLimit.project(
            store, to: raft.log.lastIndex, in: raft.term, from: cache,
            bytesMax: projectionBytesMax)
        guard let before else { return .overloaded }
        var command: [UInt8] = []
        command.append(commandBy: author) { encode(clusterTime, &$0) }
        var after = before
        storeLimit.spend(effort: after.tryOut(command.span, index: index))
        if let use = QuotaLedger.measure(&charges, from: before, to: after) {
            gauges.quotaRefusal = (use, now)
            return .quotaExceeded(use)
        }
        let digits = growth.digitBytes
        let hasTTL = !fits && keys.enlargeKeysWithTTL(key, from: before, to: after, digitBytes: digits)
        let reserve = hasTTL ? storeLimit.reserveBytes : 0
        guard fits || storeLimit.admits(after, insteadOf: before, digitBytes: digits, leaving: reserve) else {
            let bytesMax = storeLimit.bytesMax
            if storeLimit.warnings.refuse(growth.bytes + reserve, beside: storeBytesTaken, of: bytesMax) {
                let bytes = storeLimit.countedBytes(of: store)
                effects.append(.report(.storeFull(bytes: bytes, bytesMax: bytesMax)))
            }
            return storeFullFailure
        }
        let reply = after.lastStoredReplyBytes
        let addedLarge = max(0, after.largeReplyBytes - before.largeReplyBytes)
        if let idempotencyKey, reply > 0,
            !storeLimit.admits(reply: reply, for: idempotencyKey, in: before, plus: addedLarge)
        {
            return .idempotencyFull
        }
        storeLimit.quotas.record(charges, at: index)
        storeLimit.shares.reserve(reply, for: owner, at: index)
        storeLimit.projection?.store = after
        if !isOverwrite() || after.dataMemoryBytes > before.dataMemoryBytes { storeLimit.lastTrial = index }
        return nil
    }

    /// The time for which writes can remove expired replies, before the leader proposes an entry for it.
    private static let replyExpiryDelay: UInt64 = 5_000

    /// Releases what the limit no longer needs. Called once an iteration.
    mutating func maintainStoreLimit() {
        storeLimit.trialEffortLeft = StoreLimit.trialEffortMax
        storeLimit.dropProjection(unlessOf: applied, in: raft.term)
        storeLimit.shares.expire(by: now)
        if raft.role == .leader { proposeReplyExpiry() } else { storeLimit.leastDataBytes = .max }
        storeLimit.warn(about: store, plus: proposedGrowthBytes, &effects)
    }

    private mutating func proposeReplyExpiry() {
        guard let expiry = store.nextReplyExpiry, applied >= storeLimit.lastReplyExpiry,
            clusterTime.milliseconds > expiry.milliseconds + Self.replyExpiryDelay,
            mayProposeUpkeep, let place = proposeEntry()
        else { return }
        storeLimit.lastReplyExpiry = place.index
        append(at: place) { Command.appendExpireReplies(at: $0, to: &$1) }
    }
}

extension FormatVersion {
    /// Whether all members bound the copies of their stores, instead of reserving memory for a second one.
    fileprivate var hasBoundedCopies: Bool { rawValue >= 11 }
}

extension Store {
    /// Applies a command to a projection, and returns the effort.
    mutating func tryOut(_ command: Span<UInt8>, index: LogIndex) -> Int {
        let before = effort
        _ = apply(command, index: index.rawValue, isAwaited: false)
        return 1 + command.count / (4 * ApplyProgress.bytesPerEffort) + effort - before
    }
}
