// Parses the operations of a transaction (http-api.md §2, POST /txn).
internal import RastHTTP
internal import RastJSON
internal import RastKeyValue

extension TransactionReader {
    private static let stepNames: [StaticString] = ["put", "get", "list", "delete", "add", "count", "expire"]
    private static let deleteNames: [StaticString] = ["key", "prefix", "previous", "keyBase64", "partial"]

    /// Parses an operation, after the start of its object.
    mutating func step(_ body: Span<UInt8>) throws(Refusal) -> Transaction.Step {
        var seen = SeenNames()
        var step: Transaction.Step?
        while let name = try nextName(body, of: Self.stepNames, &seen) {
            guard step == nil else { throw bad("each operation needs its own object") }
            switch name {
            case 0: step = try put(body)
            case 1: step = try get(body)
            case 2: step = try list(body)
            case 3: step = try delete(body)
            case 4: step = try add(body)
            case 5: step = try count(body)
            default: step = try expire(body)
            }
        }
        guard let step else {
            throw bad("an operation was expected: put, get, list, delete, add, count or expire")
        }
        return step
    }

    private mutating func add(_ body: Span<UInt8>) throws(Refusal) -> Transaction.Step {
        var seen = SeenNames()
        var key: [UInt8]?
        var amount: Int64 = 1
        var lifetime = Lifetime.unbounded
        try expectObject(body, "{\"key\":\"a\",\"by\":5}")
        while let name = try nextName(body, of: ["key", "by", "ttl", "lease"], &seen) {
            switch name {
            case 0:
                key = try self.key(body)
                try checkWritten(key ?? [])
            case 1:
                amount = try counter(from: try next(body), body)
            default:
                if lifetime != .unbounded { throw bad("specify ttl or lease, not both") }
                lifetime = try self.lifetime(body, isLease: name == 3)
            }
        }
        guard let key else { throw bad("the key is missing") }
        return .add(key: key, amount: amount, lifetime: lifetime)
    }

    private mutating func expire(_ body: Span<UInt8>) throws(Refusal) -> Transaction.Step {
        var seen = SeenNames()
        var key: [UInt8]?
        var lifetime: Lifetime?
        try expectObject(body, "{\"key\":\"a\",\"ttl\":\"30s\"}")
        while let name = try nextName(body, of: ["key", "ttl", "lease"], &seen) {
            if name == 0 {
                key = try self.key(body)
                try checkWritten(key ?? [])
            } else {
                if lifetime != nil { throw bad("specify ttl or lease, not both") }
                lifetime = try self.lifetime(body, isLease: name == 2, or: ("none", .unbounded))
            }
        }
        guard let key else { throw bad("the key is missing") }
        guard let lifetime else { throw bad("ttl or lease is missing") }
        return .setExpiry(key: key, lifetime)
    }

    private mutating func count(_ body: Span<UInt8>) throws(Refusal) -> Transaction.Step {
        var seen = SeenNames()
        var range = KeyRange.all
        try expectObject(body, "{\"prefix\":\"a/\"}")
        while let name = try nextName(body, of: ["prefix", "start", "end"], &seen) {
            range = try narrow(range, by: name, body)
        }
        return .count(range)
    }

    /// Parses `lease` or `ttl`. `word` is a `ttl` that this operation takes besides durations.
    mutating func lifetime(
        _ body: Span<UInt8>, isLease: Bool, or word: (text: StaticString, meaning: Lifetime)? = nil
    ) throws(Refusal) -> Lifetime {
        if isLease { return .lease(try leaseID(body)) }
        let token = try next(body)
        if let word, case .string(let text) = token, text.equals(word.text, in: body) { return word.meaning }
        guard let time = duration(token, in: body, in: Lifetime.ttlMilliseconds) else {
            throw bad(
                "a duration from 1s to ten years was expected, such as \"30s\", or a number of seconds"
                    + (word.map { ", or \"\($0.text)\"" } ?? ""))
        }
        return .ttl(milliseconds: time)
    }

    func counter(from token: JSONToken, _ body: Span<UInt8>) throws(Refusal) -> Int64 {
        guard case .number(let digits) = token, let number = signedInteger(digits, in: body) else {
            throw bad("a 64-bit integer was expected")
        }
        return number
    }

