// Finds the past of keys in the events, or else in the kept versions (rule 40).

/// A key that has changed since a point in the past.
struct ChangedKey {
    /// Any record of that key.
    let name: Record
    let past: PastState
    /// Its kept versions, if the past state is unknown.
    var entries: [Record] = []
}

/// Collects changed keys, until a revert of them would be refused for its size.
private struct ChangedKeys {
    private let writesMax: Int
    private(set) var all: [ChangedKey] = []
    /// The writes among the first `checkedCount` keys.
    private var writeCount = 0
    private var checkedCount = 0

    init(writesMax: Int) { self.writesMax = writesMax }

    var hasRoom: Bool { writeCount <= writesMax }
    var inKeyOrder: [ChangedKey] { all.sorted { $0.name.precedes($1.name) } }

    mutating func append(_ key: ChangedKey, of store: borrowing Store) {
        all.append(key)
        // Fewer keys cannot exceed the limit, so a usual revert looks each one up only once.
        while all.count > writesMax, checkedCount < all.count {
            if store.revertWrites(all[checkedCount]) { writeCount += 1 }
            checkedCount += 1
        }
    }
}

extension Store {
    /// The visits of records for a revert beyond the events: a million keys, or half as many deleted ones.
    private static let revertScansMax = 4_000_000

    /// The point's revision; nil for a time that the events do not reach.
    ///
    /// - Throws: if the revision lies in the future.
    func revision(at point: PastPoint) throws(OperationFailure) -> Revision? {
        switch point {
        case .revision(let past):
            guard past <= revision else { throw .futureRevision }
            return past
        case .time(let milliseconds):
            guard let start = versions.summary?.start, point.includes(start),
                !versions.isAmbiguous(milliseconds, at: clusterTime)
            else { throw .compacted }
            let last = history.lastRevision { point.includes($0.record.moment) }
            return last ?? (history.floor <= start.revision ? start.revision : nil)
        }
    }

    /// A copy for reading some keys as they were at a point. It may lack all others.
    ///
    /// - Throws: also if that takes more than `scansMax` visits of records.
    public func rewound(
        to point: PastPoint, for keys: PastKeys, scansMax: Int = .max
    ) throws(OperationFailure) -> Store {
        let past = try revision(at: point)
        if let past, past >= oldestReadable { return try rewound(to: past, for: keys, scansMax: scansMax) }
        let point = past.map(PastPoint.revision) ?? point
        var budget = ScanBudget(limit: scansMax)
        var store = withoutPast
        let changed: [ChangedKey]
        do throws(OperationFailure) {
            let (kept, last) = try readableChanges(in: keys.range, since: point, &budget)
            (changed, store.revision) = (kept, past ?? last)
        } catch {
            guard error == .compacted, let past else { throw error }
            (changed, store.revision) = (try listedVersion(of: keys.range, at: past, &budget), past)
        }
        for key in changed {
            try budget.spend(40)
            if case .record(let record) = key.past {
                store.tree.put(record)
            } else {
                key.name.withKey { _ = store.tree.remove($0) }
            }
        }
        return store
    }

    /// Like `keptChanges`, but each key was a known record or absent, and no key is missing.
    private func readableChanges(
        in range: KeyRange, since point: PastPoint, _ budget: inout ScanBudget
    ) throws(OperationFailure) -> (changed: [ChangedKey], last: Revision) {
        try budget.spend(versions.runs.searchEffort)
        try budget.spend(versions.listCountMax(in: range))
        let view = versions.view(of: range)
        let (changed, last) = try keptChanges(in: view, since: point, &budget)
        for key in changed {
            switch key.past {
            case .record, .absent: continue
            case .expiring, .unknown: throw .compacted
            }
        }
        let vanished = view.gaps(.vanished).map(\.moment)
        guard isKnownKey(range, changed) || vanished.allSatisfy(point.includes) else { throw .compacted }
        return (changed, vanished.filter(point.includes).reduce(last) { max($0, $1.revision) })
    }

    /// Whether the range is one key, which existed at the point of these changes.
    func isKnownKey(_ range: KeyRange, _ changed: [ChangedKey]) -> Bool {
        range.isOneKey && (changed.first.map { !$0.past.isAbsent } ?? (tree.count(in: range) == 1))
    }

