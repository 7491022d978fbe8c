// Locks and elections: each candidate has a key below the name, and the oldest key wins.
public import RastAPI
internal import RastJSON
public import RastKeyValue

/// A client that wants a lock, or the lead in an election.
public struct EtcdCandidate: Sendable {
    let name: [UInt8]
    /// Nil for a lock.
    let value: [UInt8]?
    /// 0 until a lease is granted for a client that has named none.
    public var lease: UInt64
    /// The store's revision when its key was created or found. etcd puts it in the response to a campaign.
    var enteredAt = Revision.empty

    public static let leaseMillisecondsDefault: UInt64 = 60_000

    var prefix: [UInt8] { name + "/".utf8 }
    var key: [UInt8] { prefix + String(Int64(bitPattern: lease), radix: 16).utf8 }

    /// Creates the key. A repeated request keeps its place.
    public var entry: Transaction {
        let range = KeyRange(key: key)
        let put = Transaction.Step.update(key: key, value: value ?? [], lifetime: .lease(lease))
        let isEntered = value.map { Comparison.Subject.value([.init(.eq, $0)]) } ?? .exists(true)
        return Transaction(comparisons: [Comparison(range: range, isEntered)], otherwise: [put])
    }

    /// Takes the reply to ``entry``. etcd changes the value of an existing key in a second step.
    public mutating func entered(_ reply: TransactionReply) {
        enteredAt = reply.revision
        if case .put(let own) = reply.results.first, own.version > 1 {
            enteredAt = Revision(own.revision.rawValue - 1)
        }
    }

    /// A candidate's own record, and that of the one just before it. Without the second one, it has won.
    public typealias QueuePosition = (own: Record, before: Record?)

    public func record(in store: Store) -> Record? {
        let key = key
        return store.record(key.span)
    }

    /// Nil if its key is gone. `known` is an earlier result.
    public func position(in store: Store, known: QueuePosition?) throws(EtcdError) -> QueuePosition? {
        guard let own = record(in: store) else { return nil }
        if let before = known?.before, own.createdRevision == known?.own.createdRevision,
            before.withKey({ store.record($0) })?.createdRevision == before.createdRevision
        {
            return (own, before)
        }
        try Self.checkCount(below: prefix, in: store)
        var before: Record?
        store.forEach(in: KeyRange(prefix: prefix)) { other in
            let created = other.createdRevision
            if created < own.createdRevision, created > before?.createdRevision ?? .empty { before = other }
            return true
        }
        return (own, before)
    }

    /// Refuses a name that is a folder of other data: finding its oldest key would delay all clients.
    public static func checkCount(below prefix: [UInt8], in store: Store) throws(EtcdError) {
        guard store.count(in: KeyRange(prefix: prefix)) > Transaction.scansMax else { return }
        throw EtcdError(.invalidArgument, "the name has more than \(Transaction.scansMax) keys below it")
    }

    /// The key of the lock's holder, or of the election's leader.
    public static func oldest(below prefix: [UInt8], in store: Store) -> Record? {
        var oldest: Record?
        store.forEach(in: KeyRange(prefix: prefix)) { record in
            if record.createdRevision < oldest?.createdRevision ?? .largest { oldest = record }
            return true
        }
        return oldest
    }

    /// The body of a transaction that deletes its key, unless that is the oldest one. A repeated request with
    /// the same lease shares the key, and may have won with it on another node.
    public func withdrawal(of own: Record) -> [UInt8] {
        let (key, start, end) = (key, prefix, KeyRange(prefix: prefix).end ?? [0])
        return EtcdWriter.message(.json) { transaction in
            transaction.array("compare", CollectionOfOne(own.createdRevision)) { list, created in
                list.object(1, nil) {
                    $0.field(3, "key", start.span)
                    $0.field(64, "range_end", end.span)
                    $0.field(2, "target", text: "CREATE")
                    $0.field(1, "result", text: "GREATER")
                    $0.field(5, "create_revision", created.rawValue - 1)
                }
            }
            transaction.array("failure", CollectionOfOne(key)) { list, key in
                list.object(3, nil) { $0.object(3, "request_delete_range") { $0.field(1, "key", key.span) } }
            }
        }
    }

    /// The leader's answer to a node that has forwarded the request. That node waits for the client's turn.
    public var receipt: [UInt8] {
        EtcdWriter.message(.json) {
            $0.field(4, "lease", lease: lease)
            $0.field(3, "rev", enteredAt.rawValue)
        }
    }

