// How the store's memory is divided between keys and the replies stored for idempotency keys (rule 34).
internal import RaftCore
internal import RastKeyValue

/// The store after the leader's proposed entries, or after the first ones of them.
struct StoreProjection: Sendable {
    var store: Store
    /// The applied index and the term for which it is valid.
    let base: LogIndex
    let term: Term
}

/// The limits of the store's memory, and the state that a leader needs to admit writes.
struct StoreLimit: Sendable {
    /// See ``Replica/storeBytesMax``.
    var bytesMax: Int
    /// See ``Replica/freezeStoreSize(_:)``.
    var frozenBytes: Int?
    /// The memory for stored replies that does not count toward `bytesMax`.
    private let replyBytes: Int
    var warnings = StoreWarnings()
    var shares = ReplyShares()
    var quotas = QuotaLedger()
    var projection: StoreProjection?
    /// The last entry that may use memory which a proposed entry frees. Until it is applied, the size of a
    /// key in the store does not show whether an overwrite is harmless.
    var lastTrial = LogIndex.zero
    /// The effort that this iteration still has for the projection.
    var trialEffortLeft = trialEffortMax
    /// The least memory of keys and leases that a trial of this leader has seen.
    var leastDataBytes = Int.max
    /// The last proposed entry that removes expired replies.
    var lastReplyExpiry = LogIndex.zero
    /// The last proposed entry that may keep a large reply.
    var lastLargeReply = LogIndex.zero

    static let trialEffortMax = 2 * ApplyProgress.effortMax
    /// The memory by which the digits of counters may enlarge a full store.
    private static let digitBytesMax = 1 << 20
    /// A slot always has memory for a reply of this many bytes of JSON, such as that of a put or an addition.
    private static let smallReplyBytes = 256

    init(_ settings: Replica.Options) {
        bytesMax = settings.storeBytesMax
        replyBytes = settings.replyBytes
    }

    /// The memory that counts toward the limit, if replies grow by `addedReplyBytes`.
    @inline(__always)
    func countedBytes(of store: borrowing Store, addedReplyBytes: Int = 0) -> Int {
        store.dataMemoryBytes + max(0, store.storedReplyMemoryBytes + addedReplyBytes - replyBytes)
    }

    /// The limit for all large replies. It leaves the other half of the dedicated memory to small ones, and
    /// does not depend on the keys, so that a full store can still be drained in the same batches.
    var largeBytesMax: Int { replyBytes / 2 }

    /// The most that all proposed entries together add to the large replies.
    @inline(__always)
    func proposedLargeBytes(in store: borrowing Store) -> Int {
        LogIndex(store.appliedIndex) < lastLargeReply ? max(0, largeBytesMax - store.largeReplyBytes) : 0
    }

    /// Counts the trial of one entry. A single large entry, such as a revert of a folder, leaves some of the
    /// iteration's effort to the small writes behind it, which would otherwise be refused.
    mutating func spend(effort: Int) { trialEffortLeft -= min(effort, Self.trialEffortMax / 4 * 3) }

    /// The store after the entries up to `last`; nil if this iteration has no time left to apply them, or if
    /// their records take more than `bytesMax`.
    mutating func project(
        _ store: Store, to last: LogIndex, in term: Term, from cache: LogCache, bytesMax: Int
    ) -> Store? {
        let applied = LogIndex(store.appliedIndex)
        dropProjection(unlessOf: applied, in: term)
        var projected = projection.take()?.store ?? store
        defer { projection = StoreProjection(store: projected, base: applied, term: term) }
        var mayContinue: Bool {
            trialEffortLeft > 0 && projected.history.writtenBytes - store.history.writtenBytes <= bytesMax
        }
        while LogIndex(projected.appliedIndex) < last, mayContinue {
            let index = LogIndex(projected.appliedIndex).next
            let isHere = cache.withCommand(at: index) { spend(effort: projected.tryOut($0, index: index)) }
            guard isHere else { return nil }
        }
        return mayContinue ? projected : nil
    }

    /// A projection has its own copies of the records that the store has gained since.
    mutating func dropProjection(unlessOf applied: LogIndex, in term: Term) {
        guard let base = projection?.base else { return }
        if base != applied || projection?.term != term { projection = nil }
    }

