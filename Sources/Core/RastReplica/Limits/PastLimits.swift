// Chooses how much of the past the cluster keeps, and warns when that is less than expected (rule 40).
internal import RaftCore
internal import RastJSON
public import RastKeyValue
internal import RastWire

/// The limits of versions and history that this node proposes as leader.
///
/// The *past* is the kept versions and the events together. Its limits are replicated state, but each member
/// has its own flags and its own disk. A lower limit drops data on all members, and raising it again brings
/// nothing back. So no single member may lower it.
///
/// Members report their flags and their disk space. A limit changes only if a majority of the *seats* wants a
/// higher or a lower value. The seats are the voters, and the learners that will become voters. The result is
/// then lowered to fit the disks of a majority. Lost space and lost voters count only after 30 s, because
/// other files may fill a disk for a moment, and a removed voter may be about to be replaced.
///
/// For example, the budget of versions is 64 MiB, and one of three voters restarts with 8 MiB. Nothing
/// changes, even while that voter leads, or is one of two voters during a replacement. When a second of the
/// three has 8 MiB, the leader proposes that budget.
public struct PastLimits: Sendable {
    public private(set) var versionBytes: Int
    public private(set) var history: Store.HistoryLimits
    fileprivate(set) var warnings: [NodeWarning] = []
    var nextReview = Instant(nanoseconds: 0)
    /// The limits of the history before they are fitted to the disks.
    fileprivate private(set) var configuredHistory: Store.HistoryLimits
    /// See ``PastReport/diskBytes``.
    fileprivate var diskBytes = Self.unlimited
    /// The space that this node's files may take. Other files may take a part of it for a moment.
    fileprivate var capacity = RecentPeak()
    /// The number of voters. A removed one may be about to be replaced.
    fileprivate var seats = RecentPeak()
    /// The space for the past on the disks of a majority. It follows them with hysteresis.
    private var spaceBytes = Self.unlimited
    /// The store's count of displaced versions, and when it last rose.
    fileprivate var displaced: (count: Int, at: Instant?)

    fileprivate static let unlimited = 1 << 50
    /// A smaller past frees no space that is worth its loss.
    fileprivate static let spaceBytesMin = 2 << 20

    init(_ settings: Replica.Options, _ store: borrowing Store) {
        (versionBytes, history) = (settings.versionBytesMax, settings.store)
        configuredHistory = settings.store
        displaced = (store.versions.displacedCount, nil)
    }

    /// The most voters within ``ReplicaTimes/absence``.
    public var seatCount: Int { seats.highest }

    /// Takes the configured limits, and lowers them to fit the disks.
    fileprivate mutating func fit(_ versions: Int, _ events: Store.HistoryLimits, into space: Int) {
        if space < spaceBytes || space / 3 > spaceBytes / 2 {
            spaceBytes = max(space / 8 * 7, Self.spaceBytesMin)
        }
        configuredHistory = events
        // A snapshot has the buffers too, which take a third of the versions' space.
        let wanted = versions + Versions.bufferBytes(beside: versions)
        (versionBytes, history) = Self.limits(wanted, events, within: spaceBytes)
        versionBytes = versionBytes < wanted ? versionBytes / 3 * 2 : versions
    }

    /// These limits, or lower ones that take `total` bytes together. Each may then have half.
    package static func limits(
        _ versions: Int, _ events: Store.HistoryLimits, within total: Int
    ) -> (versionBytes: Int, history: Store.HistoryLimits) {
        guard versions + events.memoryBytes > total else { return (versions, events) }
        var history = events
        let share = max(total / 2, total - versions)
        if events.memoryBytes > share {
            let eventBytes = Store.HistoryLimits(historyEvents: 1, historyBytes: 0).memoryBytes
            history.historyEvents = min(events.historyEvents, share / 2 / eventBytes)
            history.historyBytes = min(events.historyBytes, share - history.historyEvents * eventBytes)
        }
        return (min(versions, total - history.memoryBytes), history)
    }
}

/// The highest value that a number has had within ``ReplicaTimes/absence`` before its last measurement.
private struct RecentPeak {
    /// Falling values, each with the moment until which it counts. The last one is the present value.
    private var values: [(value: Int, until: Instant?)] = []

    var highest: Int { values.first?.value ?? 0 }

    mutating func record(_ value: Int, at now: Instant) {
        if !values.isEmpty { values[values.count - 1].until = now + ReplicaTimes.absence }
        values.removeAll { $0.value <= value || $0.until ?? now <= now }
        values.append((value, nil))
    }
}

extension Replica {
    /// Reports the space that this node's files may take: their present size, and the free space beyond
    /// `--disk-reserve`.
    public mutating func diskCapacity(_ bytes: UInt64) {
        past.capacity.record(Int(min(bytes, UInt64(PastLimits.unlimited))), at: now)
        // The volume holds two snapshots, each a third larger than the memory. The past leaves a third of
        // the rest to the log.
        let rest = past.capacity.highest - store.memoryBytes / 3 * 8
        past.diskBytes = max(0, rest / 4)
        past.nextReview = now
    }

