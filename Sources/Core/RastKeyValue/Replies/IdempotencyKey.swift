// Idempotency keys: a repeated write takes effect only once (http-api.md §6).

/// An idempotency key, and the request that it belongs to.
///
/// It is one reference to one allocation, which holds a header, the key, and the name of the slot. Each
/// member creates it for each write that has a key, and the leader passes it through several layers. The
/// conformance is unchecked because `ManagedBuffer` is not `Sendable`. The allocation never changes.
public struct IdempotencyKey: @unchecked Sendable {
    private let storage: Storage

    private final class Storage: ManagedBuffer<Header, UInt8> {}

    private struct Header: Equatable {
        let request: Fingerprint
        let owner: UInt64
        let largeBytesMax: Int
        let sequence: UInt64
        let keyCount: Int
        /// 0 for an ordinary key.
        let slotNameCount: Int
    }

    /// Unlike `ManagedBuffer.header`, this does not check for exclusive access.
    private var header: Header { unsafe storage.withUnsafeMutablePointerToHeader { unsafe $0.pointee } }

    /// `slotName` is empty for an ordinary key.
    init(
        key: Span<UInt8>, request: Fingerprint, slotName: Span<UInt8>, sequence: UInt64, owner: UInt64 = 0,
        largeBytesMax: Int = 0
    ) {
        let header = Header(
            request: request, owner: owner, largeBytesMax: largeBytesMax, sequence: sequence,
            keyCount: key.count, slotNameCount: slotName.count)
        let buffer = Storage.create(minimumCapacity: key.count + slotName.count) { _ in header }
        unsafe storage = unsafeDowncast(buffer, to: Storage.self)
        unsafe storage.withUnsafeMutablePointerToElements { start in
            unsafe Record.copy(key, to: start)
            unsafe Record.copy(slotName, to: start + key.count)
        }
    }

    public init(key: [UInt8], request: Fingerprint, slot: IdempotencySlot? = nil) {
        self.init(key: key, request: request, slot: slot, owner: 0, largeBytesMax: 0)
    }

    private init(
        key: [UInt8], request: Fingerprint, slot: IdempotencySlot?, owner: UInt64, largeBytesMax: Int
    ) {
        let name = slot?.name ?? []
        self.init(
            key: key.span, request: request, slotName: name.span, sequence: slot?.sequence ?? 0, owner: owner,
            largeBytesMax: largeBytesMax)
    }

    /// A client's key. It has a slot if it has the form that ``IdempotencySlot`` describes.
    public init(parsing key: Span<UInt8>, request: Fingerprint) {
        let (name, sequence) = IdempotencySlot.fields(of: key) ?? (0..<0, 0)
        self.init(key: key, request: request, slotName: key.extracting(name), sequence: sequence)
    }

    /// A hash of the request. Another request with the same key is refused.
    public var request: Fingerprint { header.request }

    /// A hash of the name of the client's token; 0 without a token. Only the leader knows it: it is not part
    /// of a command.
    public var owner: UInt64 { header.owner }

    /// A copy of the client's key for the write: 1 to 128 bytes of printable ASCII.
    public var key: [UInt8] {
        get { withKey(Self.copy) }
        set {
            self = Self(
                key: newValue, request: request, slot: slot, owner: owner, largeBytesMax: largeBytesMax)
        }
    }

    /// A copy of the slot that stores the reply; nil for an ordinary key.
    public var slot: IdempotencySlot? {
        get { sequence.map { IdempotencySlot(name: withSlotName(Self.copy), sequence: $0) } }
        set {
            self = Self(
                key: key, request: request, slot: newValue, owner: owner, largeBytesMax: largeBytesMax)
        }
    }

    /// The maximum of ``Store/largeReplyBytes`` after this write. Members may differ in memory, so the leader
    /// chooses it and writes it into the command.
    public var largeBytesMax: Int {
        get { header.largeBytesMax }
        set { self = Self(key: key, request: request, slot: slot, owner: owner, largeBytesMax: newValue) }
    }

    /// Sets ``owner``, and separates the slot from those of other tokens.
    public mutating func setOwner(_ name: [UInt8]) {
        var slot = slot
        slot?.name.insert(contentsOf: name + [UInt8(ascii: ":")], at: 0)
        let owner = max(Self.hash(of: name.span), 1)
        self = Self(key: key, request: request, slot: slot, owner: owner, largeBytesMax: largeBytesMax)
    }

    /// The write's number in its slot; nil for an ordinary key.
    var sequence: UInt64? { header.slotNameCount > 0 ? header.sequence : nil }
    var keyCount: Int { header.keyCount }
    var slotNameCount: Int { header.slotNameCount }
    /// See ``SlotWrite/keyHash``.
    var keyHash: UInt64 { withKey { Self.hash(of: $0) } }

    func withKey<Value>(_ body: (Span<UInt8>) -> Value) -> Value { withBytes(from: 0, count: keyCount, body) }

    /// Calls `body` with the name of the slot. It is empty for an ordinary key.
    func withSlotName<Value>(_ body: (Span<UInt8>) -> Value) -> Value {
        withBytes(from: keyCount, count: slotNameCount, body)
    }

    /// Calls `body` with the name under which the reply is stored: that of the slot, or else the key.
    func withReplyName<Value>(_ body: (Span<UInt8>) -> Value) -> Value {
        slotNameCount > 0 ? withSlotName(body) : withKey(body)
    }

    private func withBytes<Value>(from offset: Int, count: Int, _ body: (Span<UInt8>) -> Value) -> Value {
        unsafe storage.withUnsafeMutablePointerToElements { start in
            let bytes = unsafe UnsafeBufferPointer(start: start + offset, count: count)
            return body(unsafe Span(_unsafeElements: bytes))
        }
    }

    private static func copy(_ bytes: Span<UInt8>) -> [UInt8] {
        unsafe bytes.withUnsafeBufferPointer { unsafe Array($0) }
    }

    private static func hash(of bytes: Span<UInt8>) -> UInt64 {
        var hash = StateHash()
        hash.mix(bytes)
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

extension IdempotencyKey: Equatable {
    public static func == (one: Self, other: Self) -> Bool {
        one.header == other.header && one.key == other.key && one.slot == other.slot
    }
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
