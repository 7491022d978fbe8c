// Checks of writes: each reply must follow from the committed log, and none may exceed the limit (rule 34).
internal import RaftCore
internal import RastCollections
internal import RastKeyValue
internal import RastReplica
internal import RastService

extension Checkers {
    func check(_ result: ServiceResult, for ticket: SlotToken, by node: Machine) throws(Violation) {
        switch result {
        case .written(let reply, let revision):
            guard let entry = node.process?.proposals.removeValue(forKey: ticket) else { return }
            try checkReply(reply, revision, for: entry, by: node)
            availability.noteWritten(entry, at: world.now)
        case .failed(let failure):
            guard let entry = node.process?.proposals.removeValue(forKey: ticket),
                case .timedOut(.notApplied) = failure
            else { return }
            try checkNotApplied(entry, by: node)
        case .leaderResponse(let response): try check(response, passedOnBy: node)
        case .leases: noteKeepAlives(for: ticket, by: node) { _ in true }
        case .keptAlive(let found, _): noteKeepAlives(for: ticket, by: node) { found[$0] != nil }
        default: return
        }
    }

    private func noteKeepAlives(for ticket: SlotToken, by node: Machine, where isAlive: (Int) -> Bool) {
        guard let process = node.process, let (leases, since) = process.keepAlives[ticket] else { return }
        for (index, lease) in leases.enumerated() where isAlive(index) {
            oracle.model.leases.note(
                keepAliveOf: lease, since: since, applied: process.replica.applied,
                in: process.replica.raft.term)
        }
    }

    /// The term of the entry that is committed at `index`, if any is.
    private func committedTerm(at index: LogIndex) -> UInt64? {
        guard index > .zero, Int(index.rawValue) <= oracle.table.committed.count else { return nil }
        return oracle.table.committed[Int(index.rawValue) - 1].record.term
    }

    /// The reply must belong to the client's own entry, and must be the one that the log defines.
    private func checkReply(
        _ reply: Reply, _ revision: Revision, for entry: EntryID, by node: Machine
    ) throws(Violation) {
        guard committedTerm(at: entry.index) == entry.term.rawValue else {
            throw Violation(
                "reply: node \(node.id) replies for \(entry), which is not committed"
            )
        }
        oracle.model.advance(through: oracle.table)
        guard let due = oracle.model.reply(at: entry.index) else { return }
        guard due.reply == reply, due.revision == revision else {
            throw Violation(
                "reply: node \(node.id) replies for \(entry) with \(reply) at revision \(revision), "
                    + "and the log defines \(due.reply) at \(due.revision)")
        }
    }

    /// Rule 18: a node reports a write as not applied only once an entry of another term is committed at its
    /// index.
    private func checkNotApplied(_ entry: EntryID, by node: Machine) throws(Violation) {
        guard let term = committedTerm(at: entry.index), term != entry.term.rawValue else {
            throw Violation(
                "reply: node \(node.id) reports \(entry) as not applied, but it was applied or may still be")
        }
    }

    /// The limit of nodes that start while faults are injected; nil in most runs.
    var storeBytesMax: Int? {
        plan.seed % 9 == 4 && availability.lastingFault == nil ? 600 + Int(plan.seed % 23) * 100 : nil
    }

    /// The memory for stored replies of the same nodes. In half of these runs, the idempotency table fills.
    var replyBytes: Int { plan.seed / 9 % 2 == 0 ? 2_000 : Replica.Options.defaultReplyBytes }

    /// Until a leader has applied an entry of its own, it can only estimate the growth by earlier ones.
    func noteProposal(_ entry: EntryID, by node: Machine) {
        guard world.hasFaults, let storeBytesMax, let process = node.process,
            process.leaderProgress.hasBegun
        else { return }
        oracle.model.storeLimits[entry] = (storeBytesMax, replyBytes)
        oracle.model.ttlShare.admissions[entry] = (storeBytesMax, process.replica.store.records)
    }
}
