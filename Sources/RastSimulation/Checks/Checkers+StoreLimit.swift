// Runs with a small limit of the store, and the check that no admitted write exceeds it (rule 34).
internal import RaftCore
internal import RastReplica

extension Checkers {
    /// The limit of nodes that start while faults are injected; nil in most runs.
    var storeBytesMax: Int? {
        plan.seed % 9 == 4 && faults.lastingFault == nil ? 600 + Int(plan.seed % 23) * 100 : nil
    }

    /// Until a leader has applied an entry of its own, it can only estimate the growth by earlier ones.
    func noteProposal(_ entry: EntryID, by node: SimulatedNode) {
        guard let process = node.process, process.replica.settings.storeBytesMax == storeBytesMax,
            process.leaderProgress.hasBegun
        else { return }
        model.storeLimits[entry] = storeBytesMax
    }
}
