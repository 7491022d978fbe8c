// The log messages that tests wait for.

/// Parts of a node's log messages. `docs/operations/log-messages.md` explains the messages.
enum LogMessage {
    // Members.
    static let joinedCluster = "member of cluster"
    static let becameLeader = "leader in term"
    static let transfersLeadership = "transferring leadership to node"
    static let lostData = "this node is new or has lost its data"
    static let otherClusters = "hold data of different clusters"
    static let claimedByCluster = "To join that cluster, move its data directory away"
    static let olderDisk = "started from an older state of its disk"
    static let dataKeptAside = "this node's data are kept in"

    // Disks.
    static let diskFailed = "the disk failed"
    static let diskFull = "Free some space"
    static let diskHasSpace = "the disk has free space again"
    static let otherDisksFull = "disks of too many members are full"
    static let fileSizeLimit = "may write files of 20480000 bytes at most: raise ulimit -f"
    static let snapshotFailed = "could not be written ("
    static let foldersNotSynced = "cannot sync folders"
    static let startInterrupted = "during the start: nothing was changed"
    static let wasOpenToOthers = "was open to other users"

    // Corruption and diverged states.
    static let corruptedLog = "corrupted: log/"
    static let logRepaired = "healthy again"
    static let corruptedFileKept = "is corrupted: it is kept as "
    static let stateDiverged = "is not what a majority of the members made"
    static let stateRepaired = "state is the majority's again"
    static let snapshotInstalled = "is this node's state from now on"
    /// Part of all messages about taken snapshots.
    static let snapshot = " snapshot at entry "

    // The store.
    static let storeFull = "the store is full"
    static let storeHasSpace = "the store has memory again"
    static let storeNearlyFull = "% of the 4194304 that it may take on this node"
}
