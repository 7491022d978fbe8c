// The leader activates the newest format that all members read, and records their addresses (rules 29, 30).
public import RaftCore
internal import RastWire

/// A member that prevents the activation of a format.
public struct FormatHolder: Hashable, Sendable, CustomStringConvertible {
    public enum Obstacle: String, Hashable, Sendable {
        case oldVersion = "old_version"
        case holdFormat = "hold_format"
        case unreachable
    }

    public let id: NodeID
    public let cause: Obstacle

    public var description: String {
        switch cause {
        case .oldVersion: "node \(id) runs an older version"
        case .holdFormat: "node \(id) runs with --hold-format"
        case .unreachable: "node \(id) does not answer"
        }
    }
}

/// The formats that a member has seen, besides the one in its log.
struct FormatProgress: Sendable {
    /// The highest one for which the data directory is marked, or is being marked.
    var stored = FormatVersion.first
    /// The one that was last reported to the operator as active.
    var logged = FormatVersion.first
    /// The highest one in the requests of the current leader.
    var ofLeader = FormatVersion.first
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

    /// The members, and named nodes that are about to be admitted and have asked for an older format.
    private var formatVoters: [NodeID] {
        raft.membership.all
            + namedPeers.filter {
                !raft.membership.contains($0) && (contacts[$0]?.allows ?? .newest) < .newest
                    && isAnswering($0)
            }
    }

    /// The members that prevent the activation of `format`, as far as this node knows.
    public func holders(of format: FormatVersion) -> [FormatHolder] {
        guard logFormat < format, activeFormat < format else { return [] }
        return formatVoters.compactMap { id in
            guard let report = currentReport(of: id) else {
                let isOld = contacts[id]?.isFirstRelease == true && isAnswering(id)
                return FormatHolder(id: id, cause: isOld ? .oldVersion : .unreachable)
            }
            if report.allows >= format { return nil }
            return FormatHolder(id: id, cause: report.reads < format ? .oldVersion : .holdFormat)
        }
    }

    /// The reason why a request that needs `format` is refused, for people.
    public func explanation(ofInactive format: FormatVersion) -> String {
        MemberRefusal.formatNotActive(format, holders(of: format)).description
    }

    /// Whether the member has answered recently, or was not asked for long yet.
    func isAnswering(_ id: NodeID) -> Bool {
        if let peer = raft.leadership?.peers.first(where: { $0.id == id }) {
            return now - peer.lastHeard <= settings.electionTimeout
        }
        return contacts[id]?.isSilent(at: now, for: settings.electionTimeout) != true
    }

    /// The report of the member's running incarnation. A stopped node may return with an older version.
    private func currentReport(of id: NodeID) -> NodeReport? {
        if id == settings.node { return ownReport }
        guard let report = contacts[id]?.report, isAnswering(id) else { return nil }
        guard let peer = raft.leadership?.peers.first(where: { $0.id == id }) else { return report }
        return peer.incarnation == report.incarnation ? report : nil
    }

    /// The roster by the members' reports, without waiting for the `ignored` ones.
    func reportedRoster(without ignored: [NodeID] = []) -> Roster {
        let members = formatVoters.filter { !ignored.contains($0) }
        let reports = members.compactMap(currentReport)
        var roster = raft.membership.roster
        if reports.count == members.count, let common = reports.map(\.allows).min() {
            roster.format = max(roster.format, common)
        }
        guard roster.format >= .memberRecords else { return roster }
        for report in reports where raft.membership.contains(report.node) {
            let urls = reachableURLs(in: report)
            var record = roster[report.node] ?? MemberRecord(id: report.node, urls: urls)
            if record.urls.peer != urls.peer { record.overridesPeers = true }
            record.urls = urls
            if !record.hasStarted { record.admitted = record.admitted ?? report.incarnation }
            record.hasStarted = true
            roster[report.node] = record
        }
        return roster
    }

    /// A node that listens at all addresses advertises loopback by default. That must not replace an address
    /// at which other machines reach it.
    private func reachableURLs(in report: NodeReport) -> MemberURLs {
        func isLoopback(_ url: String) -> Bool {
            let host = url.drop { $0 != "/" }
            return ["//127.", "//localhost:", "//[::1]:"].contains { host.hasPrefix($0) }
        }
        let known = contacts[report.node]?.peerURL ?? raft.membership.roster[report.node]?.urls.peer
        guard isLoopback(report.urls.peer), let known, !isLoopback(known), raft.membership.all.count > 1
        else { return report.urls }
        return MemberURLs(client: report.urls.client, peer: known)
    }

    /// On the leader: proposes a newer format, or changed addresses.
    ///
    /// A new cluster gets both in its first entry, so that its first requests can use the newest format.
    mutating func proposeRosterIfDue() {
        if raft.configuration.index == .zero { raft.initialRoster = reportedRoster() }
        guard raft.leadership != nil, mayChangeMembers else { return }
        var next = raft.membership
        next.roster = reportedRoster()
        // RaftCore refuses this while another change is in progress. The next round repeats it.
        if next != raft.membership { step(.changeMembership(.become(next, isForced: false))) }
    }

    var mayChangeMembers: Bool { isServing && raft.diskSpace == .plenty && clusterIdentity == .consistent }

    /// Marks the data directory before anything of a newer format is written to it. Older versions then
    /// refuse to start, and never skip entries that they do not understand.
    mutating func markDirectory(for configuration: ClusterConfiguration) {
        let format = configuration.membership.roster.format
        guard format > formats.stored else { return }
        formats.stored = format
        effects.append(.storeFormat(format))
    }

    mutating func reportActiveFormat() {
        guard activeFormat > formats.logged else { return }
        formats.logged = activeFormat
        effects.append(.report(.members(.formatActive(formats.logged))))
    }
}
