// Whether writes commit, and whether this node keeps up with them (rule 37).
internal import RaftCore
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
    /// On the leader: the commit index, and since when a later entry has waited.
    private var commit = (index: LogIndex.zero, since: Instant(nanoseconds: 0))
    /// On a follower: the oldest commit index of the leader that is not applied, and when it was heard.
    private var awaited: (commit: LogIndex, since: Instant)?

    /// The role or the term has changed.
    mutating func reset(leads: Bool, at now: Instant) {
        (isStalled, isUnopposed, commit.since) = (false, true, now)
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
        guard appliedTerm == raft.term, isReady, !isOpening, let leader = raft.leader else { return false }
        return leader == settings.node || contacts[leader]?.reads != nil
    }

    /// The reason why not even a stale read is answered: the store may be none that the cluster ever had.
    public var localReadObstacle: Unavailability? {
        if identity.state.isInConflict { return .otherCluster }
        guard store.revision == .empty else { return nil }
        let lacksData = raft.votingStatus == .corrupted || bootstrap.hasLostData || bootstrap.cluster == nil
        return lacksData ? unavailability : nil
    }

    /// Whether the cluster has admitted another disk for this member. A peer may know a later admission.
    var hasOutdatedDisk: Bool {
        guard raft.votingStatus == .healthy, isRunning else { return false }
        let known = knownConfiguration
        return known.membership.roster.supersedes(raft.incarnation, of: settings.node)
            && contacts.all.compactMap(\.report?.configuration).max() == known.index
    }
}