    var ownPastReport: PastReport {
        var report = PastReport(
            versionBytes: settings.versionBytesMax, historyEvents: settings.store.historyEvents,
            historyBytes: settings.store.historyBytes, diskBytes: past.diskBytes)
        report.memoryBytes = settings.pastMemoryBytes
        return report
    }

    private func pastReport(of id: NodeID) -> PastReport? {
        id == settings.node ? ownPastReport : contacts[id]?.report?.past
    }

    /// A voter that has lost its data is a rising learner until it has caught up.
    var seatedMembers: [NodeID] { raft.membership.voters + raft.membership.rising }

    /// The value closest to the `present` one that no majority wants higher or lower.
    ///
    /// So one member with a small limit drops nothing: not by leading for a moment, and not as one of two
    /// while a third is replaced.
    private func majorityLimit(
        _ limit: (PastReport) -> Int, present: Int, in range: ClosedRange<Int>
    ) -> Int {
        let limits = seatedMembers.map { pastReport(of: $0).map(limit) ?? present }.sorted(by: >)
        guard !limits.isEmpty else { return present }
        let chosen = min(max(present, limits[limits.count / 2]), limits[(limits.count - 1) / 2])
        return min(max(chosen, range.lowerBound), range.upperBound)
    }

    private var majorityVersionBytes: Int {
        let present = store.versions.summary?.bytesMax ?? settings.versionBytesMax
        return majorityLimit(\.versionBytes, present: present, in: Versions.bytesRange)
    }

    private var majorityHistory: Store.HistoryLimits {
        typealias Limits = Store.HistoryLimits
        // A new cluster has no events to lose, so it need not wait for the reports.
        let present = store.revision == .empty ? settings.store : store.historyLimits
        return Limits(
            historyEvents: majorityLimit(
                \.historyEvents, present: present.historyEvents, in: Limits.historyEventsRange),
            historyBytes: majorityLimit(
                \.historyBytes, present: present.historyBytes, in: Limits.historyBytesRange))
    }

    /// The space for the past on the disks of a majority. Writes need no other disk: a full leader transfers
    /// its leadership. So one disk that fills up, perhaps with other files, does not end the undo of all.
    private var majorityDiskBytes: Int {
        let voters = raft.membership.voters
        return max(
            diskBytes(ofMajorityIn: voters, vacancies: max(0, past.seatCount - voters.count)),
            diskBytes(ofMajorityIn: seatedMembers, vacancies: 0))
    }

    private func diskBytes(ofMajorityIn members: [NodeID], vacancies: Int) -> Int {
        let present = members.filter { id in
            id == settings.node
                || raft.progress(of: id).map { now - $0.lastHeard < ReplicaTimes.absence } ?? true
        }
        let vacant = [Int](repeating: PastLimits.unlimited, count: vacancies)
        // Half of the voters lower no limit. So a second or fourth voter drops nothing by joining.
        let majorityRank = (members.count + vacancies - 1) / 2
        let counted = present.count + vacancies > majorityRank ? present : members
        let sizes = vacant + counted.map { pastReport(of: $0)?.diskBytes ?? PastLimits.unlimited }
        return sizes.isEmpty ? PastLimits.unlimited : sizes.sorted(by: >)[majorityRank]
    }

    /// Called once a second, after a measurement of the disk, and when this node becomes the leader.
    mutating func reviewPastLimits() {
        past.nextReview = now + ReplicaTimes.pastReview
        past.seats.record(raft.membership.voters.count, at: now)
        let versions = majorityVersionBytes
        let space = majorityDiskBytes
        let history = majorityHistory
        past.fit(versions, history, into: space)
        let count = store.versions.displacedCount
        past.displaced = (count, count > past.displaced.count ? now : past.displaced.at)
        let remedy = past.versionBytes < versions ? "free some disk space" : "raise --versions-bytes"
        let shortened = shortenedWarning(from: versions, to: space)
        past.warnings =
            [differentLimitsWarning, shortened, displacedWarning(remedy: remedy)].compactMap(\.self)
            + smallDiskWarnings(beside: space) + smallMemoryWarnings
    }

    /// Proposes this leader's limits of the store, if that has others: they are part of the state (rule 20).
    ///
    /// It does so when its first entry is applied, and again when the disks call for it.
    mutating func proposePastLimitsIfDue() {
        guard store.historyLimits != past.history || hasTooManyVersions, applied >= leading.limitsEntry,
            mayProposeUpkeep, raft.log.term(at: applied) == raft.term,
            !raft.lacksDiskSpace || hasTooManyVersions
                || store.history.memoryBytes > past.history.memoryBytes
        else { return }
        // The entry is refused during a leadership transfer. If that fails, the leader proposes again.
        guard let entry = proposeEntry() else { return }
        append(at: entry) { [limits = past.history] in Command.append(limits, at: $0, to: &$1) }
        leading.limitsEntry = entry.index
    }

