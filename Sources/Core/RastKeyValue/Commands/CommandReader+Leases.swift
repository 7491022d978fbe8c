// Decodes commands for leases, and idempotency keys. Values that no client can request are malformed.
internal import RastJSON

extension CommandReader {
    mutating func readGrant(_ bytes: Span<UInt8>) throws(MalformedCommand) -> ParsedOperation {
        var id: UInt64?
        var first: UInt64?
        var time: UInt64?
        try expectObject(bytes)
        while let name = try nextName(bytes) {
            if name.equals("id", in: bytes), id ?? first == nil {
                id = try leaseID(bytes)
            } else if name.equals("from", in: bytes), id ?? first == nil {
                first = try leaseID(bytes)
            } else if name.equals("ttl", in: bytes), time == nil {
                time = try ttl(bytes, Lease.longTTLMilliseconds)
            } else {
                throw MalformedCommand()
            }
        }
        guard let time, first ?? 0 <= Lease.generatedIDMax else { throw MalformedCommand() }
        return .grant(id: id, from: first, ttlMilliseconds: time)
    }

    mutating func readRestrictedRevoke(_ bytes: Span<UInt8>) throws(MalformedCommand) -> ParsedOperation {
        var id: UInt64?
        var prefixes: [[UInt8]]?
        try expectObject(bytes)
        while let name = try nextName(bytes) {
            if name.equals("lease", in: bytes), id == nil {
                id = try leaseID(bytes)
            } else if name.equals("prefixes", in: bytes), prefixes == nil {
                prefixes = try readPrefixes(bytes)
            } else {
                throw MalformedCommand()
            }
        }
        guard let id, let prefixes else { throw MalformedCommand() }
        return .revoke(id, within: prefixes)
    }

    mutating func readPrefixes(_ bytes: Span<UInt8>) throws(MalformedCommand) -> [[UInt8]] {
        guard try next(bytes) == .arrayStart else { throw MalformedCommand() }
        var prefixes: [[UInt8]] = []
        while case let token = try next(bytes), token != .arrayEnd {
            prefixes.append(try blob(from: token, bytes))
        }
        return prefixes
    }

    mutating func readLeases(_ bytes: Span<UInt8>) throws(MalformedCommand) -> [UInt64] {
        guard try next(bytes) == .arrayStart else { throw MalformedCommand() }
        var leases: [UInt64] = []
        while true {
            switch try next(bytes) {
            case .arrayEnd: return leases
            case .string(let text): leases.append(try leaseID(text, bytes))
            case .objectStart, .objectEnd, .arrayStart, .name, .number, .boolean, .null, .end:
                throw MalformedCommand()
            }
        }
    }

    mutating func readOnce(_ bytes: Span<UInt8>) throws(MalformedCommand) -> IdempotencyKey {
        var once = OnceMembers()
        try expectObject(bytes)
        while let name = try nextName(bytes) {
            if name.equals("key", in: bytes) {
                try set(&once.key, bytes)
            } else if name.equals("request", in: bytes) {
                try set(&once.request, bytes)
            } else if name.equals("slot", in: bytes) {
                try set(&once.slot, bytes)
            } else if name.equals("sequence", in: bytes) {
                try set(&once.sequence, bytes)
            } else if name.equals("largeMax", in: bytes) {
                try set(&once.largeMax, bytes)
            } else {
                throw MalformedCommand()
            }
        }
        guard let key = once.idempotencyKey(in: bytes) else { throw MalformedCommand() }
        return key
    }

    mutating func leaseID(_ bytes: Span<UInt8>) throws(MalformedCommand) -> UInt64 {
        guard case .string(let text) = try next(bytes) else { throw MalformedCommand() }
        return try leaseID(text, bytes)
    }

