// Slots: idempotency keys that share one stored reply (http-api.md §6).

/// The slot that an idempotency key of the form `rast-slot:SLOT:SEQUENCE:UNIQUE` uses.
///
/// The reply to an ordinary key is stored for ten minutes, so memory limits the rate of such writes. But a
/// client retries only its latest writes. It therefore sends each write in a *slot* that has no other write
/// in flight, and numbers the writes of a slot with a rising *sequence*. The store keeps only the last reply
/// of each slot (RFC 8881 §2.10.6.1; Raft thesis §6.3).
///
/// Suppose that a slot's stored reply has sequence 7. A write with sequence 8 or higher is applied, and its
/// reply replaces the stored one. The same key as that of write 7 gets the stored reply. A delayed copy of
/// write 6 is *superseded*: the store no longer knows whether it was applied, and refuses it. Sequence 7 with
/// another `UNIQUE` is refused too. It comes from a clone of the client, which must not take the reply to the
/// original for its own.
public struct IdempotencySlot: Hashable, Sendable {
    /// `SLOT`. If the request has a token, the token's name and a colon precede it.
    public internal(set) var name: [UInt8]
    public let sequence: UInt64

    static let nameBytesMax = AccessToken.nameBytesMax + IdempotencyKey.keyBytesMax

    public init(name: [UInt8], sequence: UInt64) {
        self.name = name
        self.sequence = sequence
    }

    /// The position of `SLOT` in a client's key, and its `SEQUENCE`; nil for an ordinary key, which is any
    /// key of another form.
    static func fields(of key: Span<UInt8>) -> (name: Range<Int>, sequence: UInt64)? {
        var offset = 0
        func nextField() -> Range<Int> {
            let start = offset
            var end = start
            while end < key.count, key[end] != UInt8(ascii: ":") { end &+= 1 }
            offset = end + 1
            return start..<end
        }
        guard CommandReader.skip("rast-slot:", key, &offset) else { return nil }
        let (slot, digits, unique) = (nextField(), nextField(), nextField())
        guard !slot.isEmpty, !unique.isEmpty, unique.upperBound == key.count,
            let sequence = UInt64(decimal: key.extracting(digits))
        else { return nil }
        return (slot, sequence)
    }
}

/// Identifies the write whose reply a slot holds.
public struct SlotWrite: Hashable, Sendable {
    public let sequence: UInt64
    /// A hash of the whole idempotency key, which includes `UNIQUE`.
    public let keyHash: UInt64
    /// The cluster time when the write was applied. Remaining TTLs in its reply are relative to this time.
    public let appliedAt: ClusterTime

    public init(sequence: UInt64, keyHash: UInt64, appliedAt: ClusterTime) {
        self.sequence = sequence
        self.keyHash = keyHash
        self.appliedAt = appliedAt
    }
}
