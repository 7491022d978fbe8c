// Checks after each iteration of a node, on the bytes that it writes and sends.
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastWire

/// The checks of Raft's safety and of durability.
final class Checkers {
    let plan: SimulationPlan
    let nodes: [SimulatedNode]
    let world: SimulatedWorld
    let oracle: Oracle
    let availability: Availability
    unowned let processes: any NodeProcesses

    init(
        _ plan: SimulationPlan, _ nodes: [SimulatedNode], _ world: SimulatedWorld, _ oracle: Oracle,
        _ availability: Availability, _ processes: any NodeProcesses
    ) {
        self.plan = plan
        self.nodes = nodes
        self.world = world
        self.oracle = oracle
        self.availability = availability
        self.processes = processes
    }

    /// Runs after each iteration of a node.
    func check(_ node: SimulatedNode) throws(Violation) {
        guard let process = node.process else { return }
        process.checkInvariants()
        let applied = process.replica.applied
        let term = process.replica.raft.term
        try checkDurable(node)
        let through = Int(applied.rawValue)
        guard through <= node.log.count else {
            throw Violation("apply: node \(node.id) applied \(through), which its journal never received")
        }
        // A node may leave committed entries to its next iteration, and announces them already.
        var committed = through
        while process.replica.hasUnappliedEntries,
            committed < min(Int(process.replica.raft.commit.rawValue), node.log.count),
            process.replica.raft.log.term(at: LogIndex(UInt64(committed + 1)))?.rawValue
                == node.log[committed].term
        {
            committed += 1
        }
        for index in stride(from: node.checkedIndex + 1, through: committed, by: 1) {
            try oracle.table.applied(
                node.log[index - 1], at: index, on: node.index, in: term.rawValue,
                under: process.replica.raft.configurations.map(\.membership))
        }
        if node.checkedIndex < through {
            node.checkedIndex = through
            oracle.model.advance(through: oracle.table)
            if let problem = oracle.model.problem ?? oracle.model.leases.problem(in: oracle.table) {
                throw Violation(problem)
            }
            try checkState(node, at: through)
        }
        if node.process?.leads == true {
            if try oracle.table.becameLeader(node.index, in: term.rawValue, with: node.log) {
                try checkElection(of: node, in: term)
            }
            try checkCommitment(node, in: term)
        }
    }

    /// State machine safety (§5.4.3): stores at equal indexes are equal. After a fault has changed a node's
    /// state, only the end of the run is checked.
    func checkState(_ node: SimulatedNode, at index: Int) throws(Violation) {
        guard !oracle.stateWasChanged, let process = node.process else { return }
        // Retained events and kept versions are part of the state (rules 24, 40).
        let history = process.replica.store.history
        var hash = process.replica.store.hash
        for number in [
            history.floor.rawValue, history.last.rawValue, UInt64(history.count), UInt64(history.bytes),
        ] {
            hash = mix(hash, number)
        }
        hash = mix(hash, process.replica.store.versionsHash(isThorough: index % 8 == 0))
        try oracle.table.applied(hash: hash, through: index, on: node.index)
    }

    /// §5.4.2: a leader commits only entries of its own term by counting replicas.
    private func checkCommitment(_ node: SimulatedNode, in term: Term) throws(Violation) {
        guard let process = node.process else { return }
        let commit = process.replica.raft.commit
        let before = node.lastLed
        node.lastLed = (term.rawValue, commit)
        guard before.term == term.rawValue, before.commit < commit else { return }
        let its = process.replica.raft.log.term(at: commit)
        guard its == term else {
            throw Violation(
                "commitment: node \(node.id) leads term \(term) and commits \(commit), which is of "
                    + "term \(its ?? .zero)")
        }
    }

    /// The node reports that its corruption is repaired. It must again hold all committed entries that its
    /// disk once held.
    func checkRepaired(_ node: SimulatedNode) throws(Violation) {
        for (at, record) in node.logBeforeCorruption.enumerated() where at < oracle.table.committed.count {
            guard oracle.table.committed[at].record == record else { break }
            guard at < node.durable.log.count, node.durable.log[at] == record else {
                throw Violation(
                    "repair: node \(node.id) reports that it is repaired, and lacks \(record.term).\(at + 1)"
                )
            }
        }
        node.logBeforeCorruption = []
    }

