// Finds the past of keys in the events, or else in the kept versions (rule 40).

/// A key that has changed since a point in the past.
struct ChangedKey {
    /// Any record of that key.
    let name: Record
    let past: PastState
}

/// The keys that one revision has changed.
public struct RevisionChanges: Sendable {
    public let moment: WriteMoment
    public internal(set) var putCount = 0
    public internal(set) var deletedCount = 0
    /// The first ones in byte order.
    public internal(set) var keys: [[UInt8]] = []

    fileprivate mutating func add(_ record: Record) {
        if record.mark == nil { putCount += 1 } else { deletedCount += 1 }
        let before = keys.lastIndex { key in record.withKey { compareBytes(key.span, $0) < 0 } }
        let place = before.map { $0 + 1 } ?? 0
        guard place < VersionList.countMax else { return }
        if keys.count == VersionList.countMax { keys.removeLast() }
        keys.insert(record.key, at: place)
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
        case .time(let seconds):
            guard let start = versions.summary?.start, point.includes(start),
                !versions.isClockBehind(seconds, at: clusterTime)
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
        var store = forNewCluster()
        let (changed, last) = try keptChanges(in: keys.range, since: point, &budget)
        for key in changed {
            try budget.spend(40)
            switch key.past {
            case .record(let record): store.tree.put(record)
            case .absent: key.name.withKey { _ = store.tree.remove($0) }
            case .expiring, .unknown: throw .compacted
            }
        }
        let isKnownKey = keys.range == KeyRange(key: keys.range.start) && store.count(in: keys.range) == 1
        guard isKnownKey || !versions.vanished.hasAny(in: keys.range, after: point) else { throw .compacted }
        store.revision = past ?? last
        return store
    }

    /// The keys of a range that have changed since a point, in byte order. All members get the same result.
    func changes(in range: KeyRange, since point: PastPoint) throws(OperationFailure) -> [ChangedKey] {
        let past = try revision(at: point)
        guard let past, past >= oldestReadable else {
            var budget = ScanBudget(limit: Self.revertScansMax)
            let point = past.map(PastPoint.revision) ?? point
            let changed = try keptChanges(in: range, since: point, &budget).changed
            // A key that seems absent at that point may have had a TTL or a lease.
            let isKnownKey =
                range == KeyRange(key: range.start)
                && (changed.first.map { !$0.past.isAbsent } ?? (tree.count(in: range) == 1))
            guard isKnownKey || !versions.ended.hasAny(in: range, after: point) else { throw .compacted }
            return changed
        }
        var (seen, changed) = (Tree(), [ChangedKey]())
        history.forEach(after: .end(of: past)) { event in
            if event.record.withKey({ range.contains($0) }), seen.put(event.record) == nil {
                let state = event.previous.map(PastState.record) ?? .absent
                changed.append(ChangedKey(name: event.record, past: state))
            }
            return true
        }
        return changed.sorted { $0.name.precedes($1.name) }
    }

    /// Also returns a revision at which the range had that state.
    private func keptChanges(
        in range: KeyRange, since point: PastPoint, _ budget: inout ScanBudget
    ) throws(OperationFailure) -> (changed: [ChangedKey], last: Revision) {
        guard let summary = versions.summary, point.includes(summary.start),
            point.includes(summary.floor) || range == KeyRange(key: range.start)
        else { throw .compacted }
        var changed: [ChangedKey] = []
        var last = point.includes(summary.floor) ? summary.floor.revision : summary.start.revision
        for (_, end) in versions.vanished.prefixes where point.includes(end) {
            last = max(last, end.revision)
        }
        func add(_ name: Record, _ list: VersionList, current: Record?) {
            let entry = list.entries.last { point.includes($0.moment) }
            last = max(last, entry?.revision ?? last)
            let past = list.state(at: point, current: current, floor: summary.floor)
            changed.append(ChangedKey(name: name, past: past))
        }
        try tree.forEach(in: range) { record throws(OperationFailure) in
            try budget.spend(4)
            if point.includes(record.moment) {
                last = max(last, record.revision)
            } else {
                add(record, record.withKey { versions.list(of: $0) }, current: record)
            }
            return true
        }
        try versions.forEachList(in: range) { list throws(OperationFailure) in
            try budget.spend(8)
            let name = list.entries[0]
            if name.withKey({ tree.record($0) }) == nil { add(name, list, current: nil) }
            return true
        }
        guard point.includes(summary.floor) || !changed.isEmpty || tree.count(in: range) > 0 else {
            throw .compacted
        }
        return (changed.sorted { $0.name.precedes($1.name) }, last)
    }
}

// MARK: - Lists of versions

extension Store {
    /// The last versions of a key, newest first. It reads all events, because only they have expiring keys.
    public func lastVersions(of key: [UInt8]) -> [(kind: Event.Kind, record: Record)] {
        var found = (versions.list(of: key.span).entries + [record(key.span)].compactMap { $0 })
            .compactMap { record in record.eventKind.map { (kind: $0, record: record) } }
        history.forEach(after: .end(of: Revision(0))) { event in
            guard event.record.withKey({ compareBytes($0, key.span) == 0 }) else { return true }
            if let previous = event.previous, previous.revision <= oldestReadable {
                found.append((.put, previous))
            }
            found.append((event.kind, event.record))
            return true
        }
        var last: [(kind: Event.Kind, record: Record)] = []
        for version in found.sorted(by: { $0.record.revision > $1.record.revision })
        where last.count < VersionList.countMax && version.record.revision != last.last?.record.revision {
            last.append(version)
        }
        return last
    }

    /// The latest revisions that have changed a range, as far as its keys and their versions show.
    public func lastChanges(in range: KeyRange, limit: Int) -> [RevisionChanges] {
        // Two passes, so that the memory depends on the limit, and not on the number of keys.
        var latest: [WriteMoment] = []
        var floor = Revision(0)
        func keepLatest() {
            latest.sort { $0.revision > $1.revision }
            latest = latest.reduce(into: []) {
                if $0.count < limit, $0.last?.revision != $1.revision { $0.append($1) }
            }
            if latest.count == limit, let oldest = latest.last { floor = oldest.revision }
        }
        forEachVersion(in: range) { record in
            if record.revision > floor { latest.append(record.moment) }
            if latest.count / 2 > limit { keepLatest() }
        }
        keepLatest()
        var changes = latest.map { RevisionChanges(moment: $0) }
        let places = Dictionary(uniqueKeysWithValues: zip(latest.map(\.revision), latest.indices))
        forEachVersion(in: range) { record in
            if record.revision >= floor, let place = places[record.revision] { changes[place].add(record) }
        }
        return changes
    }

    /// Calls `body` with the current records of a range, and with its kept values and removals.
    private func forEachVersion(in range: KeyRange, _ body: (Record) -> Void) {
        tree.forEach(in: range) {
            body($0)
            return true
        }
        versions.forEachList(in: range) {
            for entry in $0.entries where entry.eventKind != nil { body(entry) }
            return true
        }
    }
}

extension Record {
    fileprivate func precedes(_ other: Record) -> Bool { unsafe keyBytes.compare(other.keyBytes) < 0 }

    /// The change that an entry among the versions stands for.
    fileprivate var eventKind: Event.Kind? {
        switch mark {
        case nil: .put
        case .deleted: .delete
        case .expired: .expire
        case .lost, .expiring: nil
        }
    }
}
