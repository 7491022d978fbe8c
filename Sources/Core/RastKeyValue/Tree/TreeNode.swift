// A node of the B-tree: sorted records in one allocation, and the search among them.

/// The header of a node.
struct TreeNodeHeader {
    /// The number of records.
    var count: Int
    /// The number of leading bytes that all keys of the node share. Heads begin after them.
    ///
    /// Invariant: at most the common prefix of the first and the last key.
    var prefixCount: Int
    let isLeaf: Bool
    /// Whether the node's records and children have already been released, so that `deinit` must skip them.
    var isDismantled = false
    var revisions = RevisionBounds()
    var size = SubtreeSize()
    /// The shared bytes, if they are at most `prefixInlineMax`. With them, a search rarely reads a record.
    var prefix: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)

    static let prefixInlineMax = 32
    static let prefixOffset = MemoryLayout<TreeNodeHeader>.offset(of: \.prefix) ?? 0
}

/// A node of a B-tree: up to `capacity` records and, unless it is a leaf, one child more than records.
///
/// For each record, the node has the *head* of its key: the eight bytes after the prefix that all keys of the
/// node share. So a search stays within the node, and reads records only where heads are equal. The memory
/// has all heads, then all records, then all children, eight bytes each.
///
/// An inner node often spans multiple folders, so its shared prefix is short and many of its heads are equal.
/// It therefore also stores *second heads*, the next eight bytes of each key. Only about one node in 40 is an
/// inner one, so they cost little memory.
///
/// ```
/// offset  0        16       120        624          1,128         1,640             2,144
///         ┌────────┬────────┬──────────┬────────────┬─────────────┬─────────────────┐
///         │ object │ node   │ 63 heads │ 63 records │ 64 children │ 63 second heads │
///         │ header │ header │          │            │             │                 │
///         └────────┴────────┴──────────┴────────────┴─────────────┴─────────────────┘
///                                                   └ a leaf ends here
/// ```
///
/// For example, a leaf with `app/db/host` and `app/db/port` has the prefix `app/db/`, and the heads `host`
/// and `port`, each padded with zeros.
///
/// A node may be modified only while `isKnownUniquelyReferenced` is true for it; see ``Tree``.
final class TreeNode: ManagedBuffer<TreeNodeHeader, UInt64> {
    /// The maximum number of records. It is odd, so that a full node splits into two equal halves and one
    /// record.
    static let capacity = 63
    /// The minimum number of records, except in the root and on the tree's right edge.
    static let countMin = 31
    /// Loading this many records together takes less time than the three steps of a search among them.
    private static let prefetchedTiesMax = 7

    static func make(isLeaf: Bool) -> TreeNode {
        let slots = isLeaf ? 2 * capacity : 4 * capacity + 1
        let node = TreeNode.create(minimumCapacity: slots) { _ in
            TreeNodeHeader(count: 0, prefixCount: 0, isLeaf: isLeaf)
        }
        return unsafe unsafeDowncast(node, to: TreeNode.self)
    }

    deinit {
        if unsafe headerPointer.pointee.isDismantled { return }
        var garbage = RecordGarbage(recordCount: size.recordCount)
        dismantle(into: &garbage)
        garbage.free()
    }

    /// A pointer to the header. The property `header` checks for exclusive access at each use, which takes a
    /// sixth of a put's instructions.
    @inline(__always) var headerPointer: UnsafeMutablePointer<TreeNodeHeader> {
        unsafe withUnsafeMutablePointerToHeader { unsafe $0 }
    }
    @inline(__always) var count: Int {
        get { unsafe headerPointer.pointee.count }
        set { unsafe headerPointer.pointee.count = newValue }
    }
    @inline(__always) var size: SubtreeSize {
        get { unsafe headerPointer.pointee.size }
        set { unsafe headerPointer.pointee.size = newValue }
    }
    @inline(__always) var prefixCount: Int { unsafe headerPointer.pointee.prefixCount }
    @inline(__always) var isLeaf: Bool { unsafe headerPointer.pointee.isLeaf }
    var isFull: Bool { count == TreeNode.capacity }
    @inline(__always) var revisions: RevisionBounds {
        get { unsafe headerPointer.pointee.revisions }
        set { unsafe headerPointer.pointee.revisions = newValue }
    }

