// Checks that a leader does not propose a series of bulk writes together (rule 50).
internal import RaftCore
internal import RastKeyValue

/// Follows the deletes of ``SweepingClient`` in the committed log. No two of them fit into the simulator's
/// limit for bulk writes in flight.
///
/// A leader weighs a delete by the keys that it has applied, so the check pauses while folders of an earlier
/// term exist. It tolerates one more delete, which may have been weighed before its folder was filled.
struct BulkWriteCheck {
    /// By entry: the last entry that its leader had applied when it wrote this one.
    private var appliedBefore: [EntryID: LogIndex] = [:]
    private var term = Term.zero
    private var hasOlderFolders = false
    /// The last two deletes of this term.
    private var deletes: [LogIndex] = []

    private static let folders = KeyRange(prefix: Array(SweepingClient.prefix.utf8))

    /// Records the entries that a leader gives to its journal.
    mutating func noteProposals(from first: LogIndex, through last: EntryID, applied: LogIndex) {
        for index in stride(from: first.rawValue, through: last.index.rawValue, by: 1) {
            appliedBefore[EntryID(term: last.term, index: LogIndex(index))] = applied
        }
    }

    mutating func problem(with entry: EntryID, from before: Store, to store: Store) -> String? {
        guard !appliedBefore.isEmpty else { return nil }
        let keyCount = before.count(in: Self.folders)
        if entry.term != term { (term, hasOlderFolders, deletes) = (entry.term, true, []) }
        if keyCount == 0 { hasOlderFolders = false }
        guard !hasOlderFolders, keyCount - store.count(in: Self.folders) == SweepingClient.keysPerFolder
        else { return nil }
        defer { deletes = deletes.suffix(1) + [entry.index] }
        guard deletes.count == 2, let applied = appliedBefore[entry], applied < deletes[0] else { return nil }
        return "bulk writes: entry \(entry.index) is proposed while \(deletes) are in flight"
    }
}
