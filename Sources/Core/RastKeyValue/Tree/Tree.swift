// The store's ordered map: a B-tree with value semantics, whose copies share nodes.

/// Records in the byte order of their keys.
///
/// A copy takes one retain. A write copies only the nodes on its path that another tree also holds, about
/// three of 1 KiB. So a copy costs only as much as is written while it exists.
///
/// The conformance is unchecked because nodes are classes. A node that several trees hold is never modified.
/// A node of a single tree can only be reached through that tree's mutating functions.
public struct Tree: @unchecked Sendable {
    var root: TreeNode?
    /// The number of records.
    public private(set) var count = 0
    /// The memory of records and nodes, in bytes.
    private(set) var memoryBytes = 0

    public init() {}

    /// A tree of these nodes.
    init(root: TreeNode?, count: Int, memoryBytes: Int) {
        self.root = root
        self.count = count
        self.memoryBytes = memoryBytes
    }

    /// The record of a key. O(log n).
    public func record(_ key: Span<UInt8>) -> Record? {
        guard let root else { return nil }
        defer { withExtendedLifetime(root) {} }
        return unsafe key.withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress else { return nil }
            let key = unsafe KeyBytes(start: start, count: bytes.count)
            // The root keeps all nodes alive, so the descent needs no atomic retains.
            var node = unsafe Unmanaged.passUnretained(root)
            while true {
                let (index, found) = unsafe node._withUnsafeGuaranteedRef { unsafe $0.search(key) }
                if found { return unsafe node._withUnsafeGuaranteedRef { unsafe $0.records[index] } }
                if unsafe node._withUnsafeGuaranteedRef({ $0.isLeaf }) { return nil }
                unsafe node = node._withUnsafeGuaranteedRef {
                    $0.prefetchChild(index)
                    return unsafe $0.unretainedChild(index)
                }
            }
        }
    }

    /// Stores a record, and returns the one that it replaces. O(log n).
    @discardableResult
    public mutating func put(_ record: Record) -> Record? {
        var replaced: Record?
        record.withKey { key in
            put(key) { present in
                replaced = present
                return record
            }
        }
        return replaced
    }

    /// Stores the record that `make` returns for the key's present record, or for nil. It must have the same
    /// key. This needs only one search. O(log n).
    public mutating func put(_ key: Span<UInt8>, _ make: (Record?) -> Record) {
        let top = uniqueRoot()
        var growth = TreeNode.Growth()
        let split = unsafe key.withUnsafeBytes { bytes -> TreeNode.Split? in
            guard let start = bytes.baseAddress else { return nil }
            let key = unsafe KeyBytes(start: start, count: bytes.count)
            return unsafe top.put(key, isRightEdge: true, growth: &growth, make: make)
        }
        if let split {
            let higher = TreeNode.make(isLeaf: false)
            higher.insertChild(top, at: 0, children: 0)
            higher.insertSplit(split, at: 0)
            root = higher
        }
        count += growth.size.recordCount
        memoryBytes += growth.memoryBytes
    }

    /// Removes a key, and returns its record. O(log n). If the key is absent, nothing is copied.
    @discardableResult
    public mutating func remove(_ key: Span<UInt8>) -> Record? {
        guard let present = record(key) else { return nil }
        removePresentKey(of: present)
        return present
    }

    /// Removes the key of a record, in one descent.
    ///
    /// - Precondition: the tree has that key.
    mutating func removePresentKey(of name: Record) {
        let top = uniqueRoot()
        let removed = withExtendedLifetime(name) { unsafe top.remove(name.keyBytes) }
        guard let removed else { preconditionFailure("the key is in the tree") }
        count -= 1
        memoryBytes -= removed.memoryBytes + MemoryUse.nodeBytesPerRecord
        if top.count == 0 {
            root = top.isLeaf ? nil : unsafe top.children[0]
        }
    }

    /// The root, created if it is missing, and replaced by a copy if another tree shares it.
    private mutating func uniqueRoot() -> TreeNode {
        if isKnownUniquelyReferenced(&root), let root { return root }
        let own = root?.copy() ?? TreeNode.make(isLeaf: true)
        root = own
        return own
    }
}
