// The kept versions of one key in formats 4 to 9.

/// The entries of a ``VersionList``, with their place in the order of eviction.
public struct EvictableList: Sendable {
    public private(set) var entries: [Record] = []
    /// The memory of the entries.
    private(set) var bytes = 0
    /// The revision of the write that last appended to this list, by replacing or removing the key's record.
    public private(set) var lastChange = Revision.empty
    /// Whether it has left the newer half of the budget, so that it may be displaced.
    public internal(set) var isOlder = false
    /// Whether it is queued for eviction before all other lists: its last revision is being evicted, or is
    /// too large for the budget.
    public internal(set) var isCondemned = false

    private static let countMax = VersionList.countMax

    mutating func append(_ entry: Record, at revision: Revision) {
        if entries.count > Self.countMax || entries.count == Self.countMax && entries[0].mark != .lost {
            dropOldest()
        }
        // Most keys change rarely. The others need only one further allocation.
        if entries.count == entries.capacity {
            entries.reserveCapacity(entries.isEmpty ? 3 : Self.countMax + 1)
        }
        entries.append(entry)
        lastChange = revision
        bytes &+= entry.charge &+ VersionCharge.listEntry
    }

    /// Drops the oldest version. A mark stays at the beginning of the lost ones.
    mutating func dropOldest() {
        if entries[0].mark != .lost {
            let mark = entries[0].marked(.lost, at: entries[0].creation)
            bytes &+= mark.charge &+ VersionCharge.listEntry
            entries.insert(mark, at: 0)
        }
        bytes &-= entries.remove(at: 1).charge &+ VersionCharge.listEntry
    }

    /// Its part of ``VersionLists/bytes``, with the record that finds it.
    public var storedBytes: Int { bytes + VersionCharge.list(keyCount: entries.first?.keyCount ?? 0) }

    var valueCount: Int { entries.count { $0.mark == nil } }

    /// Whether the key has existed from the first entry until now. A last entry with a value was replaced by
    /// the current record, so both have the same creation. This saves a search in the store's tree.
    var isOfOneLifetime: Bool {
        guard let first = entries.first, let last = entries.last else { return false }
        return last.mark == nil && first.revision >= last.createdRevision
    }

    /// Before this moment, only the list knows whether the key existed; nil if the current record tells it.
    func lastRemoval(current: Record?) -> WriteMoment? {
        guard let first = entries.first, let last = entries.last else { return nil }
        guard let current, last.mark != .expiring else { return current?.moment ?? last.moment }
        if first.revision >= current.createdRevision { return nil }
        return (entries.first { $0.revision >= current.createdRevision } ?? current).moment
    }
}
