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
        if !isExplained, let trouble = NodeCondition(replica.view).trouble(of: node) { own.append(trouble) }
        guard let throttled = troubleRecord.throttling.trouble(of: node) else {
            return own + replica.warnings
        }
        // Its own pauses look like a long way to the peers.
        return own + [throttled] + replica.warnings.filter { $0.code != .farLeader || $0.member != node }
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
            log(level, "[\(trouble.code.rawValue)] \(trouble.text)")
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
            let member = trouble.member.map { " of node \($0)" } ?? ""
            log(.notice, "the trouble \(trouble.code.rawValue)\(member) is over")
        }
    }
}

extension Trouble {
    var text: String { message + (command.map { " Run: \($0)" } ?? "") }

    fileprivate func isSame(as other: Trouble) -> Bool { code == other.code && member == other.member }

    var warning: Status.StatusWarning {
        Status.StatusWarning(
            code: code.rawValue, severity: severity.rawValue, member: member?.rawValue, message: message,
            command: command)
    }
}

extension NodeCondition {
    /// An outdated disk has a trouble with more details.
    fileprivate func trouble(of node: NodeID) -> Trouble? {
        guard let code = Trouble.Code(rawValue: rawValue) else { return nil }
        return Trouble(code, node, "Node \(node): \(detail).", "")
    }
}
