// The back-offs that keep leadership from flapping (rule 45).

/// The facts that outlast a leadership.
struct HandoverHistory: Sendable {
    var unreported: Handover?
    /// The last attempt, and the number of earlier ones for the same reason, until one succeeds.
    private var attempt: (handover: Handover, at: Instant, failures: UInt64)?
    /// This node has given leadership up for a fault of its own, and does not want it back before this time.
    private(set) var pausedUntil = Instant(nanoseconds: 0)
    /// The leader that the next election replaces.
    private var incumbent: NodeID?
    /// The leaderships that members have recently lost by a fault. Each node counts for its peers, because a
    /// node that crashes forgets its own.
    private var losses: [(node: NodeID, count: UInt64, lastAt: Instant)] = []
    /// The number of times that this node has transferred leadership because of a cut link.
    private var cutLinkTransfers: UInt64 = 0
    /// Those transfers that have followed each other closely, and the time until which a further one would.
    ///
    /// Some faults of a link only show while one of its ends leads. If every leader has one, each takes
    /// another voter for the better one, and leadership moves in a circle without any election.
    private var circle = (count: UInt64(0), endsAt: Instant(nanoseconds: 0))

    private static let doublingsMax: UInt64 = 6

    private static func double(_ time: Interval, times count: UInt64) -> Interval {
        Interval(nanoseconds: time.nanoseconds << min(count, doublingsMax))
    }

    /// How long the successor must have been fitter without a break.
    func delay(of handover: Handover, at now: Instant) -> Interval {
        switch handover.reason {
        case .fullDisk: .milliseconds(0)
        case .slowDisk: RaftTimes.handoverDelay
        case .capacity:
            Self.double(
                RaftTimes.preferenceDelay,
                times: max(circleCount(at: now), faultsBehindCut(of: handover.successor, at: now)))
        case .priority:
            Self.double(RaftTimes.preferenceDelay, times: lossCount(of: handover.successor, at: now))
        }
    }

    /// A voter behind a cut link serves nothing meanwhile, so a successor's faults delay only a repeated
    /// transfer. But a leader that has just been replaced probably still has its fault, so others come first.
    private func faultsBehindCut(of node: NodeID, at now: Instant) -> UInt64 {
        let isJustReplaced = losses.contains { $0.node == node && now - $0.lastAt < RaftTimes.candidacyPause }
        return max(min(cutLinkTransfers, lossCount(of: node, at: now)), isJustReplaced ? 1 : 0)
    }

    func allows(_ reason: Handover.Reason, at now: Instant, retryTime: Interval) -> Bool {
        guard let attempt else { return true }
        // A full leader refuses writes, so a failed attempt costs nothing.
        let backsOff = reason != .fullDisk && reason == attempt.handover.reason
        return now - attempt.at >= Self.double(retryTime, times: backsOff ? attempt.failures : 0)
    }

    mutating func noteAttempt(_ handover: Handover, at now: Instant) {
        let failures = attempt.map { $0.handover.reason == handover.reason ? $0.failures + 1 : 0 } ?? 0
        (attempt, unreported) = ((handover, now, failures), handover)
    }

    /// This node campaigns, or joins the term of a candidate.
    mutating func noteElection(isTransfer: Bool, at now: Instant) {
        if !isTransfer { circle.count = 0 }
        if let replaced = incumbent.take(), !isTransfer { noteLoss(of: replaced, at: now) }
    }

    mutating func noteLeader(_ leader: NodeID, of own: NodeID, at now: Instant) {
        incumbent = leader
        guard let handover = attempt?.handover, handover.successor == leader else { return }
        attempt = nil
        if handover.reason == .priority { return }
        pausedUntil = now + Self.double(RaftTimes.candidacyPause, times: lossCount(of: own, at: now))
        noteLoss(of: own, at: now)
        guard handover.reason == .capacity else { return }
        cutLinkTransfers += 1
        let count = circleCount(at: now)
        circle = (count + 1, now + Self.double(RaftTimes.circleTime, times: count))
    }

    private func circleCount(at now: Instant) -> UInt64 { now < circle.endsAt ? circle.count : 0 }

    private func lossCount(of node: NodeID, at now: Instant) -> UInt64 {
        losses.first { $0.node == node && now - $0.lastAt <= RaftTimes.faultMemory }?.count ?? 0
    }

    private mutating func noteLoss(of node: NodeID, at now: Instant) {
        let count = lossCount(of: node, at: now) + 1
        losses.removeAll { $0.node == node || now - $0.lastAt > RaftTimes.faultMemory }
        losses.append((node, count, now))
    }
}
