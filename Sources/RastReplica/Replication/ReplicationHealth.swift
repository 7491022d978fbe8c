// Whether writes commit, and whether this node keeps up with them (rule 37).
public import RaftCore
internal import RastKeyValue
internal import RastWire

/// The progress of the log, as a leader measures it and as a follower hears it.
struct ReplicationHealth: Sendable {
    /// Entries have waited for their commit for too long.
    private(set) var isStalled = false
    /// This follower has not shown since its start that it keeps up with the leader, or it no longer does.
    private(set) var isBehind = true
    /// On the leader: a majority has answered within ``Replica/Options/quorumSilenceMax``.
    private(set) var isUnopposed = true
    /// When the role, the term or the leader last changed.
    private(set) var changedAt = Instant(nanoseconds: 0)
    /// On the leader: the commit index, and since when a later entry has waited.
    private var commit = (index: LogIndex.zero, since: Instant(nanoseconds: 0))
    /// On a follower: the oldest commit index of the leader that is not applied, and when it was heard.
    private var awaited: (commit: LogIndex, since: Instant)?
    /// On a follower: when its connection for forwarded writes has failed, since its last response.
    fileprivate var forwardingFailures: (first: Instant, last: Instant)?
    /// The leaders under which that has lasted, since the last response of any leader.
    fileprivate var unforwardedLeaders: [NodeID] = []
    /// On a follower: when a forwarded write last timed out behind a congested link to its leader.
    fileprivate var lateForwardingAt: Instant?

    /// The role or the term has changed.
    mutating func reset(leads: Bool, at now: Instant) {
        (isStalled, isUnopposed, commit.since, changedAt) = (false, true, now, now)
        forwardingFailures = nil
        lateForwardingAt = nil
        if leads { (isBehind, awaited) = (false, nil) }
    }

    mutating func review(_ raft: borrowing Raft, at now: Instant, _ settings: Replica.Options) {
        // Full disks have their own report, and still take deletes.
        let isMajorityFull = raft.lacksDiskSpace && !raft.othersHaveDiskSpace
        if raft.commit != commit.index || raft.commit == raft.log.lastIndex || isMajorityFull {
            commit = (raft.commit, now)
        }
        isStalled = now - commit.since > settings.lagMax
        let silenceMax = settings.quorumSilenceMax.nanoseconds
        let (node, peers) = (raft.id, raft.leadership?.peers ?? [])
        isUnopposed = raft.membership.isQuorum { id in
            id == node || peers.contains { $0.id == id && (now - $0.lastHeard).nanoseconds <= silenceMax }
        }
    }

    /// A follower has got a heartbeat of its leader.
    mutating func heard(_ heartbeat: Envelope, applied: LogIndex, at now: Instant, lagMax: Interval) {
        isStalled = heartbeat.isStalled
        // Format 1 does not report the leader's commit index.
        if heartbeat.format == .first { (isBehind, awaited) = (false, nil) }
        if let (commit, since) = awaited, commit <= applied || now - since > lagMax {
            isBehind = now - since > lagMax
            if commit <= applied { awaited = nil }
        }
        guard let commit = heartbeat.leaderCommit else { return }
        if commit <= applied { isBehind = false } else { awaited = awaited ?? (commit, now) }
    }
}

extension Replica {
    /// Whether this node is ready, has got an answer from its leader, and has applied an entry of its term.
    public var hasJoined: Bool {
        guard appliedTerm == raft.term, isReady, let leader = raft.leader else { return false }
        return leader == settings.node || contacts[leader]?.reads != nil
    }

    /// The reason why not even a stale read is answered: the store may be none that the cluster ever had.
    public var localReadObstacle: Unavailability? {
        if identity.state.isInConflict { return .otherCluster }
        guard store.revision == .empty else { return nil }
        let lacksData = raft.votingStatus == .corrupted || bootstrap.hasLostData || bootstrap.cluster == nil
        return lacksData ? unavailability : nil
    }

    /// Whether this node hears its leader, but gets no answers to its own requests.
    var cannotCallLeader: Bool {
        // A new leader may have just started, while the link to it still pauses.
        guard now - health.changedAt >= settings.electionTimeout else { return false }
        let patience = Interval(nanoseconds: 2 * settings.electionTimeout.nanoseconds)
        return isLeaderSilent(for: patience)
    }

    /// Whether the leader has left this node's announcements unanswered for this time.
    private func isLeaderSilent(for time: Interval) -> Bool {
        knownLeader.flatMap { contacts[$0] }?.isSilent(at: now, for: time) == true
    }

    /// The connection for forwarded writes could not be made, or has ended with requests in flight.
    ///
    /// Announcements do not show that if a firewall only drops new connections, or a path only large packets.
    /// While they fail too, it is no news. It would outlast the cut, because no write may come to refute it.
    public mutating func noteForwardingFailed() {
        if isLeaderSilent(for: settings.electionTimeout) { return }
        let first = failsToForward(for: .milliseconds(0)) ? health.forwardingFailures?.first : nil
        health.forwardingFailures = (first ?? now, now)
        guard let leader = raft.leader, failsToForward(for: settings.electionTimeout) else { return }
        if !health.unforwardedLeaders.contains(leader) { health.unforwardedLeaders.append(leader) }
    }

    /// The leader has responded to a forwarded write.
    public mutating func noteForwardingWorks() {
        health.forwardingFailures = nil
        if !health.unforwardedLeaders.isEmpty { health.unforwardedLeaders = [] }
    }

    /// A forwarded request has timed out, while the link to this member has not delivered its writes.
    ///
    /// That causes a warning, but no election: the link of this node may be the narrow one.
    public mutating func noteForwardingLate(to member: NodeID) {
        if member == raft.leader { health.lateForwardingAt = now }
    }

    var isForwardingLate: Bool {
        health.lateForwardingAt.map { now - $0 < ReplicaTimes.lateForwarding } ?? false
    }

    /// The members that get no forwarded writes from this node. Only a leader gets any, so earlier leaders
    /// count while the present one fails too. Otherwise a fault of this node would move leadership for ever.
    var unforwardedPeers: [NodeID] {
        failsToForward(for: settings.electionTimeout) ? health.unforwardedLeaders : []
    }

    /// Whether forwarded writes have kept failing for this time, and still do.
    private func failsToForward(for time: Interval) -> Bool {
        guard let (first, last) = health.forwardingFailures else { return false }
        return last - first >= time && now - last < settings.lagMax
    }

    /// Whether calls to the leader have failed for as long as a stall may last. Less is not worth an
    /// election.
    var hasGivenUpOnLeader: Bool {
        guard now - health.changedAt >= settings.lagMax else { return false }
        return failsToForward(for: settings.lagMax) || isLeaderSilent(for: settings.lagMax)
    }

    /// Whether this node has not reached its leader for so long that no other leader is to be expected.
    public var isCutOffFromLeader: Bool {
        raft.isLeaderUnreachable && isLeaderSilent(for: ReplicaTimes.uncallableLeader)
    }

    /// Whether the cluster has admitted another disk for this member. A peer may know a later admission.
    var hasOutdatedDisk: Bool {
        guard raft.votingStatus == .healthy, isRunning else { return false }
        let known = knownConfiguration
        return known.membership.roster.supersedes(raft.incarnation, of: settings.node)
            && contacts.all.compactMap(\.report?.configuration).max() == known.index
    }
}
