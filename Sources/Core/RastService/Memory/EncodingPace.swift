// Divides the free memory over the time that a snapshot or a backup needs to encode the store (rule 51).
internal import RaftCore
internal import RastSnapshot

/// A snapshot or a backup while it holds a copy of the store.
///
/// Each overwrite adds to the memory of that copy, and a full node cannot afford a second store. But the copy
/// is released as soon as it is encoded. So it is enough that writes use up the free memory no faster than
/// the encoder advances.
///
/// Nothing is slowed at first. When the copies take a third of their *room*, the encoder is *hurried*: its
/// thread stops pausing, and a backup no longer waits for its client. It also gets a *reserve* of three
/// quarters of the memory that is still free, which shrinks to nothing as the encoder reaches its end.
/// Entries are applied only while more than the reserve is free.
///
/// For example, the room is 90 MiB. A snapshot is hurried at 30 MiB, with a reserve of 45 MiB. Writes can
/// take 15 MiB immediately, and 4.5 MiB more for each tenth of the remaining store that is encoded.
struct EncodingPace {
    let encoder: SharedEncoder
    let pin: StorePin
    let isBackup: Bool
    /// A request that is refused or withdrawn just drops its backup.
    private(set) weak var backup: BackupStream?
    /// The reserve, and the bytes that were still to be encoded, when the encoder was hurried.
    private var hurried: (reserveBytes: Int, remainingBytes: Int)?
    /// A backup whose file has refused a chunk is an ordinary response until then.
    private(set) var retryAt: Instant?
    private var encodedBytes = 0
    /// For how long entries have waited since the encoder last advanced.
    private var stalledTime = Interval(nanoseconds: 0)

    /// After this time without progress, the disk probably hangs, and the encoder is given up.
    private static let stalledTimeMax = Interval.milliseconds(3_000)
    /// A slow disk gets the time of this many syncs instead. A snapshot needs three for its first chunk, and
    /// each may wait for one of the log.
    private static let stalledSyncsMax: UInt64 = 8
    private static let retryTime = Interval.milliseconds(1_000)

    init(_ encoder: SharedEncoder, pin: StorePin, backup: BackupStream? = nil) {
        (self.encoder, self.pin, self.backup, isBackup) = (encoder, pin, backup, backup != nil)
    }

    var hasEnded: Bool { !encoder.holdsStore || pin.isRevoked || isBackup && backup == nil }

    var isHurried: Bool { hurried != nil }

    private var remainingBytes: Int { max(0, encoder.expectedBytes - encoder.encodedBytes) }

    /// The memory that must stay free for the rest of the encoding.
    var reserveBytes: Int {
        guard let hurried, hurried.remainingBytes > 0 else { return 0 }
        return Int(Double(hurried.reserveBytes) * Double(remainingBytes) / Double(hurried.remainingBytes))
    }

    mutating func hurry(freeBytes: Int) {
        encoder.hurry()
        hurried = (max(0, freeBytes) / 4 * 3, remainingBytes)
    }

    /// Follows a backup's file. Returns whether ``retryAt`` has changed.
    mutating func reviewFile(at now: Instant) -> Bool {
        if backup?.takeRefusal() == true {
            (hurried, retryAt) = (nil, now + Self.retryTime)
            return true
        }
        guard let time = retryAt, now >= time else { return false }
        retryAt = nil
        return true
    }

    /// Counts the time for which entries have waited. Returns whether the encoder has stalled.
    mutating func hasStalled(afterWaiting time: Interval, syncTime: Interval) -> Bool {
        let bytes = encoder.encodedBytes
        let hasAdvanced = exchange(&encodedBytes, with: bytes) != bytes
        stalledTime = Interval(
            nanoseconds: hasAdvanced || !isHurried ? 0 : stalledTime.nanoseconds + time.nanoseconds)
        return stalledTime >= Self.stalledTimeMax
            && stalledTime.nanoseconds >= Self.stalledSyncsMax * syncTime.nanoseconds
    }
}
