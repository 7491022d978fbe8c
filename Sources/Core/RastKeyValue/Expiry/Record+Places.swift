// Recognizes the key of a waiter in the queue of a lock or an election (rule 52).
internal import RastJSON

extension Record {
    /// The id of the waiter's lease, if this is a place such as `lock-queue/a/7`. Nil for any other key.
    ///
    /// An overdue place has a TTL instead of that lease, so only its name identifies the waiter.
    public var leaseOfPlace: UInt64? {
        guard withKey({ matches("lock-queue/", in: $0, at: 0) || matches("election-queue/", in: $0, at: 0) })
        else { return nil }
        let digits = key.reversed().prefix { $0 != UInt8(ascii: "/") }.reversed()
        guard digits.allSatisfy("0123456789".utf8.contains) else { return nil }
        return UInt64(String(decoding: digits, as: UTF8.self))
    }
}
