// The disk of each node: one operation at a time, each with a duration, and some with a failure.
internal import RaftCore
internal import RastJournal
internal import RastReplica
internal import RastService
internal import RastWire

extension SimulatedCluster {
    /// Starts the next operation if the disk is idle.
    func startDisk(_ node: SimulatedNode) {
        guard let process = node.process else { return }
        if !process.service.operations.isEmpty {
            node.operations += process.service.operations
            process.service.operations.removeAll(keepingCapacity: true)
        }
        guard !node.isDiskBusy, let operation = node.operations.first else { return }
        node.isDiskBusy = true
        if node.permanentFaults.contains(.hungDisk) { return }
        var time = node.random.longTailed(world.profile.diskTime)
        if case .rename = operation.action { time /= 4 }
        if world.hasFaults, node.random.happens(world.profile.slowSync) {
            world.counts.count(.syncSlow)
            time = node.random.draw(20 * millisecond...1_500 * millisecond)
        }
        if let slow = node.slowDisk, world.now < slow.until { time += slow.time }
        if node.diskStalledUntil > world.now { time += node.diskStalledUntil - world.now }
        schedule(.disk, on: node, after: time)
        if node.crashesInOperation {
            node.crashesInOperation = false
            scheduleCrash(of: node, within: time)
        }
    }

    func diskOperationEnded(_ node: SimulatedNode) throws(Violation) {
        guard node.isDiskBusy else { return }
        node.isDiskBusy = false
        let operation = node.operations.removeFirst()
        if !node.hasDiskFailed { try faults.checkMark(before: operation.action, on: node) }
        let failure = node.hasDiskFailed ? Self.failure(.failed) : drawFailure(node, operation)
        if let failure {
            fail(operation, by: failure, node)
        } else {
            node.disk.perform(operation.action, plan.bug)
            try recordDurable(operation.action, node)
        }
        world.trace.begin(world.now)
        world.trace.node(node.index)
        world.trace.text(failure == nil ? "did " : "failed to ")
        world.trace.operation(operation.action)
        world.trace.end()
        updateClock(of: node)
        guard let process = node.process else { return }
        process.service.completed(operation.id, failure: failure)
        for completion in process.service.completions { try observe(completion, node) }
        process.service.takeCompletions()
        startDisk(node)
        try endIterationSoon(node)
    }

    private static func failure(_ reason: DiskFailure.Reason) -> DiskFailure {
        DiskFailure(reason: reason, message: "simulated: \(reason)")
    }

    private func drawFailure(_ node: SimulatedNode, _ operation: DiskOperation) -> DiskFailure? {
        if case .prepare = operation.action, node.permanentFaults.contains(.fullDisk) {
            return Self.failure(.full)
        }
        guard world.hasFaults else { return nil }
        switch operation.action {
        case .write(.incoming, _, _, _) where node.random.happens(world.profile.full / 8):
            world.counts.count(.diskFull)
            return Self.failure(.full)
        case .write:
            guard node.isStarted, node.random.happens(world.profile.failSync) else { return nil }
            world.counts.count(.syncFailed)
            return Self.failure(.failed)
        case .prepare:
            guard node.random.happens(world.profile.full) else { return nil }
            world.counts.count(.diskFull)
            return Self.failure(.full)
        case .rename(.segment, to: .spare):
            // The file has a hard link.
            return node.random.happens(50_000) ? Self.failure(.failed) : nil
        case .rename, .remove, .keep, .syncFolder: return nil
        }
    }

    /// The effect of a failed operation: its bytes can be read, but never become durable.
    private func fail(_ operation: DiskOperation, by failure: DiskFailure, _ node: SimulatedNode) {
        switch operation.action {
        case .write(let file, let offset, let slices, _) where operation.action.mayFail(by: failure):
            // Part of the data was written.
            let total = slices.reduce(0) { $0 + $1.count }
            node.disk.write(file, at: Int(offset), slices, limit: node.random.index(total + 1))
        case .write(let file, let offset, let slices, _):
            guard !node.hasDiskFailed else { return }
            node.hasDiskFailed = true
            node.noteUnconfirmed(operation.action, oracle.table)
            node.disk.write(file, at: Int(offset), slices)
            node.disk.failSync(file)
        case .prepare, .rename, .remove, .keep, .syncFolder: return
        }
    }

    /// Derives the durable state from the bytes of the completed operation.
    func recordDurable(_ action: DiskAction, _ node: SimulatedNode) throws(Violation) {
        guard node.isStarted else { return }
        switch action {
        case .write(let file, _, _, true):
            guard node.disk.isNameSynced(file) else { return }
            let first = try node.durable.apply(action)
            if let id = node.durable.snapshot { node.durable.useSnapshot(id, oracle.table) }
            if node.health == .healthy { try checkers.checkStated(node.durable.statedCommit, by: node) }
            guard let first else { return }
            for index in first...max(first, node.durable.log.count) where index <= node.durable.log.count {
                try oracle.table.becameDurable(node.durable.log[index - 1], at: index, on: node.index)
            }
        case .rename(_, let other):
            node.noteRenamed(to: other)
            guard case .segment = other else { return }
            let bytes = node.disk.bytes(of: other)
            if (try? SegmentHead(bytes.span, at: 0))?.isReused == true { world.counts.count(.segmentReused) }
        case .syncFolder(let folder): try recordDurableNames(in: folder, node)
        case .write, .prepare, .remove, .keep: return
        }
    }

    /// File names became durable: that of a snapshot, or of a log segment that begins after one.
    private func recordDurableNames(in folder: Folder, _ node: SimulatedNode) throws(Violation) {
        switch folder {
        case .root: return
        case .snapshot:
            let named = node.renamedSnapshots
            node.renamedSnapshots = []
            for id in named {
                node.durable.useSnapshot(id, oracle.table)
                for index in 0..<Int(id.index.rawValue) {
                    try oracle.table.becameDurable(node.durable.log[index], at: index + 1, on: node.index)
                }
            }
        case .log:
            guard let base = node.newSegmentBase else { return }
            node.newSegmentBase = nil
            node.durable.continueLog(after: base)
        }
    }

    /// Records the progress of the journal before the replica learns of it.
    private func observe(_ completion: JournalCompletion, _ node: SimulatedNode) throws(Violation) {
        switch completion {
        case .started: try checkers.started(node)
        case .stored(let hardState):
            guard node.isRegainingVote, hardState.count >= node.regainedVoteCount else { return }
            // The disk now records that the node has its vote back.
            node.isRegainingVote = false
            if node.health == .lostData { node.health = .healthy }
        case .clearedCorruption:
            try checkers.checkRepaired(node)
            if node.health == .corrupted { node.health = .healthy }
        case .failed: node.hasDiskFailed = true
        case .persisted, .storedIdentity, .received, .notReceived, .compacted, .storedCorruption, .notRemoved,
            .stopped:
            return
        }
    }
}
