// Names the keys whose writes a search cannot see, because their versions are gone (rule 40).

/// Everything that a search may have missed. A key that is not covered here has all its changes listed.
public struct UnseenChanges: Sendable {
    /// Keys that have lost versions, in byte order.
    public private(set) var keys: [[UInt8]] = []
    /// Ranges with more such keys than are named, or with removed keys whose names are gone too.
    public private(set) var gaps: [(first: [UInt8], last: [UInt8])] = []
    /// Set if the period reaches back to before the cluster was restored or upgraded. Any change up to this
    /// revision may be missing.
    public fileprivate(set) var through: Revision?
    /// The revisions that may have lost writes, also in hidden folders.
    private(set) var revisions: ClosedRange<Revision>?

    private static let keysMax = 100
    private static let gapsMax = 10
    /// If not all keys can be named, a folder with more keys becomes a gap. So thousands of counters do not
    /// hide a key in another folder.
    private static let folderKeysMax = 10

    fileprivate mutating func noteLoss(from first: Revision, through last: Revision) {
        revisions = min(first, revisions?.lowerBound ?? first)...max(last, revisions?.upperBound ?? last)
    }

    /// Takes the lost keys, and the ranges of keys. Each is in any order.
    fileprivate mutating func name(_ lost: [Record], _ ranges: [(first: [UInt8], last: [UInt8])]) {
        var (ranges, distinct) = (ranges, [Record]())
        for name in lost.sorted(by: { $0.precedes($1) }) where distinct.last?.hasKey(of: name) != true {
            distinct.append(name)
        }
        var rest = distinct[...]
        while let first = rest.first {
            let folder = Self.folder(of: first.key)
            let run = rest.prefix { Self.folder(of: $0.key) == folder }
            rest = rest.dropFirst(run.count)
            let hasRoom = run.count <= Self.folderKeysMax && keys.count + run.count <= Self.keysMax
            if distinct.count <= Self.keysMax || hasRoom {
                keys += run.map(\.key)
            } else {
                ranges.append((first.key, run[run.endIndex - 1].key))
            }
        }
        for range in ranges.sorted(by: { $0.first.lexicographicallyPrecedes($1.first) }) { add(gap: range) }
    }

    /// Joins the gaps of a folder, and all gaps beyond the limit.
    private mutating func add(gap: (first: [UInt8], last: [UInt8])) {
        guard let previous = gaps.last,
            gaps.count == Self.gapsMax || Self.folder(of: previous.last) == Self.folder(of: gap.first)
        else { return gaps.append(gap) }
        if previous.last.lexicographicallyPrecedes(gap.last) { gaps[gaps.count - 1].last = gap.last }
    }

    private static func folder(of key: [UInt8]) -> ArraySlice<UInt8> {
        key.lastIndex(where: isFolderSeparator).map { key[...$0] } ?? []
    }
}

extension ChangeSearch {
    /// What the search cannot see of its period from a revision on. It does not name keys in `hidden`.
    ///
    /// The author of a lost write is unknown, so the result does not depend on the filter's author.
    public func unseenChanges(from first: Revision, hiding hidden: [BusyFolder]) -> UnseenChanges {
        var unseen = UnseenChanges()
        var first = max(first, period.first)
        let last = min(period.last, lastWithoutEvents)
        guard first <= last, !isCancelled() else { return unseen }
        let start = versionsStart
        if start.revision > .empty, start.revision >= first, !precedesPeriod(start) {
            unseen.through = min(start.revision, lastWithoutEvents)
            unseen.noteLoss(from: first, through: start.revision)
        }
        first = max(first, start.revision.next)
        guard first <= last else { return unseen }

        var (keys, ranges) = ([Record](), [(first: [UInt8], last: [UInt8])]())
        var visits = 0
        store.forEachChangedKey(in: view, kind: .updated, from: first, effort: &visits) { current, list in
            list.forEachLoss(current: current) { since, next in
                guard next.revision > max(first, since.revision), since.revision <= last,
                    !precedesPeriod(next.moment), !followsPeriod(since)
                else { return }
                unseen.noteLoss(from: since.revision, through: Revision(next.revision.rawValue - 1))
                if !hidden.hide(next) { keys.append(next) }
            }
            return isCancelled() ? .largest : first
        }
        effort += visits
        if isCancelled() { return unseen }
        for cause in GapCause.allCases where includesExpiring || cause == .displaced || cause == .imported {
            for gap in view.gaps(cause) where gap.moment.revision >= first && !precedesPeriod(gap.moment) {
                unseen.noteLoss(from: first, through: gap.moment.revision)
                if hidden.contains(where: { $0.contains(gap) }) { continue }
                if gap.first.hasKey(of: gap.last), gap.first.withKey({ range.contains($0) }) {
                    keys.append(gap.first)
                } else {
                    ranges.append(bounds(of: gap))
                }
            }
        }
        unseen.name(keys, ranges)
        return unseen
    }

    /// The versions show no write up to this one.
    private var versionsStart: WriteMoment {
        guard let summary = store.versions.summary else {
            return WriteMoment(lastWithoutEvents, WriteStamp(milliseconds: .max))
        }
        return summary.floor.revision > summary.start.revision ? summary.floor : summary.start
    }

    /// The first and last key of a gap within the range, because the client may not read the keys beyond it.
    private func bounds(of gap: KeyGap) -> (first: [UInt8], last: [UInt8]) {
        let keys = gap.keys.clipped(to: range)
        let end = keys.end ?? []
        return (keys.start, end.last == 0 ? Array(end.dropLast()) : end)
    }
}

extension VersionList {
    /// Calls `body` for each series of writes that the list lacks, with the earliest moment of the series and
    /// the entry that follows it. Writes with a TTL or lease leave a gap instead.
    fileprivate func forEachLoss(current: Record?, _ body: (_ since: WriteMoment, _ next: Record) -> Void) {
        var lostSince: WriteMoment?
        var existed = false
        func visit(_ entry: Record) {
            if entry.mark == .lost {
                lostSince = lostSince ?? entry.moment
            } else if let since = lostSince.take() {
                body(since, entry)
            } else if entry.version > 1, entry.expiry == .none, !existed {
                body(entry.creation, entry)
            }
            existed = entry.mark != .deleted && entry.mark != .expired
        }
        for entry in entries { visit(entry) }
        if let current { visit(current) }
    }
}
