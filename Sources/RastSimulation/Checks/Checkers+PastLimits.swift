// The limits of versions and history must follow a majority of the voters, whichever one leads (rule 40).
internal import RaftCore
internal import RastKeyValue
internal import RastReplica
internal import RastWire

extension Checkers {
    private static let smallDiskBytes = 32 << 20
    /// A leader knows the limits of all voters after this time: it asks and reviews once a second.
    private static let learningTime = 4_000 * millisecond

    /// In every fourth run, about half of the nodes have a disk that is too small for the default limits.
    private func hasSmallDisk(_ node: SimulatedNode) -> Bool {
        plan.seed >> 2 & 3 == 1 && mix(plan.seed, UInt64(node.index)) >> 20 & 1 == 0
    }

    /// Tells a node the size of its disk, and checks the limits that it proposes once the faults have ended.
    func measureDisk(of node: SimulatedNode) throws(Violation) {
        guard let process = node.process else { return }
        if hasSmallDisk(node) { process.replica.diskCapacity(UInt64(Self.smallDiskBytes)) }
        guard !world.hasFaults, process.leads, let problem = problem(withPastLimitsOf: process) else {
            process.wrongPastLimitsSince = nil
            return
        }
        let since = process.wrongPastLimitsSince ?? world.now
        process.wrongPastLimitsSince = since
        guard world.now - since >= Self.learningTime else { return }
        throw Violation("past limits: leader \(node.id) \(problem)")
    }

    private func problem(withPastLimitsOf leader: NodeProcess) -> String? {
        let (ids, past) = (leader.replica.raft.membership.voters, leader.replica.past)
        let voters = nodes.filter { ids.contains($0.id) && $0.isStarted && !$0.isPaused }
        let budgets = voters.compactMap { $0.process?.replica.settings.versionBytesMax }.sorted(by: >)
        guard budgets.count == ids.count, leader.replica.logFormat >= .folderVersions else { return nil }
        guard voters.count(where: { !hasSmallDisk($0) }) > voters.count / 2 else {
            let bytes = past.versionBytes + past.history.memoryBytes
            return bytes <= Self.smallDiskBytes / 4
                ? nil : "keeps \(bytes) bytes, which no majority can store"
        }
        let budget = budgets[budgets.count / 2]
        guard past.versionBytes != budget || past.history != leader.replica.settings.store else { return nil }
        return "keeps \(past.versionBytes) bytes of versions, although a majority allows \(budget)"
    }
}
