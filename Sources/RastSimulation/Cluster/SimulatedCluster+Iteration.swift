// One iteration of a node's event loop: the same steps, in the same order, as in the server.
internal import RaftCore
internal import RastCollections
internal import RastFrontend
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastWire

extension SimulatedCluster {
    /// The node's timer has fired. A timer that was replaced by an earlier one does nothing.
    func tick(_ node: SimulatedNode) throws(Violation) {
        guard node.isUp, !node.isPaused, node.nextTick == world.now else { return }
        node.nextTick = .max
        updateClock(of: node)
        try endIteration(node)
    }

    /// Sets the timer for the moment that the process asks for.
    func tickLater(_ node: SimulatedNode) {
        guard world.after(millisecond) < node.nextTick, let process = node.process else { return }
        let (due, clock) = (process.wakeAt, node.clock(at: world.now))
        let rest = (max(due, clock) - clock).nanoseconds * 1_000 / node.clockRate
        let moment = world.after(max(rest, millisecond))
        guard moment < node.nextTick else { return }
        node.nextTick = moment
        world.queue.add(.tick(node.index), at: moment)
    }

    func tickSoon(_ node: SimulatedNode, within time: UInt64) {
        node.nextTick = world.after(node.random.next(below: time))
        world.queue.add(.tick(node.index), at: node.nextTick)
    }

    /// Updates the member's clock. Each iteration begins with this.
    func updateClock(of node: SimulatedNode) {
        workloads.noteLeader(node)
        guard let process = node.process else { return }
        process.noteProposalTimes(in: &oracle.model.versions.times.ofProposals)
        // In the other runs, the wall clocks are minutes apart, and have all faults of the monotonic ones.
        if plan.seed % 2 == 1 { process.host.trueTime = world.now }
        process.beginIteration(at: node.clock(at: world.now))
        if network.hasPeerConnections { process.exchanges.beginIteration(for: &process.service) }
        if !node.isIterationDue { process.iterationBeganAt = process.replica.time }
        workloads.noteLeader(node)
        checkers.checkClusterTime(node)
    }

    /// The member has new input. The iteration ends now, or within 0.3 ms together with further input.
    func endIterationSoon(_ node: SimulatedNode) throws(Violation) {
        guard node.random.happens(400_000) else { return try endIteration(node) }
        guard !node.isIterationDue else { return }
        node.isIterationDue = true
        schedule(.endIteration, on: node, after: node.random.draw(10_000...300_000))
    }

    func endIteration(_ node: SimulatedNode) throws(Violation) {
        node.isIterationDue = false
        if let violation = oracle.pendingViolation { throw violation }
        guard let process = node.process else { return }
        if network.hasPeerConnections { process.exchanges.describeNews(to: &process.service) }
        process.frontend.resume(with: exchange(&process.host.chunks, with: []))
        while !process.frontend.requests.isEmpty {
            for request in exchange(&process.frontend.requests, with: []) { try execute(request, on: node) }
            process.service.publish()
            try takeReplies(node)
            process.frontend.take(&process.service.replies[0], process.service.state)
            process.frontend.continueAnswered()
        }
        if network.hasPeerConnections { process.exchanges.keepConnected() }
        process.exchanges.expireTimers(for: &process.service)
        process.exchanges.reportLostRequests(to: &process.service)
        process.service.decide()
        process.noteProposalTimes(in: &oracle.model.versions.times.ofProposals)
        for effect in process.service.effects { try observe(effect, node) }
        try checkers.check(node)
        try checkers.checkLoweredLimits(node)
        let hasty = plan.bug == nil ? [] : process.service.effects
        process.service.carryOutEffects()
        for effect in hasty { plan.bug?.anticipate(effect, in: &process.replica) }
        try takeReplies(node)
        for task in exchange(&process.service.tasks, with: []) { try carryOut(task, node) }
        try network.flushLinks(of: node)
        process.frontend.respond(after: &process.service)
        process.frontend.serveWatchers()
        if network.hasPeerConnections { process.checkLeader() }
        network.sendOutput(of: process)
        startDisk(node)
        tickLater(node)
    }

