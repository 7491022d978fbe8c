// Chooses how much of the past the cluster keeps, and warns when that is less than expected (rule 40).
internal import RaftCore
public import RastKeyValue
internal import RastWire

/// The limits of versions and history that this node proposes as leader.
public struct PastLimits: Sendable {
    public private(set) var versionBytes: Int
    public private(set) var history: Store.HistoryLimits
    fileprivate(set) var warnings: [Trouble] = []
    var nextReview = Instant(nanoseconds: 0)
    /// See ``PastReport/diskBytes``.
    fileprivate var diskBytes = Self.unlimited
    /// The space for the past on the disks of a majority. It follows them with hysteresis.
    private var spaceBytes = Self.unlimited
    /// The store's count of displaced versions, and when it last rose.
    fileprivate var displaced: (count: Int, at: Instant?)

    fileprivate static let unlimited = 1 << 50
    /// A smaller past frees no space that is worth its loss.
    fileprivate static let spaceBytesMin = 2 << 20

    init(_ settings: Replica.Options, _ store: borrowing Store) {
        (versionBytes, history) = (settings.versionBytesMax, settings.store)
        displaced = (store.versions.displacedCount, nil)
    }

    /// Takes the configured limits, and lowers them if the disks have less space. Each may then have half.
    fileprivate mutating func fit(_ versions: Int, _ events: Store.HistoryLimits, into space: Int) {
        if space < spaceBytes || space / 3 > spaceBytes / 2 {
            spaceBytes = max(space / 8 * 7, Self.spaceBytesMin)
        }
        (versionBytes, history) = (versions, events)
        guard versions + events.memoryBytes > spaceBytes else { return }
        let share = max(spaceBytes / 2, spaceBytes - versions)
        if events.memoryBytes > share {
            let eventBytes = Store.HistoryLimits(historyEvents: 1, historyBytes: 0).memoryBytes
            history.historyEvents = min(events.historyEvents, share / 2 / eventBytes)
            history.historyBytes = min(events.historyBytes, share - history.historyEvents * eventBytes)
        }
        versionBytes = min(versions, spaceBytes - history.memoryBytes)
    }
}

extension Replica {
    /// Reports the space that this node's files may take: their present size, and the free space beyond
    /// `--disk-reserve`.
    public mutating func diskCapacity(_ bytes: UInt64) {
        // The volume holds two snapshots, each a third larger than the memory. The past leaves a third of
        // the rest to the log.
        let rest = Int(min(bytes, UInt64(PastLimits.unlimited))) - store.memoryBytes / 3 * 8
        past.diskBytes = max(0, rest / 4)
        past.nextReview = now
    }

    var ownPastReport: PastReport {
        PastReport(
            versionBytes: settings.versionBytesMax, historyEvents: settings.store.historyEvents,
            historyBytes: settings.store.historyBytes, diskBytes: past.diskBytes)
    }

    private func pastReport(of id: NodeID) -> PastReport? {
        id == settings.node ? ownPastReport : contacts[id]?.report?.past
    }

    /// The highest budget of versions that a majority of the voters allows. So one member with a small budget
    /// does not drop the versions of all, by leading for a moment.
    private var majorityVersionBytes: Int {
        let unknown = store.versions.summary?.bytesMax ?? settings.versionBytesMax
        let budgets = raft.membership.voters.map { pastReport(of: $0)?.versionBytes ?? unknown }.sorted(by: >)
        return min(budgets.isEmpty ? unknown : budgets[budgets.count / 2], Versions.bytesRange.upperBound)
    }

    /// The space for the past on the disks of a majority. Writes need no other disk: a full leader transfers
    /// its leadership. So one disk that fills up, perhaps with other files, does not end the undo of all.
    private var majorityDiskBytes: Int {
        let voters = raft.membership.voters
        let present = voters.filter { id in
            id == settings.node
                || raft.progress(of: id).map { now - $0.lastHeard < ReplicaTimes.absence } ?? true
        }
        let sizes = (present.count > voters.count / 2 ? present : voters)
            .map { pastReport(of: $0)?.diskBytes ?? PastLimits.unlimited }.sorted(by: >)
        return sizes.isEmpty ? PastLimits.unlimited : sizes[voters.count / 2]
    }

