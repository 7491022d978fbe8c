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
        if record.withKey({ root.put(ExpiryEntry(record), key: $0).isNew }) { count += 1 }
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
        record.withKey { _ = root.remove(ExpiryEntry(record), key: $0) }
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
        let entries = entries.span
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

    /// Precedes each insertion. An array that grows, or is copied, would otherwise double its memory.
    private mutating func reserve() { entries.reserveCapacity(Self.capacity + 1) }

    /// Returns whether the entry is new, and whether it is the last one, which the parent then needs too.
    mutating func put(_ entry: ExpiryEntry, key: Span<UInt8>) -> (isNew: Bool, isLast: Bool) {
        let index = firstIndex(from: entry.number, key: key)
        guard children.isEmpty else {
            let child = min(index, children.count - 1)
            let (isNew, endsChild) = children[child].put(entry, key: key)
            let isLast = endsChild && child == children.count - 1
            if endsChild { entries[child] = entry }
            if children[child].entries.count > Self.capacity { splitChild(child, afterAdding: entry.record) }
            return (isNew, isLast)
        }
        reserve()
        let isNew = index == entries.count || entries[index].compare(to: entry.number, key: key) != 0
        if isNew { entries.insert(entry, at: index) } else { entries[index] = entry }
        return (isNew, index == entries.count - 1)
    }

    /// The index of an entry in a leaf.
    ///
    /// Old records are not in the CPU cache, and many have equal numbers, so references are compared first.
    private func index(of entry: ExpiryEntry, key: Span<UInt8>) -> Int {
        let entries = entries.span
        for index in entries.indices where entries[index].record.storage === entry.record.storage {
            return index
        }
        let index = firstIndex(from: entry.number, key: key)
        precondition(entries[index].compare(to: entry.number, key: key) == 0, "the key is in the index")
        return index
    }

    /// Returns whether the entry was the last one, which the parent must then replace.
    mutating func remove(_ entry: ExpiryEntry, key: Span<UInt8>) -> Bool {
        guard !children.isEmpty else {
            let index = self.index(of: entry, key: key)
            entries.remove(at: index)
            return index == entries.count
        }
        let index = firstIndex(from: entry.number, key: key)
        let endedChild = children[index].remove(entry, key: key)
        let wasLast = endedChild && index == children.count - 1
        guard !children[index].entries.isEmpty else {
            entries.remove(at: index)
            children.remove(at: index)
            return wasLast
        }
        if endedChild { entries[index] = children[index].last }
        if children[index].entries.count < Self.capacity / 2, children.count > 1 {
            joinChildren(at: min(index, children.count - 2))
        }
        return wasLast
    }

    /// Keys with equal TTLs arrive in the order of their expiry. The node therefore stays full if the added
    /// record is its last one, which happens only at the end of the index.
    mutating func splitChild(_ index: Int, afterAdding record: Record? = nil) {
        reserve()
        let count = children[index].entries.count
        let isAppended = children[index].last.record.storage === record?.storage
        let right = children[index].split(keeping: isAppended ? count - 1 : count / 2)
        entries[index] = children[index].last
        entries.insert(right.last, at: index + 1)
        children.insert(right, at: index + 1)
    }

    /// Joins a child with the next one, or divides their entries evenly if they do not fit into one node.
    private mutating func joinChildren(at index: Int) {
        var right = children.remove(at: index + 1)
        entries.remove(at: index)
        let leftCount = children[index].entries.count
        let total = leftCount + right.entries.count
        guard total > Self.capacity else {
            return children[index].take(first: right.entries.count, of: &right)
        }
        if leftCount <= total / 2 {
            children[index].take(first: total / 2 - leftCount, of: &right)
        } else {
            var rest = children[index].split(keeping: total / 2)
            rest.take(first: right.entries.count, of: &right)
            right = rest
        }
        entries.insert(children[index].last, at: index)
        children.insert(right, at: index + 1)
    }

    private mutating func take(first count: Int, of other: inout ExpiryNode) {
        reserve()
        entries.append(first: count, from: &other.entries)
        if !other.children.isEmpty { children.append(first: count, from: &other.children) }
    }

    private mutating func split(keeping count: Int) -> ExpiryNode {
        var right = ExpiryNode()
        right.reserve()
        entries.move(from: count, to: &right.entries)
        children.move(from: count, to: &right.children)
        return right
    }
}

// These functions move elements. A copy would retain each record, and so load it into the CPU cache.
extension Array {
    fileprivate mutating func append(first count: Int, from other: inout Self) {
        other.reverse()
        for _ in 0..<count { append(other.removeLast()) }
        other.reverse()
    }

    fileprivate mutating func move(from start: Int, to empty: inout Self) {
        while count > start { empty.append(removeLast()) }
        empty.reverse()
    }
}
