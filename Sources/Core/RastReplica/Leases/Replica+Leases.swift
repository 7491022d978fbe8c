// Expiry of leases and keys: the leader measures their time, and proposes entries that end them (rule 22).
public import RaftCore
public import RastKeyValue

/// The result of a keepalive.
public enum KeepAliveResult: Hashable, Sendable {
    /// The lease is extended by its full time, from the arrival of the keepalive.
    case alive(Lease)
    /// There is no such lease.
    case absent
    /// An entry that ends the lease is proposed. `.readable` follows again when it is applied.
    case held
    /// This node no longer leads.
    case failed(RequestFailure)
}

extension Replica {
    /// The current cluster time, as this node estimates it.
    public var clusterTime: ClusterTime { clusterClock.time(at: now) }

    /// Extends a lease. The caller must have started a read when the request arrived, and received its
    /// `.readable`.
    ///
    /// - Parameters:
    ///   - lease: the id of the lease.
    ///   - arrival: the arrival of the request, from which the lease's time counts.
    ///   - ticket: the client.
    ///   - deadline: the end of the client's time limit, in case the result is `.held`.
    /// - Returns: the lease, or the reason why it could not be extended.
    public mutating func keepAlive(
        _ lease: UInt64, since arrival: Instant, for ticket: Ticket, until deadline: Instant
    ) -> KeepAliveResult {
        guard raft.role == .leader, leading.leaseClock != nil else { return .failed(unavailableFailure) }
        if let expiry = leading.leaseEnds.expiry, expiry.leases.contains(lease) {
            waiting.add(
                Waiting.LocalRead(ticket: ticket, deadline: deadline, threshold: .index(expiry.index)))
            return .held
        }
        // The client's lease may have ended since the arrival, and its id may belong to a new lease.
        guard let found = store.lease(lease), leading.leaseClock?.wasGranted(lease, by: arrival) == true
        else {
            return .absent
        }
        let end = arrival + .milliseconds(found.ttlMilliseconds)
        // A later keepalive may have been processed before this one.
        if let known = leading.leaseClock?.deadline(of: found), known < end {
            leading.leaseClock?.set(lease, until: end)
        }
        return .alive(found)
    }

    /// The time of the last `tick`.
    public var time: Instant { now }

    /// The time until each lease expires without a further keepalive. Nil if this node does not lead.
    public var remainingTimes: (UInt64) -> Interval? {
        let (clock, now) = (leading.leaseClock, now)
        let unloaded = clock?.isLoading == true ? store.withoutPast : nil
        return { lease in
            let deadline =
                clock?.deadline(lease) ?? unloaded?.lease(lease).flatMap { clock?.deadline(of: $0) }
            guard let deadline else { return nil }
            return deadline > now ? deadline - now : .milliseconds(0)
        }
    }

    /// The maximum number of leases in one expiry entry.
    private static let expiredMax = 2_000

    /// The cluster time at which an idle leader writes its next stamp, if the first key expires at `expiry`.
    ///
    /// After a crash, the next leader continues from the last stamp, so keys expire late by the time since
    /// then. That is at most 5 s, or 1 % of the time that the first of them had left, up to a minute.
    private func nextStamp(before expiry: ClusterTime) -> UInt64 {
        let last = store.clusterTime.milliseconds
        let left = expiry.milliseconds - min(last, expiry.milliseconds)
        return last + min(max(left / 100, 5_000), 60_000)
    }

    /// Proposes an entry that ends expired leases and keys. Only one is in progress at a time.
    mutating func proposeExpiry() {
        leading.leaseClock?.isBehind = false
        let limit = settings.leasesPerIteration
        leading.leaseClock?.load(from: store, limit: limit)
        let leaseTime = leaseTime()
        guard mayProposeUpkeep, leading.leaseEnds.expiry == nil,
            let isLeaseDue = leading.leaseClock?.isDue(leaseTime)
        else { return }
        if now >= leading.placeClock.nextReview { reviewPlaces() }
        let time = clusterTime
        let nextExpiry = store.nextExpiry
        let isKeyDue = nextExpiry.map { $0 <= time } ?? false
        guard isLeaseDue || isKeyDue else {
            if let nextExpiry, time.milliseconds >= nextStamp(before: nextExpiry),
                applied == raft.log.lastIndex, let place = proposeEntry()
            {
                append(at: place) { Command.appendNone(at: $0, to: &$1) }
            }
            return
        }
        // After an entry that revokes a lease, its id may belong to a new one.
        let revoked = leading.leaseEnds.revokedLeases
        let due =
            isLeaseDue
            ? leading.leaseClock?.takeDue(leaseTime, checks: Self.expiredMax, except: revoked) ?? [] : []
        guard !due.isEmpty || isKeyDue else { return }
        guard let place = proposeEntry() else {
            for lease in due { leading.leaseClock?.set(lease, until: now) }
            return
        }
        append(at: place) { Command.appendExpire(due, at: $0, to: &$1) }
        leading.leaseEnds.expiry = ProposedLeaseEnds.Expiry(index: place.index, leases: due)
    }
}
