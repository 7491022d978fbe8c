// Applies writes with an idempotency key. Repeated ones get the stored reply (http-api.md §6).
internal import RastJSON

extension Store {
    /// How many expired replies are removed for each new one. It is more than one, so that the table shrinks.
    private static let removalsMax = 4

    /// If the idempotency key is new, applies the write and stores its reply. Otherwise, returns the stored
    /// reply.
    mutating func apply(
        _ idempotencyKey: IdempotencyKey, _ at: ClusterTime, _ write: (inout Store) -> Reply
    ) -> Reply {
        let now = max(clusterTime, at)
        storedReplies.removeExpired(by: now, limit: Store.removalsMax)
        // This also applies to a key with a slot, which was an ordinary key before the format was activated.
        if let stored = storedReplies.reply(for: idempotencyKey) {
            advance(to: at)
            return replay(stored, for: idempotencyKey)
        }
        if let sequence = idempotencyKey.sequence, let last = storedReplies.sequence(inSlotOf: idempotencyKey)
        {
            // The table gains no reply. The leader has decided whether this one may be larger (rule 34).
            guard sequence > last else { return repeatWrite(idempotencyKey, at) }
        } else if !storedReplies.hasCapacity(for: Self.replyBytesMax(for: idempotencyKey)) {
            advance(to: at)
            return finish(.refused, .keysFull)
        }
        let reply = write(&self)
        guard reply.isStored else { return reply }
        var json = takeScratch()
        reply.storable.append(to: &json)
        store(reply, as: json, for: idempotencyKey)
        returnScratch(&json)
        return reply
    }

    private mutating func store(_ reply: Reply, as json: [UInt8], for idempotencyKey: IdempotencyKey) {
        let slotWrite = idempotencyKey.sequence.map {
            SlotWrite(sequence: $0, keyHash: idempotencyKey.keyHash, appliedAt: clusterTime)
        }
        var stored = StoredReply(
            index: appliedIndex, at: clusterTime, request: idempotencyKey.request, revision: revision,
            reply: json, slot: slotWrite)
        if rules.keepsLargeReplies { stored.large = reply.largeTransaction?.detached }
        storedReplies.insert(idempotencyKey, stored)
    }

    /// The limits of a transaction with this idempotency key.
    func limits(for idempotencyKey: IdempotencyKey) -> TransactionLimits {
        var limits = TransactionLimits(isReplyStored: true)
        if !rules.dropsLargeResults { limits.answerBytesMax = IdempotencyKey.answerBytesMax }
        guard rules.keepsLargeReplies else { return limits }
        let replaced = storedReplies.largeBytes(inSlotOf: idempotencyKey)
        limits.largeReplies = (largeReplyBytes - replaced, idempotencyKey.largeBytesMax)
        return limits
    }

    private static func replyBytesMax(for idempotencyKey: IdempotencyKey) -> Int {
        IdempotencyTable.bytes(
            key: idempotencyKey.keyCount,
            reply: IdempotencyKey.answerBytesMax + TransactionReply.storedBytesMore)
    }

    /// Returns the stored reply, if it belongs to this request.
    private mutating func replay(_ stored: StoredReply, for idempotencyKey: IdempotencyKey) -> Reply {
        guard stored.request == idempotencyKey.request, let reply = Reply(stored) else {
            return finish(.refused, .keyReused)
        }
        return finish(
            .replayed, .replayed(stored.large.map(Reply.transacted) ?? reply, revision: stored.revision))
    }

    /// Answers a write whose sequence is not higher than that of its slot's reply.
    private mutating func repeatWrite(_ idempotencyKey: IdempotencyKey, _ at: ClusterTime) -> Reply {
        advance(to: at)
        guard var stored = storedReplies.reply(inSlotOf: idempotencyKey),
            stored.slot?.sequence == idempotencyKey.sequence,
            stored.slot?.keyHash == idempotencyKey.keyHash
        else { return finish(.refused, .superseded) }
        let reply = replay(stored, for: idempotencyKey)
        if case .replayed = reply {
            // The slot is in use, so its ten minutes begin again.
            (stored.index, stored.at) = (appliedIndex, clusterTime)
            storedReplies.insert(idempotencyKey, stored)
        }
        return reply
    }
}

