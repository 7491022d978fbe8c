// Logs which members answer, as far as this node can know it.
internal import Logging
internal import RaftCore
internal import RastFrontend
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSystem

/// The reports about the other members, as far as the log has them.
struct MemberHealth {
    var members: MemberMonitor
    /// Members that `--peers` does not name.
    var unnamed: [NodeID] = []
    /// The configuration that `--peers` was last compared with, and the differences from it.
    var comparedIndex = LogIndex.zero
    var differences: [String] = []
    var checkedAt: UInt64 = 0
    /// While this node stops, the others may stop, too.
    var isStopping = false

    static let interval: UInt64 = 100_000_000
    /// A longer time between two checks is a pause of this process.
    static let pauseMin: UInt64 = 500_000_000

    init(_ configuration: NodeConfiguration) {
        members = MemberMonitor(electionTimeout: configuration.electionTimeout)
    }
}

extension ServiceHost {
    /// Logs when a member stops answering, with the socket's error, and when it returns. The list of
    /// troubles decides whether that is a warning.
    ///
    /// The leader knows this from the responses to its heartbeats. A follower exchanges no messages with
    /// other followers, and only knows whether they accept connections.
    mutating func monitorMembers() {
        exchanges.keepConnected()
        let pause = now - min(now, health.checkedAt)
        if pause < MemberHealth.interval || health.isStopping { return }
        if health.checkedAt > 0, pause >= MemberHealth.pauseMin { health.members.excuse(pause) }
        health.checkedAt = now
        // Until it runs, a node reports the peers that its first start waits for.
        guard service.replica.view.isRunning, !service.replica.isRemoved else { return }
        reportOutdatedPeers()
        if let revision = service.replica.disk.droppedHistory.take()?.rawValue {
            log.warning(
                "disks are still full after deletes: the history before revision \(revision) is dropped")
        }
        probeHandshakes()
        let membership = service.replica.raft.membership
        health.members.keepOnly(membership.all)
        for id in membership.all where id != configuration.node {
            guard let place = peers.place(of: id) else {
                if membership.roster.format < .memberRecords, configuration.join == nil { reportUnnamed(id) }
                continue
            }
            let answeredAt =
                service.replica.raft.leadership.map { answer(of: id, to: $0) } ?? exchanges.lastSeen(id)
            if let report = health.members.observe(id, answeredAt: answeredAt, at: now) { log(report, place) }
        }
    }

    /// When a member last answered this leader; nil: not in this term.
    private func answer(of id: NodeID, to leadership: LeaderState) -> UInt64? {
        leadership.peers.first { $0.id == id && $0.incarnation != nil }?.lastHeard.nanoseconds
    }

    private mutating func log(_ report: MemberMonitor.MemberNews, _ place: Int) {
        let kind = LimitedMessages("node \(peers.members[place].id) answers", countMax: 6)
        switch report {
        case .silent(let id, let time):
            let since = time.map { "for \(Self.seconds($0))" } ?? "since this node started"
            let reason = peers.locations[place].failure.map { ": \($0)" } ?? ""
            log.log(
                .notice,
                "node \(id) at \(peers.members[place].peerURL) has not answered \(since)\(reason)",
                limitedAs: kind)
        case .back(let id, let time):
            let pause = time.map { " again after \(Self.seconds($0))" } ?? ""
            log.log(.notice, "node \(id) answers\(pause)", limitedAs: kind)
        }
    }

    private static func seconds(_ nanoseconds: UInt64) -> String {
        "\(nanoseconds / 1_000_000_000).\(nanoseconds / 100_000_000 % 10) s"
    }

    /// Logs how `--peers` differs from the members in the log, once for each difference.
    private mutating func reportOutdatedPeers() {
        let current = service.replica.raft.configuration
        let roster = current.membership.roster
        guard configuration.join == nil, current.index != health.comparedIndex else { return }
        health.comparedIndex = current.index
        guard configuration.hasNamedPeers else {
            guard let other = roster.records.first(where: { $0.id != configuration.node }) else { return }
            return log.notice(
                "after a lost disk, this node may start a new cluster: add --join \(other.urls.peer)")
        }
        if configuration.joinsByItself { return }
        var differences = roster.removed.filter { configuration.peer($0) != nil }.map {
            "node \($0) was removed"
        }
        for record in roster.records where record.id != configuration.node {
            let named = configuration.peer(record.id)?.url.description
            if named == nil || record.overridesPeers && named != record.urls.peer {
                differences.append("node \(record.id) is a member at \(record.urls.peer)")
            }
        }
        if !differences.allSatisfy(health.differences.contains) {
            let text = differences.joined(separator: "; ")
            log.notice(
                "--peers differs from the members in the log, and the log wins: \(text)"
            )
        }
        health.differences = differences
    }

    /// An entry that was removed from `--peers` leaves a member in the log, which still counts.
    private mutating func reportUnnamed(_ id: NodeID) {
        if health.unnamed.contains(id) { return }
        health.unnamed.append(id)
        log.warning(
            """
            node \(id) is a member of the cluster, but --peers does not name it. This node cannot reach it, \
            and it still counts toward the majority: name it in --peers again, and keep it running
            """)
    }
}
