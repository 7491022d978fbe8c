// Compares two states of a range, as far as they are known (rule 40).

/// A page of the differences between two states.
///
/// A read of the past is either exact or refused. For a diff, that would mean that one counter with lost
/// versions hides the changes to all other keys. A diff therefore reports what is known, and lists what it
/// omits.
public struct Differences: Sendable {
    /// The keys whose value or content type differs, or that have been given a TTL, in byte order. A record
    /// is nil where its key is absent.
    public private(set) var changed: [(old: Record?, new: Record?)] = []
    /// The other written keys that are locks, or may have had a TTL or lease in one of the states.
    public private(set) var skipped: [Record] = []
    /// The written keys for which one of the states is not known.
    public private(set) var unknown: [Record] = []
    /// The ranges in which removed keys may be missing, because all their versions were evicted.
    public fileprivate(set) var gaps: [(first: [UInt8], last: [UInt8])] = []
    /// The key after which the next page begins; nil on the last page.
    public fileprivate(set) var lastKey: [UInt8]?
    /// The revision of the new state, if it is known.
    public fileprivate(set) var revision: Revision?

    fileprivate static let gapsMax = 10

    /// Takes keys in byte order, until the page is full.
    fileprivate init(_ keys: [ComparedKey], limit: Int, bytesMax: Int) {
        var bytes = 0
        for (index, key) in keys.enumerated() {
            if index == limit || bytes > bytesMax {
                lastKey = keys[index - 1].name.key
                return
            }
            bytes += key.name.keyCount
            switch key.outcome {
            case .changed(let old, let new):
                changed.append((old, new))
                bytes += (old?.storedBytes ?? 0) + (new?.storedBytes ?? 0)
            case .skipped: skipped.append(key.name)
            case .unknown: unknown.append(key.name)
            }
        }
    }
}

private struct ComparedKey {
    enum Outcome {
        case changed(old: Record?, new: Record?)
        case skipped, unknown
    }

    /// Any record of that key.
    let name: Record
    var outcome: Outcome
}

extension Store {
    /// The differences between two states of a range. `new` may be the earlier one.
    ///
    /// A page contains at most `limit` keys, and ends with the key that exceeds `bytesMax`. A page can be
    /// empty even though more pages follow.
    ///
    /// - Throws: if a revision lies in the future, a time is ambiguous, or a state is earlier than
    ///   ``oldestComparable(in:)``.
    public func differences(
        in range: KeyRange, from old: PastPoint, to new: PastPoint, limit: Int, bytesMax: Int = .max
    ) throws(OperationFailure) -> Differences {
        let (oldRevision, newRevision) = (try revision(at: old), try revision(at: new))
        var page: Differences
        if let oldRevision, let newRevision, min(oldRevision, newRevision) >= oldestReadable {
            let keys = compareEvents(in: range, from: oldRevision, to: newRevision, limit: limit + 1)
            page = Differences(keys, limit: limit, bytesMax: bytesMax)
        } else {
            page = try compareVersions(
                in: range, from: oldRevision.map(PastPoint.revision) ?? old,
                to: newRevision.map(PastPoint.revision) ?? new, limit: limit, bytesMax: bytesMax)
        }
        page.revision = newRevision
        return page
    }

    /// The earliest state of a range that can be compared. Earlier states either predate the cluster's
    /// history, or were replaced by an import.
    public func oldestComparable(in range: KeyRange) -> Revision {
        min(oldestReadable, versionsStart(in: versions.view(of: range))?.revision ?? .largest)
    }

    private func versionsStart(in view: VersionView) -> WriteMoment? {
        versions.summary.map {
            view.latest(.imported, or: $0.floor.revision > $0.start.revision ? $0.floor : $0.start)
        }
    }

    /// Returns nil if the states are equal.
    private func compare(_ name: Record, _ old: PastState, _ new: PastState) -> ComparedKey? {
        func result(_ outcome: ComparedKey.Outcome) -> ComparedKey {
            ComparedKey(name: name, outcome: outcome)
        }
        switch (old, new) {
        case (.record(let old), .record(let new)):
            let (earlier, later) = old.revision < new.revision ? (old, new) : (new, old)
            if skips(later, withPast: .record(earlier)) { return result(.skipped) }
            return differs(later, from: earlier) ? result(.changed(old: old, new: new)) : nil
        case (.expiring, _), (_, .expiring): return result(.skipped)
        case (.unknown, _), (_, .unknown):
            return result(isHeld(old.record ?? new.record) ? .skipped : .unknown)
        case (.absent, .absent): return nil
        case (.absent, .record(let record)), (.record(let record), .absent):
            return result(isLock(record) ? .skipped : .changed(old: old.record, new: new.record))
        }
    }

