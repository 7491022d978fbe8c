// When records may be moved, and when slow responses must give way to that (rule 51).
public import RastKeyValue
internal import RastReplica

extension Service {
    /// A response that has waited this long for its client may take much longer.
    private static let slowResponseNanoseconds: UInt64 = 1_000_000_000

    /// Whether the next batch of a relocation may begin.
    ///
    /// A copy of the store keeps the old records alive, so a relocation normally waits until there is none.
    /// But a busy node always has one. So when memory is short, a batch waits only for the copies that hold
    /// the previous one.
    public var mayRelocate: Bool {
        !replica.blocksRelocation && (resident.isHigh ? !pins.holdsMovedRecords : pins.isEmpty)
    }

    /// The old records, once their batch has ended. Freeing them takes long.
    public mutating func takeRelocatedStore() -> Store? {
        guard let original = replica.takeRelocatedStore() else { return nil }
        pins.noteRecordsMoved()
        return original
    }

    /// Revokes the responses whose copies hold too much memory, and those that hold up a relocation while the
    /// store may not grow.
    ///
    /// - Parameters:
    ///   - budgetedMax: the limit of ``PinLedger/budgetedBytes``.
    ///   - now: nanoseconds of the monotonic clock.
    /// - Returns: the number of revoked pins.
    public mutating func revokePins(beyond budgetedMax: Int, at now: UInt64) -> Int {
        if pins.isEmpty { return 0 }
        let revoked = pins.revoke(beyond: budgetedMax, spareBytes: copyRoomBytes, at: now)
        guard resident.isCritical else { return revoked }
        return revoked + pins.revokeHoldersOfMovedRecords(afterWaiting: Self.slowResponseNanoseconds, at: now)
    }
}
