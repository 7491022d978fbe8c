// Insertion into a subtree of the B-tree. Full nodes are split on the way back up.

extension TreeNode {
    /// The result of splitting a full node, which keeps the smaller records: one record for the parent, and a
    /// new right sibling.
    struct Split {
        let record: Record
        let right: TreeNode
    }

    /// The increase in records and memory that a put causes.
    struct Growth {
        var size = SubtreeSize()
        var memoryBytes = 0
        /// The revisions of the new record.
        var revisions = RevisionBounds()
    }

    /// Puts a record into this subtree. No other tree may hold this node.
    ///
    /// - Parameters:
    ///   - key: the key. `make` must return a record with this key.
    ///   - isRightEdge: whether no key of the whole tree is after this subtree.
    ///   - growth: receives the increase in records and memory.
    ///   - make: returns the new record. It receives the present one, if there is one.
    /// - Returns: the parts that the parent must insert, if this node was full.
    func put(
        _ key: KeyBytes, isRightEdge: Bool, growth: inout Growth, make: (Record?) -> Record
    ) -> Split? {
        let (index, found) = unsafe search(key)
        if found {
            let replaced = unsafe (records + index).move()
            growth.memoryBytes -= replaced.memoryBytes
            growth.size -= replaced.subtreeSize
            let record = make(replaced)
            growth.memoryBytes += record.memoryBytes
            growth.size += record.subtreeSize
            growth.revisions = record.revisionBounds
            unsafe (records + index).initialize(to: record)
            size += growth.size
            revisions.widen(to: growth.revisions)
            return nil
        }
        if isLeaf {
            let record = make(nil)
            growth.size = record.subtreeSize
            growth.revisions = record.revisionBounds
            growth.memoryBytes += record.memoryBytes + MemoryUse.nodeBytesPerRecord
            if !isFull {
                insert(record, at: index)
                return nil
            }
            // If keys are added in order, split at the end, so that the leaves stay full.
            let isNext = isRightEdge && index == count
            let split = splitLeaf(keeping: isNext ? count - 1 : count / 2)
            if unsafe key.compare(split.record.keyBytes) < 0 {
                insert(record, at: index)
            } else {
                split.right.insert(record, at: index - count - 1)
            }
            return split
        }
        let isLast = isRightEdge && index == count
        let childSplit = withUniqueChild(index) {
            unsafe $0.put(key, isRightEdge: isLast, growth: &growth, make: make)
        }
        revisions.widen(to: growth.revisions)
        size += growth.size
        guard let childSplit else { return nil }
        // These parts count again when they are inserted.
        size -= childSplit.record.subtreeSize
        size -= childSplit.right.size
        if !isFull {
            insertSplit(childSplit, at: index)
            return nil
        }
        let split = splitInner()
        if index <= count {
            insertSplit(childSplit, at: index)
        } else {
            split.right.insertSplit(childSplit, at: index - count - 1)
        }
        return split
    }

    /// Lends ``uniqueChild(_:)`` to `body` without an atomic retain. This node keeps the child alive.
    @inline(__always)
    private func withUniqueChild(_ index: Int, _ body: (TreeNode) -> Split?) -> Split? {
        prefetchChild(index)
        if unsafe !isKnownUniquelyReferenced(&children[index]) { _ = uniqueChild(index) }
        return unsafe unretainedChild(index)._withUnsafeGuaranteedRef(body)
    }

    /// Inserts the parts of the child at `index`, which was split.
    func insertSplit(_ split: Split, at index: Int) {
        insertChild(split.right, at: index + 1, children: count + 1)
        insert(split.record, at: index)
    }

    /// Keeps the first `kept` records, takes out the next one, and moves the rest to a new right sibling.
    private func splitLeaf(keeping kept: Int) -> Split {
        let right = TreeNode.make(isLeaf: true)
        return moveRecords(after: kept, to: right)
    }

    private func splitInner() -> Split {
        let right = TreeNode.make(isLeaf: false)
        let kept = count / 2
        unsafe right.children.moveInitialize(from: children + kept + 1, count: count - kept)
        return moveRecords(after: kept, to: right)
    }

    private func moveRecords(after kept: Int, to right: TreeNode) -> Split {
        let moved = count - kept - 1
        let record = unsafe (records + kept).move()
        unsafe right.records.moveInitialize(from: records + kept + 1, count: moved)
        right.count = moved
        count = kept
        rebuildHeads()
        right.rebuildHeads()
        rebuildSummary()
        right.rebuildSummary()
        return Split(record: record, right: right)
    }
}
