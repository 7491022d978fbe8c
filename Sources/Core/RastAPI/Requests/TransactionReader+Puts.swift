// Parses the put of a transaction, also in the form of a list's entry (http-api.md §2, POST /txn).
internal import RastJSON
internal import RastKeyValue

/// The members of a put, which may come in any order.
private struct PutMembers {
    var key: [UInt8]?
    /// Whether the key is from `keyBase64`, which takes precedence over `key`.
    var isKeyExact = false
    var value: [UInt8]?
    /// Nil without `encoding`.
    var isBase64: Bool?
    /// The error for a `value` that fits only if it is base64.
    var oversize: Refusal?
    var contentType: [UInt8] = []
    var lifetime = Lifetime.unbounded
    var hasPrevious = false
}

extension TransactionReader {
    private static let putNames: [StaticString] = [
        "key", "value", "base64", "contentType", "ttl", "lease", "previous", "encoding", "keyBase64",
        "revision", "createdRevision", "version",
    ]

    mutating func put(_ body: Span<UInt8>) throws(Refusal) -> Transaction.Step {
        var seen = SeenNames()
        var put = PutMembers()
        try expectObject(body, "{\"key\":\"a\",\"value\":\"x\"}")
        while let name = try nextName(body, of: Self.putNames, &seen) {
            switch name {
            case 0, 8:
                let key = name == 0 ? try self.key(body) : try exactKey(body)
                try checkWritten(key)
                if !put.isKeyExact { (put.key, put.isKeyExact) = (key, name == 8) }
            case 1, 2:
                guard put.value == nil else { throw bad("specify value or base64, not both") }
                put.value = name == 1 ? try text(body, oversize: &put.oversize) : try base64(body)
                if name == 2 { try checkValue(put.value?.count ?? 0) }
            case 3: put.contentType = try contentType(body)
            case 4, 5:
                if put.lifetime != .unbounded { throw bad("specify ttl or lease, not both") }
                put.lifetime = try lifetime(body, isLease: name == 5, or: ("keep", .kept))
            case 6: put.hasPrevious = try boolean(body)
            case 7:
                let encoding = try string(body)
                put.isBase64 = encoding.elementsEqual("base64".utf8)
                guard put.isBase64 == true || encoding.elementsEqual("utf-8".utf8) else {
                    throw bad("utf-8 or base64 was expected")
                }
            default: _ = try number(body)
            }
        }
        if seen.has(2), seen.has(7) { throw bad("encoding applies to value, not to base64") }
        // A lone revision is no entry of a list. Its sender expects a condition.
        if seen.has(9) != seen.has(10) || seen.has(9) != seen.has(11) {
            throw bad("revision, createdRevision and version are ignored together; a condition belongs in if")
        }
        let step = try step(of: put)
        return put.hasPrevious ? .withPrevious(step) : step
    }

    private func step(of put: PutMembers) throws(Refusal) -> Transaction.Step {
        if let oversize = put.oversize, put.isBase64 != true { throw oversize }
        guard let key = put.key else { throw bad("the key is missing") }
        guard var value = put.value else { throw bad("value or base64 is missing") }
        if put.isBase64 == true {
            var decoded: [UInt8] = []
            guard decoded.append(base64Decoding: value.span) else {
                throw bad("the value is not base64 (RFC 4648 §4, padded)")
            }
            try checkValue(decoded.count)
            value = decoded
        }
        if !put.isKeyExact || isUTF8(key.span) {
            return .put(key: key, value: value, contentType: put.contentType, lifetime: put.lifetime)
        }
        guard put.contentType.isEmpty else { throw bad("a key that is not UTF-8 cannot have a content type") }
        return .update(key: key, value: value, lifetime: put.lifetime)
    }

    /// Parses `keyBase64`.
    mutating func exactKey(_ body: Span<UInt8>) throws(Refusal) -> [UInt8] {
        let key = try base64(body)
        guard (1...Command.keyBytesMax).contains(key.count) else {
            throw bad("a key must be 1 to \(Command.keyBytesMax) bytes, not \(key.count)", .badKey)
        }
        return key
    }

    /// Parses `value`. Its `encoding` may follow, so a string with the size of a base64 value is no error
    /// yet.
    private mutating func text(_ body: Span<UInt8>, oversize: inout Refusal?) throws(Refusal) -> [UInt8] {
        let before = scanner
        do throws(Refusal) {
            return try text(body, atMost: valueBytesMax)
        } catch {
            scanner = before
            guard let longer = try? text(body, atMost: (valueBytesMax + 2) / 3 * 4) else { throw error }
            oversize = error
            return longer
        }
    }

    mutating func text(_ body: Span<UInt8>, atMost bytesMax: Int) throws(Refusal) -> [UInt8] {
        let token = try next(body, atMost: bytesMax, orElse: .tooLarge, status: 413)
        guard case .string(let text) = token else { throw bad("a string was expected") }
        // Refuse a value that is too large before it is copied.
        if !text.isEscaped, text.range.count > bytesMax { try checkValue(text.range.count) }
        let value = text.unescaped(in: body)
        if value.count > bytesMax { try checkValue(value.count) }
        return value
    }

    func checkValue(_ count: Int) throws(Refusal) {
        guard count > valueBytesMax else { return }
        throw bad(
            "the value is too large: \(count) bytes, and the limit is \(readable(bytes: valueBytesMax))",
            .tooLarge,
            status: 413)
    }
}
