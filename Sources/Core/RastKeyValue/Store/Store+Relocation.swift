// Moves a store's records to new allocations, so that those left by large deletes share fewer pages.

/// The progress of moving all records of a store, in *batches* as large as the free memory allows.
public struct Relocation: Sendable {
    /// The store at the beginning of the batch. While it is held, the allocator cannot put a copy in the
    /// place of an old record, and each node and chunk is copied too.
    public private(set) var original: Store?
    /// Later events have new records anyway.
    fileprivate let lastRevision: Revision
    fileprivate var movedBytes = 0
    fileprivate var phase = RelocationPhase.keys(.all)
    /// The latest moved record of each key that a later event replaces.
    fileprivate var replaced = Tree()

    fileprivate enum RelocationPhase: Sendable {
        case keys(KeyRange)
        case leases(KeyRange)
        case replies(after: UInt64)
        case versions(chunk: Int)
        case events(after: EventID)
    }

    public init(of store: Store) { (original, lastRevision) = (store, store.revision) }

    /// About the memory that ``original`` keeps alive, after moves and writes.
    public func heldBytes(beside store: borrowing Store) -> Int {
        let written = store.history.writtenBytes
        return movedBytes + written - (original?.history.writtenBytes ?? written)
    }

    public mutating func beginBatch(of store: Store) { (original, movedBytes) = (store, 0) }

    /// Returns the old records of the batch. Freeing them takes long.
    public mutating func endBatch() -> Store? { original.take() }

    /// Whether the next steps change the input of a merge.
    public var isInVersions: Bool { if case .versions = phase { true } else { false } }
}

extension Store {
    /// Moves the next few hundred records, or about `bytesMax` of keys if that is less. The content stays the
    /// same, and commands may be applied between the calls.
    ///
    /// - Returns: false if no record is left.
    public mutating func relocate(_ relocation: inout Relocation, bytesMax: Int = .max) -> Bool {
        // The other phases move little in all, so the size of a full step is exact enough for them.
        var bytes = EventHistory.chunkBytes
        defer { relocation.movedBytes += bytes }
        switch relocation.phase {
        case .keys(let range):
            bytes = 0
            let rest = tree.replaceFirst(in: range, bytesMax: bytesMax) { record in
                bytes += min(record.countedBytes, Record.relocatedBytesMax)
                let moved = record.relocated
                leases.updateIndexes(from: record, to: moved)
                return moved
            }
            relocation.phase = rest.map { .keys($0) } ?? .leases(.all)
        case .leases(let range):
            relocation.phase = leases.relocate(range).map { .leases($0) } ?? .replies(after: 0)
        case .replies(let index):
            let last = storedReplies.relocate(after: index)
            relocation.phase = last.map { .replies(after: $0) } ?? .versions(chunk: 0)
        case .versions(let chunk):
            relocation.phase =
                versions.relocate(chunk: chunk)
                ? .versions(chunk: chunk + 1) : .events(after: .end(of: Revision(0)))
        case .events(let id):
            let tree = tree
            let last = history.replaceChunk(after: id) { $0.relocated(tree, &relocation.replaced) }
            guard let last, last.revision <= relocation.lastRevision else { return false }
            relocation.phase = .events(after: last)
        }
        return true
    }
}

extension Event {
    /// An equal event, which shares its records with the keys and with the earlier events as before.
    fileprivate func relocated(_ tree: Tree, _ replaced: inout Tree) -> Event {
        let earlier = record.withKey { replaced.remove($0) }
        let previous = previous.map { $0.revision == earlier?.revision ? earlier ?? $0 : $0.relocated }
        if kind == .put, let current = record.withKey({ tree.record($0) }), current.revision == revision {
            return Event(kind, current, previous: previous, at: revision, index: index)
        }
        let moved = record.relocated
        if kind == .put { replaced.put(moved) }
        return Event(kind, moved, previous: previous, at: revision, index: index)
    }
}

extension Tree {
    /// Replaces those among the first few hundred records of a range for which `replacement` returns a record
    /// with the same key. Returns the rest of the range, or nil if nothing was left.
    mutating func replaceFirst(
        in range: KeyRange, bytesMax: Int = .max, _ replacement: (Record) -> Record?
    ) -> KeyRange? {
        var records: [Record] = []
        var bytes = 0
        forEach(in: range, limit: EventHistory.chunkEvents) { record in
            records.append(record)
            bytes += min(record.countedBytes, Record.relocatedBytesMax)
            return bytes < min(bytesMax, EventHistory.chunkBytes)
        }
        for record in records {
            if let new = replacement(record) { put(new) }
        }
        return records.last.map { range.after($0.key) }
    }
}

extension Record {
    /// A larger record fills most of its pages wherever it is.
    fileprivate static let relocatedBytesMax = 16 << 10

    /// Whether both are one allocation, and not merely equal.
    public func sharesMemory(with other: Record) -> Bool { storage === other.storage }

    /// An equal record, in a new allocation unless it is large.
    var relocated: Record { byteCount <= Self.relocatedBytesMax ? copy() : self }
}