    /// The version of one key that its history lists with this revision. It is known even where the
    /// states around it are not, as before a restore.
    private func listedVersion(
        of range: KeyRange, at past: Revision, _ budget: inout ScanBudget
    ) throws(OperationFailure) -> [ChangedKey] {
        guard rules.keepsVersionsPerFolder, range.isOneKey else { throw .compacted }
        try budget.spend(history.count)
        let known = knownVersions(of: range.start, countMax: VersionList.countMax)
        guard let (kind, record) = known.first(where: { $0.record.revision == past }) else {
            throw .compacted
        }
        return [ChangedKey(name: record, past: kind == .put ? .record(record) : .absent)]
    }

    /// The changes for a revert beyond the events.
    private func revertibleChanges(
        in range: KeyRange, since point: PastPoint, writesMax: Int
    ) throws(OperationFailure) -> [ChangedKey] {
        var budget = ScanBudget(limit: Self.revertScansMax)
        let view = versions.view(of: range)
        let changed = try keptChanges(in: view, since: point, writesMax: writesMax, &budget).changed
        try checkEndedKeys(among: changed, in: view, since: point)
        return changed
    }

    /// The keys of a range that have changed since a point, in byte order. All members get the same result.
    ///
    /// It may leave out keys once a revert would write more than `writesMax`.
    func changes(
        in range: KeyRange, since point: PastPoint, writesMax: Int
    ) throws(OperationFailure) -> [ChangedKey] {
        let past = try revision(at: point)
        guard let past, past >= oldestReadable else {
            var unlimited = ScanBudget(limit: .max)
            if let past, let listed = try? listedVersion(of: range, at: past, &unlimited) {
                guard rules.takesListedNamesakesForNew else { return listed }
                let current = tree.record(range.start.span)
                return listed.map {
                    ChangedKey(name: $0.name, past: effectiveState($0.past, beside: current))
                }
            }
            let point = past.map(PastPoint.revision) ?? point
            return try revertibleChanges(in: range, since: point, writesMax: writesMax)
        }
        var (seen, changed) = (Tree(), ChangedKeys(writesMax: writesMax))
        history.forEach(after: .end(of: past), in: range) { event in
            if seen.put(event.record) == nil {
                let state = effectiveState(
                    event.previous.map(PastState.record) ?? .absent,
                    beside: event.record.withKey { tree.record($0) })
                changed.append(ChangedKey(name: event.record, past: state), of: self)
            }
            return changed.hasRoom
        }
        return changed.inKeyOrder
    }

    /// Also returns a revision at which the range had that state.
    func keptChanges(
        in view: VersionView, since point: PastPoint, writesMax: Int = .max, _ budget: inout ScanBudget
    ) throws(OperationFailure) -> (changed: [ChangedKey], last: Revision) {
        guard let summary = versions.summary else { throw .compacted }
        let (range, start) = (view.range, view.latest(.imported, or: summary.start))
        let floor = view.latest(
            .displaced, or: start.revision > summary.floor.revision ? start : summary.floor)
        guard point.includes(start), point.includes(floor) || range.isOneKey else {
            throw .compacted
        }
        // A range that is too large is refused before any work.
        try budget.spend(4 * tree.count(in: range) + view.scanCount)
        var changed = ChangedKeys(writesMax: writesMax)
        var last = point.includes(floor) ? floor.revision : start.revision
        func add(_ name: Record, _ list: VersionList, current: Record?) {
            let entry = list.entries.last { point.includes($0.moment) }
            last = max(last, entry?.revision ?? last)
            let past = effectiveState(list.state(at: point, current: current, floor: floor), beside: current)
            var key = ChangedKey(name: name, past: past)
            if case .unknown = past { key.entries = list.entries }
            changed.append(key, of: self)
        }
        tree.forEach(in: range) { record in
            if point.includes(record.moment) {
                last = max(last, record.revision)
            } else {
                add(record, record.withKey { view.list(of: $0) }, current: record)
            }
            return changed.hasRoom
        }
        view.forEachMarkedList { list in
            guard changed.hasRoom else { return false }
            let name = list.entries[0]
            if name.withKey({ tree.record($0) }) == nil { add(name, list, current: nil) }
            return true
        }
        guard point.includes(floor) || !changed.all.isEmpty || tree.count(in: range) > 0 else {
            throw .compacted
        }
        return (changed.inKeyOrder, last)
    }
}
