// The data that a start reads back: the newest valid snapshot, and the log after it (rules 6 to 12, 26).
public import RaftCore
public import RastJournal
public import RastKeyValue
public import RastReplica
public import RastSnapshot
internal import RastWire

/// Everything that is read back before the event loop begins. Reading it changes nothing on the disk.
public struct RecoveredNode {
    public private(set) var journal: Journal
    public private(set) var log: RecoveryReport
    public let snapshot: StoredSnapshot?
    public let replay: Replay
    /// Snapshots after ``snapshot`` that are corrupted.
    public let corruptedSnapshots: [NewestSnapshot.Corrupted]
    /// An entry has asked for a revision before the history.
    private let hasMissedHistory: Bool

    /// The parameters of a start.
    public struct StartOptions {
        public var node: NodeID
        public var settings: JournalSettings
        /// Whether the node's options name other members.
        public var namesPeers: Bool
        /// A random number, from which the next incarnation is derived.
        public var incarnationStep: Incarnation
        /// See ``Replica/Options/checkpointInterval``.
        public var checkpointInterval = Replay.checkpointInterval
        public var host: any ReplayHost = SingleThreadReplay()

        public init(
            node: NodeID, settings: JournalSettings, namesPeers: Bool, incarnationStep: Incarnation
        ) {
            self.node = node
            self.settings = settings
            self.namesPeers = namesPeers
            self.incarnationStep = incarnationStep
        }
    }

    /// Reads a data directory, and decides whether the node may start with it (rule 12).
    ///
    /// A corrupted node starts only if its options or its log name other members, which can repair it.
    ///
    /// - Parameters:
    ///   - options: the parameters of the start.
    ///   - storage: the data directory.
    ///   - decode: decodes the snapshot with this id.
    /// - Throws: `RecoveryError` if the node must not start.
    public init(
        _ options: StartOptions, from storage: some Storage,
        decode: (EntryID) throws(SnapshotError) -> SnapshotDecoder.Decoded
    ) throws(RecoveryError) {
        var newest = try SnapshotReader.newest(in: storage, decode: decode)
        let snapshot = newest.decoded.map { ($0.head, $0.sum, $0.bytes) }
        var replay = Replay(
            newest.decoded?.store ?? Store(), in: snapshot?.0.configuration.membership.roster.format,
            checkpointsEvery: options.checkpointInterval)
        // A second reference to the store would keep everything that the log replaces.
        newest.decoded = nil
        try self.init(options, from: storage, snapshot, corrupted: newest.corrupted, replay: &replay)
        guard !hasOtherMembers(than: options.node) else { return }
        if log.corruption != nil, let id = corruptedSnapshots.first?.id,
            let other = try Self.withoutHistory(of: id, options, from: storage)
        {
            guard !other.hasOtherMembers(than: options.node) else { return }
            // Corruption in the log may hide the members that the options name.
            if !options.namesPeers || other.log.corruption == nil { self = other }
        }
        if !options.namesPeers { try journal.startAlone(&log) }
    }

    private init(
        _ options: StartOptions, from storage: some Storage,
        _ file: (head: SnapshotHead, sum: UInt32, bytes: UInt64)?, corrupted: [NewestSnapshot.Corrupted],
        replay applied: inout Replay
    ) throws(RecoveryError) {
        var pipeline = ReplayPipeline(exchange(&applied, with: Replay()), on: options.host)
        let isPurge: (Span<UInt8>) -> Bool = { Command.isPurge($0) }
        (journal, log) = try Journal.recover(
            node: options.node, settings: options.settings, snapshot: file?.head.last,
            corrupted: corrupted.map(\.id), incarnationStep: options.incarnationStep, from: storage,
            isPurge: isPurge
        ) { bytes, line throws(RecoveryError) in
            pipeline.append(bytes, line)
        }
        if let head = file?.head, let cluster = log.cluster, cluster != head.cluster {
            throw .cluster(found: head.cluster, expected: cluster, .snapshot(head.last))
        }
        snapshot = file.map {
            StoredSnapshot(
                id: $0.head.last, configuration: $0.head.configuration, sum: $0.sum, bytes: $0.bytes)
        }
        let result = pipeline.finish()
        (replay, corruptedSnapshots, hasMissedHistory) = (result.replay, corrupted, result.hasMissedHistory)
    }

    /// The state after a snapshot that is corrupted only in its history; nil if that does not suffice.
    ///
    /// Only a node without peers may do without the history: it decides whether a transaction can read a past
    /// revision, and so must be equal on all members (rule 24).
    private static func withoutHistory(
        of id: EntryID, _ options: StartOptions, from storage: some Storage
    ) throws(RecoveryError) -> RecoveredNode? {
        var salvage: SnapshotSalvage?
        do throws(DiskFailure) {
            salvage = try SnapshotSalvage(id, from: storage)
        } catch {
            throw .disk(error)
        }
        guard salvage?.isComplete == true, let head = salvage?.head, let bytes = salvage?.bytes,
            let position = salvage?.gaps.first?.position
        else { return nil }
        var replay = Replay(
            salvage?.store ?? Store(), in: head.configuration.membership.roster.format,
            checkpointsEvery: options.checkpointInterval)
        salvage = nil
        var node = try RecoveredNode(options, from: storage, (head, 0, bytes), corrupted: [], replay: &replay)
        // Such an entry may have had another result, with the history.
        guard !node.hasMissedHistory, !node.applyingTail().hasMissedHistory else { return nil }
        node.log.unneededCorruption.append(position)
        return node
    }

    /// The state after the whole log, including the entries that are not known to be committed.
    public func applyingTail() -> (store: Store, hasMissedHistory: Bool) {
        var (replay, hasMissedHistory) = (replay, false)
        for block in log.tail {
            for start in block.starts {
                guard let line = try? EntryLine.read(block.bytes.span, at: Int(start)) else {
                    preconditionFailure("recovery has verified the entries")
                }
                if replay.missesHistory(applying: block.bytes.span, line) { hasMissedHistory = true }
            }
        }
        return (replay.store, hasMissedHistory)
    }

    private func hasOtherMembers(than node: NodeID) -> Bool {
        origin.lastMembership?.all.contains { $0 != node } ?? false
    }

    /// The initial state of the replica.
    public var origin: Replica.RecoveredState {
        Replica.RecoveredState(
            incarnation: log.incarnation, cluster: log.cluster, hardState: log.hardState, snapshot: snapshot,
            base: log.base, runs: log.runs, commit: log.commit, tail: log.tail, replay: replay,
            isCorrupted: log.corruption != nil, hasLostData: log.hasLostData,
            hasRequirementFile: log.hasRequirementFile
        )
    }
}

extension Replay {
    /// Applies an entry. Returns whether its result may be another one with the history: that of a revert,
    /// which also needs the times of writes, or of a transaction that cannot reach its revision.
    mutating func missesHistory(applying bytes: Span<UInt8>, _ line: EntryLine) -> Bool {
        switch apply(bytes, line) {
        case .reverted, .undoRefused: true
        // A compaction fails in the same way, and changes no key.
        case .failed(.compacted, _): !Command.isCompaction(bytes.extracting(line.command))
        default: false
        }
    }
}