    /// Rule 12: a corrupted node takes its vote back only when its disk has reached the recovery index of
    /// this incarnation. An earlier end is wrong even if the corruption happened to spare committed entries.
    func checkRecoveryIndex(of node: SimulatedNode) throws(Violation) {
        guard let incarnation = node.process?.replica.raft.incarnation else { return }
        guard let index = node.recoveryIndexes[incarnation], index.rawValue <= node.durable.log.count else {
            throw Violation("repair: node \(node.id) ends its repair before it holds a recovery index")
        }
    }

    private func noteRecoveryIndex(of append: Message.Append, to node: SimulatedNode) {
        guard node.knowsCorruption, append.recoveryIndex > .zero else { return }
        let earlier = node.recoveryIndexes[append.recoveryIncarnation] ?? append.recoveryIndex
        node.recoveryIndexes[append.recoveryIncarnation] = min(earlier, append.recoveryIndex)
    }

    // Recovery ---------------------------------------------------------------------------------------------

    /// Recovery must find the durable state, with or without the interrupted write. Anything less requires
    /// corruption, and recovery must report it.
    func checkRecovered(_ node: SimulatedNode, _ read: RecoveryResult) throws(Violation) {
        let recovered = read.recovered
        guard read.log.count == Int(recovered.last.index.rawValue) else {
            throw Violation(
                "recovery: node \(node.id) reports \(recovered.last) and returns \(read.log.count) entries")
        }
        let isExact = node.possibleStates(oracle.table).contains { isEqual(read, $0) }
        // The record that restores the node's vote may not have reached the disk.
        if node.health == .lostData { node.wasReadmitted = false }
        switch node.health {
        case .healthy:
            guard isExact, recovered.corruption == nil, !recovered.hasLostData else {
                throw Violation("recovery: \(difference(node, read))")
            }
        case .corrupted:
            if recovered.hasLostData {
                node.health = .lostData
                node.committedAtLoss = oracle.table.committed.count
            } else if recovered.corruption == nil {
                guard isExact || isWithoutSnapshot(read, node) else {
                    throw Violation("recovery: corruption is not detected: \(difference(node, read))")
                }
                if !isExact {
                    node.durable.fallBack(to: read.snapshot?.id)
                    node.unconfirmed?.fallBack(to: read.snapshot?.id)
                    if let last = read.log.last {
                        try oracle.table.observe(last, at: read.log.count, on: node.index)
                    }
                }
                // No corruption is left to find if the snapshot that covered it is lost.
                if read.snapshot == nil { node.health = .healthy }
            } else {
                if node.logBeforeCorruption.count < node.durable.log.count {
                    node.logBeforeCorruption = node.durable.log
                }
                // Recovery may find an older log, whose entries were replaced later. It must not find entries
                // that never existed.
                if let last = read.log.last {
                    try oracle.table.observe(last, at: read.log.count, on: node.index)
                }
                guard
                    isVoteKept(read, node.durable) || node.unconfirmed.map({ isVoteKept(read, $0) }) ?? false
                else {
                    throw Violation("recovery: corruption changed the vote: \(difference(node, read))")
                }
            }
        case .lostData:
            // The record that restores the node's vote was on the disk or in its cache. The node votes once
            // the start has written it again.
            if recovered.hasLostData { node.isRegainingVote = false }
        case .unusable: return
        }
    }

    private func isEqual(_ read: RecoveryResult, _ state: DurableState) -> Bool {
        read.log.count == state.log.count && read.log.last == state.log.last && isVoteKept(read, state)
    }

    /// The newest snapshot is incomplete. Peers never heard of the entries that only it covered, so no
    /// reported entry is lost.
    private func isWithoutSnapshot(_ read: RecoveryResult, _ node: SimulatedNode) -> Bool {
        ([node.durable] + (node.unconfirmed.map { [$0] } ?? [])).contains { state in
            state.snapshot != nil && read.snapshot?.id != state.snapshot
                && read.log.count == state.written.count && read.log.last == state.written.last
                && isVoteKept(read, state)
        }
    }

    private func isVoteKept(_ read: RecoveryResult, _ state: DurableState) -> Bool {
        let hardState = read.recovered.hardState
        return hardState.term.rawValue == state.term && hardState.vote == state.vote
    }

