// Visits the known writes of a range that match a filter (rule 40).

/// A search for the changes of a range in a period.
///
/// The watch history has every write of the recent revisions, so the search reads those from the events. For
/// earlier revisions it reads the current records and the kept versions, which may lack writes. The keys
/// whose writes may be missing are reported as ``UnseenChanges``. For example, if the events begin after
/// revision 900 and a counter's kept versions at 950, its writes from 901 on are found, and a search that
/// reaches revision 900 names the counter.
///
/// The tree and the versions can skip revisions, but not times. Times grow with revisions, so each write
/// outside the period narrows the revisions that are left to search.
public final class ChangeSearch {
    let store: Store
    let range: KeyRange
    let includesExpiring: Bool
    let filter: ChangeFilter
    let isCancelled: () -> Bool
    /// No write outside these revisions is in the period.
    private(set) var period = (first: Revision(0), last: Revision.largest)
    /// The number of records and events that it has read.
    public internal(set) var effort = 0

    /// A search that ends within the events never reads the versions.
    private(set) lazy var view = store.versions.view(of: range)
    /// False if an import or a clock that was set back has put the period's times out of order.
    private lazy var isOrdered = [filter.from, filter.to].allSatisfy { point in
        guard let point, case .time = point else { return true }
        return !isAmbiguous(point) && point.includes(view.latest(.imported, or: WriteMoment(Revision(0))))
    }

    /// - Parameters:
    ///   - range: the keys.
    ///   - store: the state to search.
    ///   - includesExpiring: false leaves out the changes of keys with a TTL or lease, except for the write
    ///     that gives one to a permanent key.
    ///   - filter: the period and the author.
    ///   - isCancelled: once it returns true, the search ends early, and its results must be discarded.
    public init(
        in range: KeyRange, of store: Store, includesExpiring: Bool,
        matching filter: ChangeFilter = ChangeFilter(), isCancelled: @escaping () -> Bool = { false }
    ) {
        self.store = store
        self.range = range
        self.includesExpiring = includesExpiring
        self.filter = filter
        self.isCancelled = isCancelled
        if let from = filter.from, let revision = lastRevision(upTo: from) { period.first = revision.next }
        if let to = filter.to, !isAmbiguous(to) {
            period.last = lastRevision(upTo: to) ?? store.history.floor
        }
    }

    /// The last revision for which the versions are searched instead of the events.
    var lastWithoutEvents: Revision { store.history.floor }

    /// Nil for a time that is ambiguous, or earlier than all events.
    private func lastRevision(upTo point: PastPoint) -> Revision? {
        if case .revision(let revision) = point { return revision }
        return isAmbiguous(point) ? nil : store.history.lastRevision { point.includes($0.record.moment) }
    }

    private func isAmbiguous(_ point: PastPoint) -> Bool {
        guard case .time(let time) = point else { return false }
        return store.versions.isAmbiguous(time, at: store.clusterTime)
    }

    /// Whether this write and all earlier ones are known to precede the period.
    func precedesPeriod(_ moment: WriteMoment) -> Bool {
        filter.from?.includes(moment) == true && isOrdered
    }

    /// Whether this write and all later ones are known to follow the period.
    func followsPeriod(_ moment: WriteMoment) -> Bool {
        moment.revision > period.last || filter.to?.includes(moment) == false && isOrdered
    }

    /// Calls `body` with the writes, in no order. A removal is a record with the version 0.
    ///
    /// - Parameters:
    ///   - keys: the range, or a part of it.
    ///   - revisions: narrows the period.
    ///   - includesRepeats: false leaves out the events that have repeated a value, unless they are current.
    ///     The versions do not keep these writes either.
    ///   - body: returns the first revision that it still needs.
    func forEachWrite(
        in keys: KeyRange, within revisions: ClosedRange<Revision> = Revision(0)...Revision.largest,
        includesRepeats: Bool = false, _ body: (Record) -> Revision
    ) {
        var first = max(period.first, revisions.lowerBound)
        let last = min(period.last, revisions.upperBound)
        effort += store.history.forEachNewest(in: keys, from: first, through: last) { event in
            if matches(event), includesRepeats || !isReplacedRepeat(event) {
                first = max(first, body(event.record))
            }
            if isCancelled() { first = .largest }
            return first
        }
        guard first <= min(last, lastWithoutEvents), !isCancelled() else { return }
        let view = keys == range ? view : store.versions.view(of: keys)
        forEachKeptWrite(in: view, within: first...min(last, lastWithoutEvents), body)
    }

    private func matches(_ event: Event) -> Bool {
        guard filter.includes(event.record.moment, writers: store.writers) else { return false }
        if includesExpiring { return true }
        switch event.kind {
        case .put: return event.record.expiry == .none || endsPermanence(event)
        case .delete: return event.previous.map { $0.expiry == .none } ?? true
        case .expire: return false
        }
    }

    /// Whether a put with a TTL or lease has replaced a permanent value.
    private func endsPermanence(_ event: Event) -> Bool {
        if let previous = event.previous { return previous.expiry == .none }
        guard event.record.version > 1 else { return false }
        let entries = event.record.withKey { view.list(of: $0) }.entries
        return entries.dropFirst().contains { $0.mark == .expiring && $0.revision == event.revision }
    }

    private func isReplacedRepeat(_ event: Event) -> Bool {
        guard let previous = event.previous, event.record.repeats(previous) else { return false }
        return event.record.withKey { store.record($0) }?.revision != event.revision
    }

    private func forEachKeptWrite(
        in view: VersionView, within revisions: ClosedRange<Revision>, _ body: (Record) -> Revision
    ) {
        var (first, last) = (revisions.lowerBound, revisions.upperBound)
        let (filter, writers) = (filter, store.writers)
        func visit(_ record: Record) {
            if isCancelled() { first = .largest }
            guard record.revision >= first, record.revision <= last else { return }
            if filter.includes(record.moment, writers: writers) {
                first = max(first, body(record))
            } else if precedesPeriod(record.moment) {
                first = record.revision.next
                period.first = first
            } else if followsPeriod(record.moment) {
                last = record.revision
                period.last = last
            }
        }
        // Looking up the list of each current key would take seconds on a large store.
        let kind: RecordKind = includesExpiring ? .all : .permanent
        effort += store.tree.forEachNewest(in: view.range, kind: kind, from: first, createdBy: last) {
            visit($0)
            return first
        }
        func isWanted(_ moment: WriteMoment) -> Bool {
            moment.revision >= first && moment.revision <= last && filter.includes(moment, writers: writers)
        }
        effort += view.forEachMarkedList(from: first, at: isWanted) { list in
            var before: VersionMark? = .deleted
            for entry in list.entries {
                defer { before = entry.mark }
                // The other kind of search finds this write as the current record, or names its key.
                if !includesExpiring, entry.mark == .expiring, before == nil || before == .lost {
                    visit(entry)
                }
                guard entry.mark == .deleted || entry.mark == .expired else { continue }
                if includesExpiring || before != .expiring && entry.mark == .deleted { visit(entry) }
            }
            return first
        }
        guard first <= last else { return }
        func hasWantedValue(_ version: KeptVersion) -> Bool {
            version.moment.revision >= first && !version.hadExpiry && isWanted(version.record.moment)
        }
        view.forEachList(having: hasWantedValue) { list in
            for entry in list.entries where entry.mark == nil { visit(entry) }
            effort += 1
            return first <= last
        }
    }
}
