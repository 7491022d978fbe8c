// How far back the states of a range are known, and why not further (rule 40).

/// A revision from which on all states of a range are known.
public struct EarliestState: Sendable {
    /// Why the state before it is not known. The raw values are in responses.
    public enum Cause: String, Sendable {
        /// The cluster was created, restored or upgraded then.
        case start
        /// ``key`` has changed more often than versions are kept.
        case changes
        /// Versions were purged, or displaced by the budget.
        case dropped
        case imported = "import"
        /// Keys with a TTL or a lease have changed, and they have no versions.
        case expiring
    }

    public fileprivate(set) var moment: WriteMoment
    public fileprivate(set) var cause = Cause.start
    /// The key that lacks a version, if it is known.
    public fileprivate(set) var key: [UInt8]?

    fileprivate mutating func raise(to later: WriteMoment, _ cause: Cause, key: Record? = nil) {
        if later.revision > moment.revision { (moment, self.cause, self.key) = (later, cause, key?.key) }
    }
}

extension Store {
    /// The earliest state to which a range can be reverted, and the earliest at which it can be read. A read
    /// also needs the keys that a revert leaves alone. Single earlier states may be known too.
    public func earliestStates(in range: KeyRange) -> (revert: EarliestState, read: EarliestState) {
        guard let summary = versions.summary else {
            let state = EarliestState(moment: WriteMoment(oldestReadable))
            return (state, state)
        }
        var revert = EarliestState(moment: summary.start)
        revert.raise(to: versions.latest(.imported, in: range, or: summary.start), .imported)
        var floor = versions.latest(.displaced, in: range, or: summary.floor)
        if range == KeyRange(key: range.start),
            let first = versions.list(of: range.start.span).entries.first ?? record(range.start.span),
            first.revision < floor.revision
        {
            floor = first.moment
        }
        revert.raise(to: floor, .dropped)
        var read = revert
        forEachLoss(in: range) { next, cause, isLock in
            read.raise(to: next.moment, cause, key: next)
            if !isLock { revert.raise(to: next.moment, cause, key: next) }
        }
        read.raise(to: versions.latest(.vanished, in: range, or: summary.start), .expiring)
        for gap in versions.gaps(.ended, in: range) where gap.last.revision > revert.moment.revision {
            var isBlocking = !versions.isPerFolder
            tree.forEach(in: gap.keys) { record in
                isBlocking = isBlocking || record.expiry == .none && record.withKey { range.contains($0) }
                return !isBlocking
            }
            if isBlocking { revert.raise(to: gap.last, .expiring) }
        }
        if oldestReadable < revert.moment.revision { revert.moment = WriteMoment(oldestReadable) }
        if oldestReadable < read.moment.revision { read.moment = WriteMoment(oldestReadable) }
        return (revert, read)
    }

    /// Calls `body` with each version whose predecessor is lost, and whether a revert leaves its key alone.
    private func forEachLoss(
        in range: KeyRange, _ body: (Record, EarliestState.Cause, _ isLock: Bool) -> Void
    ) {
        func visit(_ entries: [Record], current: Record?) {
            var before = VersionMark?.some(.deleted)
            for entry in entries + [current].compactMap({ $0 }) {
                defer { before = entry.mark }
                guard before == .lost || entry.version > 1 && (before == .deleted || before == .expired)
                else { continue }
                let isFull = before == .lost && entries.count > VersionList.countMax
                body(
                    entry, entry.expiry != .none ? .expiring : isFull ? .changes : .dropped,
                    isLock(current, withUnknownPast: entries))
            }
        }
        versions.forEachList(in: range) { list in
            visit(list.entries, current: list.entries[0].withKey { record($0) })
            return true
        }
        tree.forEach(in: range) { record in
            if record.version > 1, record.withKey({ versions.slots.record($0) }) == nil {
                visit([], current: record)
            }
            return true
        }
    }
}
