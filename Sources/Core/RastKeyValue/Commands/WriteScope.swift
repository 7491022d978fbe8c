// The keys that a write changes without naming them, and their number in a store (rule 50).

/// Describes a write whose work depends on the store rather than on the size of its request.
public indirect enum WriteScope: Sendable {
    case deletion(of: [KeyRange])
    case revocation(lease: UInt64)
    case revert(KeyRange)
    case undo([Revision])
}

extension Transaction {
    /// The ranges that it deletes in either branch; nil if it names all the keys that it changes.
    public var scope: WriteScope? {
        var ranges: [KeyRange] = []
        forEachOperation { step in
            if case .deleteAll(let prefix) = step { ranges.append(KeyRange(prefix: prefix)) }
            if case .deleteRange(let range) = step { ranges.append(range) }
        }
        return ranges.isEmpty ? nil : .deletion(of: ranges)
    }
}

extension Store {
    /// An estimate of the keys that such a write would change now, rather too high. It visits no key.
    public func keyCount(in scope: WriteScope) -> Int {
        let count =
            switch scope {
            case .deletion(let ranges): ranges.reduce(0) { $0 + tree.count(in: $1) }
            case .revocation(let id): lease(id)?.keyCount ?? 0
            case .revert(let range): keyAndListCount(in: range)
            case .undo(let revisions): revisions.reduce(0) { $0 + changeCountMax(of: $1) }
            }
        return min(count, Transaction.rangeChangesMax)
    }

    /// Beyond the events, only a search of the whole store would tell the number.
    private func changeCountMax(of past: Revision) -> Int {
        guard past > oldestReadable else { return Transaction.rangeChangesMax }
        return history.eventCount(at: past)
    }
}
