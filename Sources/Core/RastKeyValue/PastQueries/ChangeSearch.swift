// Visits the known writes of a range that match a filter (rule 40).

/// A search of the current records, the kept values and the removals of a range.
///
/// The tree and the versions can skip revisions, but not times. Times grow with revisions, so each write
/// outside the period narrows the revisions that are left to search.
struct ChangeSearch {
    private let tree: Tree
    private let writers: WriterNames
    private let view: VersionView
    private let includesExpiring: Bool
    private let filter: ChangeFilter
    /// False if an import or a clock that was set back has put the period's times out of order.
    private let isOrdered: Bool

    init(in range: KeyRange, of store: Store, includesExpiring: Bool, matching filter: ChangeFilter) {
        (tree, writers, view) = (store.tree, store.writers, store.versions.view(of: range))
        (self.includesExpiring, self.filter) = (includesExpiring, filter)
        let lastImport = view.latest(.imported, or: WriteMoment(Revision(0)))
        isOrdered = [filter.from, filter.to].allSatisfy { point in
            guard let point, case .time(let time) = point else { return true }
            return point.includes(lastImport) && !store.versions.isAmbiguous(time, at: store.clusterTime)
        }
    }

    /// Calls `body` with the writes, in no order. `body` returns the first revision that it still needs.
    ///
    /// - Returns: the number of records that it has read.
    func forEachWrite(
        within revisions: ClosedRange<Revision> = Revision(0)...Revision.largest, _ body: (Record) -> Revision
    ) -> Int {
        var (first, last) = (revisions.lowerBound, revisions.upperBound)
        if case .revision(let from) = filter.from { first = max(first, from.next) }
        if case .revision(let to) = filter.to { last = min(last, to) }
        func visit(_ record: Record) {
            guard record.revision >= first, record.revision <= last else { return }
            if filter.includes(record.moment, writers: writers) {
                first = max(first, body(record))
            } else if isOrdered, filter.from?.includes(record.moment) == true {
                first = record.revision.next
            } else if isOrdered, filter.to?.includes(record.moment) == false {
                last = record.revision
            }
        }
        // Looking up the list of each current key would take seconds on a large store.
        let kind: RecordKind = includesExpiring ? .all : .permanent
        var effort = tree.forEachNewest(in: view.range, kind: kind, from: first, createdBy: last) { record in
            visit(record)
            return first
        }
        func isWanted(_ moment: WriteMoment) -> Bool {
            moment.revision >= first && moment.revision <= last && filter.includes(moment, writers: writers)
        }
        effort += view.forEachMarkedList(from: first, at: isWanted) { list in
            var before: VersionMark?
            for entry in list.entries {
                defer { before = entry.mark }
                guard entry.mark == .deleted || entry.mark == .expired else { continue }
                if includesExpiring || before != .expiring && entry.mark == .deleted { visit(entry) }
            }
            return first
        }
        guard first <= last else { return effort }
        func hasWantedValue(_ version: KeptVersion) -> Bool {
            version.moment.revision >= first && !version.hadExpiry && isWanted(version.record.moment)
        }
        view.forEachList(having: hasWantedValue) { list in
            for entry in list.entries where entry.mark == nil { visit(entry) }
            effort += 1
            return true
        }
        return effort
    }
}
