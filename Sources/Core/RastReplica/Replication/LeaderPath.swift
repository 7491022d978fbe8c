// Whether a follower's requests reach its leader (rules 36, 37 and 45).
public import RaftCore

/// A follower's evidence about the network path to its leader, and all conclusions drawn from it.
///
/// Heartbeats prove only that the leader reaches the follower. To serve clients, the follower also needs the
/// opposite direction, for which it has two sources of evidence. An *announcement* is a small request that
/// goes to every peer once per second, over a connection that stays open; a peer that leaves it unanswered is
/// *silent*. A *forwarded write* uses a separate connection and can be large, so it also reveals a firewall
/// that drops only new connections, or a wrong MTU. However, writes are forwarded only to the current leader,
/// and only while clients send them. After a failure, the follower keeps dialing until it has a connection.
///
/// The more disruptive a reaction is, the longer the evidence must last. With the default timeouts:
///
/// | predicate | after | evidence | reaction |
/// | --- | --- | --- | --- |
/// | `silentPeers` | 0.5 s | both | the leader may transfer leadership |
/// | `cannotCall` | 1 s | announcements | the node is not ready |
/// | `cannotForward` | 3 s | forwarded writes | a warning |
/// | `hasGivenUp` | 3 s | both | the node starts and grants pre-votes |
/// | `isCutOff` | 10 s | announcements | the node rejects gRPC writes |
/// | `isForwardingLate` | a request timeout | forwarded writes | a warning |
///
/// Readiness ignores forwarded writes on purpose. A load balancer stops sending writes to a node that is not
/// ready, so the evidence would expire and readiness would flap.
struct LeaderPath: Sendable {
    private let electionTimeout: Interval
    private let lagMax: Interval
    /// When the role, the term or the leader last changed.
    private var changedAt = Instant(nanoseconds: 0)
    /// When the connection for forwarded writes has failed since its last response, and for how long
    /// the last failure counts.
    private var forwardingFailures: (first: Instant, last: Instant, validity: Interval)?
    /// The leaders to which forwarding has kept failing, since a forwarded write last reached any leader.
    private var unforwardedLeaders: [NodeID] = []
    /// When a forwarded write last timed out behind a congested link to the leader.
    private var lateForwardingAt: Instant?

    init(_ settings: Replica.Options) {
        electionTimeout = settings.electionTimeout
        lagMax = settings.lagMax
    }

    // Evidence ----------------------------------------------------------------------------------------------

    /// The role, the term or the leader has changed.
    mutating func reset(at now: Instant) {
        changedAt = now
        forwardingFailures = nil
        lateForwardingAt = nil
    }

    /// Failures are ignored while the leader is silent too. Otherwise they would still count after the
    /// partition has healed, because there may be no later write to refute them.
    ///
    /// An attempt to connect can take longer than a stall may last, for example if a TLS handshake hangs. Its
    /// failure then counts for long enough that the next attempt can continue it.
    mutating func noteForwardingFailed(
        to leader: NodeID?, _ contact: Contact?, afterConnecting time: Interval, at now: Instant
    ) {
        if contact?.isSilent(at: now, for: electionTimeout) == true { return }
        let first = failsToForward(at: now, for: .milliseconds(0)) ? forwardingFailures?.first : nil
        forwardingFailures = (first ?? now, now, max(lagMax, Interval(nanoseconds: 2 * time.nanoseconds)))
        guard let leader, failsToForward(at: now, for: electionTimeout) else { return }
        if !unforwardedLeaders.contains(leader) { unforwardedLeaders.append(leader) }
    }

    mutating func noteForwardingWorks() {
        forwardingFailures = nil
        if !unforwardedLeaders.isEmpty { unforwardedLeaders = [] }
    }

    mutating func noteForwardingLate(at now: Instant) { lateForwardingAt = now }

    /// Whether forwarded writes have kept failing for this time, and still do.
    private func failsToForward(at now: Instant, for time: Interval) -> Bool {
        guard let (first, last, validity) = forwardingFailures else { return false }
        return last - first >= time && now - last < validity
    }

    // Conclusions -------------------------------------------------------------------------------------------

    /// The peers that leave this node's announcements or forwarded writes unanswered.
    ///
    /// Earlier leaders count for as long as forwarding to the current one fails too. Otherwise a fault of
    /// this node would keep moving leadership.
    func silentPeers(among peers: [Contact], at now: Instant) -> [NodeID] {
        let unforwarded = failsToForward(at: now, for: electionTimeout) ? unforwardedLeaders : []
        return peers.filter { $0.isSilent(at: now, for: electionTimeout) || unforwarded.contains($0.id) }
            .map(\.id)
    }

    /// Whether this node hears its leader, but receives no answers to its announcements.
    func cannotCall(_ leader: Contact?, at now: Instant) -> Bool {
        // A new leader may have just started, while this node still waits to reconnect.
        guard now - changedAt >= electionTimeout else { return false }
        return leader?.isSilent(at: now, for: Interval(nanoseconds: 2 * electionTimeout.nanoseconds)) == true
    }

    /// Whether requests to the leader have failed for as long as a stall may last. A shorter outage is not
    /// worth an election.
    ///
    /// Failed forwarding justifies one election for each voter that may be faulty: one among three voters,
    /// and two among five. If it fails under more leaders, another election would probably not help.
    func hasGivenUp(on leader: Contact?, voterCount: Int, at now: Instant) -> Bool {
        guard now - changedAt >= lagMax else { return false }
        if leader?.isSilent(at: now, for: lagMax) == true { return true }
        return cannotForward(at: now) && unforwardedLeaders.count <= max(1, (voterCount - 1) / 2)
    }

    /// Whether forwarded writes have failed for as long as a stall may last.
    func cannotForward(at now: Instant) -> Bool { failsToForward(at: now, for: lagMax) }

    /// Whether the leader has been silent for so long that no better leader can be expected.
    func isCutOff(from leader: Contact?, at now: Instant) -> Bool {
        leader?.isSilent(at: now, for: ReplicaTimes.uncallableLeader) == true
    }

    /// Late writes never cause an election, because this node's own link may be the congested one.
    func isForwardingLate(at now: Instant) -> Bool {
        lateForwardingAt.map { now - $0 < ReplicaTimes.lateForwarding } ?? false
    }
}

extension Replica {
    var leaderContact: Contact? { knownLeader.flatMap { contacts[$0] } }

    var silentPeers: [NodeID] { leaderPath.silentPeers(among: contacts.all, at: now) }

    var cannotCallLeader: Bool { leaderPath.cannotCall(leaderContact, at: now) }

    /// Whether this node has not reached its leader for so long that no better leader can be expected.
    public var isCutOffFromLeader: Bool {
        raft.isLeaderUnreachable && leaderPath.isCutOff(from: leaderContact, at: now)
    }

    /// The connection for forwarded writes could not be opened, or was closed with requests in flight.
    public mutating func noteForwardingFailed(afterConnecting time: Interval) {
        leaderPath.noteForwardingFailed(to: raft.leader, leaderContact, afterConnecting: time, at: now)
    }

    /// The leader has responded to a forwarded write, or this node has received one as the leader.
    ///
    /// A leader forwards nothing. Without the second case, it would still count the failures under its
    /// predecessor against a successor, however long the cluster has been healthy since.
    public mutating func noteForwardingWorks() { leaderPath.noteForwardingWorks() }

    /// A forwarded request has timed out before the link to this member delivered it.
    public mutating func noteForwardingLate(to member: NodeID) {
        if member == raft.leader { leaderPath.noteForwardingLate(at: now) }
    }
}