extension Store {
    /// The cluster time after which the oldest stored reply may be removed; nil if there is none.
    public var nextReplyExpiry: ClusterTime? { storedReplies.nextExpiry }

    /// Whether a write with this key would be answered from a stored reply, or be superseded by one.
    public func hasSeen(_ idempotencyKey: IdempotencyKey) -> Bool {
        if storedReplies.reply(for: idempotencyKey) != nil { return true }
        guard let sequence = idempotencyKey.sequence,
            let last = storedReplies.sequence(inSlotOf: idempotencyKey)
        else { return false }
        return sequence <= last
    }

    /// The size of all stored replies, as the leader counts it. It exceeds their memory.
    @inline(__always)
    public var storedReplyBytes: Int { storedReplies.bytes + largeReplyBytes }

    /// The part of ``storedReplyBytes`` that is kept for ``IdempotencyKey/largeMilliseconds`` only.
    @inline(__always)
    public var largeReplyBytes: Int { storedReplies.large.bytes }

    /// The part of ``storedReplyBytes`` that the last applied entry has added, without large results.
    public var lastStoredReplyBytes: Int { storedReplies.bytes(ofEntry: appliedIndex) }

    /// The reply that the last applied entry has replaced in its slot, if any.
    public var lastReplacedReply: ReplacedReply? {
        lastStoredReplyBytes > 0 ? storedReplies.lastReplaced : nil
    }

    /// The part of ``storedReplyBytes`` that belongs to a key's slot, without large results. Nil for an
    /// ordinary key, and for a slot without a reply.
    public func storedReplyBytes(inSlotOf key: IdempotencyKey) -> Int? { storedReplies.bytes(inSlotOf: key) }

    /// A hash of the last use of all slots; 0 without slots. Unlike ``hash``, it follows from the content.
    public var slotsHash: UInt64 { storedReplies.slotsHash }

    /// The maximum number of replies that one command `expireReplies` removes.
    private static let expiredRepliesMax = 5_000

    /// Removes expired replies. Writes remove them too, but a leader may refuse those for lack of memory.
    mutating func expireReplies(_ at: ClusterTime) -> Reply {
        advance(to: at)
        let count = storedReplies.count
        storedReplies.removeExpired(by: clusterTime, limit: Store.expiredRepliesMax)
        effort += 2 * (count - storedReplies.count)
        stateHash.mix(UInt64(storedReplies.count))
        return finish(.expireReplies, .none)
    }
}

extension IdempotencyKey {
    /// The part of ``Store/storedReplyBytes`` that its slot takes with a reply of this many bytes of JSON.
    public func slotBytes(withReply replyBytes: Int) -> Int {
        IdempotencyTable.bytes(key: slotNameCount, reply: IdempotencyTable.slotBytes + replyBytes)
    }
}

extension Command {
    /// Appends a command that removes expired replies: `{"at":123456,"expireReplies":true}`.
    public static func appendExpireReplies(at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(literal: ",\"expireReplies\":true}")
    }
}

extension Reply {
    /// The reply of a transaction whose results are too large for the idempotency table.
    fileprivate var largeTransaction: TransactionReply? {
        guard case .transacted(let reply) = self else { return nil }
        return reply.answerBytes > IdempotencyKey.answerBytesMax ? reply : nil
    }

    /// The reply for the table. It lacks the results of a transaction if they are too large to store.
    fileprivate var storable: Reply {
        guard let reply = largeTransaction else { return self }
        return .transacted(
            TransactionReply(succeeded: reply.succeeded, revision: reply.revision, at: reply.at, results: nil)
        )
    }

    /// Whether the store's content decided the reply. A repeated write must then get the same one.
    fileprivate var isStored: Bool {
        switch self {
        case .written, .deleted, .conditionFailed, .transacted, .granted, .leaseExists, .leaseNotFound,
            .revoked, .reverted:
            true
        case .failed(.keyNotFound, let position?): position.kind == .setExpiry
        case .tooManyKeys, .leaseFull, .answerTooLarge, .replayed, .keyReused, .superseded, .keysFull,
            .leaseForbidden, .tooLargeToKeep, .largeRepliesFull,
            .tokenRefused, .undoRefused, .failed, .none, .malformed:
            false
        }
    }
}
