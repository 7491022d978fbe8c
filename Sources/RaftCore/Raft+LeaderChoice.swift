// The choice of the leader (rule 45): a leader transfers leadership to a voter that is fitter for it.

/// The caller's knowledge of a peer that is ready to lead. Positive numbers mean more than this node has.
package struct Candidacy: Hashable, Sendable {
    let id: NodeID
    let capacity: Int
    let priority: Int

    /// `capacity` is 0 while both nodes have enough of it for the state.
    package init(_ id: NodeID, capacity: Int, priority: Int) {
        (self.id, self.capacity, self.priority) = (id, capacity, priority)
    }
}

/// A transfer of leadership that the leader has decided itself.
public struct Handover: Hashable, Sendable {
    /// The first respect in which the successor is fitter.
    public enum Reason: Hashable, Sendable {
        /// The leader's disk is full.
        case fullDisk
        /// The state is too large for the leader.
        case capacity
        /// The leader's disk is much slower.
        case slowDisk
        /// The operator prefers the successor.
        case priority
    }

    /// The voter that is to lead.
    public let successor: NodeID
    /// Why it is to lead.
    public let reason: Reason
}

/// How well a voter would lead. An earlier field outweighs all later ones.
package struct LeaderFitness: Comparable, Sendable {
    var hasDiskSpace: Bool
    var isReady: Bool
    var capacity = 0
    var hasFastDisk: Bool
    var priority = 0

    private var order: (Int, Int, Int, Int, Int) {
        (hasDiskSpace ? 1 : 0, isReady ? 1 : 0, capacity, hasFastDisk ? 1 : 0, priority)
    }

    package static func < (a: Self, b: Self) -> Bool { a.order < b.order }

    /// Nil if `other` is no fitter, or its disk is full.
    func reason(toPrefer other: Self) -> Handover.Reason? {
        guard other > self, other.hasDiskSpace else { return nil }
        if !hasDiskSpace { return .fullDisk }
        if other.capacity > capacity { return .capacity }
        if other.hasFastDisk, !hasFastDisk { return .slowDisk }
        return other.isReady && other.hasFastDisk == hasFastDisk && other.priority > priority
            ? .priority : nil
    }
}

/// The facts of one leadership.
struct LeaderChoice: Sendable {
    var candidacies: [Candidacy] = []
    var ownDisk = DelayMeter()
    /// Since when some voter has been fitter without a break.
    var outrankedSince: Instant?

    /// A disk is slow if entries take this many times as long as on the fastest one.
    static let slowDiskFactor: UInt64 = 8
}

/// The facts that outlast a leadership, and keep it from flapping.
struct HandoverHistory: Sendable {
    var unreported: Handover?
    /// The last attempt, and the number of earlier ones for the same reason, until one succeeds.
    private var attempt: (handover: Handover, at: Instant, failures: UInt64)?
    /// This node has given leadership up for a fault of its own, and does not want it back before this time.
    private(set) var pausedUntil = Instant(nanoseconds: 0)
    private var recentFaults: UInt64 = 0

    private static let doublingsMax: UInt64 = 6

    func allows(_ reason: Handover.Reason, at now: Instant, retryTime: Interval) -> Bool {
        guard let attempt else { return true }
        // A full leader refuses writes, so a failed attempt costs nothing.
        let backsOff = reason != .fullDisk && reason == attempt.handover.reason
        let doublings = backsOff ? min(attempt.failures, Self.doublingsMax) : 0
        return (now - attempt.at).nanoseconds >= retryTime.nanoseconds << doublings
    }

    mutating func noteAttempt(_ handover: Handover, at now: Instant) {
        let failures = attempt.map { $0.handover.reason == handover.reason ? $0.failures + 1 : 0 } ?? 0
        (attempt, unreported) = ((handover, now, failures), handover)
    }

    mutating func noteLeader(_ leader: NodeID, at now: Instant) {
        guard let handover = attempt?.handover, handover.successor == leader else { return }
        attempt = nil
        if handover.reason == .priority { return }
        if now - pausedUntil > RaftTimes.faultMemory { recentFaults = 0 }
        let pause = RaftTimes.candidacyPause.nanoseconds << min(recentFaults, Self.doublingsMax)
        (pausedUntil, recentFaults) = (now + Interval(nanoseconds: pause), recentFaults + 1)
    }
}

extension Raft {
    /// Whether this node wants to lead if it is the fittest voter.
    package var wantsLeadership: Bool { mayCampaign && now >= handovers.pausedUntil }

