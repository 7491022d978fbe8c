// Shows the checks each decision of a replica, and each event that it reports.
internal import RaftCore
internal import RastCollections
internal import RastReplica
internal import RastService
internal import RastWire

extension SimulatedCluster {
    /// Runs after the replica has decided, and before the decisions are carried out.
    func checkDecisions(of node: Machine, _ process: NodeProcess) throws(Violation) {
        // A scenario may slow the disk for the write that the same decision causes.
        for case .report(let event) in process.service.effects { node.onEvent(event) }
        try process.backlog?.check(process, of: node)
        // An operator's mistake can make a node found a cluster of its own. ``PromiseChecker`` judges that.
        if plan.isOperated, node.isChecked, let cluster = process.cluster {
            oracle.clusterID = oracle.clusterID ?? cluster
            node.isChecked = cluster == oracle.clusterID
        }
        guard node.isChecked else { return }
        noteLeader(node)
        node.responsesBeforeVote = []
        for effect in process.service.effects { try observe(effect, node) }
        try checkers.check(node)
        try checkers.checkLoweredLimits(node)
    }

    /// Records a leader's progress with its clocks. It must run before they advance.
    func noteLeader(_ node: Machine) {
        guard node.isChecked, let process = node.process else { return }
        process.noteProposalTimes(in: &oracle.model.versions.times.ofProposals)
        workloads.noteLeader(node)
    }

    /// Records a decision of the replica before it is carried out: checks of messages compare with it.
    private func observe(_ effect: Effect, _ node: Machine) throws(Violation) {
        switch effect {
        case .persist(_, let slices, let first, _):
            try faults.checkServedFormat(on: node)
            try recordNewEntries(node, slices, first)
        case .refuseToOpen(let holder): throw Violation("format: node \(node.id) exits, because \(holder)")
        case .report(.membership(let members, _)):
            try faults.checkFormat(of: members, on: node)
            try faults.checkMembers(committedBy: node)
        case .report(.admitted):
            try checkers.checkAdmitted(node)
            node.wasReadmitted = true
        case .installSnapshot(let id, let discardsLog, _):
            try installed(id, on: node, discardsLog: discardsLog)
        case .clearCorruption:
            try checkers.checkRecoveryIndex(of: node)
            node.knowsCorruption = false
        case .rejoined(let hardState):
            node.regainedVoteCount = hardState.count
            let earlier = node.process?.service.effects.prefix {
                if case .rejoined = $0 { false } else { true }
            }
            for case .answer(_, let body) in earlier ?? [] { node.responsesBeforeVote.append(body) }
        case .changedMembers(let ticket, let result):
            try faults.answered(SlotToken(rawValue: ticket.rawValue), try? result.get())
        // Only an operator can give a node entries that the cluster lacks.
        case .setDataAside where !plan.isOperated:
            throw Violation("leader completeness: the leader lacks committed entries of node \(node.id)")
        default: return
        }
    }

    /// Records the entries that the member gave to its journal.
    private func recordNewEntries(
        _ node: Machine, _ slices: [ByteSlice], _ first: LogIndex
    ) throws(Violation) {
        for slice in slices {
            try node.log.appendLines(slice.bytes.span, slice.range)
            oracle.model.note(slice.bytes.span, slice.range)
        }
        if SweepingClient.takesPart(in: plan), let replica = node.process?.replica,
            replica.raft.role == .leader
        {
            oracle.model.bulkWrites.noteProposals(
                from: first, through: replica.raft.log.last, applied: replica.applied)
        }
        for index in Int(first.rawValue)...max(Int(first.rawValue), node.log.count) {
            guard index <= node.log.count else { continue }
            try oracle.table.observe(node.log[index - 1], at: index, on: node.id)
        }
    }

    /// Checks an event about the node's vote or state, and traces all events.
    func note(_ event: OperatorEvent, _ node: Machine) {
        world.line(node, event.traceText(on: node.id))
        guard node.isChecked else { return }
        switch event {
        case .became(.leader, _, _): if availability.isActive { availability.elections += 1 }
        case .rejoined:
            node.isRegainingVote = true
            let count = node.durable.written.count
            if count <= node.committedAtLoss {
                world.fail(
                    "readmission: node \(node.id) gets its vote back with \(count) entries, and "
                        + "\(node.committedAtLoss) were committed when it lost its disk")
            }
        case .divergedState:
            node.hasDivergedState = true
            if !oracle.stateWasChanged {
                world.fail("state: node \(node.id) differs without a fault")
            }
        case .stateRepaired: node.hasDivergedState = false
        default: break
        }
    }

}
