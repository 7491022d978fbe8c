// Idempotency keys: a repeated write takes effect only once (http-api.md §6).
internal import RastJSON

/// An idempotency key, and the request that it belongs to.
public struct IdempotencyKey: Hashable, Sendable {
    /// The client's key for the write: 1 to 128 bytes of printable ASCII.
    public var key: [UInt8]
    /// A hash of the request. Another request with the same key is refused.
    public var request: Fingerprint
    private var scope = Scope.plain

    /// Out of line, because writes without a key also pay for copying a type of more than 32 bytes.
    private enum Scope: Hashable, Sendable {
        case plain
        indirect case scoped(owner: UInt64, slot: IdempotencySlot?, largeBytesMax: Int)

        init(owner: UInt64, slot: IdempotencySlot?, largeBytesMax: Int) {
            let isPlain = owner == 0 && slot == nil && largeBytesMax == 0
            self = isPlain ? .plain : .scoped(owner: owner, slot: slot, largeBytesMax: largeBytesMax)
        }
    }

    /// A hash of the name of the client's token; 0 without a token. Only the leader knows it: it is not part
    /// of a command.
    public var owner: UInt64 { if case .scoped(let owner, _, _) = scope { owner } else { 0 } }

    /// The slot that stores the reply; nil for an ordinary key.
    public var slot: IdempotencySlot? {
        get { if case .scoped(_, let slot, _) = scope { slot } else { nil } }
        set { scope = Scope(owner: owner, slot: newValue, largeBytesMax: largeBytesMax) }
    }

    /// The maximum of ``Store/largeReplyBytes`` after this write. Members may differ in memory, so the leader
    /// chooses it and writes it into the command.
    public var largeBytesMax: Int {
        get { if case .scoped(_, _, let bytes) = scope { bytes } else { 0 } }
        set { scope = Scope(owner: owner, slot: slot, largeBytesMax: newValue) }
    }

    /// Sets ``owner``, and separates the slot from those of other tokens.
    public mutating func setOwner(_ name: [UInt8]) {
        var slot = slot
        slot?.name.insert(contentsOf: name + [UInt8(ascii: ":")], at: 0)
        scope = Scope(owner: max(Self.hash(of: name), 1), slot: slot, largeBytesMax: largeBytesMax)
    }

    static func hash(of bytes: [UInt8]) -> UInt64 {
        var hash = StateHash()
        hash.mix(bytes.span)
        return hash.value
    }

    /// 128 bits that differ for different requests.
    public struct Fingerprint: Hashable, Sendable {
        public var high: UInt64
        public var low: UInt64
        public init(high: UInt64, low: UInt64) {
            self.high = high
            self.low = low
        }
    }

    public init(key: [UInt8], request: Fingerprint, slot: IdempotencySlot? = nil) {
        self.key = key
        self.request = request
        self.slot = slot
    }

    /// The maximum length of a key in bytes.
    public static let keyBytesMax = 128
    /// How long a reply is stored: ten minutes of cluster time.
    public static let storedMilliseconds: UInt64 = 600_000
    /// How long the results of a reply beyond ``answerBytesMax`` are kept: one minute of cluster time.
    public static let largeMilliseconds: UInt64 = 60_000
    /// The maximum number of stored replies, and of their accounted bytes.
    public static let countMax = 1_000_000
    public static let bytesMax = 256 << 20
    /// The maximum size of a transaction's reply that is stored for ten minutes, in bytes of JSON.
    public static let answerBytesMax = 64 << 10
}

/// A reply that is stored under an idempotency key, or in a slot.
public struct StoredReply: Equatable, Sendable {
    /// The index of the write's entry. In a slot, that of its latest repetition.
    public internal(set) var index: UInt64
    /// The cluster time of that entry.
    public internal(set) var at: ClusterTime
    public let request: IdempotencyKey.Fingerprint
    /// The store's revision after it.
    public let revision: Revision
    /// The reply as JSON.
    public let reply: [UInt8]
    /// Nil under an ordinary key.
    public let slot: SlotWrite?
    /// The complete reply, if ``reply`` lacks its results and they are still kept.
    public internal(set) var large: TransactionReply?

    public init(
        index: UInt64, at: ClusterTime, request: IdempotencyKey.Fingerprint, revision: Revision,
        reply: [UInt8], slot: SlotWrite? = nil
    ) {
        self.index = index
        self.at = at
        self.request = request
        self.revision = revision
        self.reply = reply
        self.slot = slot
    }
}
