// Finds the latest changes of a range without a scan of its keys (rule 40).

/// The keys that one revision has changed.
public struct RevisionChanges: Sendable {
    public private(set) var moment: WriteMoment
    public private(set) var putCount = 0
    public private(set) var deletedCount = 0
    /// The first ones in byte order.
    public private(set) var keys: [[UInt8]] = []
    /// The revision may have changed this many additional keys of the range, whose versions are gone.
    public fileprivate(set) var missingCount = 0

    private static let keysMax = 10

    fileprivate init(_ revision: Revision) { moment = WriteMoment(revision) }

    fileprivate mutating func add(_ record: Record) {
        if record.version > 0 || record.mark == .expiring { putCount += 1 } else { deletedCount += 1 }
        let before = keys.lastIndex { key in record.withKey { compareBytes(key.span, $0) < 0 } }
        let place = before.map { $0 + 1 } ?? 0
        guard place < Self.keysMax else { return }
        // An imported key can have the revision of an unrelated write, and so another stamp.
        if place == 0 { moment = record.moment }
        if keys.count == Self.keysMax { keys.removeLast() }
        keys.insert(record.key, at: place)
    }
}

/// The highest of many revisions, in memory that depends only on the limit.
private struct LatestRevisions {
    private let limit: Int
    private var candidates: [Revision] = []
    /// Earlier revisions are not among the highest.
    private(set) var first = Revision.empty

    init(limit: Int) { self.limit = limit }

    mutating func add(_ revision: Revision) {
        if revision == candidates.last { return }
        candidates.append(revision)
        if candidates.count / 2 >= limit { candidates = newestFirst() }
    }

    mutating func newestFirst() -> [Revision] {
        var distinct: [Revision] = []
        for revision in candidates.sorted(by: >) where distinct.count < limit && revision != distinct.last {
            distinct.append(revision)
        }
        if distinct.count == limit, let oldest = distinct.last { first = oldest }
        return distinct
    }
}

/// A page of a search.
public struct FoundChanges: Sendable {
    /// Newest first.
    public let changes: [RevisionChanges]
    /// Whether older changes match too.
    public let hasMore: Bool
    /// It covers the period of this page: down to its oldest change if more follow.
    public let unseen: UnseenChanges
}

extension ChangeSearch {
    /// The latest revisions that have changed a key of the range outside the `hidden` folders.
    public func latest(limit: Int, hiding hidden: [BusyFolder] = []) -> FoundChanges {
        // Two passes, so that the memory depends on the limit, and not on the number of keys.
        var latest = LatestRevisions(limit: limit + 1)
        forEachWrite(in: range) { record in
            if !hidden.hide(record) { latest.add(record.revision) }
            return latest.first.next
        }
        let found = latest.newestFirst()
        let (revisions, hasMore) = (Array(found.prefix(limit)), found.count > limit)
        let unseen = unseenChanges(from: hasMore ? revisions.last ?? .largest : Revision(0), hiding: hidden)
        return FoundChanges(changes: changes(at: revisions, beside: unseen), hasMore: hasMore, unseen: unseen)
    }

    /// Counts the keys of some revisions, which are in descending order.
    ///
    /// A revision that may have lost writes is compared with its ``Record/revisionSize``. That size includes
    /// keys outside the range, so the difference is an upper bound.
    private func changes(at revisions: [Revision], beside unseen: UnseenChanges) -> [RevisionChanges] {
        guard let first = revisions.last, let last = revisions.first else { return [] }
        var changes = revisions.map { RevisionChanges($0) }
        var sizes = [(recorded: Int, found: Int)](repeating: (0, 0), count: revisions.count)
        let places = Dictionary(uniqueKeysWithValues: zip(revisions, revisions.indices))
        func mayLackKeys(_ revision: Revision) -> Bool {
            revision <= lastWithoutEvents && unseen.revisions?.contains(revision) == true
        }
        forEachWrite(in: range, within: first...last, includesRepeats: true) { record in
            guard let place = places[record.revision] else { return first }
            changes[place].add(record)
            if mayLackKeys(record.revision) {
                sizes[place].recorded = max(sizes[place].recorded, record.revisionSize)
                if countsTowardsSize(record) { sizes[place].found += 1 }
            }
            return first
        }
        for (place, revision) in revisions.enumerated() where mayLackKeys(revision) {
            let size = store.versions.lists?.sizes.keyCount(of: revision) ?? sizes[place].recorded
            changes[place].missingCount = max(0, size - sizes[place].found)
        }
        return changes
    }

    /// Whether a kept write is known to be among the changes that ``Record/revisionSize`` counts.
    private func countsTowardsSize(_ record: Record) -> Bool {
        guard record.expiry == .none, record.mark != .expired else { return false }
        if record.mark == .expiring { return store.rules.takesBackTTLs }
        if record.version == 1 { return true }
        let entries = record.withKey { view.list(of: $0) }.entries
        guard let previous = entries.last(where: { $0.revision < record.revision }) else { return false }
        // The size excludes changes of keys with a TTL, and a lost previous version may have had one.
        return previous.mark == nil && !record.repeats(previous)
    }
}