    /// Takes the lease and the revision from the leader's ``receipt``.
    public mutating func received(receipt: Span<UInt8>) throws(EtcdError) {
        var reader = EtcdReader(.json, EtcdLimits(valueBytesMax: 0))
        _ = try reader.nextMessage(receipt)
        var fields = ElectionFields()
        try reader.read(&fields, .leaderKey, receipt)
        (lease, enteredAt) = (UInt64(bitPattern: fields.lease), Revision(clamping: fields.created))
    }

    /// The response to the winner.
    public func victory(_ own: Record, _ header: EtcdResponses) -> [UInt8] {
        (value == nil ? header : header.at(enteredAt)).message { message in
            guard value != nil else { return own.withKey { message.field(2, "key", $0) } }
            message.object(2, "leader") { leader in
                leader.field(1, "name", name.span)
                own.withKey { leader.field(2, "key", $0) }
                leader.field(3, "rev", own.createdRevision.rawValue)
                leader.field(4, "lease", lease: lease)
            }
        }
    }
}

/// The fields of all requests about locks and elections.
private struct ElectionFields {
    /// Their numbers in one kind of message; 0 for those that it lacks.
    struct Numbers {
        var name: UInt64 = 0
        var key: UInt64 = 0
        var value: UInt64 = 0
        var lease: UInt64 = 0
        var created: UInt64 = 0
        var leader: UInt64 = 0

        static var leaderKey: Self { Self(name: 1, key: 2, lease: 4, created: 3) }

        static func of(_ call: EtcdCall) -> Self {
            switch call {
            case .lock: Self(name: 1, lease: 2)
            case .unlock: Self(key: 1)
            case .campaign: Self(name: 1, value: 3, lease: 2)
            case .proclaim: Self(value: 2, leader: 1)
            case .resign: Self(leader: 1)
            default: Self(name: 1)
            }
        }
    }

    var name: [UInt8] = []
    var key: [UInt8] = []
    var value: [UInt8] = []
    var lease: Int64 = 0
    var created: Int64 = 0
    var hasLeader = false
}

extension EtcdReader {
    mutating func election(_ call: EtcdCall, _ body: Span<UInt8>) throws(EtcdError) -> EtcdRequest {
        var fields = ElectionFields()
        try read(&fields, .of(call), body)
        let candidate = EtcdCandidate(
            name: fields.name, value: call == .lock ? nil : fields.value,
            lease: UInt64(bitPattern: fields.lease))
        if call == .observe { return .observe(prefix: candidate.prefix) }
        if call == .leader {
            var query = RangeQuery(KeyRange(prefix: candidate.prefix))
            (query.sortField, query.limit) = (.createdRevision, 1)
            return .query(Transaction(then: [.select(query)]), isSerializable: false)
        }
        let lifetime = try Lifetime(etcdLease: fields.lease)
        if call == .lock || call == .campaign {
            let keyBytesMax = candidate.prefix.count + String(Int64.min, radix: 16).utf8.count
            try limits.check(keyBytes: keyBytesMax, valueBytes: fields.value.count)
            return .enqueue(candidate)
        }
        guard call == .unlock || fields.hasLeader else {
            throw EtcdError(.unknown, "\"leader\" field must be provided")
        }
        try limits.check(keyBytes: fields.key.count, valueBytes: fields.value.count)
        let keys = EtcdKeys(key: fields.key)
        if call == .unlock { return .write(Transaction(then: [keys.deletion])) }
        let isSame = Comparison(range: keys.range, .number(.createdRevision, .eq, fields.created))
        let step =
            call == .resign ? keys.deletion : .update(key: keys.key, value: fields.value, lifetime: lifetime)
        return .write(Transaction(comparisons: [isSame], then: [step]))
    }

    fileprivate mutating func read(
        _ fields: inout ElectionFields, _ numbers: ElectionFields.Numbers, _ body: Span<UInt8>
    ) throws(EtcdError) {
        try message(body) { reader throws(EtcdError) in
            if reader.isField(numbers.name, "name", in: body) {
                fields.name = try reader.bytes(body)
            } else if reader.isField(numbers.key, "key", in: body) {
                fields.key = try reader.bytes(body)
            } else if reader.isField(numbers.value, "value", in: body) {
                fields.value = try reader.bytes(body)
            } else if reader.isField(numbers.lease, "lease", in: body) {
                fields.lease = try reader.integer(body)
            } else if reader.isField(numbers.created, "rev", in: body) {
                fields.created = try reader.integer(body)
            } else if reader.isField(numbers.leader, "leader", in: body), !fields.hasLeader {
                fields.hasLeader = true
                try reader.read(&fields, .leaderKey, body)
            } else {
                return false
            }
            return true
        }
    }
}
