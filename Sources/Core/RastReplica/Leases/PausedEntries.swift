// Leases do not expire while their keepalives may be waiting behind entries that wait for memory (rule 51).
internal import RaftCore

/// A keepalive counts only once the entries that were committed before it are applied.
struct PausedEntries: Sendable {
    /// The commit index at a moment.
    fileprivate var sample: (committed: LogIndex, at: Instant)
    /// All keepalives that arrived before this moment have been counted.
    fileprivate var countedUntil: Instant
}

extension Replica {
    /// The moment up to which deadlines of leases are over. It lags behind while entries wait for memory.
    mutating func leaseTime() -> Instant {
        guard let paused = leading.pausedEntries else {
            if waitsForMemory {
                leading.pausedEntries = PausedEntries(sample: (progress.committed, now), countedUntil: now)
            }
            return now
        }
        if !hasUnappliedEntries {
            leading.pausedEntries = nil
        } else if applied >= paused.sample.committed {
            leading.pausedEntries = PausedEntries(
                sample: (progress.committed, now), countedUntil: paused.sample.at)
        }
        // The keepalives that these entries have released are counted only at the end of this iteration.
        return paused.countedUntil
    }
}
