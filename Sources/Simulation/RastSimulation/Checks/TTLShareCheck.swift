// Checks that keys with their own TTL leave the last eighth of the store to other keys (rule 34).
internal import RaftCore
internal import RastKeyValue

struct TTLShareCheck {
    /// For each entry, its leader's limit, and the keys that the leader had applied when it admitted it.
    var admissions: [EntryID: (bytesMax: Int, records: Tree)] = [:]

    /// A key may return to the size that its leader knew, although an entry in flight has deleted it.
    func problem(with entry: EntryID, from before: Store, to after: Store) -> String? {
        guard let (bytesMax, known) = admissions[entry], after.dataMemoryBytes > before.dataMemoryBytes,
            8 * after.dataMemoryBytes > 7 * bytesMax + 7
        else { return nil }
        var problem: String?
        after.forEach(in: .all) { record in
            guard record.revision > before.revision, record.expiry.end != nil else { return true }
            let key = record.key
            let sizes = [before.record(key.span), known.record(key.span)].compactMap { $0 }.map(Self.size)
            if sizes.contains(where: { Self.size(of: record) <= $0 + Self.digitBytes }) { return true }
            problem =
                "store limit: entry \(entry) enlarges the store to \(after.dataMemoryBytes) of \(bytesMax) "
                + "bytes with a key that has a TTL"
            return false
        }
        return problem
    }

    /// The most by which a counter grows. It also covers the rounding of allocations.
    private static let digitBytes = 32

    private static func size(of record: Record) -> Int { record.valueCount + record.contentTypeCount }
}
