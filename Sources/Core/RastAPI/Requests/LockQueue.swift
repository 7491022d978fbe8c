// The keys of a lock or an election, and the order of its waiters (http-api.md §4).
public import RastKeyValue

/// The key of a lock, and the places of its waiters.
///
/// For `lock/a`, the waiter with lease 7 has the place `lock-queue/a/7`. Waiters are ordered by the creation
/// of their places.
public struct LockQueue: Sendable {
    public let key: [UInt8]
    /// The prefix of the places.
    public let prefix: [UInt8]

    private static let slash = UInt8(ascii: "/")

    /// `key` begins with `lock/` or `election/`.
    public init(of key: [UInt8]) {
        self.key = key
        prefix = Grant.queuePrefix(of: key) + [Self.slash]
    }

    /// The name must leave room for any lease id in a place.
    func validate() throws(Refusal) {
        let folder = key.prefix { $0 != Self.slash } + [Self.slash]
        let name = key.dropFirst(folder.count)
        guard !name.isEmpty else {
            throw Refusal(400, .badKey, "The name is empty: use a path such as /lock/nightly.")
        }
        // Clients that take a key instead of a name would read such a name as another lock.
        if let text = ["lock/", "election/"].first(where: { name.starts(with: $0.utf8) }) {
            throw Refusal(
                400, .badKey,
                "The name must not start with \"\(text)\". The path is the key: /\(text)NAME uses the key "
                    + "\(text)NAME.")
        }
        let bytesMax = Command.shortKeyBytesMax - (prefix.count - key.count + digits(Lease.idMax))
        guard key.count <= bytesMax else {
            throw Refusal(
                400, .badKey,
                "The lock's key is too long: \(key.count) bytes, and the limit is \(bytesMax).")
        }
    }

    /// The key that holds the place of a lease.
    public func placeKey(of lease: UInt64) -> [UInt8] { prefix + String(lease).utf8 }

    public func holder(in store: Store) -> Record? { store.record(key.span) }

    public func place(of lease: UInt64, in store: Store) -> Record? {
        let key = placeKey(of: lease)
        return store.record(key.span)
    }

    /// The waiter just ahead of `place`. Without a place, it is the last waiter.
    public func predecessor(of place: Record?, in store: Store) -> Record? {
        let last = place.map { Revision($0.createdRevision.rawValue - 1) } ?? .largest
        var visits = 0
        return store.lastCreated(in: places, by: last, visits: &visits) { isPlace($0) }
    }

    /// The places in arrival order.
    public func waiters(in store: Store) -> [Record] {
        var waiters: [Record] = []
        store.forEach(in: places) { record in
            if isPlace(record) { waiters.append(record) }
            return true
        }
        return waiters.sorted { $0.createdRevision < $1.createdRevision }
    }

    private var places: KeyRange { KeyRange(start: prefix + "0".utf8, end: prefix + ":".utf8) }

    /// The queue of `a/1` has the prefix of the queue of `a`.
    private func isPlace(_ record: Record) -> Bool {
        record.key.dropFirst(prefix.count).allSatisfy("0123456789".utf8.contains)
    }
}
