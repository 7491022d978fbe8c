// The disk of each node: one operation at a time, each with a duration, and some with a failure.
internal import RaftCore
internal import RastJournal
internal import RastReplica
internal import RastService
internal import RastWire

extension SimulatedCluster {
    /// Starts the next operation if the disk is idle.
    func startDisk(_ node: Machine) {
        guard let process = node.process else { return }
        if !process.service.operations.isEmpty {
            node.operations += process.service.operations
            process.service.operations.removeAll(keepingCapacity: true)
        }
        guard !node.isDiskBusy, let operation = node.operations.first else { return }
        node.isDiskBusy = true
        if node.condition.writeTime == MachineCondition.forever { return }
        var time = world.drawDiskTime() + node.condition.writeTime
        if case .rename = operation.action { time /= 4 }
        if world.hasFaults, node.random.happens(world.profile.slowSync) {
            world.counts.count(.syncSlow)
            time = node.random.draw(20 * millisecond...1_500 * millisecond)
        }
        if operation.action.syncs { time += node.syncTime }
        if node.diskStalledUntil > world.now { time += node.diskStalledUntil - world.now }
        node.operationTime = time
        schedule(.disk, on: node, after: time)
        if node.crashesInOperation {
            node.crashesInOperation = false
            scheduleCrash(of: node, within: time)
        }
    }

    /// A node has the file `requires-tokens` and entries only briefly, so random crashes would rarely hit it.
    private func crashWithRequirementFile(_ node: Machine, after action: DiskAction) {
        guard world.hasFaults, node.installation.hasLackedTokensFile, case .write(.segment, _, _, _) = action,
            (try? node.disk.read(.tokenRequirement, offset: 0, count: 1)) != nil,
            node.random.happens(world.profile.crashWithRequirementFile)
        else { return }
        scheduleCrash(of: node, within: millisecond)
    }

    func diskOperationEnded(_ node: Machine) throws(Violation) {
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
            crashWithRequirementFile(node, after: operation.action)
        }
        world.trace.begin(world.now)
        world.trace.node(node.index)
        world.trace.text(failure == nil ? "did " : "failed to ")
        world.trace.operation(operation.action)
        world.trace.end()
        guard let process = node.process else { return }
        if operation.action.syncs, failure == nil {
            process.replica.noteSync(Interval(nanoseconds: node.operationTime))
        }
        process.service.completed(operation.id, failure: failure)
        for completion in process.service.completions where node.isChecked { try observe(completion, node) }
        process.service.takeCompletions()
        startDisk(node)
    }

    private static func failure(_ reason: DiskFailure.Reason) -> DiskFailure {
        DiskFailure(reason: reason, message: "simulated: \(reason)")
    }

    private func drawFailure(_ node: Machine, _ operation: DiskOperation) -> DiskFailure? {
        if case .prepare = operation.action, node.condition.isDiskFull {
            return Self.failure(.full)
        }
        if case .write = operation.action, node.isStarted, node.condition.writeErrors > 0,
            node.random.happens(node.condition.writeErrors)
        {
            return Self.failure(.failed)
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
    private func fail(_ operation: DiskOperation, by failure: DiskFailure, _ node: Machine) {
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
    func recordDurable(_ action: DiskAction, _ node: Machine) throws(Violation) {
        guard node.isStarted, node.isChecked else { return }
        switch action {
        case .write(let file, _, _, true):
            guard node.disk.isNameSynced(file) else { return }
            let first = try node.durable.apply(action)
            if let id = node.durable.snapshot { node.durable.useSnapshot(id, oracle.table) }
            if node.health == .healthy { try checkers.checkStated(node.durable.statedCommit, by: node) }
            guard let first else { return }
            for index in first...max(first, node.durable.log.count) where index <= node.durable.log.count {
                try oracle.table.becameDurable(node.durable.log[index - 1], at: index, on: node.id)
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
    private func recordDurableNames(in folder: Folder, _ node: Machine) throws(Violation) {
        switch folder {
        case .root: return
        case .snapshot:
            let named = node.renamedSnapshots
            node.renamedSnapshots = []
            for id in named {
                node.durable.useSnapshot(id, oracle.table)
                for index in 0..<Int(id.index.rawValue) {
                    try oracle.table.becameDurable(node.durable.log[index], at: index + 1, on: node.id)
                }
            }
        case .log:
            guard let base = node.newSegmentBase else { return }
            node.newSegmentBase = nil
            node.durable.continueLog(after: base, oracle.table)
        }
    }

    /// Records the progress of the journal before the replica learns of it.
    private func observe(_ completion: JournalCompletion, _ node: Machine) throws(Violation) {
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

    /// Schedules the end of a read from the node's disk, or of the worker's next operation.
    func scheduleAfterDiskTime(_ event: ProcessEvent, on node: Machine) {
        if node.condition.readTime == MachineCondition.forever { return }
        schedule(event, on: node, after: world.drawDiskTime() + node.condition.readTime)
    }

    /// Reads entries from the log for a peer that lacks them.
    func load(_ extents: [Extent], after: LogIndex, for peer: NodeID, _ node: Machine) throws(Violation) {
        guard let process = node.process else { return }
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
    }
}

extension DiskAction {
    fileprivate var syncs: Bool {
        switch self {
        case .write(_, _, _, let isSynced): isSynced
        case .prepare, .syncFolder: true
        case .rename, .remove, .keep: false
        }
    }
}