    @inline(__always) var heads: UnsafeMutablePointer<UInt64> {
        unsafe withUnsafeMutablePointerToElements { unsafe $0 }
    }
    @inline(__always) var records: UnsafeMutablePointer<Record> {
        unsafe UnsafeMutableRawPointer(heads + TreeNode.capacity).assumingMemoryBound(to: Record.self)
    }
    @inline(__always) var children: UnsafeMutablePointer<TreeNode> {
        unsafe UnsafeMutableRawPointer(heads + 2 * TreeNode.capacity).assumingMemoryBound(to: TreeNode.self)
    }
    @inline(__always) var secondHeads: UnsafeMutablePointer<UInt64> {
        unsafe heads + 3 * TreeNode.capacity + 1
    }

    /// A copy of the node, which shares its records and children.
    func copy() -> TreeNode {
        prefetchRecords(0..<count, bytes: 1)
        let node = TreeNode.make(isLeaf: isLeaf)
        unsafe node.headerPointer.pointee = headerPointer.pointee
        unsafe node.heads.update(from: heads, count: count)
        unsafe node.records.initialize(from: records, count: count)
        if !isLeaf {
            unsafe node.children.initialize(from: children, count: count + 1)
            unsafe node.secondHeads.update(from: secondHeads, count: count)
        }
        return node
    }

    /// The index of the first key that is not less than `key`, and whether the two are equal.
    func search(_ key: KeyBytes) -> (index: Int, found: Bool) {
        let count = self.count
        guard count > 0 else { return (0, false) }
        let prefix = prefixCount
        if prefix > 0, let order = unsafe orderByPrefix(key) { return (order < 0 ? 0 : count, false) }
        let heads = unsafe self.heads
        let head = unsafe key.head(at: prefix)
        var low = unsafe TreeNode.countBelow(head, heads, count)
        var high = low
        while unsafe high < count && heads[high] == head { high &+= 1 }
        if low < high, !isLeaf {
            let second = unsafe key.head(at: prefix &+ 8)
            while unsafe low < high && secondHeads[low] < second { low &+= 1 }
            while unsafe low < high && secondHeads[high &- 1] > second { high &-= 1 }
        }
        // Among equal heads, the rest of the keys decides.
        while low < high {
            let middle = (low &+ high) &>> 1
            prefetchRecords(high &- low <= TreeNode.prefetchedTiesMax ? low..<high : middle..<middle &+ 1)
            let order = unsafe key.compare(records[middle].keyBytes, skipping: prefix)
            if order == 0 { return (middle, true) }
            if order > 0 { low = middle &+ 1 } else { high = middle }
        }
        return (low, false)
    }

    /// The order of a key relative to all keys of the node, or nil if it begins with their shared prefix.
    @inline(__always)
    private func orderByPrefix(_ key: KeyBytes) -> Int? {
        unsafe withUnsafeMutablePointerToHeader { header in
            let count = unsafe header.pointee.prefixCount
            let inline = unsafe UnsafeRawPointer(header).advanced(by: TreeNodeHeader.prefixOffset)
            let prefix =
                unsafe count <= TreeNodeHeader.prefixInlineMax
                ? KeyBytes(start: inline, count: count)
                : KeyBytes(start: records[0].keyBytes.start, count: count)
            let shared = unsafe key.commonPrefix(prefix, limit: count)
            return unsafe shared == count ? nil : key.compare(prefix, skipping: shared)
        }
    }

    /// The number of heads that are less than `head`.
    ///
    /// It first compares one head of each cache line. These loads do not wait for each other, unlike those of
    /// a binary search. Then it compares the heads within one line.
    @inline(__always)
    static func countBelow(_ head: UInt64, _ heads: UnsafeMutablePointer<UInt64>, _ count: Int) -> Int {
        var lines = 0
        var i = 7
        while i < count {
            lines &+= unsafe heads[i] < head ? 1 : 0
            i &+= 8
        }
        var below = lines &* 8
        i = below
        let end = min(i &+ 8, count)
        while i < end {
            below &+= unsafe heads[i] < head ? 1 : 0
            i &+= 1
        }
        return below
    }

    /// The child at `index`, without an atomic retain. It is valid while this node holds it.
    @inline(__always)
    func unretainedChild(_ index: Int) -> Unmanaged<TreeNode> {
        unsafe UnsafeRawPointer(children + index).load(as: Unmanaged<TreeNode>.self)
    }

    /// The child at `index`, replaced by a copy first if another tree shares it.
    func uniqueChild(_ index: Int) -> TreeNode {
        prefetchChild(index)
        if unsafe !isKnownUniquelyReferenced(&children[index]) {
            unsafe children[index] = children[index].copy()
        }
        return unsafe children[index]
    }
}

