// The leader ends the places of waiters that have stopped asking for a lock (rule 52).
public import RaftCore
internal import RastKeyValue

extension Replica {
    /// Notes that a request has waited at this place at the time of `arrival`.
    public mutating func keepPlace(_ key: [UInt8], since arrival: Instant) {
        guard raft.role == .leader, let place = store.record(key.span) else { return }
        leading.placeClock.noteRequest(for: place, at: arrival)
    }

    /// The most cluster time that a leader's crash may cost while a place is about to expire.
    private static let stampMilliseconds: UInt64 = 1_000

    /// Proposes an entry that gives the overdue places a TTL, and deletes the abandoned ones.
    mutating func reviewPlaces() {
        guard store.rules.endsSilentPlaces, applied >= leading.placeClock.lastEntry else { return }
        let review = leading.placeClock.review(store, at: now)
        let needsStamp =
            review.hasExpiringPlace && applied == raft.log.lastIndex
            && clusterTime.milliseconds >= store.clusterTime.milliseconds + Self.stampMilliseconds
        let expiries = review.overdue.map { place, ttl in
            Self.step(.setExpiry(key: place.key, .ttl(milliseconds: ttl)), ifUnchanged: place)
        }
        let steps = expiries + review.abandoned.map { Self.step(.delete(key: $0.key), ifUnchanged: $0) }
        guard !steps.isEmpty || needsStamp, let entry = proposeEntry() else { return }
        leading.placeClock.lastEntry = entry.index
        if steps.isEmpty { return append(at: entry) { Command.appendNone(at: $0, to: &$1) } }
        append(at: entry, by: .leader) { Command.append(Transaction(then: steps), at: $0, to: &$1) }
    }

    /// Each place has its own condition, because entries in flight may change or delete some of them.
    private static func step(_ write: Transaction.Step, ifUnchanged place: Record) -> Transaction.Step {
        let isUnchanged = Comparison(
            key: place.key, .number(.revision, [.init(.eq, place.revision.rawValue)]))
        return .nested(Transaction(comparisons: [isUnchanged], then: [write]))
    }
}
