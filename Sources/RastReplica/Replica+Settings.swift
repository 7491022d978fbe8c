// The leader proposes its own store limits as a command, because they are part of the state (rule 20).
internal import RaftCore
internal import RastKeyValue

extension Replica {
    /// Proposes this leader's limits if the store has others, once its first entry is applied.
    ///
    /// It does so once a term. The proposal is applied while this node leads, and a later leader proposes its
    /// own.
    mutating func proposeSettingsIfDue() {
        guard store.settings != settings.store, raft.leadership != nil, settingsTerm != raft.term,
            raft.log.term(at: applied) == raft.term, !isClosing, !disk.hasFailed, stateIntegrity == .trusted,
            !raft.lacksDiskSpace, !hashCheck.lacksMajority, clusterIdentity == .consistent
        else { return }
        raft.step(.propose(count: 1), into: &outputs)
        // Refused during a leadership transfer. If that fails, the leader proposes again.
        guard case .appended(let index, _, let term) = outputs.removeLast() else { return }
        let time = clusterClock.time(at: now)
        let before = cache.bytes
        let limits = settings.store
        cache.append(index: index, term: term) { Command.append(limits, at: time, to: &$0) }
        proposalBytes += cache.bytes - before
        settingsTerm = term
    }
}
