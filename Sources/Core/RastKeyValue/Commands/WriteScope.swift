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
        appendDeletedRanges(to: &ranges)
        return ranges.isEmpty ? nil : .deletion(of: ranges)
    }

    private func appendDeletedRanges(to ranges: inout [KeyRange]) {
        for step in then { Self.appendDeletedRanges(of: step, to: &ranges) }
        for step in otherwise { Self.appendDeletedRanges(of: step, to: &ranges) }
    }

    private static func appendDeletedRanges(of step: Step, to ranges: inout [KeyRange]) {
        switch step {
        case .deleteAll(let prefix): ranges.append(KeyRange(prefix: prefix))
        case .deleteRange(let range): ranges.append(range)
        case .withPrevious(let step), .conditional(_, _, let step): appendDeletedRanges(of: step, to: &ranges)
        case .nested(let transaction): transaction.appendDeletedRanges(to: &ranges)
        case .put, .get, .list, .delete, .add, .update, .setExpiry, .count, .select: return
        }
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
