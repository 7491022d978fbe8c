// Translates etcd's requests about keys into operations of the store.
internal import RastAPI
internal import RastJSON
internal import RastKeyValue

/// The fields `key` and `range_end`.
struct EtcdKeys {
    var key: [UInt8] = []
    var end: [UInt8] = []

    /// Reads the current field if it is one of these. Most messages begin with them.
    mutating func read(
        _ reader: inout EtcdReader, numbers: (key: UInt64, end: UInt64) = (1, 2), _ body: Span<UInt8>
    ) throws(EtcdError) -> Bool {
        if reader.isField(numbers.key, "key", in: body) {
            key = try reader.key(body).array(in: body)
        } else if reader.isField(numbers.end, "range_end", "rangeEnd", in: body) {
            end = try reader.key(body).array(in: body)
        } else {
            return false
        }
        return true
    }

    /// An end of one zero byte means no end.
    var range: KeyRange {
        end.isEmpty ? KeyRange(key: key) : KeyRange(start: key, end: end == [0] ? nil : end)
    }

    /// Whether it is one key that the shorter forms of commands can name.
    var isTextKey: Bool { end.isEmpty && key.count <= Command.shortKeyBytesMax && isUTF8(key.span) }

    var deletion: Transaction.Step { isTextKey ? .delete(key: key) : .deleteRange(range) }
}

/// A request for a range, before it is known to be more than the read of one key.
struct EtcdRange {
    var key = EtcdBytes.empty
    var end = EtcdBytes.empty
    var options = RangeQuery(.all)
    var revision: Int64 = 0
    var isSerializable = false
    /// Whether it asks for another order than that of ascending keys.
    var hasCustomOrder = false

    var hasFilter: Bool {
        let all = RangeQuery(.all).created
        return options.created != all || options.modified != all
    }

    var isPlainKey: Bool { end.isEmpty && options == RangeQuery(.all) }

    func step(in body: Span<UInt8>) -> Transaction.Step {
        var query = options
        query.range = EtcdKeys(key: key.array(in: body), end: end.array(in: body)).range
        return .select(query)
    }
}

/// A request to store a value, alone or in a transaction.
struct EtcdPut {
    var key = EtcdBytes.empty
    var value = EtcdBytes.empty
    var lifetime = Lifetime.unbounded
    var hasPrevious = false
    var keepsValue = false
    var keepsLease = false

    /// Whether the command `put` can express it.
    private func isPlain(in body: Span<UInt8>) -> Bool {
        !keepsValue && !keepsLease && key.withSpan(in: body) { isUTF8($0) }
    }

    func step(in body: Span<UInt8>) -> Transaction.Step {
        let (key, value) = (key.array(in: body), value.array(in: body))
        let step: Transaction.Step =
            isPlain(in: body)
            ? .put(key: key, value: value, contentType: [], lifetime: lifetime)
            : .update(key: key, value: keepsValue ? nil : value, lifetime: keepsLease ? nil : lifetime)
        return hasPrevious ? .withPrevious(step) : step
    }

    func request(in body: Span<UInt8>) -> EtcdRequest {
        let isAlone = isPlain(in: body) && !hasPrevious && key.count <= Command.shortKeyBytesMax
        return isAlone ? .put(key: key, value: value, lifetime) : .write(Transaction(then: [step(in: body)]))
    }
}

extension EtcdReader {
    private static let orders: [(StaticString, Bool?)] = [
        ("NONE", nil), ("ASCEND", false), ("DESCEND", true),
    ]
    private static let sortFields: [(StaticString, RangeQuery.SortField)] = [
        ("KEY", .key), ("VERSION", .version), ("CREATE", .createdRevision), ("MOD", .revision),
        ("VALUE", .value),
    ]

    /// Reads a key to look for, or the end of a range.
    fileprivate mutating func key(_ body: Span<UInt8>) throws(EtcdError) -> EtcdBytes {
        // No stored key is longer, so further bytes decide nothing. They would only enlarge the entry.
        try content(body).prefix(Command.keyBytesMax + 1)
    }

