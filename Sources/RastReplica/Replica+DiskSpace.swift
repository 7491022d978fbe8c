// Free disk space (rule 13): the replica reports the journal's free space to consensus, and compacts the log.
internal import RaftCore
internal import RastWire

extension Replica {
    /// Reports the free disk space for entries, in bytes; nil if there is plenty. Called in each iteration
    /// while the disk is full, and once after that.
    public mutating func diskSpaceLeft(_ bytes: UInt64?) {
        let wasFull = disk.bytesLeft != nil
        disk.bytesLeft = bytes
        if bytes == nil {
            disk.refusesEntries = false
            // A snapshot that failed for lack of space may succeed now.
            if wasFull { nextSnapshot.notBefore = now }
        }
        updateDiskSpace()
        // Removing log entries that a snapshot covers may free enough space.
        if bytes != nil, !wasFull, nextSnapshot.logBytes >= Self.snapshotWorthBytes {
            nextSnapshot.isForced = true
        }
    }

    /// The minimum size of removable log entries for which an extra snapshot is useful.
    private static let snapshotWorthBytes = 1 << 20

    /// Whether this node refuses writes because its own disk or a majority's is full.
    public var lacksDiskSpace: Bool { raft.lacksDiskSpace }

    private mutating func updateDiskSpace() {
        let space: DiskSpaceLevel =
            disk.bytesLeft == nil ? .plenty : disk.bytesLeft == 0 || disk.refusesEntries ? .none : .low
        if space != raft.diskSpace { step(.diskSpace(space)) }
    }

    /// Refuses the received entries if they may not fit.
    mutating func refuseIfTooLarge(_ block: EntryBlock) {
        guard let left = disk.bytesLeft, UInt64(block.bytes.count) + Self.headBytes > left else { return }
        disk.refusesEntries = true
        updateDiskSpace()
    }

    mutating func subtractDiskSpace(_ bytes: Int) {
        guard let left = disk.bytesLeft else { return }
        disk.bytesLeft = left - min(left, UInt64(bytes) + Self.headBytes)
    }

    /// The maximum size of a batch without its entries: its header and padding.
    private static let headBytes: UInt64 = 8 << 10

    mutating func reportFullMajority() {
        let lack = raft.role == .leader && raft.lacksDiskSpace && raft.diskSpace == .plenty
        guard lack != disk.isMajorityFull else { return }
        disk.isMajorityFull = lack
        effects.append(.report(.majorityDiskFull(lack)))
    }
}
