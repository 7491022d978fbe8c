// Finds the places in the queues of locks whose waiters have stopped asking (rule 52).
internal import RaftCore
internal import RastKeyValue

/// The time of the last request for each place, by the leader's own clock.
///
/// A place is attached to a lease, which may last for hours after its waiter has died. So the node of a
/// waiter reports each request to the leader, and repeats that every 2 s while the request is open. Like a
/// keepalive, a report writes nothing, and a new leader does not know of it.
///
/// A place without a report for 4 s is *overdue*, and the leader gives its key a TTL of 6 s instead of the
/// lease. That TTL is in the log, so leader changes do not restart it. A waiter that asks again in time
/// attaches the key to its lease again, and keeps its position. If that lease ends first, the place is
/// *abandoned*, and the leader deletes it.
///
/// For example, a waiter with a lease of 10 minutes is killed after a request at 0 s. Its key gets the TTL at
/// 4 s. The leader fails at 7 s, and is replaced at 8 s. The key expires at 11 s.
struct PlaceClock: Sendable {
    /// By the revision of a place's key. A round drops the entries of keys that have changed or are gone.
    private var latestRequests: [Revision: Instant] = [:]
    private var earlierRequests: [Revision: Instant] = [:]
    /// The keys that the present round has still to visit.
    private var remaining: [KeyRange] = []
    private(set) var nextReview = Instant(nanoseconds: 0)
    /// The last entry that a review has proposed. The next review needs its effect.
    var lastEntry = LogIndex.zero

    private static let queues = ["election-queue/", "lock-queue/"].map { KeyRange(prefix: Array($0.utf8)) }
    private static let silenceMillisecondsMax: UInt64 = 10_000
    private static let graceMilliseconds: UInt64 = 6_000
    private static let roundInterval = Interval.milliseconds(250)
    /// The limit for one iteration. One transaction can change that many places.
    private static let visitsMax = Transaction.operationsMax / 4

    struct Review {
        /// The overdue places, and the TTL for each.
        var overdue: [(place: Record, ttlMilliseconds: UInt64)] = []
        var abandoned: [Record] = []
        /// Whether a place has a TTL that ends within the grace period.
        var hasExpiringPlace = false
    }

    mutating func noteRequest(for place: Record, at arrival: Instant) {
        latestRequests[place.revision] = max(lastRequest(for: place) ?? arrival, arrival)
    }

    /// Continues the present round through the queues, or begins the next one.
    mutating func review(_ store: Store, at now: Instant) -> Review {
        if remaining.isEmpty {
            (earlierRequests, latestRequests, remaining) = (latestRequests, [:], Self.queues)
        }
        var review = Review()
        var visits = Self.visitsMax
        while visits > 0, let range = remaining.popLast() {
            store.forEach(in: range) { record in
                guard visits > 0 else {
                    remaining.append(KeyRange(start: record.key, end: range.end))
                    return false
                }
                visits -= 1
                visit(record, in: store, at: now, &review)
                return true
            }
        }
        nextReview = remaining.isEmpty ? now + Self.roundInterval : now
        return review
    }

    private mutating func visit(_ place: Record, in store: Store, at now: Instant, _ review: inout Review) {
        if let end = place.expiry.end {
            let isNear = end.milliseconds <= store.clusterTime.milliseconds + Self.graceMilliseconds
            review.hasExpiringPlace = review.hasExpiringPlace || isNear
            // A key that was created with its TTL has never been on a lease.
            if isNear, place.version > 1, let lease = place.leaseOfPlace, store.lease(lease) == nil {
                review.abandoned.append(place)
            }
            return
        }
        let since = lastRequest(for: place) ?? now
        latestRequests[place.revision] = since
        let silence = (max(now, since) - since).milliseconds
        guard silence + Self.graceMilliseconds >= Self.silenceMillisecondsMax,
            let lease = store.lease(place.lease), place.leaseOfPlace == place.lease
        else { return }
        // A short lease ends sooner than the grace period would, unless its client still renews it.
        let isShort = lease.ttlMilliseconds < Self.silenceMillisecondsMax
        let ttl = isShort ? Lifetime.ttlMilliseconds.lowerBound : Self.graceMilliseconds
        if silence + ttl >= Self.silenceMillisecondsMax { review.overdue.append((place, ttl)) }
    }

    private func lastRequest(for place: Record) -> Instant? {
        latestRequests[place.revision] ?? earlierRequests[place.revision]
    }
}
