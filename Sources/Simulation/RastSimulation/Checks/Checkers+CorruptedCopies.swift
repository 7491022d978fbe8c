// Corrupts copies of the nodes' disks, and checks that starts neither hide a loss nor add one (rules 8, 12).
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSnapshot
internal import RastWire

extension Checkers {
    /// A copy may be corrupted in ways that the cluster would not survive, also that of a single node.
    /// The run does not depend on it.
    func checkCorruptedCopy(of node: Machine, _ read: RecoveryResult) throws(Violation) {
        guard node.health == .healthy, node.generation % 8 == 2, read.recovered.last.index > .zero,
            plan.bug == nil
        else { return }
        var random = Random(seed: plan.seed &* 31 &+ world.now)
        var copy = RestartedDisk(disk: node.disk, node: node.id, namesPeers: true)
        guard let started = try? copy.start(), started.log.corruption == nil else { return }
        let expected = copy.contents
        let good = copy.disk
        let files: [File]
        if StorageRules(started.journal.format).recordsLogEnd, random.happens(300_000) {
            // The last segment is that of the start above, and has no entries.
            files = copy.segments.sorted().suffix(1 + random.index(3)).map { .segment($0) }
            for file in files { copy.disk.remove(file) }
        } else {
            guard let byte = copy.disk.durableByte(&random) else { return }
            files = [byte.file]
            copy.disk.flip(byte.file, at: byte.offset, bit: UInt8(random.index(8)))
        }
        copy.namesPeers = nodes.count > 1
        for _ in 1...3 {
            guard let started = try? copy.start() else { break }
            guard started.log.corruption == nil else {
                if !copy.namesPeers {
                    throw Violation("recovery: a single node starts with corrupted \(files)")
                }
                continue
            }
            // Only a snapshot has the entries that it covers beyond the log, and no peer has heard of them.
            if started.corruptedSnapshots.isEmpty, copy.contents != expected {
                throw Violation("recovery: a copy of node \(node.id) loses data of \(files) unnoticed")
            }
            return
        }
        for file in files {
            copy.disk.remove(file)
            copy.disk.write(file, at: 0, [ByteSlice(good.bytes(of: file))])
        }
        copy.disk.remove(.corruption)
        guard let repaired = try? copy.start(), repaired.log.corruption == nil, copy.contents == expected
        else {
            throw Violation("recovery: a copy of node \(node.id) lacks data after \(files) are put back")
        }
    }
}

/// A disk on which a node only starts, and stops cleanly.
private struct RestartedDisk {
    var disk: SimulatedDisk
    let node: NodeID
    var namesPeers: Bool
    /// The result of the last start.
    private(set) var contents: LogContents?

    struct LogContents: Equatable {
        let last: EntryID
        /// Not the state hash: without its history, a node refuses the compactions that it replays.
        let counts: [UInt64]
        var records: [Record] = []

        init(_ node: RecoveredNode) {
            let store = node.applyingTail().store
            last = node.log.last
            counts = [store.revision.rawValue, UInt64(store.leaseCount), UInt64(store.storedReplyCount)]
            store.forEach(in: .all) {
                records.append($0)
                return true
            }
        }
    }

    var segments: [UInt64] {
        ((try? disk.logFiles()) ?? []).compactMap {
            if case .segment(let number) = $0.file { number } else { nil }
        }
    }

    mutating func start() throws(RecoveryError) -> RecoveredNode {
        var settings = JournalSettings()
        settings.firstSegmentBytes = 16 << 10
        let options = RecoveredNode.StartOptions(
            node: node, settings: settings, namesPeers: namesPeers, incarnationStep: Incarnation(1))
        let started = try RecoveredNode(options, from: disk) { [disk] id throws(SnapshotError) in
            try SnapshotReader.decode(.snapshot(id), from: disk)
        }
        contents = LogContents(started)
        var journal = started.journal
        var operations: [DiskOperation] = []
        var completions: [JournalCompletion] = []
        journal.start(into: &operations)
        while !operations.isEmpty {
            let operation = operations.removeFirst()
            disk.perform(operation.action)
            journal.completed(operation.id, failure: nil, into: &completions, operations: &operations)
            if operations.isEmpty {
                journal.stop(commit: started.log.commit, into: &completions, operations: &operations)
            }
        }
        return started
    }
}
