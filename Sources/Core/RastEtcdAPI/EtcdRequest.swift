// A request of etcd's API, in terms of the store's commands and queries.
public import RastAPI
public import RastAccess
public import RastKeyValue

public enum EtcdRequest: Sendable {
    case get(key: EtcdBytes, isSerializable: Bool)
    /// A transaction that only reads, and so needs no entry in the log.
    case query(Transaction, isSerializable: Bool)
    /// A put that needs no transaction, and so takes a third of the time to apply.
    case put(key: EtcdBytes, value: EtcdBytes, Lifetime)
    case write(Transaction)
    case compact(before: Revision)
    case grant(lease: UInt64?, ttlMilliseconds: UInt64)
    case revoke(lease: UInt64)
    case keepAlive(leases: [UInt64])
    case timeToLive(lease: UInt64, listsKeys: Bool)
    case watch([EtcdWatchCommand])
    /// Waits for a lock, or for the lead in an election.
    indirect case enqueue(EtcdCandidate)
    case observe(prefix: [UInt8])
    case authenticate(name: [UInt8], password: [UInt8])
    /// The call says which part of the node's state is reported.
    case nodeStatus
    case leases, hash
    case maintenance(EtcdMaintenance)

    /// Parses a complete body.
    public init(
        _ call: EtcdCall, body: Span<UInt8>, coding: EtcdCoding = .json, limits: EtcdLimits
    ) throws(EtcdError) {
        var reader = EtcdReader(coding, limits)
        // In JSON, an empty body is an empty message, except in a stream of messages.
        if !call.isDuplex, try !reader.nextMessage(body), coding == .protobuf {
            throw reader.invalid("the call has no message")
        }
        self = try reader.request(call, body)
        guard try !reader.nextMessage(body) else { throw reader.invalid("text follows the message") }
    }

    /// Whether only the leader can execute it.
    public var isForLeader: Bool {
        switch self {
        case .put, .write, .compact, .grant, .revoke, .keepAlive, .timeToLive, .enqueue: true
        case .get, .query, .watch, .observe, .authenticate, .nodeStatus, .leases, .hash, .maintenance: false
        }
    }

    /// The lease that it concerns, or the first of several.
    public var lease: UInt64? {
        switch self {
        case .grant(let lease, _): lease
        case .revoke(let lease), .timeToLive(let lease, _): lease
        case .keepAlive(let leases): leases.first
        case .put(_, _, let lifetime): lifetime.leases.first
        case .write(let transaction): transaction.attachedLeases.first
        case .enqueue(let candidate): candidate.lease == 0 ? nil : candidate.lease
        case .get, .query, .compact, .watch, .observe, .authenticate, .nodeStatus, .leases, .hash,
            .maintenance:
            nil
        }
    }

    /// The rights that it needs. `body` is the one from which it was parsed.
    public func permissions(in body: Span<UInt8>) -> [Permission] {
        switch self {
        case .get(let key, _): [.key(key.array(in: body), .read)]
        case .put(let key, _, _): [.key(key.array(in: body), .write)]
        case .query(let transaction, _), .write(let transaction): Permission.all(of: transaction)
        case .grant, .revoke, .keepAlive, .timeToLive: [.leases]
        case .compact, .leases, .hash: [.admin]
        case .enqueue(let candidate): [.prefix(candidate.prefix, .readAndWrite)]
        case .observe(let prefix): [.prefix(prefix, .read)]
        case .watch(let commands): commands.compactMap(\.permission)
        case .maintenance(let task): task.permissions
        case .authenticate, .nodeStatus: []
        }
    }
}

