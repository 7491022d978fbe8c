// Encodes and decodes the operations of transactions beyond plain reads, puts and deletes.
internal import RastJSON

// {"add":{"key":"a","by":"-5","ttl":1000}}
// {"update":{"key":"a","value":"x","keepsExpiry":true}}
// {"setExpiry":{"key":"a","ttl":1000}}
// {"deleteRange":{"start":"a","end":"b"}}
// {"count":{"start":"a","end":"b"}}
// {"select":{"range":{…},"at":7,"limit":9,"candidates":10,"sort":"value","descending":true,"keys":true,…}}
// {"txn":{"if":[…],"then":[…],"else":[…]}}
// {"previous":{"put":{…}}}
// {"when":{"key":"a","ifMatch":[5],"then":{"put":{…}}}}

extension Command {
    /// Appends the members of a query that differ from their defaults.
    static func append(_ query: RangeQuery, to out: inout [UInt8]) {
        let usual = RangeQuery(query.range)
        out.append(literal: "\"range\":{")
        append(query.range, to: &out)
        out.append(UInt8(ascii: "}"))
        func number(_ name: StaticString, _ value: (RangeQuery) -> UInt64?) {
            guard let own = value(query), own != value(usual) else { return }
            out.append(name, own)
        }
        number(",\"at\":") { $0.revision?.rawValue }
        number(",\"limit\":") { UInt64($0.limit) }
        number(",\"candidates\":") { UInt64($0.candidates) }
        number(",\"modifiedMin\":") { $0.modified.min.rawValue }
        number(",\"modifiedMax\":") { $0.modified.max.rawValue }
        number(",\"createdMin\":") { $0.created.min.rawValue }
        number(",\"createdMax\":") { $0.created.max.rawValue }
        if query.sortField != .key { out += ",\"sort\":\"\(query.sortField.rawValue)\"".utf8 }
        if query.isDescending { out.append(literal: ",\"descending\":true") }
        if !query.hasValues { out.append(literal: ",\"keys\":true") }
    }

    /// Appends the members of a range.
    static func append(_ range: KeyRange, to out: inout [UInt8]) {
        out.append(literal: "\"start\":")
        append(bytes: range.start, to: &out)
        guard let end = range.end else { return }
        out.append(literal: ",\"end\":")
        append(bytes: end, to: &out)
    }
}

