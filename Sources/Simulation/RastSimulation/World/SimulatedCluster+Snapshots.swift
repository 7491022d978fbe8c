// Snapshots: the node's worker, which crashes may interrupt, and chunks for peers.
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSnapshot
internal import RastWire

extension SimulatedCluster {
    /// The worker writes a snapshot, one file operation at a time.
    func take(_ writer: SnapshotWriter, on node: Machine) {
        node.snapshotTask = writer
        if hasShortMemory, let process = node.process {
            process.copyCheck.add("snapshot", of: process.replica.store.records, writer.encoder)
        }
        world.counts.count(.snapshotTaken)
        scheduleAfterDiskTime(.work, on: node)
        crashSoon(node, within: 8)
    }

    /// Schedules a crash with a higher probability: snapshots are short, and random crashes would rarely hit
    /// them.
    private func crashSoon(_ node: Machine, within milliseconds: UInt64) {
        guard world.hasFaults, node.random.happens(world.profile.crashInSnapshot) else { return }
        scheduleCrash(of: node, within: milliseconds * millisecond)
    }

    /// The worker has completed its next operation.
    func work(_ node: Machine) throws(Violation) {
        guard var snapshotTask = node.snapshotTask else { return }
        if snapshotTask.isWritten, try !verify(&snapshotTask, on: node) { return }
        let action = snapshotTask.next()
        node.snapshotTask = snapshotTask
        guard let action else { return finishTaking(snapshotTask, node) }
        if world.hasFaults, case .write = action, node.random.happens(world.profile.full / 8) {
            world.counts.count(.diskFull)
            node.snapshotTask = nil
            snapshotTask.encoder.cancel()
            interrupt(action, node, isPower: false)
            node.disk.remove(.snapshotDraft(snapshotTask.id))
            return complete(.snapshotFailed(snapshotTask.id, reason: "a fault"), node)
        }
        world.trace.begin(world.now)
        world.trace.node(node.index)
        world.trace.text("worker did ")
        world.trace.operation(action)
        world.trace.end()
        node.disk.perform(action, plan.bug)
        try recordDurable(action, node)
        let delay = drawEncodingDelay(on: node)
        if delay > 0 {
            schedule(.work, on: node, after: delay)
        } else {
            scheduleAfterDiskTime(.work, on: node)
        }
    }

    private func finishTaking(_ snapshotTask: SnapshotWriter, _ node: Machine) {
        node.snapshotTask = nil
        if let (sum, bytes) = node.verifiedDraft {
            node.process?.service.take(.snapshotTaken(snapshotTask.id, sum: sum, bytes: bytes))
        }
    }

    /// Reads the draft back. Returns whether it is valid and can be renamed.
    private func verify(
        _ snapshotTask: inout SnapshotWriter, on node: Machine
    ) throws(Violation) -> Bool {
        do throws(SnapshotError) {
            node.verifiedDraft = try snapshotTask.verify(node.disk)
            return true
        } catch {
            // A fault may have changed a bit since, or the node has given up a snapshot whose disk hung.
            guard node.health == .corrupted || snapshotTask.encoder.file == nil else {
                throw Violation(
                    "snapshot: node \(node.id) reads back a different snapshot than it wrote: \(error)")
            }
        }
        node.snapshotTask = nil
        node.disk.remove(.snapshotDraft(snapshotTask.id))
        complete(.snapshotFailed(snapshotTask.id, reason: "a fault"), node)
        return false
    }

    /// The crash interrupts the worker's next operation.
    func interruptSnapshot(_ node: Machine, isPower: Bool) {
        guard var snapshotTask = node.snapshotTask else { return }
        if snapshotTask.isWritten { _ = try? snapshotTask.verify(node.disk) }
        guard let action = snapshotTask.next() else { return }
        world.counts.count(.crashedInSnapshot)
        interrupt(action, node, isPower: isPower)
    }

    /// The member has installed a snapshot, which now replaces the beginning of its log.
    func installed(_ id: EntryID, on node: Machine, discardsLog: Bool) throws(Violation) {
        world.counts.count(.snapshotInstalled)
        crashSoon(node, within: 12)
        let index = Int(id.index.rawValue)
        guard index <= oracle.table.committed.count,
            oracle.table.committed[index - 1].record.term == id.term.rawValue
        else {
            throw Violation("snapshot: node \(node.id) installs \(id), which is not committed")
        }
        node.log.install(id, oracle.table, discardsLog: discardsLog)
        node.checkedIndex = max(node.checkedIndex, index)
        try checkers.checkState(node, at: index)
    }

}

extension SimulatedDisk {
    /// The received snapshot; nil if it is not valid.
    func incomingSnapshot(keepsRecords: Bool) -> OpenedSnapshot? {
        guard let file = try? SnapshotReader.decode(.incoming, from: self, keepsRecords: keepsRecords) else {
            return nil
        }
        return OpenedSnapshot(head: file.head, store: file.store, sum: file.sum, bytes: file.bytes)
    }
}

extension [LogRecord] {
    /// Replaces the log up to the snapshot with the committed entries. Later entries stay if they follow the
    /// same history.
    mutating func install(_ id: EntryID, _ table: EntryTable, discardsLog: Bool) {
        let index = Int(id.index.rawValue)
        // Equal records imply equal logs before them.
        if !discardsLog, count >= index, self[index - 1] == table.committed[index - 1].record { return }
        self = table.committed[..<index].map(\.record)
    }
}

extension Machine {
    /// The memberships that may be in effect, from the node's current or last log.
    var memberships: [Membership] {
        guard let process else { return lastMemberships }
        return process.replica.raft.configurations.suffix(2).map(\.membership)
    }

    /// A file was renamed, and the new name is not durable yet.
    func noteRenamed(to file: File) {
        switch file {
        case .snapshot(let id): renamedSnapshots.append(id)
        case .segment:
            let page = try? disk.read(file, offset: 0, count: pageBytes)
            newSegmentBase = page.flatMap { $0 }.flatMap { try? SegmentHead($0.span, at: 0) }?.base
        case .spare, .vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd,
            .tokenRequirement,
            .snapshotDraft,
            .incoming:
            return
        }
    }

    /// An operation may or may not have reached the disk. Records the state that a start finds if it has.
    func noteUnconfirmed(_ action: DiskAction, _ table: EntryTable) {
        unconfirmed = durable
        _ = try? unconfirmed?.apply(action)
        if let id = unconfirmed?.snapshot { unconfirmed?.useSnapshot(id, table) }
    }

    /// The states that the next start may find: the durable state, with or without pending changes.
    func possibleStates(_ table: EntryTable) -> [DurableState] {
        var states = [durable]
        if let unconfirmed { states.append(unconfirmed) }
        for id in renamedSnapshots {
            for var state in states {
                state.useSnapshot(id, table)
                states.append(state)
            }
        }
        if let newSegmentBase {
            for var state in states {
                state.continueLog(after: newSegmentBase, table)
                states.append(state)
            }
        }
        return states
    }
}