    private func compareEvents(
        in range: KeyRange, from old: Revision, to new: Revision, limit: Int
    ) -> [ComparedKey] {
        var size = limit
        while true {
            if let keys = compareEvents(in: range, from: old, to: new, limit: limit, amongFirst: size) {
                return keys
            }
            size *= 8
        }
    }

    /// Compares at least the first `size` written keys. Nil if the result needs later keys.
    private func compareEvents(
        in range: KeyRange, from old: Revision, to new: Revision, limit: Int, amongFirst size: Int
    ) -> [ComparedKey]? {
        var (names, earlier, later) = (Tree(), Tree(), Tree())
        var (last, narrowedAt) = (Record?.none, size)
        history.forEach(after: .end(of: min(old, new)), in: range) { event in
            guard event.revision <= max(old, new) else { return false }
            if names.count - narrowedAt >= size {
                narrowedAt = names.count
                names.forEach(in: .all, limit: size) {
                    last = $0
                    return true
                }
            }
            if last?.precedes(event.record) == true { return true }
            if names.put(event.record) == nil, let previous = event.previous { earlier.put(previous) }
            if event.kind == .put {
                later.put(event.record)
            } else {
                event.record.withKey { _ = later.remove($0) }
            }
            return true
        }
        if new < old { swap(&earlier, &later) }
        var keys: [ComparedKey] = []
        names.forEach(in: KeyRange(end: last.map { $0.key + [0] })) { name in
            func state(in tree: Tree) -> PastState {
                name.withKey { tree.record($0) }.map(PastState.record) ?? .absent
            }
            if let key = compare(name, state(in: earlier), state(in: later)) { keys.append(key) }
            return keys.count < limit
        }
        return keys.count == limit || last == nil ? keys : nil
    }

    /// Compares growing parts of the range until one fills the page. A page thus costs in proportion to the
    /// keys that it covers, and not to the rest of the range.
    private func compareVersions(
        in range: KeyRange, from old: PastPoint, to new: PastPoint, limit: Int, bytesMax: Int
    ) throws(OperationFailure) -> Differences {
        let versionCount = range.isOneKey ? 0 : versions.listCountMax(in: range)
        var size = limit + 1
        while true {
            let last = versionCount / 4 > size ? versions.runs.key(in: range, afterAbout: size) : nil
            let page = try compareVersions(
                in: range, before: last.map { $0 + [0] } ?? range.end, from: old, to: new, limit: limit,
                bytesMax: bytesMax)
            if page.lastKey != nil || last == nil { return page }
            size *= 4
        }
    }