extension CommandReader {
    mutating func readOperation(
        _ name: JSONString, _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> Transaction.Step {
        if name.equals("select", in: bytes) { return .select(try readQuery(bytes)) }
        if name.equals("deleteRange", in: bytes) { return .deleteRange(try readRange(bytes)) }
        if name.equals("count", in: bytes) { return .count(try readRange(bytes)) }
        if name.equals("previous", in: bytes) { return .withPrevious(try readWrite(bytes)) }
        if name.equals("txn", in: bytes) {
            let parsed = try readTransaction(bytes)
            return .nested(
                Transaction(
                    comparisons: parsed.comparisons, then: parsed.then.map { $0.copied(from: bytes) },
                    otherwise: parsed.otherwise.map { $0.copied(from: bytes) }))
        }
        try expectObject(bytes)
        guard try nextName(bytes)?.equals("key", in: bytes) == true, case let key = try blob(bytes),
            Command.isValidKey(key.span)
        else { throw MalformedCommand() }
        if name.equals("update", in: bytes) { return try readUpdate(of: key, bytes) }
        if name.equals("when", in: bytes) { return try readConditional(on: key, bytes) }
        guard isUTF8(key.span) else { throw MalformedCommand() }
        if name.equals("setExpiry", in: bytes) { return .setExpiry(key: key, try readNewLifetime(bytes)) }
        guard name.equals("add", in: bytes), try nextName(bytes)?.equals("by", in: bytes) == true else {
            throw MalformedCommand()
        }
        let amount = try readCounter(bytes)
        return .add(key: key, amount: amount, lifetime: try readNewLifetime(bytes))
    }

    /// Reads a signed integer. It is a string, because a JSON number does not carry 64 bits exactly.
    mutating func readCounter(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Int64 {
        let digits = try blob(bytes)
        guard let number = counterValue(digits.span) else { throw MalformedCommand() }
        return number
    }

    /// Reads the rest of a write that cannot ask to keep an expiry.
    private mutating func readNewLifetime(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Lifetime {
        guard let lifetime = try readLifetime(try nextName(bytes), bytes), lifetime != .kept else {
            throw MalformedCommand()
        }
        return lifetime
    }

    /// Reads an operation that changes keys itself.
    private mutating func readWrite(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Transaction.Step {
        try expectObject(bytes)
        let step = try readStep(bytes).copied(from: bytes)
        switch step {
        case .put, .delete, .deleteAll, .add, .update, .setExpiry, .deleteRange: return step
        case .get, .list, .count, .select, .nested, .withPrevious, .conditional: throw MalformedCommand()
        }
    }

    private mutating func readUpdate(
        of key: [UInt8], _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> Transaction.Step {
        var name = try nextName(bytes)
        let value = try readValue(name, bytes)
        if value != nil { name = try nextName(bytes) }
        return .update(key: key, value: value, lifetime: try readLifetime(name, bytes))
    }

    /// Reads the member if it is `value` or `base64`.
    mutating func readValue(_ name: JSONString?, _ bytes: Span<UInt8>) throws(MalformedCommand) -> [UInt8]? {
        if name?.equals("value", in: bytes) == true { return try blob(bytes) }
        guard name?.equals("base64", in: bytes) == true else { return nil }
        var decoded: [UInt8] = []
        guard case .string(let text) = try next(bytes), text.appendBase64Decoded(from: bytes, to: &decoded)
        else { throw MalformedCommand() }
        return decoded
    }

    /// Reads the last member of a write, if it has one more. Nil stands for `keepsExpiry`.
    private mutating func readLifetime(
        _ name: JSONString?, _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> Lifetime? {
        guard let name else { return .unbounded }
        var lifetime: Lifetime?
        if name.equals("ttl", in: bytes) {
            lifetime = try readTTL(bytes)
        } else if name.equals("lease", in: bytes) {
            lifetime = .lease(try leaseID(bytes))
        } else {
            guard name.equals("keepsExpiry", in: bytes), try boolean(bytes) else { throw MalformedCommand() }
        }
        guard try nextName(bytes) == nil else { throw MalformedCommand() }
        return lifetime
    }

    private mutating func readConditional(
        on key: [UInt8], _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> Transaction.Step {
        var precondition = Precondition.none
        while let name = try nextName(bytes) {
            guard name.equals("then", in: bytes) else {
                try readCondition(name, into: &precondition, bytes)
                continue
            }
            try expectObject(bytes)
            let step = try readStep(bytes).copied(from: bytes)
            guard try nextName(bytes) == nil else { break }
            return .conditional(key: key, precondition, step)
        }
        throw MalformedCommand()
    }

    /// Reads a query. Its members have the encoder's order.
    private mutating func readQuery(_ bytes: Span<UInt8>) throws(MalformedCommand) -> RangeQuery {
        try expectObject(bytes)
        guard try nextName(bytes)?.equals("range", in: bytes) == true else { throw MalformedCommand() }
        var query = RangeQuery(try readRange(bytes))
        var name = try nextName(bytes)
        query.revision = try number("at", &name, bytes).map(Revision.init)
        if let limit = try number("limit", &name, bytes) { query.limit = Int(limit) }
        if let count = try number("candidates", &name, bytes) { query.candidates = Int(count) }
        if let bound = try number("modifiedMin", &name, bytes) { query.modified.min = Revision(bound) }
        if let bound = try number("modifiedMax", &name, bytes) { query.modified.max = Revision(bound) }
        if let bound = try number("createdMin", &name, bytes) { query.created.min = Revision(bound) }
        if let bound = try number("createdMax", &name, bytes) { query.created.max = Revision(bound) }
        if name?.equals("sort", in: bytes) == true {
            guard let field = RangeQuery.SortField(rawValue: String(decoding: try blob(bytes), as: UTF8.self))
            else { throw MalformedCommand() }
            (query.sortField, name) = (field, try nextName(bytes))
        }
        if name?.equals("descending", in: bytes) == true {
            (query.isDescending, name) = (try boolean(bytes), try nextName(bytes))
        }
        if name?.equals("keys", in: bytes) == true {
            (query.hasValues, name) = (try !boolean(bytes), try nextName(bytes))
        }
        guard name == nil else { throw MalformedCommand() }
        return query
    }

    /// If `name` is the expected one, reads its number and the next name.
    private mutating func number(
        _ expected: StaticString, _ name: inout JSONString?, _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> UInt64? {
        guard name?.equals(expected, in: bytes) == true else { return nil }
        let value = try number(bytes)
        name = try nextName(bytes)
        return value
    }
}

extension ParsedTransaction.Step {
    fileprivate func copied(from command: Span<UInt8>) -> Transaction.Step {
        switch self {
        case .other(let step): return step
        case .put(let put):
            var (key, value, type): ([UInt8], [UInt8], [UInt8]) = ([], [], [])
            key.append(bytes: command.extracting(put.key))
            value.append(bytes: command.extracting(put.value))
            type.append(bytes: command.extracting(put.contentType))
            return .put(key: key, value: value, contentType: type, lifetime: put.lifetime)
        }
    }
}
