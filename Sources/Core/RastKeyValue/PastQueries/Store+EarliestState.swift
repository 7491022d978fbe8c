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
        guard later.revision > moment.revision else { return }
        moment = later
        self.cause = cause
        self.key = key?.key
    }
}

extension Store {
    /// The earliest state to which a range can be reverted, and the earliest at which it can be read. A read
    /// also needs the keys that a revert leaves alone. Single earlier states may be known too.
    public func earliestStates(in range: KeyRange) -> (revert: EarliestState, read: EarliestState) {
        var effort = 0
        return earliestStates(in: range, effort: &effort)
    }

    /// The same. It reads the keys that were updated or removed since that state, and adds them to `effort`.
    public func earliestStates(
        in range: KeyRange, effort: inout Int
    ) -> (revert: EarliestState, read: EarliestState) {
        guard let summary = versions.summary else {
            let state = EarliestState(moment: WriteMoment(oldestReadable))
            return (state, state)
        }
        let view = versions.view(of: range)
        var revert = EarliestState(moment: summary.start)
        revert.raise(to: view.latest(.imported, or: summary.start), .imported)
        var floor = view.latest(.displaced, or: summary.floor)
        if range.isOneKey,
            let first = view.list(of: range.start.span).entries.first ?? record(range.start.span),
            first.revision < floor.revision
        {
            floor = first.moment
        }
        revert.raise(to: floor, .dropped)
        var read = revert
        let losses = latestLosses(in: view, from: revert.moment.revision.next, effort: &effort)
        if let loss = losses.read { read.raise(to: loss.next.moment, loss.cause, key: loss.next) }
        if let loss = losses.revert { revert.raise(to: loss.next.moment, loss.cause, key: loss.next) }
        read.raise(to: view.latest(.vanished, or: summary.start), .expiring)
        if oldestReadable < revert.moment.revision { revert.moment = WriteMoment(oldestReadable) }
        if oldestReadable < read.moment.revision { read.moment = WriteMoment(oldestReadable) }
        return (revert, read)
    }

    /// The latest losses in a range from a revision on: among all keys, and among those that a revert writes.
    private func latestLosses(
        in view: VersionView, from first: Revision, effort: inout Int
    ) -> (read: VersionLoss?, revert: VersionLoss?) {
        var read: VersionLoss?
        var revert: VersionLoss?
        // The first version of a key has no predecessor to lose.
        forEachChangedKey(in: view, kind: .updated, from: first, effort: &effort) { current, list in
            if let loss = VersionLoss(lastOf: list, current: current), loss.isPreferred(to: read) {
                read = loss
            }
            // A revert skips the earlier states of a key with a TTL, so only its list can have lost one.
            if let loss = VersionLoss(lastOf: list, current: isLock(current) ? nil : current),
                loss.isPreferred(to: revert), !isLock(current, withUnknownPast: list.entries)
            {
                revert = loss
            }
            return max(first, revert?.next.revision ?? first)
        }
        return (read, revert)
    }
}

/// A version whose predecessor is not kept.
private struct VersionLoss {
    let next: Record
    let cause: EarliestState.Cause
    private let hasList: Bool

    /// The last loss of a key; nil if it has lost nothing.
    init?(lastOf list: VersionList, current: Record?) {
        var found: (next: Record, isListFull: Bool)?
        var before = VersionMark?.some(.deleted)
        func visit(_ entry: Record) {
            defer { before = entry.mark }
            let isLoss = before == .lost || entry.version > 1 && (before == .deleted || before == .expired)
            guard isLoss, entry.revision != found?.next.revision else { return }
            found = (entry, before == .lost && list.entries.count > VersionList.countMax)
        }
        for entry in list.entries { visit(entry) }
        if let current { visit(current) }
        guard let found else { return nil }
        next = found.next
        cause = found.next.expiry != .none ? .expiring : found.isListFull ? .changes : .dropped
        hasList = !list.entries.isEmpty
    }

    /// Whether this loss is later. Within a revision, keys with a list come first, and then the byte order.
    func isPreferred(to other: VersionLoss?) -> Bool {
        guard let other else { return true }
        if next.revision != other.next.revision { return next.revision > other.next.revision }
        return hasList == other.hasList ? next.precedes(other.next) : hasList
    }
}
