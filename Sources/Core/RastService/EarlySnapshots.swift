// Decides when a small store takes a snapshot before the regular interval is over (decision 26).
public import RaftCore
public import RastReplica

/// Keeps the log of a small store about as small as the store.
///
/// The regular interval of 256 MiB makes snapshots cheap at any write rate, but a store of 20 keys would then
/// take hundreds of MiB of disk space, and read them at each start. An *early* snapshot is taken once the log
/// is almost as large as that snapshot, but only in two cases in which it takes no throughput from clients:
///
/// - The log is *sparse*: most batches contain a single write and 4 KiB of padding. Its clients wait for the
///   disk, and not for the CPU.
/// - The last snapshot ended so long ago that snapshots take at most 1 % of the time.
///
/// For example, a store has a snapshot of 10 MiB that takes 0.5 s. One client gets a snapshot every 4,096
/// writes. With 64 clients at full speed, the regular interval is over long before those 50 s.
public struct EarlySnapshots: Sendable {
    /// The least log for an early snapshot. The other sizes are derived from it.
    public static let defaultLogBytes = 16 << 20

    private var began = Instant(nanoseconds: 0)
    /// A dense log causes no early snapshot before this time.
    private var pauseEnd = Instant(nanoseconds: 0)

    /// Half a page for each entry.
    private static let sparseOverheadBytes = 2 << 10
    /// The history contains the values of so few entries anyway. And the unused space that each start leaves
    /// in a segment is no reason for a snapshot.
    private static let logBytesPerEntryMax = 16 << 10
    private static let pauseFactor: UInt64 = 100

    public init() {}

    /// A snapshot of any kind begins or ends.
    public mutating func begin(at now: Instant) { began = now }
    public mutating func end(at now: Instant) {
        pauseEnd = now + Interval(nanoseconds: (now - began).nanoseconds * Self.pauseFactor)
    }

    /// Whether a running node takes a snapshot of this log, if `bytesMin` is the least log for one.
    public func isDue(_ log: UncoveredLog, bytesMin: Int, at now: Instant) -> Bool {
        log.snapshotBytes <= 4 * bytesMin && log.diskBytes >= max(bytesMin, log.snapshotBytes / 4 * 3)
            && log.entries >= bytesMin / Self.logBytesPerEntryMax && (Self.isSparse(log) || now >= pauseEnd)
    }

    /// The same for a node that stops. Its snapshot must not take long.
    public static func isDueAtStop(_ log: UncoveredLog, bytesMin: Int) -> Bool {
        log.snapshotBytes <= 2 * bytesMin && log.diskBytes >= bytesMin / 4
            && log.entries >= bytesMin / logBytesPerEntryMax && isSparse(log)
    }

    private static func isSparse(_ log: UncoveredLog) -> Bool {
        log.overheadBytes >= log.entries * sparseOverheadBytes
    }
}
