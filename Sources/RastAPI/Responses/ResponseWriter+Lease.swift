// Writes responses about leases (http-api.md §4).
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// The maximum size of a lease with its keys. Each key has quotes and a comma, and each of its bytes may
    /// be escaped as `\u0001`. The rest takes at most 256 bytes.
    public static let leaseBytesMax = Lease.keysMax * (6 * Command.keyBytesMax + 3) + 256

    /// `201`: a lease was granted.
    func appendGranted(
        _ id: UInt64, ttlMilliseconds: UInt64, _ revision: Revision, to out: inout [UInt8]
    ) {
        begin(
            "HTTP/1.1 201 Created\r\nCache-Control: no-store\r\nContent-Type: application/json\r\n", to: &out)
        out.append(literal: "Location: /leases/")
        out.append(decimal: id)
        out.append(literal: "\r\n")
        field("Rast-Revision: ", revision.rawValue, to: &out)
        var body: [UInt8] = []
        body.append(lease: id, ttlMilliseconds: ttlMilliseconds, remainingMilliseconds: ttlMilliseconds)
        body.append(literal: ",\"keys\":[]}\n")
        end(body.span, to: &out)
    }

    /// `200`: a lease and its keys.
    ///
    /// - Parameters:
    ///   - lease: the lease.
    ///   - remainingMilliseconds: its remaining time without another keepalive.
    ///   - keys: the keys attached to it.
    ///   - hiddenKeys: the number of further keys, which the client's token may not see.
    ///   - revision: the store's revision.
    /// - Returns: the response.
    public func parts(
        of lease: Lease, remainingMilliseconds: UInt64, keys: [[UInt8]], hiddenKeys: Int = 0,
        storeRevision revision: Revision
    ) -> PartedText {
        var body = PartedText()
        body.bytes.append(
            lease: lease.id, ttlMilliseconds: lease.ttlMilliseconds,
            remainingMilliseconds: remainingMilliseconds)
        body.bytes.append(literal: ",\"keys\":[")
        body.append(keys: keys) { $1.append(keyText: $0.span) }
        body.bytes.append(UInt8(ascii: "]"))
        if hiddenKeys > 0 { body.bytes.append(text: ",\"hiddenKeys\":\(hiddenKeys)") }
        body.bytes.append(literal: "}\n")
        return parts(object: body, revision: revision)
    }

    /// The body of a page of leases, without their keys, for ``append(_:_:isGzip:to:)``.
    ///
    /// - Parameters:
    ///   - listing: the start and the length of the page.
    ///   - store: the store.
    ///   - remainingMilliseconds: returns a lease's remaining time without another keepalive.
    /// - Returns: an object with `revision`, `count`, `leases` and, while there are more, `next`.
    public func leasesBody(
        _ listing: ListRequest, of store: borrowing Store, remainingMilliseconds: (UInt64) -> UInt64
    ) -> [UInt8] {
        var after: UInt64 = 0
        if case .key(let id) = listing.position { after = Lease.storedID(decimal: id.span) ?? 0 }
        var count = 0
        var next: UInt64?
        var leases: [UInt8] = []
        store.forEachLease(after: after) { lease in
            if count == listing.limit {
                next = after
                return false
            }
            if count > 0 { leases.append(UInt8(ascii: ",")) }
            leases.append(
                lease: lease.id, ttlMilliseconds: lease.ttlMilliseconds,
                remainingMilliseconds: remainingMilliseconds(lease.id))
            leases.append(UInt8(ascii: "}"))
            count += 1
            after = lease.id
            return true
        }
        var body: [UInt8] = []
        body.append(literal: "{\"revision\":")
        body.append(decimal: store.revision.rawValue)
        body.append(literal: ",\"count\":")
        body.append(decimal: UInt64(count))
        body.append(literal: ",\"leases\":[")
        body.append(bytes: leases.span)
        body.append(UInt8(ascii: "]"))
        if let next {
            body.append(literal: ",\"next\":\"")
            Cursor.append(.key(Array("\(next)".utf8)), of: listing.parameters, to: &body)
            body.append(UInt8(ascii: "\""))
        }
        body.append(literal: "}\n")
        return body
    }

    /// `200`: a lease was revoked, and its keys were deleted.
    func appendRevoked(_ id: UInt64, deleted: Int, _ revision: Revision, to out: inout [UInt8]) {
        var body: [UInt8] = []
        body.append(literal: "{\"id\":\"")
        body.append(decimal: id)
        body.append(literal: "\",\"deleted\":")
        body.append(decimal: UInt64(deleted))
        body.append(literal: ",\"revision\":")
        body.append(decimal: revision.rawValue)
        body.append(literal: "}\n")
        append(object: body, revision: revision, to: &out)
    }
}

extension [UInt8] {
    /// Appends the start of a lease's object. The remaining time is in seconds, rounded up.
    fileprivate mutating func append(
        lease id: UInt64, ttlMilliseconds: UInt64, remainingMilliseconds: UInt64
    ) {
        append(literal: "{\"id\":\"")
        append(decimal: id)
        append(literal: "\",\"ttl\":")
        append(secondsOf: ttlMilliseconds)
        append(literal: ",\"remaining\":")
        append(decimal: (remainingMilliseconds + 999) / 1_000)
    }

    /// Appends a time in seconds, with only the necessary decimals.
    private mutating func append(secondsOf milliseconds: UInt64) {
        append(decimal: milliseconds / 1_000)
        var rest = milliseconds % 1_000
        if rest == 0 { return }
        append(UInt8(ascii: "."))
        var unit: UInt64 = 100
        while rest > 0 {
            append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest / unit))
            rest %= unit
            unit /= 10
        }
    }
}