    /// Records a decision of the replica before it is carried out: checks of messages compare with it.
    private func observe(_ effect: Effect, _ node: SimulatedNode) throws(Violation) {
        switch effect {
        case .persist(_, let slices, let first, _): try recordNewEntries(node, slices, first)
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
        case .rejoined(let hardState): node.regainedVoteCount = hardState.count
        case .changedMembers(let ticket, let result):
            try faults.answered(SlotToken(rawValue: ticket.rawValue), try? result.get())
        case .setDataAside:
            throw Violation("leader completeness: the leader lacks committed entries of node \(node.id)")
        default: return
        }
    }

    /// Records the entries that the member gave to its journal.
    private func recordNewEntries(
        _ node: SimulatedNode, _ slices: [ByteSlice], _ first: LogIndex
    ) throws(Violation) {
        for slice in slices {
            try node.log.appendLines(slice.bytes.span, slice.range)
            oracle.model.note(slice.bytes.span, slice.range)
        }
        for index in Int(first.rawValue)...max(Int(first.rawValue), node.log.count) {
            guard index <= node.log.count else { continue }
            try oracle.table.observe(node.log[index - 1], at: index, on: node.index)
        }
    }

    /// Does what the server's host does, with the simulated disk and network.
    private func carryOut(_ task: ServiceTask, _ node: SimulatedNode) throws(Violation) {
        guard let process = node.process else { return }
        switch task {
        case .send(let request): try network.send(request, from: node)
        case .readEntries(let extents, let after, let peer):
            scheduleAfterDiskTime(.load(extents, after: after, peer: peer), on: node)
        case .readChunk(let id, let offset, let count, let peer):
            scheduleAfterDiskTime(.loadChunk(of: id, offset: offset, count: count, peer: peer), on: node)
        case .writeSnapshot(let metadata, let store, _): take(metadata, of: store, on: node)
        case .openSnapshot: scheduleAfterDiskTime(.open, on: node)
        case .scrub(let event): try take(event, node)
        case .report(let event): note(event, node)
        case .forward(let request):
            world.counts.count(.requestForwarded)
            process.exchanges.forward(request, for: &process.service)
        case .cancelForwarding(let leader, let number):
            process.exchanges.cancelForwarding(of: number, to: leader, for: &process.service)
        case .measureDisk: try checkers.measureDisk(of: node)
        case .learnURL, .release, .removeKeptFiles, .completeMetrics, .log: return
        }
    }

    /// Schedules the end of a read from the node's disk, or of the worker's next operation.
    func scheduleAfterDiskTime(_ event: ProcessEvent, on node: SimulatedNode) {
        if node.permanentFaults.contains(.hungDisk) { return }
        schedule(event, on: node, after: node.random.longTailed(world.profile.diskTime))
    }

    /// Checks an event about the node's vote or state, and traces all events.
    private func note(_ event: OperatorEvent, _ node: SimulatedNode) {
        switch event {
        case .became(.leader, _, _): if availability.isActive { availability.elections += 1 }
        case .rejoined:
            node.isRegainingVote = true
            let count = node.durable.written.count
            if count <= node.committedAtLoss {
                oracle.pendingViolation = Violation(
                    "readmission: node \(node.id) gets its vote back with \(count) entries, and "
                        + "\(node.committedAtLoss) were committed when it lost its disk")
            }
        case .divergedState:
            node.hasDivergedState = true
            if !oracle.stateWasChanged {
                oracle.pendingViolation = Violation("state: node \(node.id) differs without a fault")
            }
        case .stateRepaired: node.hasDivergedState = false
        default: break
        }
        world.line(node, event.traceText(on: node.id))
    }

    /// Reads entries from the log for a peer that lacks them.
    func load(_ extents: [Extent], after: LogIndex, for peer: NodeID, _ node: SimulatedNode) throws(Violation)
    {
        guard let process = node.process else { return }
        updateClock(of: node)
        world.line(node, "reads for \(peer) after \(after)")
        do throws(LoadError) {
            var blocks: [EntryBlock] = []
            for extent in extents { blocks.append(try Journal.load(extent, from: node.disk)) }
            process.service.take(.entries(blocks, for: peer))
        } catch {
            guard case .corrupted(let corruption) = error else { throw Violation("disk: \(error)") }
            // A snapshot may have replaced the file meanwhile.
            guard node.health == .corrupted || corruption.index <= process.service.journal.base else {
                throw Violation("disk: node \(node.id) reads corrupted data without a fault: \(corruption)")
            }
            process.service.take(.unreadable(error, after: after, for: peer))
        }
        try endIterationSoon(node)
    }
}