    mutating func range(_ body: Span<UInt8>) throws(EtcdError) -> EtcdRange {
        var range = EtcdRange()
        var isDescending: Bool?
        var (limit, isCount) = (Int64(0), false)
        try message(body) { reader throws(EtcdError) in
            if reader.isField(1, "key", in: body) {
                range.key = try reader.key(body)
            } else if reader.isField(2, "range_end", "rangeEnd", in: body) {
                range.end = try reader.key(body)
            } else if reader.isField(7, "serializable", in: body) {
                range.isSerializable = try reader.boolean()
            } else if reader.isField(5, "sort_order", "sortOrder", in: body) {
                isDescending = try reader.choice(Self.orders, body)
            } else if reader.isField(6, "sort_target", "sortTarget", in: body) {
                range.options.sortField = try reader.choice(Self.sortFields, body)
            } else if reader.isField(3, "limit", in: body) {
                limit = try reader.integer(body)
            } else if reader.isField(4, "revision", in: body) {
                range.revision = try reader.integer(body)
            } else if reader.isField(8, "keys_only", "keysOnly", in: body) {
                range.options.hasValues = try !reader.boolean()
            } else if reader.isField(9, "count_only", "countOnly", in: body) {
                isCount = try reader.boolean()
            } else {
                return try reader.filter(&range.options, body)
            }
            return true
        }
        guard !range.key.isEmpty else { throw .missingKey }
        range.options.isDescending = isDescending ?? false
        range.hasCustomOrder = isDescending == true || isDescending != nil && range.options.sortField != .key
        if range.revision > 0 { range.options.revision = Revision(clamping: range.revision) }
        if limit > 0 {
            range.options.limit = min(Int(limit), RangeQuery.unlimited)
            // Without an order or a filter, etcd limits the keys before it sorts them.
            if isDescending == nil, !range.hasFilter {
                range.options.candidates = range.options.limit + 1
            }
        }
        if isCount { range.options.limit = 0 }
        return range
    }

    private func filter(_ query: inout RangeQuery, _ body: Span<UInt8>) throws(EtcdError) -> Bool {
        func upper(_ bound: Int64) -> Revision { bound == 0 ? .largest : Revision(clamping: bound) }
        if isField(10, "min_mod_revision", "minModRevision", in: body) {
            query.modified.min = Revision(clamping: try integer(body))
        } else if isField(11, "max_mod_revision", "maxModRevision", in: body) {
            query.modified.max = upper(try integer(body))
        } else if isField(12, "min_create_revision", "minCreateRevision", in: body) {
            query.created.min = Revision(clamping: try integer(body))
        } else if isField(13, "max_create_revision", "maxCreateRevision", in: body) {
            query.created.max = upper(try integer(body))
        } else {
            return false
        }
        return true
    }

    mutating func put(_ body: Span<UInt8>) throws(EtcdError) -> EtcdPut {
        var put = EtcdPut()
        var lease: Int64 = 0
        try message(body) { reader throws(EtcdError) in
            if reader.isField(1, "key", in: body) {
                put.key = try reader.content(body)
            } else if reader.isField(2, "value", in: body) {
                put.value = try reader.content(body)
            } else if reader.isField(3, "lease", in: body) {
                lease = try reader.integer(body)
            } else if reader.isField(4, "prev_kv", "prevKv", in: body) {
                put.hasPrevious = try reader.boolean()
            } else if reader.isField(5, "ignore_value", "ignoreValue", in: body) {
                put.keepsValue = try reader.boolean()
            } else if reader.isField(6, "ignore_lease", "ignoreLease", in: body) {
                put.keepsLease = try reader.boolean()
            } else {
                return false
            }
            return true
        }
        try limits.check(keyBytes: put.key.count, valueBytes: put.value.count)
        if put.keepsValue, !put.value.isEmpty {
            throw EtcdError(.invalidArgument, "etcdserver: value is provided")
        }
        if put.keepsLease, lease != 0 { throw EtcdError(.invalidArgument, "etcdserver: lease is provided") }
        put.lifetime = try Lifetime(etcdLease: lease)
        return put
    }

    mutating func deleteRange(_ body: Span<UInt8>) throws(EtcdError) -> Transaction.Step {
        var keys = EtcdKeys()
        var hasPrevious = false
        try message(body) { reader throws(EtcdError) in
            guard reader.isField(3, "prev_kv", "prevKv", in: body) else {
                return try keys.read(&reader, body)
            }
            hasPrevious = try reader.boolean()
            return true
        }
        guard !keys.key.isEmpty else { throw .missingKey }
        return hasPrevious ? .withPrevious(keys.deletion) : keys.deletion
    }
}

extension Revision {
    init(clamping number: Int64) { self = min(Revision(UInt64(clamping: number)), .largest) }
}

extension Lifetime {
    init(etcdLease id: Int64) throws(EtcdError) {
        guard id == 0 || Lease.isValid(id: UInt64(bitPattern: id)) else { throw .leaseNotFound }
        self = id == 0 ? .unbounded : .lease(UInt64(bitPattern: id))
    }
}
