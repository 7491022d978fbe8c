// The event loop of each simulated node: when its iterations run, and with which input.
internal import RaftCore
internal import RastFrontend
internal import RastKeyValue
internal import RastLocalNode
internal import RastLoop
internal import RastReplica
internal import RastService

extension SimulatedCluster {
    func deliver(_ input: ProcessInput, to node: Machine) {
        guard let process = node.process else { return }
        process.inputs.append(input)
        if world.isSteady || node.random.happens(600_000) { return iterateWithinQuota(node) }
        tick(node, after: node.random.draw(10_000...300_000))
    }

    /// The node's timer has fired. A timer that was replaced by an earlier one does nothing.
    func tick(_ node: Machine) {
        guard node.nextTick == world.now else { return }
        node.nextTick = .max
        iterateWithinQuota(node)
    }

    private func iterateWithinQuota(_ node: Machine) {
        let time = node.condition.throttledTime(at: world.now)
        if time > 0 { tick(node, after: time) } else { iterate(node) { _ in } }
    }

    func tick(_ node: Machine, after time: UInt64) {
        guard world.after(time) < node.nextTick else { return }
        node.nextTick = world.after(time)
        world.queue.add(.tick(node), at: node.nextTick)
    }

    func iterate(_ node: Machine, with input: (NodeProcess) -> Void) {
        guard let process = node.process, !node.isPaused, world.violation == nil else { return }
        let effort = process.replica.store.effort
        beginIteration(of: node, process)
        input(process)
        finishIteration(of: node, process, effortBefore: effort)
    }

    private func beginIteration(of node: Machine, _ process: NodeProcess) {
        if world.isSteady, node.longEntryTime == 0 { checkers.checkElectionTimer(of: node) }
        let clock = node.clock(at: world.now)
        process.host.time = clock.nanoseconds
        // In the other runs, the wall clocks are minutes apart, and have all faults of the monotonic ones.
        if plan.seed % 2 == 1 { process.host.trueTime = world.now }
        process.iterationBeganAt = node.longIterationSince ?? clock
        process.core.beginIteration(at: process.iterationBeganAt.nanoseconds)
        noteLeader(node)
        checkers.checkClusterTime(node)
        for input in exchange(&process.inputs, with: []) { world.attempt { try input.take(process) } }
        if !process.host.chunks.isEmpty { process.frontend.take(exchange(&process.host.chunks, with: [])) }
    }

    private func finishIteration(of node: Machine, _ process: NodeProcess, effortBefore effort: Int) {
        var host = MachineHost(cluster: self, node: node, process: process)
        process.core.finishIteration(on: &host)
        checkCopies(of: node, process)
        noteLeader(node)
        for message in exchange(&process.core.shutdown.messages, with: []) { world.line(node, message.text) }
        if process.core.isOver { return exit(node, process) }
        if node.longEntryTime > 0, process.replica.store.effort > effort + Machine.longEntryKeys {
            node.isPaused = true
            return world.queue.add(.wake(node.index), at: world.after(node.longEntryTime))
        }
        network.sendOutput(of: node)
        let clock = node.clock(at: world.now)
        tick(
            node,
            after: max(millisecond, (max(process.wakeAt, clock) - clock).nanoseconds * 1_000 / node.clockRate)
        )
    }

    /// The clock has jumped for the process. It reads its input in any order, and messages may be lost.
    func wake(_ node: Machine) {
        guard node.isPaused, let process = node.process else { return }
        (node.isPaused, node.continuedAt) = (false, world.now)
        world.line(node, "continues")
        tick(node, after: world.isSteady ? 0 : node.random.next(below: 2 * millisecond))
        let keepsMessages = node.random.happens(700_000)
        for input in exchange(&process.inputs, with: [])
        where !input.isMessage || keepsMessages || node.random.happens(300_000) {
            deliver(input, to: node, after: world.isSteady ? 0 : node.random.next(below: millisecond))
        }
    }

    /// The process ends by itself.
    private func exit(_ node: Machine, _ process: NodeProcess) {
        guard process.service.end != .withoutData else {
            node.eraseVolume()
            return node.start()
        }
        process.frontend.flush()
        node.hasEndedAsLeader = process.leads
        if node.isEnabled { crash(node, isPower: false) } else { end(node, isPower: false) }
    }
}
