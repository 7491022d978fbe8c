// The members as a node knows them at one time: whether they answer, their formats and their addresses.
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
        case .unreachable: "node \(id) is unreachable"
        }
    }
}

/// The reports of all members, together with the log that they may change (rules 29, 30).
public struct MemberSurvey {
    let raft: Raft
    let contacts: ContactList
    let own: NodeReport
    /// The nodes in `--peers` that were not removed.
    let named: [NodeID]
    let activeFormat: FormatVersion
    let hasClusterTokens: Bool
    let now: Instant

    /// The members, and named nodes that are about to be admitted and have asked for an older format.
    private var formatVoters: [NodeID] {
        raft.membership.all
            + named.filter {
                !raft.membership.contains($0) && (contacts[$0]?.allows ?? .newest) < .newest
                    && isAnswering($0)
            }
    }

    /// The members that prevent the activation of `format`, as far as this node knows.
    public func holders(of format: FormatVersion) -> [FormatHolder] {
        guard raft.membership.roster.format < format, activeFormat < format else { return [] }
        return formatVoters.compactMap { id in
            guard let report = currentReport(of: id) else { return FormatHolder(id: id, cause: .unreachable) }
            if report.allows >= format { return nil }
            return FormatHolder(id: id, cause: report.reads < format ? .oldVersion : .holdFormat)
        }
    }

    /// Whether the member is this node, has answered recently, or was not asked for long yet.
    func isAnswering(_ id: NodeID) -> Bool {
        if raft.progress(of: id) != nil { return raft.isHeard(id) }
        return contacts[id]?.isSilent(at: now, for: raft.settings.electionTimeout) != true
    }

    /// The report of the member's running incarnation. A stopped node may return with an older version.
    private func currentReport(of id: NodeID) -> NodeReport? {
        if id == raft.id { return own }
        guard let report = contacts[id]?.report, isAnswering(id) else { return nil }
        guard let peer = raft.progress(of: id) else { return report }
        return peer.incarnation == report.incarnation ? report : nil
    }

    /// The roster by the members' reports. A member without a report holds back every format but the oldest
    /// served one.
    func roster() -> Roster {
        let members = formatVoters
        let reports = members.compactMap(currentReport)
        var roster = raft.membership.roster
        let common = reports.count == members.count ? reports.map(\.allows).min() : nil
        roster.format = max(roster.format, common ?? .oldestServed, .oldestServed)
        for report in reports where raft.membership.contains(report.node) {
            let urls = reachableURLs(in: report)
            var record = roster[report.node] ?? MemberRecord(id: report.node, urls: urls)
            if record.urls.peer != urls.peer { record.overridesPeers = true }
            record.urls = urls
            if !record.hasStarted { record.admitted = record.admitted ?? report.incarnation }
            record.hasStarted = true
            roster[report.node] = record
        }
        recordProtection(reports, isComplete: reports.count == members.count, in: &roster)
        return roster
    }

    /// A node that listens at all addresses advertises loopback by default. That must not replace an address
    /// at which other machines reach it.
    private func reachableURLs(in report: NodeReport) -> MemberURLs {
        func isLoopback(_ url: String) -> Bool {
            let host = url.utf8.drop { $0 != UInt8(ascii: "/") }
            return ["//127.", "//localhost:", "//[::1]:"].contains { host.starts(with: $0.utf8) }
        }
        let known = contacts[report.node]?.peerURL ?? raft.membership.roster[report.node]?.urls.peer
        guard isLoopback(report.urls.peer), let known, !isLoopback(known), raft.membership.all.count > 1
        else { return report.urls }
        return MemberURLs(client: report.urls.client, peer: known)
    }
}
