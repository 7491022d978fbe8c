// Sets, removes and measures quotas. The leader enforces them before it proposes a write (rule 34).
internal import RastJSON

extension Store {
    /// The memory of a quota's keys, as ``memoryBytes`` counts it. O(log n).
    public func use(of quota: Quota) -> QuotaUse {
        QuotaUse(quota: quota, usedBytes: tree.countedBytes(in: KeyRange(prefix: quota.prefix)))
    }

    /// The use of all quotas that cover a key which the token may read or write.
    public func quotaUses(visibleTo token: AccessToken? = nil) -> [QuotaUse] {
        let visible = quotas.all.filter { quota in
            let range = KeyRange(prefix: quota.prefix)
            return token.map { $0.readable.overlaps(range) || $0.writable.overlaps(range) } ?? true
        }
        return visible.map(use)
    }

    /// Without `bytes`, it removes the quota. The reply counts the replaced or removed quota as deleted.
    mutating func setQuota(_ prefix: [UInt8], bytes: Int?, _ at: ClusterTime) -> Reply {
        advance(to: at)
        var all = quotas.all.filter { $0.prefix != prefix }
        let removedCount = quotas.all.count - all.count
        if let bytes { all.append(Quota(prefix: prefix, bytes: bytes)) }
        guard all.count <= Quota.countMax else {
            return finish(.refused, .tooManyKeys(count: all.count, at: nil))
        }
        quotas = QuotaSet(all)
        effort += all.count
        stateHash.mix(prefix.span)
        stateHash.mix(bytes.map { UInt64($0) } ?? .max)
        return finish(.quota, .deleted(count: removedCount, revision: revision))
    }
}

extension Command {
    /// The longest entry that sets a quota, with an escape for each byte of its prefix and its author's name.
    private static let quotaBytesMax = 8 << 10

    /// Appends a command: `{"at":123456,"quota":{"prefix":"a/","bytes":1024}}`. Without `bytes`,
    /// it removes the quota.
    public static func appendQuota(_ prefix: [UInt8], bytes: Int?, at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(literal: ",\"quota\":{\"prefix\":")
        append(bytes: prefix, to: &out)
        if let bytes { out.append(",\"bytes\":", UInt64(bytes)) }
        out.append(literal: "}}")
    }

    /// The quota that an entry's command sets; nil for other commands.
    public static func quota(setBy command: Span<UInt8>) -> Quota? {
        guard command.count <= quotaBytesMax,
            case .quota(let prefix, let bytes?)? = CommandReader.operation(ofEntry: command)
        else { return nil }
        return Quota(prefix: prefix, bytes: bytes)
    }
}

extension CommandReader {
    mutating func readQuota(_ bytes: Span<UInt8>) throws(MalformedCommand) -> ParsedOperation {
        try expectObject(bytes)
        guard try nextName(bytes)?.equals("prefix", in: bytes) == true, case let prefix = try blob(bytes),
            Quota.isValid(prefix: prefix)
        else { throw MalformedCommand() }
        guard let name = try nextName(bytes) else { return .quota(prefix, bytes: nil) }
        guard name.equals("bytes", in: bytes), case let limit = try number(bytes), try nextName(bytes) == nil
        else { throw MalformedCommand() }
        return .quota(prefix, bytes: Int(limit))
    }
}
