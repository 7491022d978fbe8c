// Assembles the list of warnings, and logs when each begins and ends (rule 46).
internal import RaftCore
internal import RastAPI
public import RastReplica

/// The warnings of the last reviews.
struct WarningRecord {
    fileprivate struct Entry {
        var warning: NodeWarning
        /// Since when each review has found it.
        var since: Instant?
        var lastSeen: Instant
        var isLogged = false
    }

    fileprivate var entries: [Entry] = []
    var throttling = ThrottlingMeter()

    fileprivate func position(of warning: NodeWarning) -> Int? {
        entries.firstIndex { $0.warning.isSame(as: warning) && $0.warning.step == warning.step }
    }

    fileprivate func hasLasted(_ warning: NodeWarning, at now: Instant) -> Bool {
        position(of: warning).flatMap { entries[$0].since }.map { now - $0 >= ReplicaTimes.lastingWarning }
            ?? false
    }
}

extension Service {
    /// All warnings that this node knows: its own first, then those of the cluster.
    public var warnings: [NodeWarning] {
        var shown: [NodeWarning] = []
        for warning in suspectedWarnings where !shown.contains(where: warning.isSame) {
            if !warning.mustLast || warningRecord.hasLasted(warning, at: now) { shown.append(warning) }
        }
        return shown.map { replica.addingHost(to: $0) }
    }

    private var suspectedWarnings: [NodeWarning] {
        replica.protection.isFromInit ? detectedWarnings.map(\.fittedToInit) : detectedWarnings
    }

    private var detectedWarnings: [NodeWarning] {
        let lost = [lostFilesWarning].compactMap { $0 }
        let memory = [memoryWarning, slowEncoderWarning].compactMap { $0 }
        if isBrieflyUnhealthy { return lost + memory + replica.clusterWarnings }
        var own = lost + replica.ownWarnings
        let isExplained = own.contains {
            $0.code == .majorityLost || $0.member == node && ![.behind, .leaderUnreachable].contains($0.code)
        }
        if !isExplained, let warning = conditionWarning { own.append(warning) }
        own += memory
        guard let throttled = warningRecord.throttling.warning(of: node) else {
            return own + replica.clusterWarnings
        }
        // CPU throttling pauses this node, which inflates the round trips that it measures to its peers.
        // So `far_leader` would be a wrong diagnosis for it.
        return own + [throttled]
            + replica.clusterWarnings.filter { $0.code != .farLeader || $0.member != node }
    }

    /// The general warning for this node's condition. ``Replica/ownWarnings`` may know the cause.
    var conditionWarning: NodeWarning? {
        let text: (fact: String, step: String)
        switch condition {
        case .healthy, .outdatedDisk: return nil
        case .corrupted:
            text = (
                "has a corrupted log or snapshot",
                "The leader repairs it automatically. If no leader can be elected, stop all nodes and "
                    + "compare their data with `rast recover`"
            )
        case .lostData:
            text = (
                "has lost its data", "It copies the data from the leader automatically, and then votes again"
            )
        case .divergedState: text = ("has diverged from the majority", "It is being repaired automatically")
        case .otherCluster:
            text = (
                "and its peers hold data of different clusters",
                "Keep the correct data directory, move the others away, and restart those nodes"
            )
        case .diskFull: text = ("has a full disk, so writes fail with 507", DiskSpaceRecord.advice)
        case .diskFailed: text = ("failed to write to its disk", DiskSpaceRecord.failureAdvice)
        }
        return NodeWarning.Code(rawValue: condition.rawValue).map {
            NodeWarning($0, node, "Node \(node) \(text.fact).", text.step + ".")
        }
    }

    /// The socket's error, for a warning about a member that does not respond.
    private func connectionError(behind warning: NodeWarning) -> String {
        guard [.memberDown, .memberNotStarted, .linkDown].contains(warning.code),
            let peer = peers.first(where: { $0.id == warning.member }),
            !peer.isReachable || warning.code != .linkDown, let error = peer.lastError
        else { return "" }
        return " Last error at \(peer.peerURL): \(error)."
    }

    /// Logs this node's own warnings at once, and the others when they have lasted.
    mutating func reviewWarnings() {
        let found = suspectedWarnings
        for warning in found {
            let at = warningRecord.position(of: warning) ?? warningRecord.entries.count
            if at == warningRecord.entries.count {
                warningRecord.entries.append(WarningRecord.Entry(warning: warning, lastSeen: now))
            }
            let since = warningRecord.entries[at].since ?? now
            (warningRecord.entries[at].since, warningRecord.entries[at].lastSeen) = (since, now)
            let isUrgent =
                warning.severity == .critical || warning.member == node && warning.severity == .warning
            guard isUrgent && !warning.mustLast || now - since >= ReplicaTimes.lastingWarning,
                !exchange(&warningRecord.entries[at].isLogged, with: true)
            else { continue }
            let level: LogMessage.Severity =
                switch warning.severity {
                case .critical: .error
                case .warning: .warning
                case .notice: .notice
                }
            let fact = replica.addingHost(to: warning).fact + connectionError(behind: warning)
            log(level, "[\(warning.code.rawValue)] \(fact) \(warning.advice)", limitedAs: warning.logKind)
        }
        var ended: [NodeWarning] = []
        for var entry in exchange(&warningRecord.entries, with: []) {
            if entry.lastSeen < now { entry.since = nil }
            if now - entry.lastSeen < ReplicaTimes.lastingWarning {
                warningRecord.entries.append(entry)
            } else if entry.isLogged, !(found + ended).contains(where: entry.warning.isSame) {
                ended.append(entry.warning)
            }
        }
        // A warning has an entry for each of its steps.
        for warning in ended
        where !warningRecord.entries.contains(where: { $0.isLogged && $0.warning.isSame(as: warning) }) {
            let member = warning.member.map { " for node \($0)" } ?? ""
            log(.notice, "warning \(warning.code.rawValue)\(member) is resolved", limitedAs: warning.logKind)
        }
    }
}

extension NodeWarning {
    var text: String { "\(fact) \(advice)" }

    fileprivate var advice: String {
        guard let command else { return step }
        return step.hasSuffix(":") ? "\(step) \(command)" : "\(step) Run: \(command)"
    }

    /// A warning and its resolution share a rate limit, so the last line shows the current state.
    fileprivate var logKind: LimitedMessages { .changes(of: "\(code.rawValue) \(member?.rawValue ?? 0)") }

    fileprivate func isSame(as other: NodeWarning) -> Bool { code == other.code && member == other.member }

    var forStatus: Status.StatusWarning {
        Status.StatusWarning(
            code: code.rawValue, severity: severity.rawValue, member: member?.rawValue, message: message,
            command: command)
    }
}
