// Finds the latest changes of a range in its keys and their versions, without a scan (rule 40).

/// The keys that one revision has changed.
public struct RevisionChanges: Sendable {
    public private(set) var moment: WriteMoment
    public private(set) var putCount = 0
    public private(set) var deletedCount = 0
    /// The first ones in byte order.
    public private(set) var keys: [[UInt8]] = []

    private static let keysMax = 10

    fileprivate init(_ revision: Revision) { moment = WriteMoment(revision) }

    fileprivate mutating func add(_ record: Record) {
        if record.mark == nil { putCount += 1 } else { deletedCount += 1 }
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

extension Store {
    /// The latest revisions that have changed a range, as far as its keys and their versions show.
    ///
    /// - Parameters:
    ///   - range: the keys.
    ///   - limit: the maximum number of revisions.
    ///   - includesExpiring: false leaves out the writes that give a key a TTL or lease, and the removals of
    ///     such keys.
    ///   - filter: the period and the author.
    ///   - busy: leaves out the revisions that have changed only these folders.
    ///   - effort: grows by the number of records that are read.
    /// - Returns: the changes, newest first.
    public func lastChanges(
        in range: KeyRange, limit: Int, includesExpiring: Bool,
        matching filter: ChangeFilter = ChangeFilter(),
        hiding busy: [BusyFolder] = [], effort: inout Int
    ) -> [RevisionChanges] {
        // Two passes, so that the memory depends on the limit, and not on the number of keys.
        let search = ChangeSearch(in: range, of: self, includesExpiring: includesExpiring, matching: filter)
        var latest = LatestRevisions(limit: limit)
        effort += search.forEachWrite { record in
            if !busy.contains(where: { folder in record.withKey { folder.contains($0) } }) {
                latest.add(record.revision)
            }
            return latest.first.next
        }
        let revisions = latest.newestFirst()
        guard let first = revisions.last, let last = revisions.first else { return [] }
        var changes = revisions.map { RevisionChanges($0) }
        let places = Dictionary(uniqueKeysWithValues: zip(revisions, revisions.indices))
        effort += search.forEachWrite(within: first...last) { record in
            if let place = places[record.revision] { changes[place].add(record) }
            return first
        }
        return changes
    }
}
