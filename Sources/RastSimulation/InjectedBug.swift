// Deliberate bugs (mutations) in the simulator's shell, to test the checks.

/// A deliberate bug in the code that connects members with their disks and network. The checks must detect
/// each one. The raw values are the released names for `--sabotage`.
public enum InjectedBug: String, CaseIterable, Hashable, Sendable {
    /// Entries are reported as durable before the disk has written them.
    case acknowledgeBeforeSync
    /// A vote is reported as durable before the disk has written it.
    case voteBeforeSync
    /// A restart loses the vote and its term.
    case forgetVote
    /// A restart loses the last entry of the log.
    case forgetTail
    /// Linearizable reads are answered from the node's own store without a heartbeat round.
    case readWithoutRound
    /// A write is passed to the leader twice.
    case writeTwice
    /// A write with an unknown outcome is reported as not applied.
    case claimNotApplied
    /// A refused write is reported as applied.
    case claimApplied
    /// A node that has lost its data gets the cluster's id, and may vote.
    case voteAfterDataLoss = "reviveWiped"
    /// A node with a corrupted log is started as a healthy one.
    case ignoreCorruption = "ignoreDamage"
    /// File syncs do nothing.
    case skipSync
    /// Directory syncs do nothing.
    case skipFolderSync
    /// A restart skips one committed entry.
    case skipEntry
    /// A restart keeps the old incarnation number.
    case keepIncarnation = "keepBoot"
    /// A start treats a failed directory read as the end of the directory.
    case endListAtError
    /// A start treats an unreadable snapshot as corrupted.
    case loseUnreadableSnapshot
}
