// Keeps the members connected, and logs how they differ from `--peers`.
internal import Logging
internal import RaftCore
internal import RastFrontend
internal import RastKeyValue
internal import RastLoop
internal import RastReplica
internal import RastService
internal import RastSystem

/// The reports about the other members, as far as the log has them.
struct MemberHealth {
    /// The configuration that `--peers` was last compared with, and the differences from it.
    var comparedIndex = LogIndex.zero
    var differences: [String] = []
    var checkedAt: UInt64 = 0
    /// While this node stops, the others may stop, too.
    var isStopping = false

    static let interval: UInt64 = 100_000_000
}

extension ServiceHost {
    mutating func monitorMembers() {
        if now < health.checkedAt + MemberHealth.interval || health.isStopping { return }
        health.checkedAt = now
        for place in core.service.peers.indices {
            core.service.peers[place].lastError = peers.locations[place].failure
        }
        // Until it runs, a node reports the peers that its first start waits for.
        guard core.service.replica.view.isRunning, !core.service.replica.isRemoved else { return }
        reportOutdatedPeers()
        if let revision = core.service.replica.disk.droppedHistory.take()?.rawValue {
            log.warning(
                "disks are still full after deletes: the history before revision \(revision) is dropped")
        }
        probeHandshakes()
    }

    /// Logs how `--peers` differs from the members in the log, once for each difference.
    private mutating func reportOutdatedPeers() {
        let current = core.service.replica.raft.configuration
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
}
