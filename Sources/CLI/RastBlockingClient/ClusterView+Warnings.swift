// The parts of a node's status that call for action: warnings, and the format of the cluster.
public import RastClientCore

extension ClusterView {
    /// The leader's warnings, or else another member's, and those of each node about itself.
    public var warnings: [ClusterWarning] {
        var warnings = mostInformed?.warnings ?? []
        for status in rows.compactMap(\.status) {
            // A copy of the leader may call only the followers.
            for own in status.warnings where own.member == status.id || own.code == "duplicate_node" {
                // A node knows more about itself than it reports to others.
                let same = warnings.firstIndex { $0.code == own.code && $0.member == own.member }
                if let same { warnings[same] = own } else { warnings.append(own) }
            }
        }
        return withoutSymptoms(warnings)
    }

    /// Drops the warnings that another warning explains, because their advice would be wrong.
    private func withoutSymptoms(_ warnings: [ClusterWarning]) -> [ClusterWarning] {
        // The leader takes a node that it ignores for a silent one.
        let ignored = warnings.filter { ["outdated_disk", "other_cluster"].contains($0.code) }.map(\.member)
        // While two clusters block each other, neither can commit a change or admit the empty nodes.
        let isBlocked =
            warnings.contains { $0.code == "other_cluster" }
            && (leaderID == nil || leader?.condition == "other_cluster")
        return warnings.filter { warning in
            switch warning.code {
            case "member_down", "link_down": !ignored.contains(warning.member)
            case "no_leader", "majority_lost", "not_admitted", "wiped", "even_voters": !isBlocked
            default: true
            }
        }
    }

    /// Nil if no member responded. A corrupted node may have lost its record of the format.
    public var format: FormatSummary? { mostInformed?.condition == "damaged" ? nil : mostInformed?.format }

    /// The leader, or else the member with the most committed entries.
    private var mostInformed: NodeStatus? {
        leader
            ?? rows.compactMap(\.status).filter { $0.role != "removed" }.max {
                $0.commitIndex < $1.commitIndex
            }
    }
}
