// The limits of versions and history must follow a majority of the voters, whichever one leads (rule 40).
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode
internal import RastReplica
internal import RastWire

extension Checkers {
    private static let smallDiskBytes = 32 << 20
    /// A leader knows the limits of all voters after this time: it asks and reviews once a second.
    private static let learningTime = 4_000 * millisecond

    /// A removed member may be replaced within this time.
    private static let vacancyTime = 32_000 * millisecond

    /// In every fourth run, about half of the nodes have a disk that is too small for the default limits.
    private var hasSmallDisks: Bool { plan.seed >> 2 & 3 == 1 && !plan.isOperated }

    private func hasSmallDisk(_ node: Machine) -> Bool {
        hasSmallDisks && mix(plan.seed, UInt64(node.index)) >> 20 & 1 == 0
    }

    /// Tells a node the size of its disk, and checks the limits that it proposes once the faults have ended.
    func measureDisk(of node: Machine) throws(Violation) {
        guard let process = node.process else { return }
        if hasSmallDisk(node) { process.replica.diskCapacity(UInt64(Self.smallDiskBytes)) }
        if plan.seed >> 2 & 3 == 2, !plan.isOperated { fillDiskBriefly(of: process) }
        guard !world.hasFaults, process.leads,
            nodes.allSatisfy({ !$0.hasFailedForGood }),
            let problem = problem(withPastLimitsOf: process)
        else {
            process.wrongPastLimitsSince = nil
            return
        }
        let since = process.wrongPastLimitsSince ?? world.now
        process.wrongPastLimitsSince = since
        let hasVacancy = process.replica.past.seatCount > process.replica.raft.membership.voters.count
        guard world.now - since >= Self.learningTime + (hasVacancy ? Self.vacancyTime : 0) else { return }
        throw Violation("past limits: leader \(node.id) \(problem)")
    }

    /// Other files fill all disks for 3 s in every 10 s. That must not shorten the past.
    private func fillDiskBriefly(of process: NodeProcess) {
        let now = process.replica.time
        let isBrief = process.hadDiskSpaceAt.map { now - $0 < .milliseconds(10_000) } ?? false
        let isFull = isBrief && (3...5).contains(world.now / (1_000 * millisecond) % 10)
        if !isFull { process.hadDiskSpaceAt = now }
        process.replica.diskCapacity(isFull ? 0 : 1 << 40)
    }

    /// A leader may lower a limit of the store only if a majority wants that. Called after each iteration.
    func checkLoweredLimits(_ node: Machine) throws(Violation) {
        guard let process = node.process else { return }
        guard process.leads, !hasSmallDisks, process.replica.store.revision > .empty else {
            process.pastLimits = nil
            return
        }
        let before = process.pastLimits
        let now = ObservedPastLimits(process)
        process.pastLimits = now
        guard let before, before.term == now.term, before.proposed != now.proposed else { return }
        for limit in PastLimit.allCases {
            let lowered = now.proposed[limit]
            guard lowered < min(before.proposed[limit], before.stored[limit], now.stored[limit]) else {
                continue
            }
            let isWanted = [before.members, now.members].contains { members in
                let ids = members.voters + members.rising
                // A member's flags can change with a restart, which the leader learns later.
                let objecting = ids.count { lowestPastLimits(of: $0).map { $0[limit] > lowered } == true }
                return ids.count - objecting > ids.count / 2
            }
            guard !isWanted else { continue }
            throw Violation("past limits: leader \(node.id) lowers \(limit) to \(lowered) without a majority")
        }
    }

    /// A member that has moved has started on several machines.
    private func lowestPastLimits(of id: NodeID) -> PastLimitValues? {
        let limits = nodes.filter { $0.id == id }.compactMap(\.lowestPastLimits)
        return limits.first.map { first in limits.reduce(first) { $0.lowered(to: $1) } }
    }

    private func problem(withPastLimitsOf leader: NodeProcess) -> String? {
        let (members, past) = (leader.replica.raft.membership, leader.replica.past)
        let ids = members.voters + members.rising
        let seated = nodes.filter { ids.contains($0.id) && $0.isStarted && !$0.isPaused }
        let flags = seated.compactMap { $0.process.map { PastLimitValues($0.replica.settings) } }
        guard flags.count == ids.count, !leader.replica.isOpening else { return nil }
        if hasSmallDisks, !members.rising.isEmpty { return nil }
        guard seated.count(where: hasSmallDisk) <= seated.count / 2 else {
            let bytes = past.versionBytes + past.history.memoryBytes
            return bytes <= Self.smallDiskBytes / 4
                ? nil : "keeps \(bytes) bytes, which no majority can store"
        }
        let proposed = PastLimitValues(versionBytes: past.versionBytes, history: past.history)
        return PastLimit.allCases.first { limit in
            flags.count { $0[limit] > proposed[limit] } > ids.count / 2
                || flags.count { $0[limit] < proposed[limit] } > ids.count / 2
        }.map { "has \($0) of \(proposed[$0]), although a majority wants another value" }
    }
}

enum PastLimit: CaseIterable { case versionBytes, historyEvents, historyBytes }

struct PastLimitValues: Equatable {
    var versionBytes: Int
    var history: Store.HistoryLimits

    subscript(limit: PastLimit) -> Int {
        switch limit {
        case .versionBytes: versionBytes
        case .historyEvents: history.historyEvents
        case .historyBytes: history.historyBytes
        }
    }
}

extension PastLimitValues {
    init(_ settings: Replica.Options) {
        self.init(versionBytes: settings.versionBytesMax, history: settings.store)
    }

    /// The lower one of each limit.
    func lowered(to other: Self) -> Self {
        Self(
            versionBytes: min(versionBytes, other.versionBytes),
            history: Store.HistoryLimits(
                historyEvents: min(self[.historyEvents], other[.historyEvents]),
                historyBytes: min(self[.historyBytes], other[.historyBytes])))
    }
}

/// A leader's limits at the end of an iteration.
struct ObservedPastLimits {
    let term: Term
    let members: Membership
    let proposed: PastLimitValues
    let stored: PastLimitValues

    init(_ leader: NodeProcess) {
        (term, members) = (leader.replica.raft.term, leader.replica.raft.membership)
        proposed = PastLimitValues(
            versionBytes: leader.replica.past.versionBytes, history: leader.replica.past.history)
        stored = PastLimitValues(
            versionBytes: leader.replica.store.versions.summary?.bytesMax ?? 0,
            history: leader.replica.store.historyLimits)
    }
}
