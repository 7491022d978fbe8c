// The log messages that tests wait for.

/// Parts of a node's log messages. `docs/operations/troubleshooting.md` explains the messages.
package enum LogMessage {
    // Members.
    package static let joinedCluster = "member of cluster"
    package static let becameLeader = "leader in term"
    package static let transfersLeadership = "transferring leadership to node"
    package static let lostData = "this node is new or has lost its data"
    package static let otherClusters = "hold data of different clusters"
    package static let claimedByCluster = "To join that cluster, move its data directory away"
    package static let olderDisk = "started from an older state of its disk"
    package static let dataKeptAside = "this node's data is kept in"

    // Disks.
    package static let diskFailed = "the disk failed"
    package static let diskFull = "Free some space"
    package static let diskHasSpace = "the disk has free space again"
    package static let otherDisksFull = "disks of too many members are full"
    package static let fileSizeLimit = "may write files of 20480000 bytes at most: raise ulimit -f"
    package static let snapshotFailed = "could not be written ("
    package static let foldersNotSynced = "cannot sync folders"
    package static let startInterrupted = "during the start: nothing was changed"
    package static let wasOpenToOthers = "was accessible to other users"

    // Corruption and diverged states.
    package static let corruptedLog = "corrupted: log/"
    package static let logRepaired = "healthy again"
    package static let corruptedFileKept = "is corrupted: it is kept as "
    package static let stateDiverged = "differs from the majority's: it neither"
    package static let stateRepaired = "state matches the majority's again"
    package static let snapshotInstalled = "installed the snapshot at"
    /// Part of all messages about taken snapshots.
    package static let snapshot = " snapshot at entry "

    // The store.
    package static let storeFull = "the store is full"
    package static let storeHasSpace = "the store is no longer full"
    package static let storeFullOnMember = "The store is full on node"
}