    /// Whether the versions exceed a lowered budget that the store does not have yet. The leader's clock
    /// carries the budget into the log, so any other change of it can wait for the next write.
    private var hasTooManyVersions: Bool {
        wallClock != nil && store.versions.summary?.bytesMax ?? 0 > past.versionBytes
            && store.versions.bytes > past.versionBytes
    }

    // Warnings ----------------------------------------------------------------------------------------------

    private var differentLimitsWarning: NodeWarning? {
        let reports = raft.membership.all.sorted().compactMap { id in pastReport(of: id).map { (id, $0) } }
        let flags: [(String, (PastReport) -> Int)] = [
            ("--versions-bytes", { $0.versionBytes }), ("--history-events", { $0.historyEvents }),
            ("--history-bytes", { $0.historyBytes }),
        ]
        let differences = flags.compactMap { flag, number -> String? in
            guard reports.contains(where: { number($0.1) != number(reports[0].1) }) else { return nil }
            return "\(flag) is " + reports.map { "\(number($1)) on node \($0)" }.joined(separator: ", ")
        }
        guard !differences.isEmpty else { return nil }
        return NodeWarning(
            .pastLimitsDiffer, nil,
            "The members have different limits for versions and history: "
                + differences.joined(separator: "; ")
                + ".", "Set the same flags on all nodes, because the defaults depend on each node's memory.")
    }

    /// Only once the lowered limits are about to matter.
    private func shortenedWarning(from versions: Int, to space: Int) -> NodeWarning? {
        let (events, limits) = (store.history, past.history)
        guard raft.role == .leader,
            past.versionBytes < versions && store.versions.bytes > past.versionBytes / 2
                || limits != past.configuredHistory
                    && (events.count > limits.historyEvents / 2 || events.bytes > limits.historyBytes / 2)
        else { return nil }
        let small = raft.membership.voters.sorted().filter { pastReport(of: $0)?.diskBytes ?? .max <= space }
        return NodeWarning(
            .pastShortened, nil,
            "The disks are too small for versions and history, which are now limited to "
                + "\(readable(bytes: past.versionBytes)) and \(readable(bytes: limits.memoryBytes)) "
                + "to leave room for writes.",
            "Free some space on "
                + small.map { "node \($0)" }.joined(separator: ", ") + ".")
    }

    /// The members whose disks have too little space for the past that the majority keeps.
    private func smallDiskWarnings(beside space: Int) -> [NodeWarning] {
        let kept = store.versions.bytes + store.history.memoryBytes
        return raft.membership.all.sorted().compactMap { id in
            guard let own = pastReport(of: id)?.diskBytes, own < space / 4 * 3,
                max(own, PastLimits.spaceBytesMin) < kept
            else { return nil }
            return NodeWarning(
                .pastExceedsDisk, id,
                "The disk of node \(id) is too small for versions and history, and may fill up.",
                "Free some space, or lower --versions-bytes and --history-bytes on all members.")
        }
    }

    /// The members whose memory cannot hold the past that the majority keeps. They lower no limit, because
    /// that would drop the versions of all members for good. So the warning comes before the past has grown.
    private var smallMemoryWarnings: [NodeWarning] {
        let bytes = past.versionBytes + past.history.memoryBytes
        return raft.membership.all.sorted().compactMap { id in
            // The defaults differ a little between equal machines.
            guard let report = pastReport(of: id), let memory = report.memoryBytes, memory < bytes / 8 * 7
            else { return nil }
            return NodeWarning(
                .pastExceedsMemory, id,
                "Node \(id) may run out of memory: it has \(readable(bytes: memory)) for versions and "
                    + "history, but the cluster keeps up to \(readable(bytes: bytes)).",
                "Add memory to the node, or lower the limits on all nodes, which drops older versions: "
                    + "--versions-bytes \(report.versionBytes) --history-events \(report.historyEvents) "
                    + "--history-bytes \(report.historyBytes).")
        }
    }

    private func displacedWarning(remedy: String) -> NodeWarning? {
        guard let at = past.displaced.at, now - at < ReplicaTimes.droppedVersionsWarning,
            let bytesMax = store.versions.summary?.bytesMax, bytesMax > 0 || settings.versionBytesMax > 0
        else { return nil }
        return NodeWarning(
            .versionsDropped, nil,
            "Old versions were dropped in the last 10 minutes to stay within the limit of "
                + "\(readable(bytes: bytesMax)).", "To keep more versions, \(remedy).")
    }
}
