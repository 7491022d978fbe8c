// The leader activates the newest format that all members read, and records their addresses (rules 29, 30).
public import RaftCore
internal import RastKeyValue
internal import RastWire

/// The formats that a member has seen, besides the one in its log.
struct FormatProgress: Sendable {
    /// The highest one for which the data directory is marked, or is being marked.
    var stored = FormatVersion.first
    /// The one that was last reported to the operator as active.
    var logged = FormatVersion.first
    /// The highest one in the requests of the current leader.
    var ofLeader = FormatVersion.first
    /// The node is exiting, and tells its operator that the old release can still open the directory.
    var isOpeningRefused = false

    /// Marks the data directory before anything of a newer format is written to it. Older versions then
    /// refuse to start, and never skip entries that they do not understand.
    mutating func markDirectory(for configuration: ClusterConfiguration, _ out: inout [Effect]) {
        let format = configuration.membership.roster.format
        guard format > stored else { return }
        stored = format
        out.append(.storeFormat(format))
    }

    mutating func report(active format: FormatVersion, _ out: inout [Effect]) {
        guard format > logged else { return }
        logged = format
        out.append(.report(.members(.formatActive(format))))
    }
}

extension Replica {
    /// The format of the last entry in this node's log. Its requests to peers have it too.
    public var logFormat: FormatVersion { raft.membership.roster.format }

    /// The newest format whose activation is committed.
    public var activeFormat: FormatVersion { knownConfiguration.membership.roster.format }

    /// The newest format that a request may need, here or forwarded to the current leader.
    ///
    /// An activation need not be committed for this: no entry after it is committed without it.
    public var usableFormat: FormatVersion { raft.leadership != nil ? logFormat : formats.ofLeader }

    public var survey: MemberSurvey {
        var own = ownReport
        own.protection = protection.announced
        return MemberSurvey(
            raft: raft, contacts: contacts, own: own, named: namedPeers, activeFormat: activeFormat,
            hasClusterTokens: store.tokens != nil, now: now)
    }

    /// On the leader: proposes a newer format, or changed addresses.
    ///
    /// A new cluster gets both in its first entry, so that its first requests can use the newest format.
    mutating func proposeRosterIfDue() {
        if formats.isOpeningRefused { return }
        if raft.configuration.index == .zero {
            raft.initialRoster = settings.foundingFormat.map { Roster(format: $0) } ?? survey.roster()
        }
        guard raft.leadership != nil, isOpening ? mayActivateServedFormat : mayChangeMembers else { return }
        var next = raft.membership
        next.roster = survey.roster()
        // RaftCore refuses this while another change is in progress. The next round repeats it.
        if next != raft.membership { step(.changeMembership(.become(next, isForced: false))) }
    }

    var mayChangeMembers: Bool { isServing && raft.diskSpace == .plenty && identity.state == .consistent }
}
