// Assembles the list of troubles, and logs when each begins and ends (rule 46).
internal import RaftCore
internal import RastAPI
public import RastReplica

/// The troubles of the last reviews.
struct TroubleRecord {
    fileprivate struct Entry {
        var trouble: Trouble
        /// Since when each review has found it.
        var since: Instant?
        var lastSeen: Instant
        var isLogged = false
    }

    fileprivate var entries: [Entry] = []
    var throttling = ThrottlingMeter()

    fileprivate func position(of trouble: Trouble) -> Int? {
        entries.firstIndex { $0.trouble.isSame(as: trouble) && $0.trouble.step == trouble.step }
    }

    fileprivate func hasLasted(_ trouble: Trouble, at now: Instant) -> Bool {
        position(of: trouble).flatMap { entries[$0].since }.map { now - $0 >= ReplicaTimes.lastingTrouble }
            ?? false
    }
}

extension Service {
    /// All troubles that this node knows: its own first, then those of the cluster.
    public var troubles: [Trouble] {
        var shown: [Trouble] = []
        for trouble in suspectedTroubles where !shown.contains(where: trouble.isSame) {
            if !trouble.mustLast || troubleRecord.hasLasted(trouble, at: now) { shown.append(trouble) }
        }
        return shown
    }

    private var suspectedTroubles: [Trouble] {
        let lost = [lostFilesTrouble].compactMap { $0 }
        if isBrieflyTroubled { return lost + replica.warnings }
        var own = lost + replica.problems
        let isExplained = own.contains {
            $0.code == .majorityLost || $0.member == node && ![.behind, .leaderUnreachable].contains($0.code)
        }
        if !isExplained, let trouble = conditionTrouble { own.append(trouble) }
        guard let throttled = troubleRecord.throttling.trouble(of: node) else {
            return own + replica.warnings
        }
        // Its own pauses look like a long way to the peers.
        return own + [throttled] + replica.warnings.filter { $0.code != .farLeader || $0.member != node }
    }

    /// The general warning for this node's condition. ``Replica/problems`` may know the cause.
    var conditionTrouble: Trouble? {
        let text: (fact: String, step: String)
        switch condition {
        case .healthy, .outdatedDisk: return nil
        case .corrupted:
            text = (
                "has a corrupted log or snapshot",
                "The leader will repair it. If no leader can be elected, stop all members, and compare "
                    + "them with `rast recover`"
            )
        case .lostData: text = ("has lost its data", "It will vote again once the leader has readmitted it")
        case .divergedState: text = ("has diverged from the majority", "It is being repaired")
        case .otherCluster:
            text = (
                "and its peers hold data of different clusters",
                "Keep the data directory with the right data, move the others away, and restart those nodes"
            )
        case .diskFull: text = ("has a full disk, so writes get 507", DiskSpaceRecord.advice)
        case .diskFailed: text = ("failed to write to its disk", DiskSpaceRecord.failureAdvice)
        }
        return Trouble.Code(rawValue: condition.rawValue).map {
            Trouble($0, node, "Node \(node) \(text.fact).", text.step + ".")
        }
    }

    /// The socket's error, for a warning about a member that does not respond.
    private func connectionError(behind trouble: Trouble) -> String {
        guard [.memberDown, .memberNotStarted, .linkDown].contains(trouble.code),
            let peer = peers.first(where: { $0.id == trouble.member }),
            !peer.isReachable || trouble.code != .linkDown, let error = peer.lastError
        else { return "" }
        return " Last error at \(peer.peerURL): \(error)."
    }

    /// Logs this node's own troubles at once, and the others when they have lasted.
    mutating func reviewTroubles() {
        let found = suspectedTroubles
        for trouble in found {
            let at = troubleRecord.position(of: trouble) ?? troubleRecord.entries.count
            if at == troubleRecord.entries.count {
                troubleRecord.entries.append(TroubleRecord.Entry(trouble: trouble, lastSeen: now))
            }
            let since = troubleRecord.entries[at].since ?? now
            (troubleRecord.entries[at].since, troubleRecord.entries[at].lastSeen) = (since, now)
            let isUrgent =
                trouble.severity == .critical || trouble.member == node && trouble.severity == .warning
            guard isUrgent && !trouble.mustLast || now - since >= ReplicaTimes.lastingTrouble,
                !exchange(&troubleRecord.entries[at].isLogged, with: true)
            else { continue }
            let level: LogMessage.Severity =
                switch trouble.severity {
                case .critical: .error
                case .warning: .warning
                case .notice: .notice
                }
            let fact = trouble.fact + connectionError(behind: trouble)
            log(level, "[\(trouble.code.rawValue)] \(fact) \(trouble.advice)")
        }
        var ended: [Trouble] = []
        for var entry in exchange(&troubleRecord.entries, with: []) {
            if entry.lastSeen < now { entry.since = nil }
            if now - entry.lastSeen < ReplicaTimes.lastingTrouble {
                troubleRecord.entries.append(entry)
            } else if entry.isLogged, !(found + ended).contains(where: entry.trouble.isSame) {
                ended.append(entry.trouble)
            }
        }
        // A trouble has an entry for each of its steps.
        for trouble in ended
        where !troubleRecord.entries.contains(where: { $0.isLogged && $0.trouble.isSame(as: trouble) }) {
            let member = trouble.member.map { " for node \($0)" } ?? ""
            log(.notice, "warning \(trouble.code.rawValue)\(member) is resolved")
        }
    }
}

extension Trouble {
    var text: String { "\(fact) \(advice)" }

    fileprivate var advice: String { step + (command.map { " Run: \($0)" } ?? "") }

    fileprivate func isSame(as other: Trouble) -> Bool { code == other.code && member == other.member }

    var warning: Status.StatusWarning {
        Status.StatusWarning(
            code: code.rawValue, severity: severity.rawValue, member: member?.rawValue, message: message,
            command: command)
    }
}
