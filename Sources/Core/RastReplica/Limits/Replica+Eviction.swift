// Whether the eviction of versions keeps up with the writes, and how fast the leader drives it (rules 40,
// 50).
internal import RaftCore
internal import RastKeyValue

// In format 10, only a lowered budget needs an entry. The rest of this file serves format 9.
//
// There, an entry evicts about as much as it adds, but only up to a bound, and nothing if its own change
// exceeds the budget. The leader's entries with the store's limits do the rest.
//
// Expiry never waits for them. A key with a TTL or lease starts no list of versions: its removal at most adds
// one mark to a list that exists already.
extension Replica {
    /// The round of eviction at the end of the slack has this many further entries.
    private static let evictionEntriesPerSlack = 8
    /// Other writes wait behind a round. This many entries take about 50 ms.
    private static let evictionEntriesMax = 16

    /// The versions beyond the budget that this node proposes. Without a clock, it proposes none.
    var excessVersionBytes: Int {
        let isBudgetDue = store.versions.summary?.bytesMax ?? 0 > past.versionBytes
        guard wallClock != nil, isBudgetDue || !store.rules.keepsSortedRuns else { return 0 }
        return max(0, store.versions.bytes - past.versionBytes)
    }

    /// The number of entries that the leader proposes together, so that a large excess needs few round trips.
    var evictionEntryCount: Int {
        guard store.rules.evictsIncrementally, !store.rules.keepsSortedRuns else { return 1 }
        let further = excessVersionBytes * Self.evictionEntriesPerSlack / settings.evictionSlackBytes
        return min(1 + further, Self.evictionEntriesMax)
    }

    /// Whether this node leads, and the versions exceed their budget by more than the slack.
    public var isEvictionBehind: Bool {
        !store.rules.keepsSortedRuns && excessVersionBytes > settings.evictionSlackBytes
            && raft.role == .leader
    }

    /// Whether a write that changes many keys may begin. A new leader must first apply the entries of its
    /// predecessor, which may contain such writes.
    public var acceptsBulkWrites: Bool {
        raft.role != .leader || appliedTerm == raft.term && !isEvictionBehind
    }
}
