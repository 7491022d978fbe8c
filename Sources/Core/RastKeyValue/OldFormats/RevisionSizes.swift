// The number of keys that each revision with several changes has changed (rule 40).

/// Tells an undo whether the kept versions have all keys of a revision: a lost version leaves no trace of it.
///
/// It counts only the keys that had no TTL or lease, before and after the change. Copies share memory.
public struct RevisionSizes: Sendable {
    public typealias Size = (revision: Revision, keyCount: Int)

    /// Earlier revisions, and this one, may be missing.
    public internal(set) var floor = Revision.empty
    /// Oldest first. In chunks, so that a write after a copy of the store duplicates only one.
    private var chunks: [ArraySlice<Size>] = []
    private var count = 0

    static let countMax = 100_000
    private static let chunkSizes = 256

    public var all: [Size] { chunks.flatMap { $0 } }
    var last: Revision { chunks.last?.last?.revision ?? floor }

    /// - Precondition: the revision is after ``last``.
    mutating func append(_ size: Size) {
        if chunks.last?.count ?? Self.chunkSizes == Self.chunkSizes { chunks.append([]) }
        chunks[chunks.count - 1].append(size)
        count += 1
        guard count > Self.countMax else { return }
        floor = chunks[0].removeFirst().revision
        count -= 1
        if chunks[0].isEmpty { chunks.removeFirst() }
    }

    /// Adds a row of a snapshot. Returns false if it does not continue the previous one.
    mutating func restore(_ sizes: [Size], after: Revision) -> Bool {
        if last == .empty { floor = after }
        guard last == after else { return false }
        for size in sizes {
            guard size.revision > last else { return false }
            append(size)
        }
        return true
    }

    /// The sizes without some keys of each revision.
    func subtracting(_ keyCounts: [Revision: Int]) -> RevisionSizes {
        var rest = RevisionSizes()
        rest.floor = floor
        for (revision, total) in all {
            let keyCount = total - keyCounts[revision, default: 0]
            if keyCount > 0 { rest.append((revision, keyCount)) }
        }
        return rest
    }

    /// Nil for a revision with one change, or without any that counts.
    func keyCount(of revision: Revision) -> Int? {
        chunks.first { $0.last?.revision ?? .empty >= revision }?.first { $0.revision == revision }?.keyCount
    }
}

extension VersionLists {
    mutating func noteSize(of changeSet: ChangeSet) {
        guard rules.evictsIncrementally, changeSet.changes.count > 1 else { return }
        let count = changeSet.changes.count(where: \.isBetweenKeptStates)
        if count > 0 { sizes.append((changeSet.revision, count)) }
    }
}
