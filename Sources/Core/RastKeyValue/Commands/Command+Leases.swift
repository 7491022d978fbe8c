// Encodes commands for leases, and the idempotency keys of commands.
internal import RastJSON

extension Command {
    /// Appends a command that grants a lease.
    ///
    /// ```json
    /// {"at":123456,"grant":{"id":"7","ttl":30000}}
    /// ```
    /// - Parameters:
    ///   - lease: the requested id, 1 to 2^63−1; nil for any.
    ///   - orNext: whether the next free id will do if `lease` is in use.
    ///   - ttlMilliseconds: how long the lease lives without a keepalive.
    ///   - idempotencyKey: the idempotency key of this write.
    ///   - at: the leader's cluster time.
    ///   - out: receives one JSON object, without a newline.
    public static func appendGrant(
        _ lease: UInt64?, orNext: Bool = false, ttlMilliseconds: UInt64,
        idempotencyKey: IdempotencyKey? = nil, at: ClusterTime,
        to out: inout [UInt8]
    ) {
        append(at: at, idempotencyKey, to: &out)
        out.append(literal: ",\"grant\":{")
        if let lease {
            out.append(literal: orNext ? "\"from\":" : "\"id\":")
            append(lease: lease, to: &out)
            out.append(UInt8(ascii: ","))
        }
        out.append("\"ttl\":", ttlMilliseconds)
        out.append(literal: "}}")
    }

    /// Appends a command that revokes a lease and deletes its keys: `{"at":123456,"revoke":"7"}`.
    public static func appendRevoke(
        _ lease: UInt64, idempotencyKey: IdempotencyKey? = nil, at: ClusterTime, to out: inout [UInt8]
    ) {
        append(at: at, idempotencyKey, to: &out)
        out.append(literal: ",\"revoke\":")
        append(lease: lease, to: &out)
        out.append(UInt8(ascii: "}"))
    }

    /// Appends a command that revokes a lease only if each of its keys begins with one of the
    /// prefixes: `{"at":123456,"revokeWithin":{"lease":"7","prefixes":["app/"]}}`.
    public static func appendRevoke(
        _ lease: UInt64, within prefixes: [[UInt8]], idempotencyKey: IdempotencyKey? = nil, at: ClusterTime,
        to out: inout [UInt8]
    ) {
        append(at: at, idempotencyKey, to: &out)
        out.append(literal: ",\"revokeWithin\":{\"lease\":")
        append(lease: lease, to: &out)
        out.append(literal: ",\"prefixes\":[")
        out.append(separated: prefixes) { append(bytes: $0, to: &$1) }
        out.append(literal: "]}}")
    }

    /// Appends a command that ends these leases, which have expired by the leader's clock, and deletes all
    /// keys whose TTL is over: `{"at":123456,"expire":["7","9"]}`.
    public static func appendExpire(_ leases: [UInt64], at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(literal: ",\"expire\":[")
        out.append(separated: leases) { append(lease: $0, to: &$1) }
        out.append(literal: "]}")
    }

    /// Appends the members that every command of a client begins with.
    static func append(at: ClusterTime, _ idempotencyKey: IdempotencyKey?, to out: inout [UInt8]) {
        append(at: at, to: &out)
        guard let idempotencyKey else { return }
        out.append(literal: ",\"once\":{\"key\":")
        idempotencyKey.withKey { out.append(jsonString: $0) }
        out.append(literal: ",\"request\":\"")
        idempotencyKey.request.append(to: &out)
        if let sequence = idempotencyKey.sequence {
            out.append(literal: "\",\"slot\":")
            idempotencyKey.withSlotName { out.append(jsonString: $0) }
            out.append(",\"sequence\":\"", sequence)
        }
        if idempotencyKey.largeBytesMax > 0 {
            out.append("\",\"largeMax\":\"", UInt64(idempotencyKey.largeBytesMax))
        }
        out.append(literal: "\"}")
    }

    static func append(_ lifetime: Lifetime, to out: inout [UInt8]) {
        switch lifetime {
        case .unbounded: return
        case .kept: out.append(literal: ",\"ttl\":\"keep\"")
        case .ttl(let milliseconds):
            out.append(",\"ttl\":", milliseconds)
        case .lease(let id):
            out.append(literal: ",\"lease\":")
            append(lease: id, to: &out)
        }
    }

    /// Appends the id as a string, because a JSON number does not carry 63 bits exactly.
    static func append(lease: UInt64, to out: inout [UInt8]) {
        out.append(UInt8(ascii: "\""))
        out.append(decimal: lease)
        out.append(UInt8(ascii: "\""))
    }
}

extension IdempotencyKey.Fingerprint {
    /// Appends 32 hexadecimal digits.
    public func append(to out: inout [UInt8]) {
        out.append(hexadecimal16: high)
        out.append(hexadecimal16: low)
    }
}
