// The warnings that the log, /status, /metrics, `rast status` and the dashboard show (rule 46).
public import RaftCore

/// A condition that an operator should correct.
public struct NodeWarning: Hashable, Sendable {
    /// The names for programs. troubleshooting.md has a row for each.
    public enum Code: String, CaseIterable, Sendable {
        case writesStalled = "writes_stalled"
        case noLeader = "no_leader"
        case majorityLost = "majority_lost"
        case statesDiffer = "states_differ"
        case otherCluster = "other_cluster"
        case storeFull = "store_full"
        case diskFull = "disk_full"
        case diskFailed = "disk_failed"

        case memberDown = "member_down"
        case memberStuck = "member_stuck"
        case memberOutdated = "member_outdated"
        case learnerBehind = "learner_behind"
        case behind, removed
        case notAdmitted = "not_admitted"
        case duplicateNode = "duplicate_node"
        case outdatedDisk = "outdated_disk"
        case lostData = "wiped"
        case corrupted = "damaged"
        case divergedState = "wrong_state"
        case leaderUnreachable = "leader_unreachable"
        case linkDown = "link_down"
        case handshakeRefused = "handshake_refused"
        case slowDisk = "slow_disk"
        case cpuThrottled = "cpu_throttled"
        case farLeader = "far_leader"
        case clockSkew = "clock_skew"
        case storeNearLimit = "store_near_limit"
        case memoryNearLimit = "memory_near_limit"
        case quotaNearLimit = "quota_near_limit"
        case connectionsNearLimit = "connections_near_limit"
        case idempotencyNearLimit = "idempotency_near_limit"
        case certificateExpires = "certificate_expires"
        case lessProtected = "less_protected"
        case clientsRefused = "clients_refused"
        case tokensDiffer = "tokens_differ"
        case tokensReloadFailed = "tokens_reload_failed"
        case pastShortened = "past_shortened"
        case pastExceedsDisk = "past_exceeds_disk"
        case pastExceedsMemory = "past_exceeds_memory"

        case evenVoters = "even_voters"
        case memberNotStarted = "member_not_started"
        case noAdminToken = "no_admin_token"
        case formatHeldBack = "format_held_back"
        case pastLimitsDiffer = "past_limits_differ"
        case versionsDropped = "versions_dropped"
    }

    public enum Severity: String, Sendable {
        /// Writes fail, or a node takes none until an operator acts.
        case critical
        case warning
        /// It is a normal part of a change of members, an upgrade or a busy store, unless it lasts.
        case notice
    }

    public let code: Code
    public let member: NodeID?
    /// The observation, with its numbers.
    public internal(set) var fact: String
    /// The next step. It has no measured numbers, so it stays the same while the warning lasts.
    public let step: String
    /// It is safe to paste, once its placeholders in capitals are replaced.
    public let command: String?
    /// It follows from a measurement, and counts only after ``ReplicaTimes/lastingWarning``.
    public private(set) var mustLast = false

    public init(_ code: Code, _ member: NodeID?, _ fact: String, _ step: String, command: String? = nil) {
        (self.code, self.member, self.fact, self.step, self.command) = (code, member, fact, step, command)
    }

    public var message: String { "\(fact) \(step)" }

    public var severity: Severity {
        switch code {
        case .writesStalled, .noLeader, .majorityLost, .statesDiffer, .otherCluster, .storeFull, .diskFull,
            .diskFailed:
            .critical
        case .noAdminToken: .notice
        case .memberDown, .memberStuck, .memberOutdated, .learnerBehind, .behind, .removed, .notAdmitted,
            .duplicateNode, .outdatedDisk, .lostData, .corrupted, .divergedState, .leaderUnreachable,
            .linkDown,
            .handshakeRefused, .slowDisk, .cpuThrottled, .farLeader, .clockSkew, .storeNearLimit,
            .connectionsNearLimit,
            .idempotencyNearLimit, .certificateExpires, .lessProtected, .tokensDiffer, .tokensReloadFailed,
            .pastShortened, .quotaNearLimit, .pastExceedsDisk, .pastExceedsMemory, .clientsRefused,
            .memoryNearLimit:
            .warning
        case .evenVoters, .memberNotStarted, .formatHeldBack, .pastLimitsDiffer, .versionsDropped: .notice
        }
    }

    package var onceLasting: NodeWarning {
        var warning = self
        warning.mustLast = true
        return warning
    }
}

/// URLs come from other nodes, and end up in commands that people paste.
func shellWord(_ url: String) -> String {
    let isPlain = url.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ":/.-_[]".contains($0)) }
    return isPlain && !url.isEmpty ? url : "URL"
}