    func leaseID(_ text: JSONString, _ bytes: Span<UInt8>) throws(MalformedCommand) -> UInt64 {
        guard !text.isEscaped, let id = Lease.storedID(decimal: bytes.extracting(text.range)) else {
            throw MalformedCommand()
        }
        return id
    }

    /// Reads the member `ttl` of a key's write: milliseconds, or `"keep"`.
    mutating func readTTL(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Lifetime {
        let token = try next(bytes)
        if case .string(let text) = token, text.equals("keep", in: bytes) { return .kept }
        guard case .number(let digits) = token, let milliseconds = unsignedInteger(digits, in: bytes),
            Lifetime.ttlMilliseconds.contains(milliseconds)
        else { throw MalformedCommand() }
        return .ttl(milliseconds: milliseconds)
    }

    private mutating func ttl(
        _ bytes: Span<UInt8>, _ allowed: ClosedRange<UInt64>
    ) throws(MalformedCommand) -> UInt64 {
        let milliseconds = try number(bytes)
        guard allowed.contains(milliseconds) else { throw MalformedCommand() }
        return milliseconds
    }
}

/// The members of a command's `once`.
struct OnceMembers {
    var key: JSONString?
    var request: JSONString?
    var slot: JSONString?
    var sequence: JSONString?
    var largeMax: JSONString?

    /// Nil if a member is missing or invalid.
    func idempotencyKey(in bytes: Span<UInt8>) -> IdempotencyKey? {
        func number(_ text: JSONString?) -> UInt64? {
            guard let text else { return 0 }
            return UInt64(decimal: bytes.extracting(text.range))
        }
        guard let key, let request, (slot == nil) == (sequence == nil), slot?.range.isEmpty != true,
            let request = IdempotencyKey.Fingerprint(hexadecimal: bytes.extracting(request.range)),
            let sequence = number(sequence), let largeMax = number(largeMax)
        else { return nil }
        return key.withUnescaped(in: bytes) { key in
            (slot ?? .empty).withUnescaped(in: bytes) { name -> IdempotencyKey? in
                guard (1...IdempotencyKey.keyBytesMax).contains(key.count),
                    name.count <= IdempotencySlot.nameBytesMax
                else { return nil }
                return IdempotencyKey(
                    key: key, request: request, slotName: name, sequence: sequence,
                    largeBytesMax: Int(clamping: largeMax))
            }
        }
    }
}

extension Lease {
    /// Parses an id: 1 to 2^63−1 in decimal digits, without leading zeros.
    public static func id(decimal text: Span<UInt8>) -> UInt64? {
        storedID(decimal: text).flatMap { $0 <= idMax ? $0 : nil }
    }

    /// Parses any valid id.
    public static func storedID(decimal text: Span<UInt8>) -> UInt64? {
        guard let id = UInt64(decimal: text), text[0] != UInt8(ascii: "0") else { return nil }
        return isValid(id: id) ? id : nil
    }
}

extension UInt64 {
    /// Parses one or more decimal digits. Unlike a JSON number, they may use all 64 bits.
    public init?(decimal text: Span<UInt8>) {
        guard !text.isEmpty else { return nil }
        self = 0
        for index in text.indices {
            let digit = UInt64(text[index] &- UInt8(ascii: "0"))
            guard digit <= 9, self <= (.max - digit) / 10 else { return nil }
            self = self * 10 + digit
        }
    }
}

extension IdempotencyKey.Fingerprint {
    /// Parses 32 lowercase hexadecimal digits.
    public init?(hexadecimal text: Span<UInt8>) {
        guard text.count == 32 else { return nil }
        guard let first = UInt32(hexadecimal8: text, at: 0), let second = UInt32(hexadecimal8: text, at: 8),
            let third = UInt32(hexadecimal8: text, at: 16), let fourth = UInt32(hexadecimal8: text, at: 24)
        else { return nil }
        self.init(high: UInt64(first) << 32 | UInt64(second), low: UInt64(third) << 32 | UInt64(fourth))
    }
}
