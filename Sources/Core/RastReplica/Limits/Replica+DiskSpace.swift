// Free disk space (rule 13): the replica reports the journal's free space to consensus, and compacts the log.
internal import RaftCore
internal import RastKeyValue
internal import RastWire

extension Replica {
    /// Reports the free disk space for entries, in bytes; nil if there is plenty. Called in each iteration
    /// while the disk is full, and once after that.
    public mutating func diskSpaceLeft(_ bytes: UInt64?) {
        let wasFull = disk.bytesLeft != nil
        disk.bytesLeft = bytes
        if let refused = disk.refusedBytes, bytes ?? .max >= refused { disk.refusedBytes = nil }
        // A snapshot that failed for lack of space may succeed now.
        if bytes == nil, wasFull { nextSnapshot.notBefore = now }
        // A full disk keeps no log that a snapshot covers.
        if bytes != nil, !wasFull, snapshot != nil { nextSnapshot.allowsCompaction = true }
        updateDiskSpace()
    }

    /// Reports the free disk space beyond the reserve. With little of it, snapshots come earlier.
    public mutating func diskHeadroom(_ bytes: UInt64) {
        // The log may grow by a further interval before the next measurement, and during the snapshot.
        disk.isSpaceShort = bytes < Self.headroomBytesMin + UInt64(nextSnapshotBytes / 4)
    }
    private static let headroomBytesMin: UInt64 = 384 << 20

    /// The memory of everything that a snapshot contains.
    var stateBytes: Int { store.memoryBytes + store.history.memoryBytes + store.versions.bytes }

    /// An estimate of the next snapshot's size, rather too high.
    public var nextSnapshotBytes: Int {
        // Base64 adds a third to the memory. And each value is in the last snapshot or in a later entry.
        min(stateBytes / 3 * 4, Int(snapshot?.bytes ?? 0) + nextSnapshot.logBytes / 4 * 5)
    }

    /// The free space that ordinary writes may not use. It is kept for the next snapshot, which then frees
    /// the log. A quarter of `least` is for the entries of deletes.
    public func diskReserve(atLeast least: UInt64) -> UInt64 {
        let last = snapshot?.bytes ?? 0
        return max(least, last + last / 5, UInt64(nextSnapshotBytes) + least / 4)
    }

    /// Whether a snapshot would free space on a full disk: it replaces a larger one, or enough of the log.
    var snapshotFreesSpace: Bool {
        guard now >= nextSnapshot.pausedUntil else { return false }
        let before = nextSnapshot.lastStateBytes ?? Int(snapshot?.bytes ?? 0)
        // A smaller snapshot may fit where the last one failed.
        return before - stateBytes >= Self.snapshotWorthBytes
            || nextSnapshot.diskBytes >= Self.snapshotWorthBytes && now >= nextSnapshot.notBefore
    }

    /// The least space for which an extra snapshot is useful.
    private static let snapshotWorthBytes = 1 << 20

    /// Whether this leader's log takes an entry that adds nothing to the store. Such entries continue on a
    /// full disk, because only they let snapshots shrink.
    var hasSpaceForDeletes: Bool {
        disk.bytesLeft.map { UInt64(proposalBytes) + DiskCondition.headBytes < $0 } ?? true
    }

    /// Whether this node refuses writes because its own disk or a majority's is full.
    public var lacksDiskSpace: Bool { raft.lacksDiskSpace }

    private mutating func updateDiskSpace() {
        let space: DiskSpaceLevel =
            disk.bytesLeft == nil ? .plenty : disk.bytesLeft == 0 || disk.refusedBytes != nil ? .none : .low
        if space != raft.diskSpace { step(.diskSpace(space)) }
    }

    /// Refuses the received entries if they may not fit.
    mutating func refuseIfTooLarge(_ block: EntryBlock) {
        let needed = UInt64(block.bytes.count) + DiskCondition.headBytes
        guard let left = disk.bytesLeft, needed > left else { return }
        disk.refusedBytes = needed
        updateDiskSpace()
    }

    /// Reports a full majority, and helps full members to free space.
    mutating func reviewDiskSpace() {
        if raft.leadership != nil, raft.lacksDiskSpace {
            dropDeletedValues()
        } else {
            (disk.storeBytesWhenFull, disk.deleted) = (0, nil)
        }
        let lack = raft.role == .leader && raft.lacksDiskSpace && raft.diskSpace == .plenty
        guard lack != disk.isMajorityFull else { return }
        disk.isMajorityFull = lack
        effects.append(.report(.majorityDiskFull(lack)))
    }

    /// Drops events and versions if large deletes have not made enough space. They keep deleted values
    /// in every snapshot, and no write would ever displace them.
    private mutating func dropDeletedValues() {
        let (bytes, most) = (store.memoryBytes, max(disk.storeBytesWhenFull, store.memoryBytes))
        disk.storeBytesWhenFull = most
        guard let deleted = disk.deleted else {
            guard most - bytes > min(Self.snapshotWorthBytes, most / 4) else { return }
            (disk.storeBytesWhenFull, disk.deleted) = (bytes, (store.revision, now))
            return
        }
        guard now - deleted.at >= ReplicaTimes.historyGrace, nextSnapshot.inProgress == nil else { return }
        let hasVersions = store.versions.bytes >= Self.snapshotWorthBytes
        guard hasVersions || store.history.memoryBytes >= Self.snapshotWorthBytes else {
            disk.deleted = nil
            return
        }
        guard mayProposeUpkeep, let place = proposeEntry() else { return }
        append(at: place, by: .leader) {
            guard hasVersions else { return Command.appendCompact(before: deleted.through, at: $0, to: &$1) }
            Command.appendForget(.all, through: deleted.through, at: $0, to: &$1)
        }
        (disk.deleted, disk.droppedHistory) = (nil, deleted.through)
    }

    /// Whether this node may propose a small entry that no client has requested.
    package var mayProposeUpkeep: Bool {
        raft.role == .leader && isServing && hasSpaceForDeletes && !leading.hashCheck.lacksMajority
            && identity.state == .consistent
    }
}
