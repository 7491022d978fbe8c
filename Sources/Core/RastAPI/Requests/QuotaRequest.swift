// Parses PUT and DELETE of /quotas (http-api.md §7).
internal import RastJSON
internal import RastKeyValue

/// A request to set or remove a quota.
public struct QuotaRequest: Sendable {
    public let prefix: [UInt8]
    /// Nil for a removal.
    public let bytes: Int?

    /// A star in a new quota is probably meant as a wildcard, and the quota would then limit nothing.
    public init(_ listing: ListRequest?, body: [UInt8]?) throws(Refusal) {
        try self.init(prefix: listing?.prefix ?? [], body: body)
        if bytes != nil, listing?.parameters.allowsPartialPrefix != true,
            PrefixFlaw(of: prefix) == .endsInStar
        {
            try Refusal.requireSeparator(endingPrefix: prefix, or: "partial=yes")
        }
    }

    /// `body` is `{"bytes":1048576}`, or nil for a removal.
    public init(prefix: [UInt8], body: [UInt8]?) throws(Refusal) {
        guard Quota.isValid(prefix: prefix) else {
            throw .badRequest(
                "prefix must be 1 to \(Command.shortKeyBytesMax) bytes of UTF-8, as in prefix=data/.")
        }
        self.prefix = prefix
        if let body { bytes = try Self.limit(in: body.span) } else { bytes = nil }
    }

    private static func limit(in body: Span<UInt8>) throws(Refusal) -> Int {
        var scanner = try JSONScanner(body: body)
        guard
            let bytes = try scanner.onlyNumber(named: "bytes", in: body, from: 0, "a size", example: 1 << 20)
        else { throw .badJSON(at: 0, "the field bytes is missing") }
        return Int(bytes)
    }
}