    /// Called once a second, after a measurement of the disk, and when this node becomes the leader.
    mutating func reviewPastLimits() {
        past.nextReview = now + ReplicaTimes.pastReview
        let versions = logFormat >= .folderVersions ? majorityVersionBytes : settings.versionBytesMax
        let space = majorityDiskBytes
        past.fit(versions, settings.store, into: space)
        let count = store.versions.displacedCount
        past.displaced = (count, count > past.displaced.count ? now : past.displaced.at)
        let dropped = displacedWarning(isLimitedByDisks: past.versionBytes < versions)
        past.warnings =
            [differentLimitsWarning, shortenedWarning(from: versions, to: space), dropped]
            .compactMap(\.self) + smallDiskWarnings(beside: space)
    }

    /// Proposes this leader's limits of the store, if that has others: they are part of the state (rule 20).
    ///
    /// It does so when its first entry is applied, and again when the disks call for it.
    mutating func proposePastLimitsIfDue() {
        // A higher budget of versions can wait for the next write, whose clock carries it.
        let hasTooManyVersions = store.versions.bytes > past.versionBytes && wallClock != nil
        guard store.settings != past.history || hasTooManyVersions, applied >= leading.limitsEntry,
            mayProposeUpkeep, raft.log.term(at: applied) == raft.term,
            !raft.lacksDiskSpace || hasTooManyVersions
                || store.history.memoryBytes > past.history.memoryBytes,
            // The entry is refused during a leadership transfer. If that fails, the leader proposes again.
            let entry = proposeEntry()
        else { return }
        append(at: entry) { [limits = past.history] in Command.append(limits, at: $0, to: &$1) }
        leading.limitsEntry = entry.index
    }

    // Warnings ----------------------------------------------------------------------------------------------

    private var differentLimitsWarning: Trouble? {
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
        return Trouble(
            .pastLimitsDiffer, nil,
            "The members have different limits for versions and history: "
                + differences.joined(separator: "; ")
                + ".", "Give all the same flags, because the defaults follow their memory.")
    }

    /// Only once the lowered limits are about to matter.
    private func shortenedWarning(from versions: Int, to space: Int) -> Trouble? {
        let (events, limits) = (store.history, past.history)
        guard raft.role == .leader,
            past.versionBytes < versions && store.versions.bytes > past.versionBytes / 2
                || limits != settings.store
                    && (events.count > limits.historyEvents / 2 || events.bytes > limits.historyBytes / 2)
        else { return nil }
        let small = raft.membership.voters.sorted().filter { pastReport(of: $0)?.diskBytes ?? .max <= space }
        return Trouble(
            .pastShortened, nil,
            "The disks are too small for versions and history: they are limited to \(past.versionBytes) and "
                + "\(limits.memoryBytes) bytes, so that writes continue.",
            "Free some space on "
                + small.map { "node \($0)" }.joined(separator: ", ") + ".")
    }

    /// The members whose disks have too little space for the past that the majority keeps.
    private func smallDiskWarnings(beside space: Int) -> [Trouble] {
        let kept = store.versions.bytes + store.history.memoryBytes
        return raft.membership.all.sorted().compactMap { id in
            guard let own = pastReport(of: id)?.diskBytes, own < space / 4 * 3,
                max(own, PastLimits.spaceBytesMin) < kept
            else { return nil }
            return Trouble(
                .pastExceedsDisk, id,
                "The disk of node \(id) is too small for versions and history: it may fill up.",
                "Free some "
                    + "space, or lower --versions-bytes and --history-bytes on all members.")
        }
    }

    private func displacedWarning(isLimitedByDisks: Bool) -> Trouble? {
        guard let at = past.displaced.at, now - at < ReplicaTimes.droppedVersionsWarning,
            let bytesMax = store.versions.summary?.bytesMax, bytesMax > 0 || settings.versionBytesMax > 0
        else { return nil }
        let remedy = isLimitedByDisks ? "free some disk space" : "raise --versions-bytes"
        return Trouble(
            .versionsDropped, nil,
            "Old versions were dropped in the last 10 minutes: they exceed their budget of "
                + "\(bytesMax) bytes.", "To keep more, \(remedy).")
    }
}
