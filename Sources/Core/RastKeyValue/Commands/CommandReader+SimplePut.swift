// Fast paths for simple puts and their replies. They take a third of the instructions of the general decoder.
internal import RastJSON

extension CommandReader {
    /// Reads a put without conditions or a lease, if its members have the encoder's order. Returns nil for
    /// all other bytes, which ``read(_:)`` must decode.
    ///
    /// If this function returns a put, ``read(_:)`` returns an equal one.
    @inline(__always)
    static func readSimplePut(_ bytes: Span<UInt8>) -> (at: ClusterTime, put: ParsedPut)? {
        var offset = 0
        guard skip("{\"at\":", bytes, &offset), let at = number(bytes, &offset),
            let put = lastSimplePut(bytes, at: offset)
        else { return nil }
        return (ClusterTime(milliseconds: at), put)
    }

    /// The same for a put with an idempotency key.
    static func readSimpleKeyedPut(
        _ bytes: Span<UInt8>
    ) -> (at: ClusterTime, key: IdempotencyKey, put: ParsedPut)? {
        var offset = 0
        guard skip("{\"at\":", bytes, &offset), let at = number(bytes, &offset),
            skip(",\"once\":{\"key\":", bytes, &offset), let name = string(bytes, &offset),
            skip(",\"request\":", bytes, &offset), let request = string(bytes, &offset)
        else { return nil }
        var once = OnceMembers(key: name, request: request)
        if skip(",\"slot\":", bytes, &offset) {
            guard let slot = string(bytes, &offset), skip(",\"sequence\":", bytes, &offset),
                let sequence = string(bytes, &offset)
            else { return nil }
            (once.slot, once.sequence) = (slot, sequence)
        }
        guard skip("}", bytes, &offset), let put = lastSimplePut(bytes, at: offset),
            let key = once.idempotencyKey(in: bytes)
        else { return nil }
        return (ClusterTime(milliseconds: at), key, put)
    }

    /// Reads the stored reply to a put in the encoder's form, and moves past it. Returns nil for all other
    /// bytes.
    static func readWritten(_ bytes: Span<UInt8>, _ offset: inout Int) -> Reply? {
        guard skip("{\"written\":{\"created\":", bytes, &offset) else { return nil }
        let isCreated = skip("true", bytes, &offset)
        guard isCreated || skip("false", bytes, &offset),
            skip(",\"revision\":", bytes, &offset), let revision = number(bytes, &offset),
            skip(",\"createdRevision\":", bytes, &offset), let created = number(bytes, &offset),
            skip(",\"version\":", bytes, &offset), let version = number(bytes, &offset, before: "}"),
            skip("}}", bytes, &offset)
        else { return nil }
        return .written(
            created: isCreated, revision: Revision(revision), createdRevision: Revision(created),
            version: version)
    }

    /// Reads the member `put` and the end of the command.
    @inline(__always)
    private static func lastSimplePut(_ bytes: Span<UInt8>, at start: Int) -> ParsedPut? {
        var offset = start
        guard skip(",", bytes, &offset), let put = simplePut(bytes, &offset), skip("}", bytes, &offset),
            offset == bytes.count
        else { return nil }
        return put
    }

    /// Reads the member `put`, if it has no conditions or lease, and its members have the encoder's order.
    @inline(__always)
    static func simplePut(_ bytes: Span<UInt8>, _ offset: inout Int) -> ParsedPut? {
        guard skip("\"put\":{\"key\":", bytes, &offset), let key = string(bytes, &offset),
            skip(",\"value\":", bytes, &offset), let value = string(bytes, &offset)
        else { return nil }
        var contentType: JSONString?
        if skip(",\"type\":", bytes, &offset) {
            contentType = string(bytes, &offset)
            guard contentType != nil else { return nil }
        }
        var lifetime = Lifetime.unbounded
        if skip(",\"ttl\":", bytes, &offset) {
            guard let milliseconds = number(bytes, &offset, before: "}"),
                Lifetime.ttlMilliseconds.contains(milliseconds)
            else { return nil }
            lifetime = .ttl(milliseconds: milliseconds)
        }
        guard skip("}", bytes, &offset) else { return nil }
        return ParsedPut(
            key: key, value: value, isBase64: false, contentType: contentType, precondition: .none,
            lifetime: lifetime)
    }

    /// Skips a literal, if the bytes continue with it.
    @inline(__always)
    static func skip(_ literal: StaticString, _ bytes: Span<UInt8>, _ offset: inout Int) -> Bool {
        let isMatch = matches(literal, in: bytes, at: offset)
        if isMatch { offset &+= literal.utf8CodeUnitCount }
        return isMatch
    }

    /// Reads a decimal number up to the next `end`.
    @inline(__always)
    static func number(
        _ bytes: Span<UInt8>, _ offset: inout Int, before end: Unicode.Scalar = ","
    ) -> UInt64? {
        let start = offset
        while offset < bytes.count, bytes[offset] != UInt8(ascii: end) { offset &+= 1 }
        // JSON allows no leading zeros.
        guard offset > start, offset &- start == 1 || bytes[start] != UInt8(ascii: "0") else { return nil }
        return unsignedInteger(start..<offset, in: bytes)
    }

    @inline(__always)
    private static func string(_ bytes: Span<UInt8>, _ offset: inout Int) -> JSONString? {
        if let text = JSONString(plainAt: offset, in: bytes) {
            offset = text.range.upperBound &+ 1
            return text
        }
        var scanner = JSONScanner(at: offset)
        do throws(JSONSyntaxError) {
            guard case .string(let text) = try scanner.next(in: bytes) else { return nil }
            offset = scanner.position
            return text
        } catch {
            return nil
        }
    }
}