extension EtcdReader {
    fileprivate mutating func request(_ call: EtcdCall, _ body: Span<UInt8>) throws(EtcdError) -> EtcdRequest
    {
        switch call {
        case .range:
            let range = try range(body)
            if range.isPlainKey { return .get(key: range.key, isSerializable: range.isSerializable) }
            return .query(Transaction(then: [range.step(in: body)]), isSerializable: range.isSerializable)
        case .rangeStream:
            let range = try range(body)
            if range.hasCustomOrder {
                throw EtcdError(.unimplemented, "RangeStream does not support custom sort orders")
            }
            if range.hasFilter {
                throw EtcdError(.unimplemented, "RangeStream does not support revision filters")
            }
            return .query(Transaction(then: [range.step(in: body)]), isSerializable: range.isSerializable)
        case .transaction:
            let transaction = try transaction(body)
            guard transaction.isReadOnly else { return .write(transaction) }
            let hasRanges = !transaction.then.isEmpty || !transaction.otherwise.isEmpty
            return .query(transaction, isSerializable: hasRanges && !needsLinearizableRead)
        case .put: return try put(body).request(in: body)
        case .deleteRange: return .write(Transaction(then: [try deleteRange(body)]))
        case .compaction: return try compaction(body)
        case .grant, .revoke, .timeToLive: return try lease(call, body)
        case .keepAlive:
            let ids = try messages(body) { reader throws(EtcdError) in try reader.integer(1, "ID", body) }
            return .keepAlive(leases: ids.map(UInt64.init(bitPattern:)))
        case .watch: return .watch(try messages(body) { reader throws(EtcdError) in try reader.watch(body) })
        case .members, .status, .leases, .hash, .authStatus, .watchHealth:
            try message(body) { _ in false }
            return call == .leases ? .leases : call == .hash ? .hash : .nodeStatus
        case .alarm, .snapshot, .defragment, .transfer, .hashOfKeys:
            return .maintenance(try maintenance(call, body))
        case .authenticate: return try credentials(body)
        case .lock, .unlock, .campaign, .proclaim, .leader, .observe, .resign: return try election(call, body)
        case .memberChange: throw .unsupported("use /cluster/members, or `rast members`")
        case .users:
            throw .unsupported("use /cluster/tokens, or `rast token`")
        }
    }

    private mutating func messages<Element>(
        _ body: Span<UInt8>, _ read: (inout EtcdReader) throws(EtcdError) -> Element?
    ) throws(EtcdError) -> [Element] {
        var all: [Element] = []
        for _ in 0...EtcdLimits.messagesMax {
            guard try nextMessage(body) else { return all }
            if let element = try read(&self) { all.append(element) }
        }
        throw invalid("a body can have at most \(EtcdLimits.messagesMax) messages")
    }

    /// Reads a message of which one field counts.
    mutating func integer(
        _ number: UInt64, _ name: StaticString, or camelCase: StaticString? = nil, _ body: Span<UInt8>
    ) throws(EtcdError) -> Int64 {
        var value: Int64 = 0
        try message(body) { reader throws(EtcdError) in
            guard reader.isField(number, name, camelCase, in: body) else { return false }
            value = try reader.integer(body)
            return true
        }
        return value
    }

    private mutating func lease(_ call: EtcdCall, _ body: Span<UInt8>) throws(EtcdError) -> EtcdRequest {
        var (id, seconds, listsKeys) = (UInt64(0), Int64(0), false)
        try message(body) { reader throws(EtcdError) in
            if reader.isField(call == .grant ? 2 : 1, "ID", in: body) {
                id = UInt64(bitPattern: try reader.integer(body))
            } else if call == .grant, reader.isField(1, "TTL", in: body) {
                seconds = try reader.integer(body)
            } else if call == .timeToLive, reader.isField(2, "keys", in: body) {
                listsKeys = try reader.boolean()
            } else {
                return false
            }
            return true
        }
        if call == .timeToLive { return .timeToLive(lease: id, listsKeys: listsKeys) }
        if call == .revoke {
            guard Lease.isValid(id: id) else { throw .leaseNotFound }
            return .revoke(lease: id)
        }
        guard seconds <= Lease.longTTLMilliseconds.upperBound / 1_000 else {
            throw EtcdError(.outOfRange, "etcdserver: too large lease TTL")
        }
        guard id == 0 || Lease.isValid(id: id) else {
            throw invalid("rast does not support lease ids below -2^63 + 2^54")
        }
        return .grant(
            lease: id == 0 ? nil : id,
            ttlMilliseconds: UInt64(max(seconds, EtcdLimits.leaseSecondsMin)) * 1_000)
    }

    private mutating func compaction(_ body: Span<UInt8>) throws(EtcdError) -> EtcdRequest {
        var revision: Int64 = 0
        try message(body) { reader throws(EtcdError) in
            // Every compaction is complete before its response.
            if reader.isField(2, "physical", in: body) { _ = try reader.boolean() }
            guard reader.isField(1, "revision", in: body) else { return false }
            revision = try reader.integer(body)
            return true
        }
        return .compact(before: Revision(clamping: revision))
    }

    private mutating func credentials(_ body: Span<UInt8>) throws(EtcdError) -> EtcdRequest {
        var (name, password): ([UInt8], [UInt8]) = ([], [])
        try message(body) { reader throws(EtcdError) in
            if reader.isField(1, "name", in: body) {
                name = try reader.text(body)
            } else if reader.isField(2, "password", in: body) {
                password = try reader.text(body)
            } else {
                return false
            }
            return true
        }
        return .authenticate(name: name, password: password)
    }
}
