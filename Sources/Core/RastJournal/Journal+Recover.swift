// Restores the journal from a data directory (rules 6 to 12, 26).
public import RaftCore
public import RastWire

extension Journal {
    /// The ids of all snapshots in the data directory, newest first. They may be corrupted.
    public static func snapshots(in storage: some Storage) throws(DiskFailure) -> [EntryID] {
        var found: [EntryID] = []
        for (file, _) in try storage.snapshotFiles() {
            if case .snapshot(let id) = file { found.append(id) }
        }
        return found.sorted { ($0.index, $0.term) > ($1.index, $1.term) }
    }

    /// The node that a data directory belongs to; nil if it has never belonged to a cluster.
    public static func owner(of storage: some Storage) throws(RecoveryError) -> NodeID? {
        do throws(RecoveryError) {
            // No node has this id, so the first valid file names its owner.
            _ = try DirectoryContents(storage, node: NodeID(0))
            return nil
        } catch {
            guard case .node(let found, _, _) = error else { throw error }
            return found
        }
    }

    /// Reads a data directory, which may be empty. Changes nothing.
    ///
    /// If the log contains the last entry of the snapshot, recovery keeps the entries after it. Otherwise it
    /// discards the log. The start makes this durable, unless the log has a gap.
    ///
    /// - Parameters:
    ///   - node: the id of this node.
    ///   - settings: sizes and intervals.
    ///   - snapshot: the last entry of the newest valid snapshot.
    ///   - corrupted: the ids of corrupted snapshots, newest first.
    ///   - incarnationStep: a random number, at least 1. It is the incarnation of the first start. Later
    ///     starts raise the last incarnation by a step that is derived from it.
    ///   - storage: the data directory.
    ///   - isPurge: tells whether a command purges values.
    ///   - onEntry: receives each committed entry after the snapshot, in order, as a buffer and the position
    ///     of the entry in it.
    /// - Returns: the journal, which must be started, and the state of the node.
    /// - Throws: `RecoveryError` if the node must not start with this data directory.
    public static func recover(
        node: NodeID, settings: JournalSettings = JournalSettings(), snapshot: EntryID? = nil,
        corrupted: [EntryID] = [], incarnationStep: Incarnation = Incarnation(1), from storage: some Storage,
        isPurge: @escaping (Span<UInt8>) -> Bool = { _ in false },
        onEntry: (Span<UInt8>, EntryLine) throws(RecoveryError) -> Void
    ) throws(RecoveryError) -> (journal: Journal, recovered: RecoveryReport) {
        let directory = try DirectoryContents(storage, node: node)
        var log = LogRecovery(snapshot: snapshot ?? .zero, delivered: snapshot?.index ?? .zero)
        log.isPurge = isPurge
        try log.read(directory, from: storage, isSnapshotLost: !corrupted.isEmpty, onEntry: onEntry)
        if log.mustDiscard {
            try directory.checkFolders(needed: log.neededSnapshot, isSnapshotLost: !corrupted.isEmpty)
        }
        // A log with a gap gets no new segment for its unconfirmed batches. And a scrub would take the
        // incomplete padding of the last write for corruption.
        let repeated = log.unconfirmed.filter { log.lost != nil || $0.integrity == .corruptedPadding }
        return journal(
            node: node, settings: settings, snapshot: snapshot, corrupted: corrupted,
            incarnationStep: incarnationStep, directory, log,
            rewrittenInPlace: try writes(repeating: repeated, from: storage))
    }

    /// Writes that repeat these batches in place. They may only be in the page cache (rule 10).
    private static func writes(
        repeating batches: [Batch], from storage: some Storage
    ) throws(RecoveryError) -> [DiskAction] {
        var actions: [DiskAction] = []
        for batch in batches {
            let file = File.segment(batch.head.segment)
            var reader = LogReader(storage, file, end: batch.end)
            let start = try reader.load(batch.offset, count: batch.total)
            guard reader.bytes.count >= start + batch.total else { throw .changed(file) }
            let count = Int(batch.entriesOffset - batch.offset) + batch.entries.count
            var bytes = Array(reader.bytes[start..<start + count])
            bytes.pad()
            actions.append(.write(file, offset: batch.offset, [ByteSlice(bytes)], isSynced: true))
        }
        return actions
    }

    /// Prepares the start of a node that is the only member of its cluster (rule 12).
    ///
    /// Such a node needs no earlier vote, because it is the only candidate.
    ///
    /// - Throws: `RecoveryError` if the log is corrupted, because no leader will repair it.
    public mutating func startAlone(_ recovered: inout RecoveryReport) throws(RecoveryError) {
        if let corruption = plan?.corruption {
            for case .snapshot(let id) in plan?.corrupted ?? [] where corruption.reason == .snapshot {
                throw .corruptedSnapshot(id)
            }
            throw .corruptedLog(corruption)
        }
        if let corruption = recovered.corruption ?? recovered.invalidated {
            throw .recordedCorruption(corruption)
        }
        guard plan?.isDataLossRecorded == false, recovered.last.index > .zero else { return }
        vote.hasLostData = false
        recovered.hasLostData = false
    }

