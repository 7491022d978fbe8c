// Writes the small files: term and vote, identity, and the record of corruption (rules 2, 9, 12).
public import RaftCore
public import RastWire

extension Journal {
    /// Stores term and vote. Reported as `.stored`.
    public mutating func store(_ hardState: HardState, into operations: inout [DiskOperation]) {
        precondition(plan == nil, "a journal is started first")
        guard failure == nil else { return }
        vote.held = hardState
        batches.term = max(batches.term, hardState.term)
        writeVote(.stored(hardState), into: &operations)
    }

    /// Keeps the disk free for votes: no file is prepared or removed, unless space is short (rule 17).
    public mutating func pauseUpkeep(_ pauses: Bool, into operations: inout [DiskOperation]) {
        let pauses = pauses && space.failure == nil && !space.isReserved
        if exchange(&isUpkeepPaused, with: pauses) { continueCleanup(into: &operations) }
    }

    /// Stores the id of the cluster, and opens the log. Reported as `.storedIdentity`.
    ///
    /// - Precondition: the journal is started, and the node does not belong to another cluster.
    public mutating func store(identity cluster: ClusterID, into operations: inout [DiskOperation]) {
        precondition(plan == nil, "a journal is started first")
        guard failure == nil else { return }
        precondition(self.cluster == nil || self.cluster == cluster, "a node belongs to one cluster")
        self.cluster = cluster
        writeIdentity(cluster, files.active == nil ? .intermediate : .storedIdentity, into: &operations)
        guard files.active == nil else { return }
        openSegment(into: &operations)
        enqueue(.syncFolder(.log), reaching: .storedIdentity, to: &operations)
    }

    /// Marks the directory for a newer format. The mark is durable before any later operation begins.
    public mutating func store(format: FormatVersion, into operations: inout [DiskOperation]) {
        precondition(plan == nil, "a journal is started first")
        guard failure == nil, format > self.format else { return }
        self.format = format
        if let cluster { writeIdentity(cluster, .intermediate, into: &operations) }
    }

    /// Creates or removes `requires-tokens`. The change is durable before any later operation begins.
    public mutating func store(hasRequirementFile: Bool, into operations: inout [DiskOperation]) {
        precondition(plan == nil, "a journal is started first")
        guard failure == nil else { return }
        if hasRequirementFile {
            enqueue(.write(.tokenRequirement, offset: 0, [], isSynced: true), to: &operations)
        } else {
            enqueue(.remove(.tokenRequirement), reaching: .removed(.tokenRequirement), to: &operations)
        }
        enqueue(.syncFolder(.root), to: &operations)
    }

    /// Records durably that the log is corrupted. Reported as `.storedCorruption`.
    public mutating func store(corruption: Corruption, into operations: inout [DiskOperation]) {
        precondition(plan == nil, "a journal is started first")
        guard failure == nil else { return }
        isCorrupted = true
        for index in files.segments.indices { files.segments[index].reusableBytes = nil }
        writeCorruption(corruption, .storedCorruption, into: &operations)
    }

    /// Records durably that the log is healthy again. Reported as `.clearedCorruption`.
    public mutating func clearCorruption(into operations: inout [DiskOperation]) {
        precondition(plan == nil, "a journal is started first")
        guard failure == nil else { return }
        if files.active == nil { openSegment(into: &operations) }
        enqueue(.remove(.corruption), to: &operations)
        enqueue(.syncFolder(.root), reaching: .clearedCorruption, to: &operations)
    }

    /// Records durably that this node may have lost votes. This comes before any new state is stored, so that
    /// later starts know of the loss too.
    public mutating func storeDataLoss(into operations: inout [DiskOperation]) {
        precondition(plan == nil, "a journal is started first")
        guard failure == nil, !vote.hasLostData else { return }
        vote.hasLostData = true
        writeVote(.intermediate, into: &operations)
    }

    /// The node has rejoined the cluster, so its votes count again. The next `store` makes this durable.
    public mutating func rejoined() { vote.hasLostData = false }

    /// Writes both slots, the older one first, and syncs each before the next. One slot is valid at any time,
    /// and afterwards the vote survives the corruption of either.
    mutating func writeVote(_ milestone: Milestone, into operations: inout [DiskOperation]) {
        writeSlot(.intermediate, into: &operations)
        writeSlot(vote.isNew ? .intermediate : milestone, into: &operations)
        if vote.isNew { enqueue(.syncFolder(.root), reaching: milestone, to: &operations) }
        vote.isNew = false
    }

    private mutating func writeSlot(_ milestone: Milestone, into operations: inout [DiskOperation]) {
        vote.count += 1
        let slot = VoteSlot(
            count: vote.count, term: vote.held.term, vote: vote.held.vote, incarnation: incarnation,
            hasLostData: vote.hasLostData)
        var page: [UInt8] = []
        page.reserveCapacity(pageBytes)
        slot.encode(into: &page)
        enqueue(
            .write(.vote, offset: vote.slot * UInt64(pageBytes), [ByteSlice(page)], isSynced: true),
            reaching: milestone, to: &operations)
        vote.slot = 1 - vote.slot
    }

    mutating func writeIdentity(
        _ cluster: ClusterID, _ milestone: Milestone, into operations: inout [DiskOperation]
    ) {
        var page: [UInt8] = []
        Identity(cluster: cluster, node: node, format: format).encode(into: &page)
        replace(.identity, .identityDraft, page, milestone, into: &operations)
    }

    mutating func writeCorruption(
        _ corruption: Corruption, _ milestone: Milestone, into operations: inout [DiskOperation]
    ) {
        var page: [UInt8] = []
        corruption.encode(into: &page)
        replace(.corruption, .corruptionDraft, page, milestone, into: &operations)
    }

    /// Replaces a file of one page atomically: writes and syncs a draft, then renames it.
    private mutating func replace(
        _ file: File, _ draft: File, _ page: [UInt8], _ milestone: Milestone,
        into operations: inout [DiskOperation]
    ) {
        enqueue(.write(draft, offset: 0, [ByteSlice(page)], isSynced: true), to: &operations)
        enqueue(.rename(draft, to: file), to: &operations)
        enqueue(.syncFolder(.root), reaching: milestone, to: &operations)
    }
}
