// Plans the writes of a revert or an undo (rule 40).

/// The writes that make a range what it was.
public struct RevertPlan: Sendable {
    public private(set) var restored: [Record] = []
    public private(set) var deleted: [Record] = []
    public internal(set) var reply: RevertReply
    private var skippedBytes = 0

    public var count: Int { restored.count + deleted.count }

    init(at revision: Revision) { reply = RevertReply(revision: revision) }

    /// `now` is the time in seconds since 1970 for a dry run, because a store has only that of its last
    /// entry. The plan ends with the write that exceeds `writesMax`.
    ///
    /// - Throws: if the point lies in the future, or if its state is not known exactly.
    public init(
        _ range: KeyRange, to point: PastPoint, in store: Store, now: Int = 0, writesMax: Int = .max
    ) throws(OperationFailure) {
        if case .time(let milliseconds) = point, store.versions.summary != nil,
            store.versions.repeatedPeriod(at: milliseconds) == nil,
            milliseconds / 1_000 > max(now, Int(store.stamp(at: store.clusterTime).seconds))
                + Versions.clockToleranceSeconds
        {
            throw .futureRevision
        }
        self.init(at: store.revision)
        for key in try store.changes(in: range, since: point, writesMax: writesMax) {
            let current = key.name.withKey { store.record($0) }
            if store.skips(current, withPast: key.past, versions: key.entries) {
                skip(key.name)
            } else if case .unknown = key.past {
                throw .compacted
            } else {
                give(current, key.past, in: store)
            }
        }
    }

    /// Adds the write that gives a key its past state, if that is known and differs.
    mutating func give(_ current: Record?, _ past: PastState, in store: Store) {
        if case .record(let past) = past, store.differs(current, from: past) { restored.append(past) }
        if past.isAbsent, let current { deleted.append(current) }
        (reply.restoredCount, reply.deletedCount) = (restored.count, deleted.count)
    }

    mutating func skip(_ name: Record) {
        reply.skippedCount += 1
        skippedBytes += name.withKey(Command.jsonCount) + 16
        if skippedBytes <= RevertReply.keyBytesMax { reply.skippedKeys.append(name.key) }
    }
}
