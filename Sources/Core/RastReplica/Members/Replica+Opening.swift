// A cluster whose data has an older format activates a served one before it serves clients (rule 29).
internal import RaftCore
internal import RastWire

extension Replica {
    /// Whether this node has data, but knows no format for them that it serves.
    ///
    /// A node serves only ``FormatVersion/oldestServed`` and later formats. With older data it is *opening*:
    /// it votes and replicates, but refuses clients, and proposes no command. The previous release can
    /// therefore still open the directory until the leader activates a served format.
    public var isOpening: Bool { !hasServedFormat && raft.log.lastIndex > .zero }

    private var hasServedFormat: Bool { logFormat >= .oldestServed || formats.ofLeader >= .oldestServed }

    /// Whether this leader may end the opening.
    ///
    /// It does not wait for silent members, because a majority must suffice to serve. A member that answers
    /// may be about to object. A full disk does not prevent the activation, since deletes need it too.
    var mayActivateServedFormat: Bool {
        isFit && hasSpaceForDeletes && identity.state == .consistent
            && survey.holders(of: .oldestServed).allSatisfy { !survey.isAnswering($0.id) }
    }

    /// Stops this node if a member runs a release or an option that needs an older format.
    mutating func stopIfOpeningIsRefused(by report: NodeReport) {
        guard report.allows < .oldestServed, !hasServedFormat, activeFormat < .oldestServed else { return }
        let cause: FormatHolder.Obstacle = report.reads < .oldestServed ? .oldVersion : .holdFormat
        formats.isOpeningRefused = true
        effects.append(.refuseToOpen(FormatHolder(id: report.node, cause: cause)))
    }

    /// Asks for a snapshot if a start would replay a committed activation, and the older format before it.
    /// The node calls this when it starts too, because it may have stopped before that snapshot.
    mutating func replaceOldLog() {
        let committed = raft.configuration(at: raft.commit)
        let first = snapshot?.configuration ?? raft.configuration(at: LogIndex(1))
        let format = committed.membership.roster.format
        if format >= .oldestServed, format > first.membership.roster.format {
            nextSnapshot.activation = committed.index
        }
    }
}
