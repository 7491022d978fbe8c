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
        administer(for: ticket, until: deadline) {
            Command.appendQuota(prefix, bytes: bytes, at: $0, to: &$1)
        }
        storeLimit.quotas = QuotaLedger()
    }

    var quotaWarnings: [NodeWarning] {
        let uses = store.quotaUses()
        let facts = [nearlyFullFact(uses), refusalFact(uses)].compactMap(\.self)
        guard !facts.isEmpty else { return [] }
        return [
            NodeWarning(
                .quotaNearLimit, nil, facts.joined(separator: " "),
                "Delete keys under these prefixes, or raise the quota.", command: "rast quota list")
        ]
    }

    private static func isNearlyFull(_ use: QuotaUse) -> Bool {
        use.usedBytes * 100 > use.quota.bytes * quotaWarningPercent
    }

    private func nearlyFullFact(_ uses: [QuotaUse]) -> String? {
        let near = uses.filter(Self.isNearlyFull)
        guard !near.isEmpty else { return nil }
        var parts = near.prefix(Self.namedQuotasMax).map {
            "\($0.quotedPrefix) uses \(readable(bytes: $0.usedBytes)) of \(readable(bytes: $0.quota.bytes))"
        }
        if near.count > parts.count { parts.append("and \(near.count - parts.count) more") }
        return "Quotas are over \(Self.quotaWarningPercent)% full: \(parts.joined(separator: ", "))."
    }

    /// A large write exceeds a quota that is far from full. A client of etcd only learns that "space" lacks.
    private func refusalFact(_ uses: [QuotaUse]) -> String? {
        guard let (refused, at) = gauges.quotaRefusal, now - at < ReplicaTimes.refusedByQuota,
            let use = uses.first(where: { $0.quota == refused.quota }), use.usedBytes >= refused.usedBytes,
            !Self.isNearlyFull(use)
        else { return nil }
        return "A write was rejected because it would exceed the quota of \(use.quotedPrefix), which uses "
            + "\(readable(bytes: use.usedBytes)) of \(readable(bytes: use.quota.bytes))."
    }
}