    /// Transfers leadership if a voter is fitter. Called once in a heartbeat interval.
    ///
    /// With `mayPropose`, an idle leader appends an empty entry if the choice needs new times of the disks.
    package mutating func reviewLeadership(
        among candidacies: [Candidacy], mayPropose: Bool, into out: inout [RaftOutput]
    ) {
        guard leadership != nil else { return }
        leadership?.choice.candidacies = candidacies
        handOverIfDue(into: &out)
        let isContested =
            !ownFitness.hasFastDisk
            || candidacies.contains { $0.priority > 0 && $0.capacity >= 0 && isActiveVoter($0.id) }
        let isIdle = submitted == log.lastIndex && now - submittedAt >= RaftTimes.diskProbe
        if isContested, isIdle, mayPropose, !lacksDiskSpace, leadership?.transfer == nil {
            append(1, into: &out)
        }
    }

    /// The handover that this node has begun since the last call, for the log.
    package mutating func takeHandover() -> Handover? { handovers.unreported.take() }

    mutating func handOverIfDue(into out: inout [RaftOutput]) {
        let own = ownFitness
        let fitter = successors.filter { own.reason(toPrefer: $0.rank.0) != nil }
        guard let firstIndex = leadership?.firstIndex, commit >= firstIndex, leadership?.transfer == nil,
            let best = fitter.max(by: { $0.rank < $1.rank }), let reason = own.reason(toPrefer: best.rank.0),
            // Otherwise writes would fail under any leader.
            reason != .fullDisk || membership.isQuorum(where: { $0 != id && isDiskFull(of: $0) != true })
        else {
            leadership?.choice.outrankedSince = nil
            return
        }
        let since = leadership?.choice.outrankedSince ?? now
        leadership?.choice.outrankedSince = since
        let refusesWrites = reason == .fullDisk || reason == .capacity
        guard refusesWrites || now - since >= RaftTimes.handoverDelay,
            handovers.allows(reason, at: now, retryTime: settings.transferRetryTime)
        else { return }
        let handover = Handover(successor: best.id, reason: reason)
        handovers.noteAttempt(handover, at: now)
        beginTransfer(to: best.id, into: &out)
    }

    private func isActiveVoter(_ peer: NodeID) -> Bool { membership.voters.contains(peer) && isHeard(peer) }

    private var ownFitness: LeaderFitness {
        // If commits need this disk anyway, no other leader is faster.
        let isSlow =
            leadership?.choice.ownDisk.delay(at: now) ?? .milliseconds(0) > slowDiskTime
            && membership.isQuorum { $0 != id && isHeard($0) }
        // Once writes wait for this disk, a voter that is not ready will do too.
        return LeaderFitness(
            hasDiskSpace: diskSpace == .plenty, isReady: !(isSlow && isDiskBehind), hasFastDisk: !isSlow)
    }

    func fitness(of peer: PeerProgress, slowFrom limit: Interval) -> LeaderFitness {
        let candidacy = leadership?.choice.candidacies.first { $0.id == peer.id }
        // Hysteresis: a successor must be well below the limit.
        let isFast = diskTime(of: peer).map { $0.nanoseconds <= limit.nanoseconds / 3 * 2 } ?? false
        return LeaderFitness(
            hasDiskSpace: peer.isFull == false, isReady: candidacy != nil, capacity: candidacy?.capacity ?? 0,
            hasFastDisk: isFast, priority: candidacy?.priority ?? 0)
    }

    // The times of the disks --------------------------------------------------------------------------------

    /// Called at the end of each iteration of a leader.
    mutating func measureDelays() {
        let (issued, synced, now) = (submitted.rawValue, durable.rawValue, now)
        // One sync counts, not the backlog behind it: a snapshot throttles the log of a healthy disk too.
        leadership?.choice.ownDisk.observe(issued: min(issued, synced + 1), reached: synced, at: now)
        for at in 0..<(leadership?.peers.count ?? 0) { leadership?.peers[at].measure(issued, at: now) }
    }

    /// The time that a peer takes for entries, without its distance. It includes the time of catching up.
    private func diskTime(of peer: PeerProgress) -> Interval? {
        guard peer.appendDelay.last != nil else { return nil }
        let (delay, distance) = (peer.appendDelay.delay(at: now), peer.roundTrip.last ?? .milliseconds(0))
        return Interval(nanoseconds: delay.nanoseconds - min(delay, distance).nanoseconds)
    }

    /// A disk that takes longer is slow. All voters have the same limit, so that no preferences form a cycle.
    var slowDiskTime: Interval {
        guard let leadership else { return RaftTimes.slowDiskMin }
        var fastest = leadership.choice.ownDisk.delay(at: now)
        for peer in leadership.peers where isActiveVoter(peer.id) {
            fastest = min(fastest, diskTime(of: peer) ?? fastest)
        }
        return max(
            RaftTimes.slowDiskMin, Interval(nanoseconds: LeaderChoice.slowDiskFactor * fastest.nanoseconds))
    }
}

extension PeerProgress {
    fileprivate mutating func measure(_ submitted: UInt64, at now: Instant) {
        appendDelay.observe(issued: submitted, reached: match.rawValue, at: now)
        roundTrip.observe(issued: heartbeats.round, reached: round, at: now)
    }
}
