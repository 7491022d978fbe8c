// The keys that expire, in the order of their lease or their expiry time.

/// Finds the keys of a lease, or the keys whose TTL ends first, without copying their names.
///
/// An *entry* is a reference to a key's current record, and that record's ``KeyExpiry`` as a number. Entries
/// are sorted by this number, and then by key. A search thus reads records only where numbers are equal.
///
/// The index is a B+ tree of arrays, so copies share their nodes, and a write copies only its own path. An
/// entry takes 16 bytes in a leaf that is at least half full. A ``Tree`` would need a second record for each
/// key, because it sorts by the bytes of keys alone.
struct ExpiryIndex: Sendable {
    private var root = ExpiryNode()
    private(set) var count = 0

    /// Adds a record, or replaces the one with the same key and expiry. O(log n).
    mutating func put(_ record: Record) {
        if record.withKey({ root.put(ExpiryEntry(record), key: $0) }) { count += 1 }
        guard root.entries.count > ExpiryNode.capacity else { return }
        let child = exchange(&root, with: ExpiryNode())
        root.entries.append(child.last)
        root.children.append(child)
        root.splitChild(0, afterAdding: record)
    }

    /// Removes a record. O(log n).
    ///
    /// - Precondition: the index has a record with the same key and expiry.
    mutating func remove(_ record: Record) {
        record.withKey { root.remove(record.expiry.rawValue, key: $0) }
        count -= 1
        while root.children.count == 1 { root = root.children[0] }
    }

    /// Calls `body` with the records from an expiry and a key on, until it returns false.
    func forEach(from expiry: KeyExpiry, key: [UInt8] = [], _ body: (Record) -> Bool) {
        _ = root.visit(from: expiry.rawValue, key: key.span, body)
    }
}

private struct ExpiryEntry {
    let number: UInt64
    let record: Record

    init(_ record: Record) { (number, self.record) = (record.expiry.rawValue, record) }

    /// Negative, zero or positive, as it sorts before this position, at it, or after it.
    func compare(to number: UInt64, key: Span<UInt8>) -> Int {
        guard self.number == number else { return self.number < number ? -1 : 1 }
        return record.withKey { compareBytes($0, key) }
    }
}

/// Only the root may be empty. A node may exceed its capacity by one entry, until its parent splits it.
private struct ExpiryNode {
    /// A leaf's own entries, or the last entry of each child.
    var entries: [ExpiryEntry] = []
    var children: [ExpiryNode] = []

    static let capacity = 64

    var last: ExpiryEntry { entries[entries.count - 1] }

    /// The index of the first entry that does not sort before a position.
    private func firstIndex(from number: UInt64, key: Span<UInt8>) -> Int {
        var (low, high) = (0, entries.count)
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].compare(to: number, key: key) < 0 { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Returns false as soon as `body` does.
    func visit(from number: UInt64, key: Span<UInt8>, _ body: (Record) -> Bool) -> Bool {
        for index in firstIndex(from: number, key: key)..<entries.count {
            let continues =
                children.isEmpty
                ? body(entries[index].record) : children[index].visit(from: number, key: key, body)
            if !continues { return false }
        }
        return true
    }

    /// Precedes each change. An array that grows, or is copied, would otherwise double its memory.
    private mutating func reserve() { entries.reserveCapacity(Self.capacity + 1) }

    /// Returns whether the entry is new.
    mutating func put(_ entry: ExpiryEntry, key: Span<UInt8>) -> Bool {
        reserve()
        let index = firstIndex(from: entry.number, key: key)
        guard children.isEmpty else {
            let child = min(index, children.count - 1)
            let isNew = children[child].put(entry, key: key)
            entries[child] = children[child].last
            if children[child].entries.count > Self.capacity { splitChild(child, afterAdding: entry.record) }
            return isNew
        }
        let isNew = index == entries.count || entries[index].compare(to: entry.number, key: key) != 0
        if isNew { entries.insert(entry, at: index) } else { entries[index] = entry }
        return isNew
    }

    mutating func remove(_ number: UInt64, key: Span<UInt8>) {
        reserve()
        let index = firstIndex(from: number, key: key)
        guard !children.isEmpty else {
            precondition(entries[index].compare(to: number, key: key) == 0, "the key is in the index")
            entries.remove(at: index)
            return
        }
        children[index].remove(number, key: key)
        guard !children[index].entries.isEmpty else {
            entries.remove(at: index)
            children.remove(at: index)
            return
        }
        entries[index] = children[index].last
        if children[index].entries.count < Self.capacity / 2, children.count > 1 {
            joinChildren(at: min(index, children.count - 2))
        }
    }

    /// Keys with equal TTLs arrive in the order of their expiry. The node therefore stays full if the added
    /// record is its last one, which happens only at the end of the index.
    mutating func splitChild(_ index: Int, afterAdding record: Record? = nil) {
        let count = children[index].entries.count
        let isAppended = children[index].last.record.storage === record?.storage
        let right = children[index].split(keeping: isAppended ? count - 1 : count / 2)
        entries[index] = children[index].last
        entries.insert(right.last, at: index + 1)
        children.insert(right, at: index + 1)
    }

    /// Joins a child with the next one, and splits them evenly if they do not fit into one node.
    private mutating func joinChildren(at index: Int) {
        let right = children.remove(at: index + 1)
        entries.remove(at: index)
        children[index].reserve()
        children[index].entries += right.entries
        children[index].children += right.children
        if children[index].entries.count > Self.capacity { splitChild(index) }
    }

    private mutating func split(keeping count: Int) -> ExpiryNode {
        let right = part(count..<entries.count)
        self = part(0..<count)
        return right
    }

    private func part(_ indexes: Range<Int>) -> ExpiryNode {
        var node = ExpiryNode()
        node.reserve()
        node.entries += entries[indexes]
        if !children.isEmpty { node.children += children[indexes] }
        return node
    }
}