    /// Reports when a full store takes writes again.
    @inline(__always)
    mutating func warn(about store: borrowing Store, plus proposed: Int, _ out: inout [Effect]) {
        let bytes = countedBytes(of: store)
        if warnings.isOver(bytes + proposed, of: bytesMax) { out.append(.report(.storeBelowLimit)) }
    }

    /// Whether a write may change the keys and leases in this way. `digitBytes` is from its ``StoreGrowth``.
    /// The write must leave `reserve` bytes of the limit free.
    mutating func admits(
        _ after: borrowing Store, insteadOf before: borrowing Store, digitBytes: Int, leaving reserve: Int
    ) -> Bool {
        leastDataBytes = min(leastDataBytes, before.dataMemoryBytes)
        let added = after.dataMemoryBytes - before.dataMemoryBytes
        if added <= 0 || countedBytes(of: before) + added <= bytesMax - reserve { return true }
        return added <= digitBytes && after.count <= before.count
            && after.dataMemoryBytes - Self.digitBytesMax <= max(bytesMax, leastDataBytes)
    }

    @inline(__always)
    func replyPoolBytes(beside store: borrowing Store) -> Int {
        replyBytes + max(0, bytesMax - store.dataMemoryBytes) / 2
    }

    // The margins for replies. With 64 MiB for replies, they may exceed their pool by 16 MiB in all.

    /// How far replies may exceed their pool when keys have taken memory that the pool had counted on.
    private var marginBytes: Int { replyBytes / 4 }
    /// How far growing slots may exceed the limit for new keys. It is half of the margin, so that slots leave
    /// the other half to tokens with few replies.
    private var slotMarginBytes: Int { marginBytes / 2 }
    /// A token may use the margin while its replies take at most this much, so the margin serves 16 tokens.
    private var tokenMarginBytes: Int { marginBytes / 16 }
    /// A store counts as filled from this size on. It rarely reaches its limit exactly, because the write
    /// that would exceed the limit is refused as a whole.
    private var filledBytes: Int { bytesMax - bytesMax / 16 }

    /// Whether a reply of this size may be stored, if the store grows by `proposed` bytes before.
    ///
    /// A slot that has a reply must keep working while other keys fill the table. So only its growth counts,
    /// small replies are always admitted, and larger ones have a margin that new keys cannot use.
    ///
    /// It is inlined, because a call would copy the store and the projection for each write with a key.
    @inline(__always)
    func admits(
        reply: Int, for key: IdempotencyKey, in store: borrowing Store, plus proposed: Int = 0
    ) -> Bool {
        let pool = replyPoolBytes(beside: store)
        let limit = min(pool, IdempotencyKey.bytesMax)
        // This is the strictest of the limits below, so the slot is looked up only if memory is short.
        if admits(reply, of: key.owner, within: limit, in: store, proposed) { return true }
        guard let held = store.storedReplyBytes(inSlotOf: key) else {
            // The store enforces its own limit on new keys. A token's share must be a part of that limit.
            return admits(reply, of: key.owner, within: key.owner == 0 ? pool : limit, in: store, proposed)
        }
        return reply <= max(held, key.slotBytes(withReply: Self.smallReplyBytes))
            || admits(reply - held, of: key.owner, within: limit + slotMarginBytes, in: store, proposed)
    }

    /// Replies get their own memory, and half of what keys leave free. A token gets no more of that than it
    /// leaves to the others.
    @inline(__always)
    private func admits(
        _ reply: Int, of owner: UInt64, within limit: Int, in store: borrowing Store, _ proposed: Int
    ) -> Bool {
        let free = max(0, bytesMax - store.dataMemoryBytes)
        let pool = replyPoolBytes(beside: store)
        let taken = store.storedReplyBytes + proposed + reply
        let own = owner == 0 ? 0 : shares.bytes(of: owner) + reply
        // `taken` includes the token's own replies, so counting them again leaves as much to the others.
        if taken + own <= limit { return true }
        // Keys may have taken the free memory after replies got their share of it. The margin for this case
        // is for tokens with few replies, or without tokens for a store that keys have filled in this way.
        let isFilled = store.storedReplyBytes > pool && countedBytes(of: store) >= filledBytes
        return (owner == 0 ? isFilled : own <= tokenMarginBytes)
            && store.storedReplyMemoryBytes + proposed + reply <= free + replyBytes + marginBytes
    }
}