extension TreeNode {
    /// Inserts a record into a node that is not full. The caller inserts the child that belongs to it.
    func insert(_ record: Record, at index: Int) {
        let moved = count - index
        let records = unsafe self.records
        unsafe (records + index + 1).moveInitialize(from: records + index, count: moved)
        unsafe (records + index).initialize(to: record)
        moveHeads(from: index, to: index + 1, count: moved)
        count += 1
        size += record.subtreeSize
        revisions.widen(to: record.revisionBounds)
        setHead(at: index)
    }

    /// Removes a record. The caller removes the child that belongs to it.
    func removeRecord(at index: Int) -> Record {
        let record = unsafe (records + index).move()
        let moved = count - index - 1
        unsafe (records + index).moveInitialize(from: records + index + 1, count: moved)
        moveHeads(from: index + 1, to: index, count: moved)
        count -= 1
        size -= record.subtreeSize
        return record
    }

    /// Replaces a record. The new key must fit between its neighbours. The caller sets ``size``.
    func replaceRecord(at index: Int, by record: Record) -> Record {
        let old = unsafe records[index]
        unsafe records[index] = record
        revisions.widen(to: record.revisionBounds)
        setHead(at: index)
        return old
    }

    /// Inserts a child among the `present` ones. The number of records may not match yet.
    func insertChild(_ child: TreeNode, at index: Int, children present: Int) {
        let children = unsafe self.children
        unsafe (children + index + 1).moveInitialize(from: children + index, count: present - index)
        unsafe (children + index).initialize(to: child)
        revisions.widen(to: child.revisions)
        size += child.size
    }

    /// Removes a child from the `present` ones.
    func removeChild(at index: Int, children present: Int) -> TreeNode {
        let children = unsafe self.children
        let child = unsafe (children + index).move()
        unsafe (children + index).moveInitialize(from: children + index + 1, count: present - index - 1)
        size -= child.size
        return child
    }

    /// Sets the head of a new record. If its key shortens the shared prefix, rebuilds all heads.
    private func setHead(at index: Int) {
        let key = unsafe records[index].keyBytes
        if count == 1 {
            unsafe headerPointer.pointee.prefixCount = 0
        } else if index == 0 || index == count - 1 {
            let other = unsafe records[index == 0 ? count - 1 : 0].keyBytes
            let shared = unsafe key.commonPrefix(other, limit: prefixCount)
            if shared < prefixCount {
                rebuildHeads()
                return
            }
        }
        unsafe storeHeads(of: key, at: index)
    }

    @inline(__always)
    private func storeHeads(of key: KeyBytes, at index: Int) {
        unsafe heads[index] = key.head(at: prefixCount)
        if !isLeaf { unsafe secondHeads[index] = key.head(at: prefixCount + 8) }
    }

    @inline(__always)
    private func moveHeads(from source: Int, to target: Int, count: Int) {
        unsafe (heads + target).update(from: heads + source, count: count)
        if !isLeaf { unsafe (secondHeads + target).update(from: secondHeads + source, count: count) }
    }

    /// Computes ``revisions`` and ``size`` from the node's records and children.
    func rebuildSummary() {
        revisions = RevisionBounds()
        size = SubtreeSize()
        for i in 0..<count {
            revisions.widen(to: unsafe records[i].revisionBounds)
            size += unsafe records[i].subtreeSize
        }
        guard !isLeaf else { return }
        for i in 0...count {
            revisions.widen(to: unsafe children[i].revisions)
            size += unsafe children[i].size
        }
    }

    /// Computes the shared prefix and all heads again.
    func rebuildHeads() {
        let count = self.count
        guard count > 0 else { return }
        prefetchRecords(0..<count)
        let records = unsafe self.records
        var prefix = 0
        if count > 1 {
            let first = unsafe records[0].keyBytes
            prefix = unsafe first.commonPrefix(records[count - 1].keyBytes, limit: Command.keyBytesMax)
        }
        unsafe headerPointer.pointee.prefixCount = prefix
        unsafe withUnsafeMutableBytes(of: &headerPointer.pointee.prefix) { bytes in
            let shared = min(prefix, TreeNodeHeader.prefixInlineMax)
            unsafe bytes.copyMemory(
                from: UnsafeRawBufferPointer(start: records[0].keyBytes.start, count: shared))
        }
        for i in 0..<count { unsafe storeHeads(of: records[i].keyBytes, at: i) }
    }
}