    private func compareVersions(
        in range: KeyRange, before end: [UInt8]?, from old: PastPoint, to new: PastPoint, limit: Int,
        bytesMax: Int
    ) throws(OperationFailure) -> Differences {
        func isEarlier(_ moment: WriteMoment) -> Bool { old.includes(moment) && new.includes(moment) }
        var written: [Record] = []
        tree.forEach(in: KeyRange(start: range.start, end: end)) { record in
            if !isEarlier(record.moment) { written.append(record) }
            return written.count <= limit
        }
        let lastKey = written.count > limit ? written[limit - 1].key : nil
        let view = versions.view(of: KeyRange(start: range.start, end: lastKey.map { $0 + [0] } ?? end))
        guard let start = versionsStart(in: view), isEarlier(start) else { throw .compacted }

        var keys: [ComparedKey] = []
        var expiring = Self.lastExpiringWrites(in: view) { !isEarlier($0) }
        func add(_ name: Record, _ list: VersionList, current: Record?) {
            let lastExpiring = name.withKey { expiring.remove($0) }
            func state(at point: PastPoint) -> PastState {
                if let current, point.includes(current.moment) { return .record(current) }
                let state = list.state(at: point, current: current, floor: start)
                if state.isAbsent, let lastExpiring, !point.includes(lastExpiring.moment) {
                    return .expiring(since: lastExpiring.revision)
                }
                guard case .unknown = state, isLock(current, withUnknownPast: list.entries) else {
                    return state
                }
                return .expiring(since: .largest)
            }
            if let key = compare(name, state(at: old), state(at: new)) { keys.append(key) }
        }
        for record in written.prefix(limit) {
            add(record, record.withKey { view.list(of: $0) }, current: record)
        }
        func isLaterMark(_ version: KeptVersion) -> Bool {
            version.end != .replaced && !isEarlier(version.moment)
        }
        view.forEachList(having: isLaterMark) { list in
            if let last = list.entries.last, !isEarlier(last.moment), last.withKey({ tree.record($0) }) == nil
            {
                add(last, list, current: nil)
            }
            return true
        }
        keys += expiring.all(in: .all).map { ComparedKey(name: $0, outcome: .skipped) }
        keys.sort { $0.name.precedes($1.name) }
        let displaced = view.gaps(.displaced).filter { !isEarlier($0.moment) }
        Self.doubtAbsences(of: &keys, in: displaced, from: old, to: new)

        var page = Differences(keys, limit: limit, bytesMax: bytesMax)
        page.lastKey = page.lastKey ?? lastKey
        page.gaps = Self.bounds(of: displaced.map { $0.keys.clipped(to: range) })
        return page
    }

    /// For each key, a mark with the last moment at which one of its records with a TTL or lease has ended.
    ///
    /// Such records leave no versions, so the key may have existed in any earlier state in which it seems
    /// absent. Joined gaps are left out, because they would also hide permanent keys with similar names.
    private static func lastExpiringWrites(in view: VersionView, at isWanted: (WriteMoment) -> Bool) -> Tree {
        var marks = Tree()
        for gap in view.gaps(.vanished) where isWanted(gap.moment) && gap.first.hasKey(of: gap.last) {
            let known = gap.first.withKey { marks.record($0) }?.revision ?? .empty
            if known < gap.moment.revision { marks.put(gap.first.marked(.expiring, at: gap.moment)) }
        }
        return marks
    }

    /// A key that seems absent in a state may have existed, if a later gap covers it.
    private static func doubtAbsences(
        of keys: inout [ComparedKey], in gaps: [KeyGap], from old: PastPoint, to new: PastPoint
    ) {
        if gaps.isEmpty { return }
        var (created, deleted, doubted) = (Tree(), Tree(), Tree())
        for key in keys {
            if case .changed(nil, _) = key.outcome { created.put(key.name) }
            if case .changed(_, nil) = key.outcome { deleted.put(key.name) }
        }
        for (absent, point) in [(created, old), (deleted, new)] where absent.count > 0 {
            for gap in gaps where !point.includes(gap.moment) {
                for name in absent.all(in: gap.keys) { doubted.put(name) }
            }
        }
        for index in keys.indices where keys[index].name.withKey({ doubted.record($0) }) != nil {
            keys[index].outcome = .unknown
        }
    }

    /// The first and last keys of gaps. Many gaps are joined per folder, and then altogether.
    ///
    /// The gaps must be clipped to the requested range, because the client may not read the keys beyond it.
    private static func bounds(of gaps: [KeyRange]) -> [(first: [UInt8], last: [UInt8])] {
        let all = gaps.map { gap in
            let end = gap.end ?? []
            return (first: gap.start, last: end.last == 0 ? Array(end.dropLast()) : end)
        }
        .sorted { $0.first.lexicographicallyPrecedes($1.first) }
        func folder(_ key: [UInt8]) -> ArraySlice<UInt8> {
            key.lastIndex(where: isFolderSeparator).map { key[...$0] } ?? []
        }
        var joined: [(first: [UInt8], last: [UInt8])] = []
        for gap in all {
            guard let previous = joined.last,
                joined.count == Differences.gapsMax || folder(previous.last) == folder(gap.first)
            else {
                joined.append(gap)
                continue
            }
            if previous.last.lexicographicallyPrecedes(gap.last) { joined[joined.count - 1].last = gap.last }
        }
        return joined
    }
}

extension PastState {
    fileprivate var record: Record? { if case .record(let record) = self { record } else { nil } }
}
