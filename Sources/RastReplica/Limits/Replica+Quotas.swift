// Changes quotas, and warns of those that are nearly full (rules 34, 46).
public import RaftCore
internal import RastJSON
internal import RastKeyValue
internal import RastWire

extension Replica {
    private static let quotaWarningPercent = 80
    private static let namedQuotasMax = 3

    /// Sets a quota, or removes it if `bytes` is nil. Answered by `.replied` or `.failed`.
    public mutating func setQuota(_ prefix: [UInt8], bytes: Int?, for ticket: Ticket, until deadline: Instant)
    {
        administer(in: .quotas, for: ticket, until: deadline) {
            Command.appendQuota(prefix, bytes: bytes, at: $0, to: &$1)
        }
        storeLimit.quotas = QuotaLedger()
    }

    var quotaWarnings: [NodeWarning] {
        let near = store.quotaUses().filter { $0.usedBytes * 100 > $0.quota.bytes * Self.quotaWarningPercent }
        guard !near.isEmpty else { return [] }
        var parts = near.prefix(Self.namedQuotasMax).map {
            "\($0.quotedPrefix) uses \(readable(bytes: $0.usedBytes)) of \(readable(bytes: $0.quota.bytes))"
        }
        if near.count > parts.count { parts.append("and \(near.count - parts.count) more") }
        let fact = "Quotas are over \(Self.quotaWarningPercent)% full: \(parts.joined(separator: ", "))."
        return [
            NodeWarning(
                .quotaNearLimit, nil, fact, "Delete keys under these prefixes, or raise the quota.",
                command: "rast quota list")
        ]
    }
}
