// Chooses the revision at which a restored cluster begins.
internal import RaftCore
public import RastKeyValue
internal import RastReplica

/// The revisions of restored clusters.
///
/// Clients compare revisions, as ETags and as ids of events. So a restored cluster must not use one that
/// another cluster with the same data has used for something else: the cluster that the backup is from, or an
/// earlier restore of the same backup.
public enum RestoredRevision {
    /// The least number of revisions to skip. It exceeds the number of writes since the backup.
    private static let leastBump = LogIndex.restoredMin.rawValue
    /// 2025 began this many microseconds after 1970.
    private static let epochMicroseconds: UInt64 = 1_735_689_600_000_000

    /// The bump for a restore, if the user gives none.
    ///
    /// The revision is the number of microseconds since 2025. A later restore has a higher one, and no
    /// cluster reaches it by a million writes per second. Since it does not depend on the backup's
    /// revision, restores of restored clusters do not add up. It lasts until the year 2310.
    ///
    /// If the backup's revision is near that number or above, as after a restore in the last hour or with a
    /// wrong clock, the bump is random.
    ///
    /// - Parameters:
    ///   - backup: the backup's revision.
    ///   - most: the largest bump that is allowed.
    ///   - microseconds: the time since 1970.
    ///   - random: any number.
    /// - Returns: at least 1,000,000,000, and at most `most` if that is possible.
    public static func bump(
        after backup: Revision, most: UInt64, microseconds: UInt64, random: UInt64
    ) -> UInt64 {
        let least = leastBump + random & 0xFFFF_FFFF
        guard microseconds > epochMicroseconds, microseconds - epochMicroseconds > backup.rawValue else {
            return least
        }
        let bump = microseconds - epochMicroseconds - backup.rawValue
        return bump < least || bump > most ? least : bump
    }
}
