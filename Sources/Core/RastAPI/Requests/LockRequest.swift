// The parameters and the writes of `POST /lock/{name}` and `POST /election/{name}` (http-api.md §4).
internal import RastJSON
public import RastKeyValue

/// A request for a lock, or for the lead in an election.
public struct LockRequest: Sendable {
    /// The writes of a contender. Each is a transaction that is safe to repeat.
    public enum Write: Sendable {
        /// Creates the lease's place in the queue, unless the lease has a place or the lock.
        case join(lease: UInt64)
        /// Creates the lock's key if it is absent, and deletes the contender's place, which has this lease.
        case take(lease: UInt64, place: UInt64?)
        /// Attaches a place to its lease again, after the leader has given it a TTL.
        case reclaim(lease: UInt64)
    }

    public let queue: LockQueue
    /// The client's own lease; nil if the node is to grant one.
    public let lease: UInt64?
    /// The TTL of the lease that the node grants for the lock's key.
    public let ttlMilliseconds: UInt64
    /// With 0, the request tries once, and joins no queue.
    public let waitMilliseconds: UInt64

    /// The longest TTL of a lease that the node grants for a place in the queue.
    public static let waitingMillisecondsMax: UInt64 = 10_000
    /// The value must fit into a transaction as base64.
    static let valueBytesMax = Request.transactionBytesMax / 2
    /// A place shows who is waiting. It omits a longer value, so that a long queue stays small.
    private static let placeValueBytesMax = 4 << 10
    private static let ttlMillisecondsDefault: UInt64 = 10_000

    /// `key` is the decoded key of the request.
    ///
    /// - Throws: `400` if the TTL is in the body, where it would have no effect.
    public init(_ request: Request, key: [UInt8], value: Span<UInt8>) throws(Refusal) {
        if request.lifetime == .unbounded, Self.namesTTL(value) { throw .ttlInLockValue }
        queue = LockQueue(of: key)
        lease = request.lifetime.leases.first
        ttlMilliseconds =
            if case .ttl(let milliseconds) = request.lifetime { milliseconds } else {
                Self.ttlMillisecondsDefault
            }
        waitMilliseconds = request.wait?.milliseconds ?? 0
    }

    /// Whether a body begins like a form with `ttl`, or is a JSON object with that member.
    private static func namesTTL(_ body: Span<UInt8>) -> Bool {
        if matches("ttl=", in: body, at: 0) { return true }
        var scanner = JSONScanner()
        guard (try? scanner.next(in: body)) == .objectStart else { return false }
        while case .name(let name)? = try? scanner.next(in: body) {
            if name.equals("ttl", in: body) { return true }
            guard (try? scanner.skipValue(in: body)) != nil else { return false }
        }
        return false
    }

    /// The body of `POST /txn` for a write. An empty content type is omitted.
    public func document(of write: Write, value: [UInt8], contentType: [UInt8]) -> [UInt8] {
        func condition(_ key: [UInt8], exists: Bool) -> [UInt8] {
            JSONWriter.object {
                $0.field("key", utf8: key)
                $0.field("exists", exists)
            }
        }
        func put(_ key: [UInt8], _ value: [UInt8], _ lease: UInt64) -> [UInt8] {
            var base64: [UInt8] = []
            base64.append(base64: value.span)
            return JSONWriter.object {
                $0.object("put") {
                    $0.field("key", utf8: key)
                    $0.field("base64", utf8: base64)
                    $0.field("contentType", utf8: contentType.isEmpty ? nil : contentType)
                    $0.field("lease", "\(lease)")
                }
            }
        }
        let conditions: [[UInt8]]
        var operations: [[UInt8]]
        switch write {
        case .join(let lease):
            // A delayed copy must not give the holder a place, which would outlive a deleted key.
            let isNotHolder = JSONWriter.object {
                $0.field("key", utf8: queue.key)
                $0.object("lease") { $0.field("ne", "\(lease)") }
            }
            let place = queue.placeKey(of: lease)
            conditions = [condition(place, exists: false), isNotHolder]
            operations = [put(place, value.count <= Self.placeValueBytesMax ? value : [], lease)]
        case .reclaim(let lease):
            let place = queue.placeKey(of: lease)
            conditions = [condition(place, exists: true)]
            operations = [
                JSONWriter.object {
                    $0.object("expire") {
                        $0.field("key", utf8: place)
                        $0.field("lease", "\(lease)")
                    }
                }
            ]
        case .take(let lease, let placeLease):
            // A delayed copy has no effect once the contender's position in the queue has changed.
            let place = queue.placeKey(of: placeLease ?? lease)
            conditions = [condition(queue.key, exists: false), condition(place, exists: placeLease != nil)]
            operations = [put(queue.key, value, lease)]
            if placeLease != nil {
                operations.append(JSONWriter.object { $0.object("delete") { $0.field("key", utf8: place) } })
            }
        }
        return JSONWriter.object {
            $0.array("if", conditions) { $0.field(nil, encoded: $1) }
            $0.array("then", operations) { $0.field(nil, encoded: $1) }
        }
    }

    /// The revision in the leader's response to a write; nil if its conditions were not met.
    public static func revision(ofWriteAnswered body: Span<UInt8>) -> Revision? {
        var scanner = JSONScanner()
        guard (try? scanner.next(in: body)) == .objectStart else { return nil }
        var hasSucceeded = false
        while case .name(let name)? = try? scanner.next(in: body), let value = try? scanner.next(in: body) {
            if name.equals("succeeded", in: body) { hasSucceeded = value == .boolean(true) }
            if name.equals("revision", in: body), hasSucceeded, case .number(let digits) = value {
                return unsignedInteger(digits, in: body).map { Revision($0) }
            }
        }
        return nil
    }
}

extension Refusal {
    static let idempotencyKeyForLock = badRequest(
        "A lock takes no Idempotency-Key. To make the request safe to repeat, use your own lease, as in "
            + "lease=7.")

    fileprivate static let ttlInLockValue = badRequest(
        "The body is the lock's value, so a ttl in it has no effect. Put the TTL in the URL, as in ?ttl=30m.")

    /// The client has closed its side of the connection, and may or may not still be reading.
    public static let lockRequestAbandoned = badRequest(
        "The lock was not acquired, because closing your side of the connection cancels the request. Keep "
            + "the connection open until the response arrives.")
}