    private func difference(_ node: SimulatedNode, _ read: RecoveryResult) -> String {
        let hardState = read.recovered.hardState
        let found =
            "node \(node.id) found term \(hardState.term) vote \(hardState.vote.map { "\($0)" } ?? "-") last "
            + "\(read.recovered.last) corruption \(read.recovered.corruption.map { "\($0)" } ?? "-") "
            + "lost data \(read.recovered.hasLostData)"
        return "\(found); durable were \(node.durable), or \(node.unconfirmed.map { "\($0)" } ?? "-")"
    }

    /// A node may send its first message only once its recovered state would survive a power loss.
    func started(_ node: SimulatedNode) throws(Violation) {
        guard let hardState = node.process?.replica.raft.hardState else { return }
        if node.health == .lostData, node.isRegainingVote { node.health = .healthy }
        let state = DurableState(term: hardState.term.rawValue, vote: hardState.vote, log: node.log)
        // Each check recovers the disk once more, so only a third of the starts are checked.
        if node.health == .healthy, node.random.happens(333_333) { try checkSurvival(of: state, on: node) }
        node.isStarted = true
        node.lastActiveIncarnation = node.process?.replica.raft.incarnation ?? node.lastActiveIncarnation
        node.durable = state
        node.durable.snapshot = node.process?.replica.snapshot?.id
        node.unconfirmed = nil
        node.renamedSnapshots = []
        node.newSegmentBase = nil
        node.isRegainingVote = false
        for (at, record) in node.log.enumerated() {
            try oracle.table.becameDurable(record, at: at + 1, on: node.index)
        }
    }

    private func checkSurvival(of state: DurableState, on node: SimulatedNode) throws(Violation) {
        let read: RecoveryResult
        do throws(RecoveryError) {
            read = try processes.inspect(node, on: StartingDisk(node.disk.afterWorstLoss))
        } catch {
            throw Violation("start: node \(node.id) cannot start a second time: \(error)")
        }
        guard isEqual(read, state) || plan.bug == .forgetTail || plan.bug == .forgetVote else {
            throw Violation("start: not all of \(state) would survive: \(difference(node, read))")
        }
    }

    /// Rule 1: a node that lost its disk neither votes nor campaigns until its log reaches the entry that
    /// readmitted it.
    private func checkSilence(_ message: Message, of node: SimulatedNode) throws(Violation) {
        switch message.body {
        case .preVote, .preVoted(granted: true), .vote, .voted(granted: true):
            throw Violation("readmission: node \(node.id) has no vote yet, and sends \(message.body)")
        default: return
        }
    }

    // Outgoing messages ------------------------------------------------------------------------------------

    /// A message must not claim more than the sender's disk holds.
    func check(_ message: Message, leaving node: SimulatedNode) throws(Violation) {
        let durable = node.durable
        func broken(_ what: String) -> Violation {
            Violation(
                "durability: node \(node.id) sends \(what) in term \(message.term), and its disk holds "
                    + "\(durable)")
        }
        guard node.isStarted, node.health != .lostData || node.wasReadmitted else {
            throw Violation("readmission: node \(node.id) must be silent, and sends \(message.body)")
        }
        if node.health == .lostData {
            // A node that syncs its vote refuses pre-votes at once, as it did without a vote.
            let isRefusal = if case .preVoted(granted: false) = message.body { true } else { false }
            guard !node.isRegainingVote || isRefusal else {
                throw Violation(
                    "readmission: node \(node.id) has its vote back before its disk records it, and sends "
                        + "\(message.body)")
            }
            try checkSilence(message, of: node)
        }
        switch message.body {
        // These promise nothing for the time after a crash.
        case .preVote, .preVoted(granted: true), .heard: break
        case .append, .appended, .full, .rejected, .heartbeat, .preVoted, .vote, .voted, .timeoutNow,
            .noted,
            .readIndex, .readIndexed, .chunk, .chunkReceived:
            guard durable.term >= message.term.rawValue else { throw broken("a message") }
        }
        switch message.body {
        case .vote: try vote(of: node, for: node.id, in: message.term, else: broken("a vote request"))
        case .voted(granted: true):
            try vote(of: node, for: message.to, in: message.term, else: broken("a vote for \(message.to)"))
        case .appended(let match):
            try check(match, in: message, of: node, else: broken("that it holds \(match)"))
        case .full(let last): try check(last, in: message, of: node, else: broken("that it holds \(last)"))
        case .append(let append):
            try checkCommit(append.commit, of: node)
            noteRecoveryIndex(of: append, to: nodes[Int(message.to.rawValue) - 1])
        case .heartbeat(let commit, _): try checkCommit(commit, of: node)
        case .readIndexed(_, let index): try checkCommit(index, of: node)
        case .chunkReceived(let snapshot, _, isInstalled: true):
            try check(snapshot.index, in: message, of: node, else: broken("that it installed \(snapshot)"))
        case .rejected, .heard, .preVote, .preVoted, .voted, .timeoutNow, .noted, .readIndex, .chunk,
            .chunkReceived:
            return
        }
    }

