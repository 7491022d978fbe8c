// The store's memory limit: the leader refuses writes that would exceed it.
internal import RaftCore
public import RastKeyValue

/// Warnings to the operator about the store's size.
struct StoreWarnings: Sendable {
    /// Percentages of the limit at which the operator is warned, once each.
    private static let warningPercents = [80, 90, 100, 125, 150, 200, 300, 500]
    /// Below this percentage, the warnings start again.
    private static let resetPercent = 70

    private var next = 0
    /// The size of the largest refused write; nil once the store has enough memory for it.
    private var refused: Int?

    /// Whether writes that add to the store were refused recently.
    var isRefusing: Bool { refused != nil }

    /// Whether the store has reached another warning level.
    mutating func reachesNextStep(_ bytes: Int, of bytesMax: Int) -> Bool {
        let onePercent = max(1, bytesMax / 100)
        if next > 0, bytes < onePercent * Self.resetPercent { next = 0 }
        let before = next
        while next < Self.warningPercents.count, bytes / onePercent >= Self.warningPercents[next] {
            next += 1
        }
        return next > before
    }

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
    /// Whether this node refuses writes that add to the store, or would refuse them as leader.
    public var isStoreFull: Bool {
        storeWarnings.isRefusing || store.memoryBytes >= settings.storeBytesMax
    }

    /// The failure of a write for which the store has no memory, or nil if it may proceed.
    ///
    /// Proposed entries count too, so that concurrent clients stay within the limit.
    ///
    /// - Parameters:
    ///   - growth: the memory that the write adds to the store.
    ///   - key: the key that a put replaces; otherwise empty.
    ///   - idempotencyKey: the client's idempotency key.
    /// - Returns: the failure for the client; nil if the store has memory for the write.
    public func refusal(
        of growth: StoreGrowth, replacing key: Span<UInt8> = Span(), idempotencyKey: [UInt8]?
    ) -> RequestFailure? {
        let added = growth.bytes + growth.answerBytes
        let bytesMax = settings.storeBytesMax
        if storeBytesTaken + added <= bytesMax { return nil }
        // The write was already applied, and its response is stored.
        if let idempotencyKey, store.hasStoredReply(idempotencyKey) { return nil }
        if growth.bytes == 0 {
            // Deletes must succeed, because only they free memory. Their stored responses take some, and may
            // use a part of the limit.
            let answers = store.storedReplyMemoryBytes + waiting.growthBytes + growth.answerBytes
            let isAllowed = growth.answerBytes == 0 || answers <= max(bytesMax / 4, Self.answerBytesMin)
            return isAllowed ? nil : .idempotencyFull
        }
        // An earlier proposed entry may delete this key. So the new value counts in full among the proposed
        // entries.
        if !key.isEmpty, added <= store.memoryBytes(ofKey: key) { return nil }
        return .storeFull(bytes: store.memoryBytes, bytesMax: bytesMax)
    }

    /// The memory of the store, and the maximum growth by entries that are not applied yet.
    private var storeBytesTaken: Int {
        // For entries of earlier leaders, only the length of their lines is known.
        store.memoryBytes + max(waiting.growthBytes, proposalBytes)
    }

    /// The minimum memory for stored responses of deletes in a full store, even if its limit is small.
    private static let answerBytesMin = 16 << 20

    /// Like ``refusal(of:replacing:idempotencyKey:)``, and reports the first refusal to the operator.
    mutating func checkMemory(
        for growth: StoreGrowth, replacing key: Span<UInt8>, _ idempotencyKey: IdempotencyKey?
    ) -> RequestFailure? {
        let failure = refusal(of: growth, replacing: key, idempotencyKey: idempotencyKey?.key)
        if case .storeFull(let bytes, let bytesMax) = failure,
            storeWarnings.refuse(growth.bytes + growth.answerBytes, beside: storeBytesTaken, of: bytesMax)
        {
            effects.append(.report(.storeFull(bytes: bytes, bytesMax: bytesMax)))
        }
        return failure
    }

    /// Warns the operator when the store approaches this node's limit. Followers warn too: they must apply
    /// entries for which the leader had enough memory.
    mutating func reportStoreSize() {
        let bytes = store.memoryBytes
        if storeWarnings.reachesNextStep(bytes, of: settings.storeBytesMax) {
            effects.append(.report(.storeNearsLimit(bytes: bytes, bytesMax: settings.storeBytesMax)))
        }
        if storeWarnings.isOver(storeBytesTaken, of: settings.storeBytesMax) {
            effects.append(.report(.storeBelowLimit))
        }
    }
}