    /// Reads all entries in the log files, also those that a snapshot covers. The node may be running.
    ///
    /// - Returns: the state of the node. Its `tail` has the entries that are not known to be committed.
    public static func read(
        node: NodeID, from storage: some Storage,
        onEntry: (Span<UInt8>, EntryLine) throws(RecoveryError) -> Void
    ) throws(RecoveryError) -> RecoveryReport {
        var delivered = LogIndex.zero
        var attempt = 1
        while true {
            let found = try RecoveryError.reading(snapshots(in: storage))
            let directory = try DirectoryContents(storage, node: node)
            var log = LogRecovery(snapshot: found.first ?? .zero, delivered: delivered)
            try log.read(directory, from: storage, isSnapshotLost: false, onEntry: onEntry)
            delivered = log.delivered
            // The running node may have removed files since they were listed.
            if log.lost != nil, attempt < 3 {
                attempt += 1
                continue
            }
            return journal(
                node: node, settings: JournalSettings(), snapshot: found.first,
                incarnationStep: Incarnation(1), directory,
                log
            ).recovered
        }
    }

    /// The incarnation of the next start. If the disk was restored to an earlier state, the leader may
    /// already know later incarnations. The random step avoids them.
    private static func nextIncarnation(after highest: Incarnation, _ random: Incarnation) -> Incarnation {
        Incarnation(min(maxSafeInteger, highest.rawValue + 1 + (random.rawValue - 1) % incarnationStepMax))
    }
    /// Small, so that the incarnations of one disk stay far closer together than those of different disks.
    private static let incarnationStepMax: UInt64 = 1 << 14

    private static func journal(
        node: NodeID, settings: JournalSettings, snapshot: EntryID?, corrupted: [EntryID] = [],
        incarnationStep: Incarnation, _ directory: DirectoryContents, _ log: LogRecovery,
        rewrittenInPlace: [DiskAction] = []
    ) -> (journal: Journal, recovered: RecoveryReport) {
        let highest = max(directory.slot?.incarnation ?? Incarnation(0), directory.incarnation)
        let incarnation =
            highest == Incarnation(0) ? incarnationStep : nextIncarnation(after: highest, incarnationStep)
        let vote = directory.vote(loggedIn: log.term, last: log.last.term)
        let corruption = log.corruption ?? directory.corruption
        // The batches behind a gap are valid again once a good file is put back.
        let keepsLog = log.lost != nil && !directory.segments.isEmpty
        // The start rewrites all batches after this one, because no header records them as durable.
        let sequence = keepsLog ? log.sequence : min(log.durable, log.sequence)
        let rewritten = log.window.blocks(afterSequence: sequence)
        let segment = max(directory.segments.last?.number ?? 0, directory.end?.segment ?? 0) + 1
        let segments =
            log.segments.isEmpty
            ? directory.segments.map {
                SegmentSummary(
                    number: $0.number, base: $0.head?.base.index ?? LogIndex(maxSafeInteger), bytes: $0.bytes)
            } : log.segments
        let known = ([snapshot].compactMap { $0 } + corrupted).map { File.snapshot($0) }
        let plan = StartPlan(
            rewritten: rewritten,
            base: log.entryID(before: rewritten.first?.first ?? log.last.index.next),
            corruption: log.corruption, mustStoreIdentity: directory.mustStoreIdentity,
            staleSpares: directory.spares.filter { $0 != segment },
            leftovers: log.leftovers.map { .segment($0) }
                + directory.snapshots.filter { !known.contains($0) },
            corrupted: directory.corrupted + corrupted.map { .snapshot($0) } + log.corrupted.map(\.file),
            segment: segment, keepsLog: keepsLog, rewrittenInPlace: rewrittenInPlace,
            hasLogEnd: directory.hasLogEnd, isDataLossRecorded: directory.slot?.hasLostData == true)
        var journal = Journal(
            settings: settings, node: node, incarnation: incarnation, cluster: directory.cluster,
            format: directory.format, plan: plan, isCorrupted: corruption != nil, vote: vote,
            files: LogFiles(map: log.map, segments: segments),
            batches: BatchState(
                sequence: sequence, durable: sequence, recordedDurable: sequence, lastWithEntries: sequence,
                term: log.term, commit: log.commit),
            base: log.base.index, end: log.last, snapshot: snapshot)
        journal.erasure.isRequested = log.hasPurge
        journal.countRecoveredFiles(in: directory)
        let recovered = RecoveryReport(
            cluster: directory.cluster, incarnation: incarnation, hardState: vote.held,
            hasLostData: vote.hasLostData, hasRequirementFile: directory.hasRequirementFile,
            base: log.base, runs: log.runs, last: log.last, commit: log.commit,
            tail: log.window.blocks(after: log.commit), corruption: corruption, invalidated: log.invalidated,
            unneededCorruption: log.lost == nil ? directory.unneededCorruption + log.corrupted : [],
            hasHistory: vote.hasLostData || vote.held.term > .zero || log.last.index > .zero
                || corruption != nil,
            bytes: log.bytes, tornBytes: log.tornBytes)
        return (journal, recovered)
    }
}