    mutating func leaseID(_ body: Span<UInt8>) throws(Refusal) -> UInt64 {
        let text = try string(body)
        guard let id = Lease.id(decimal: text.span) else {
            throw bad("a lease id was expected: a string of digits")
        }
        return id
    }

    mutating func contentType(_ body: Span<UInt8>) throws(Refusal) -> [UInt8] {
        let type = try string(body)
        guard isMediaType(type.span) else {
            throw bad(
                "this is not a media type of at most \(Command.contentTypeBytesMax) ASCII characters",
                .badRequest)
        }
        return type.span.equals(Command.contentTypeDefault) ? [] : type
    }

    private mutating func get(_ body: Span<UInt8>) throws(Refusal) -> Transaction.Step {
        var seen = SeenNames()
        var key: [UInt8]?
        try expectObject(body, "{\"key\":\"a\"}")
        while try nextName(body, of: ["key"], &seen) != nil { key = try self.key(body) }
        guard let key else { throw bad("the key is missing") }
        return .get(key: key)
    }

    private mutating func list(_ body: Span<UInt8>) throws(Refusal) -> Transaction.Step {
        var seen = SeenNames()
        var prefix: [UInt8]?
        var limit = ListRequest.limitDefault
        try expectObject(body, "{\"prefix\":\"a/\",\"limit\":10}")
        while let name = try nextName(body, of: ["prefix", "limit"], &seen) {
            if name == 0 {
                prefix = try blob(body)
            } else {
                guard case .number(let digits) = try next(body),
                    let number = integer(digits, in: body), number >= 1,
                    number <= UInt64(Transaction.listMax)
                else { throw bad("an integer from 1 to \(Transaction.listMax) was expected") }
                limit = Int(number)
            }
        }
        guard let prefix else { throw bad("the prefix is missing; an empty one lists all keys") }
        return .list(prefix: prefix, limit: limit)
    }

    private mutating func delete(_ body: Span<UInt8>) throws(Refusal) -> Transaction.Step {
        var seen = SeenNames()
        var step: Transaction.Step?
        try expectObject(body, "{\"key\":\"a\"}")
        var (hasPrevious, isPartial) = (false, false)
        while let name = try nextName(body, of: Self.deleteNames, &seen) {
            guard step == nil || name == 2 || name == 4 else { throw bad("specify key or prefix, not both") }
            if name == 2 {
                hasPrevious = try boolean(body)
            } else if name == 4 {
                isPartial = try boolean(body)
            } else if name == 0 {
                step = .delete(key: try key(body))
            } else if name == 3 {
                let key = try exactKey(body)
                step = isUTF8(key.span) ? .delete(key: key) : .deleteRange(KeyRange(key: key))
            } else {
                let prefix = try blob(body)
                guard !prefix.isEmpty else {
                    throw bad(
                        "an empty prefix would delete all keys; use DELETE /kv?all=true for that",
                        .badRequest)
                }
                step = .deleteAll(prefix: prefix)
            }
        }
        guard let step else { throw bad("key or prefix is missing") }
        if case .deleteAll(let prefix) = step, !isPartial {
            try Refusal.requireSeparator(endingPrefix: prefix, or: #""partial":true"#)
        }
        return hasPrevious ? .withPrevious(step) : step
    }

    /// Parses bytes: a string, or an object with base64.
    mutating func blob(_ body: Span<UInt8>) throws(Refusal) -> [UInt8] {
        try blob(from: try next(body, atMost: .max), body)
    }

    /// Parses bytes after their first token.
    mutating func blob(from token: JSONToken, _ body: Span<UInt8>) throws(Refusal) -> [UInt8] {
        switch token {
        case .string(let text): return text.unescaped(in: body)
        case .objectStart:
            var seen = SeenNames()
            var bytes: [UInt8]?
            while try nextName(body, of: ["base64"], &seen) != nil { bytes = try base64(body) }
            guard let bytes else { throw bad("base64 is missing") }
            return bytes
        case .objectEnd, .arrayStart, .arrayEnd, .name, .number, .boolean, .null, .end:
            throw bad("a string or {\"base64\":\"…\"} was expected")
        }
    }
}