    /// One vote per term, and durable before the message is sent.
    private func vote(
        of node: SimulatedNode, for candidate: NodeID, in term: Term,
        else broken: @autoclosure () -> Violation
    ) throws(Violation) {
        let durable = node.durable
        guard durable.term > term.rawValue || durable.term == term.rawValue && durable.vote == candidate
        else {
            throw broken()
        }
        guard term.rawValue < 1 << 20 else { throw Violation("the term is \(term)") }
        while node.votes.count <= Int(term.rawValue) { node.votes.append(nil) }
        if let other = node.votes[Int(term.rawValue)], other != candidate {
            throw Violation(
                "one vote: node \(node.id) votes for \(other) and for \(candidate) in term \(term)")
        }
        guard !node.knowsCorruption else {
            throw Violation("corruption: node \(node.id) has a corrupted log, and votes in term \(term)")
        }
        node.votes[Int(term.rawValue)] = candidate
    }

    /// The last entry of a node with a full disk is durable. If the leader has the same entry, all entries
    /// before it match too.
    private func check(
        _ last: EntryID, in message: Message, of node: SimulatedNode,
        else broken: @autoclosure () -> Violation
    ) throws(Violation) {
        guard last.index.rawValue <= node.durable.written.count else { throw broken() }
        let leader = nodes[Int(message.to.rawValue) - 1]
        if leader.process?.replica.raft.log.term(at: last.index) == last.term {
            try check(last.index, in: message, of: node, else: broken())
        }
    }

    private func check(
        _ match: LogIndex, in message: Message, of node: SimulatedNode,
        else broken: @autoclosure () -> Violation
    ) throws(Violation) {
        let index = Int(match.rawValue)
        let written = node.durable.written
        guard index <= written.count else { throw broken() }
        let leader = nodes[Int(message.to.rawValue) - 1]
        guard index > 0, leader.process?.leads == true,
            leader.process?.replica.raft.term == message.term,
            leader.isStarted
        else { return }
        guard index <= leader.log.count, leader.log[index - 1] == written[index - 1] else {
            throw Violation(
                "match: node \(node.id) claims to match its leader up to \(match), and does not")
        }
    }

    private func checkCommit(_ commit: LogIndex, of node: SimulatedNode) throws(Violation) {
        guard Int(commit.rawValue) <= oracle.table.committed.count else {
            throw Violation("commit: node \(node.id) sends commit index \(commit), which is not committed")
        }
    }

    /// A node sends the cluster's id only once it is durable, and all nodes have the same id.
    func check(_ hello: Hello, leaving node: SimulatedNode) throws(Violation) {
        guard let id = hello.cluster, plan.bug != .skipFolderSync else { return }
        if node.announcedCluster?.generation == node.generation, node.announcedCluster?.id == id {
            return
        }
        let survives = node.disk.afterWorstLoss
        let bytes = try? survives.read(.identity, offset: 0, count: pageBytes)
        let identity = bytes.flatMap { $0 }.flatMap { try? Identity($0.span) }
        guard identity?.cluster == id || node.health != .healthy else {
            throw Violation("durability: node \(node.id) sends a cluster id that is not on its disk")
        }
        node.announcedCluster = (node.generation, id)
        if let known = oracle.clusterID, known != id {
            throw Violation("first start: two clusters, \(known) and \(id)")
        }
        oracle.clusterID = id
    }
}

extension DurableState: CustomStringConvertible {
    var description: String {
        "term \(term) vote \(vote.map { "\($0)" } ?? "-") last \(log.last?.term ?? 0).\(log.count)"
    }
}
