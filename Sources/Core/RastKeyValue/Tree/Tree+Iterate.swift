// Iteration over ranges of the tree, forwards and backwards.

extension Tree {
    /// Calls `body` with the records of a range, until it returns false or has received `limit` records. They
    /// come in byte order, or in reverse. O(log n), plus the records delivered.
    public func forEach<E: Error>(
        in range: KeyRange, reversed: Bool = false, limit: Int = .max,
        _ body: (Record) throws(E) -> Bool
    ) throws(E) {
        guard let root, limit > 0 else { return }
        if let end = range.end, !range.start.lexicographicallyPrecedes(end) { return }
        var failure: E?
        var left = limit
        func visit(_ record: Record) -> Bool {
            do throws(E) {
                left -= 1
                return try body(record) && left > 0
            } catch {
                failure = error
                return false
            }
        }
        unsafe Bounds.of(range) { bounds in
            _ = unsafe reversed ? root.visitBackward(bounds, visit) : root.visitForward(bounds, visit)
        }
        if let failure { throw failure }
    }

    /// Calls `body` with the records of a range whose keys were created by a revision, until it returns
    /// false. Subtrees of later keys are skipped.
    func forEach(in range: KeyRange, reversed: Bool, createdBy revision: Revision, _ body: (Record) -> Bool) {
        guard let root else { return }
        if let end = range.end, !range.start.lexicographicallyPrecedes(end) { return }
        unsafe Bounds.of(range) { _ = unsafe root.visit($0, reversed: reversed, createdBy: revision, body) }
    }

    func all(in range: KeyRange) -> [Record] {
        var records: [Record] = []
        forEach(in: range) {
            records.append($0)
            return true
        }
        return records
    }

    /// The number of records in a range. It descends to the two ends of the range. O(log n).
    public func count(in range: KeyRange) -> Int {
        var visits = 0
        return count(in: range, visits: &visits)
    }

    /// The same. `visits` grows by the number of nodes that are searched.
    public func count(in range: KeyRange, visits: inout Int) -> Int {
        guard let root else { return 0 }
        if let end = range.end, !range.start.lexicographicallyPrecedes(end) { return 0 }
        return unsafe Bounds.of(range) { unsafe root.count(within: $0, visits: &visits) }
    }

    /// The sum of ``Record/countedBytes`` of the keys in a range. O(log n).
    func countedBytes(in range: KeyRange) -> Int {
        guard let root else { return 0 }
        if let end = range.end, !range.start.lexicographicallyPrecedes(end) { return 0 }
        return unsafe Bounds.of(range) { unsafe root.sumBytes(within: $0) }
    }
}

/// The bounds that a subtree must check. A bound is nil if the parent has already checked it.
@unsafe struct Bounds {
    var start: KeyBytes?
    var end: KeyBytes?

    /// Calls `body` with the bounds of a range.
    static func of<R>(_ range: KeyRange, _ body: (Bounds) -> R) -> R {
        let end = range.end ?? []
        return unsafe range.start.span.withUnsafeBytes { start in
            unsafe end.span.withUnsafeBytes { finish in
                let bounds = unsafe Bounds(
                    start: Bounds.key(start), end: range.end == nil ? nil : Bounds.key(finish))
                return unsafe body(bounds)
            }
        }
    }

    /// The bytes of a bound. An empty bound is before every key, so it is nil.
    static func key(_ bytes: UnsafeRawBufferPointer) -> KeyBytes? {
        guard let start = bytes.baseAddress, bytes.count > 0 else { return nil }
        return unsafe KeyBytes(start: start, count: bytes.count)
    }
}

extension TreeNode {
    private static var scanLookahead: Int { 4 }

    /// Visits the records within the bounds in order. Returns false as soon as `visit` does.
    fileprivate func visitForward(_ bounds: Bounds, _ visit: (Record) -> Bool) -> Bool {
        let indexes = unsafe self.indexes(bounds)
        if isLeaf {
            // A short list needs only a few records, so prefetching stays a little ahead of the scan.
            prefetchRecords(indexes.prefix(Self.scanLookahead), bytes: Self.scannedRecordBytes)
            for i in indexes {
                let ahead = i &+ Self.scanLookahead
                if ahead < indexes.upperBound {
                    prefetchRecords(ahead..<ahead &+ 1, bytes: Self.scannedRecordBytes)
                }
                if unsafe !visit(records[i]) { return false }
            }
            return true
        }
        for i in indexes.lowerBound...indexes.upperBound {
            let below = unsafe childBounds(bounds, i, indexes)
            prefetchChild(i)
            if unsafe !children[i].visitForward(below, visit) { return false }
            if unsafe i < indexes.upperBound && !visit(records[i]) { return false }
        }
        return true
    }

    /// Visits the records within the bounds in reverse order. Returns false as soon as `visit` does.
    fileprivate func visitBackward(_ bounds: Bounds, _ visit: (Record) -> Bool) -> Bool {
        let indexes = unsafe self.indexes(bounds)
        if isLeaf {
            for i in indexes.reversed() where unsafe !visit(records[i]) { return false }
            return true
        }
        for i in (indexes.lowerBound...indexes.upperBound).reversed() {
            if unsafe i < indexes.upperBound && !visit(records[i]) { return false }
            let below = unsafe childBounds(bounds, i, indexes)
            if unsafe !children[i].visitBackward(below, visit) { return false }
        }
        return true
    }

    /// Visits the records within the bounds whose keys were created by a revision.
    fileprivate func visit(
        _ bounds: Bounds, reversed: Bool, createdBy revision: Revision, _ body: (Record) -> Bool
    ) -> Bool {
        guard revisions.oldestCreation <= revision else { return true }
        let indexes = unsafe self.indexes(bounds)
        // Even places are children, and odd ones the records between them.
        for step in 0...2 * indexes.count {
            let position = reversed ? 2 * indexes.upperBound - step : 2 * indexes.lowerBound + step
            let i = position / 2
            if position % 2 == 1 {
                if unsafe records[i].createdRevision <= revision && !body(records[i]) { return false }
            } else if !isLeaf {
                let below = unsafe childBounds(bounds, i, indexes)
                guard unsafe children[i].visit(below, reversed: reversed, createdBy: revision, body) else {
                    return false
                }
            }
        }
        return true
    }

    /// The number of records within the bounds.
    fileprivate func count(within bounds: Bounds, visits: inout Int) -> Int {
        if unsafe bounds.start == nil && bounds.end == nil { return size.recordCount }
        visits += 1
        let indexes = unsafe self.indexes(bounds)
        if isLeaf { return indexes.count }
        var count = indexes.count
        for i in indexes.lowerBound...indexes.upperBound {
            count += unsafe children[i].count(within: childBounds(bounds, i, indexes), visits: &visits)
        }
        return count
    }

    fileprivate func sumBytes(within bounds: Bounds) -> Int {
        if unsafe bounds.start == nil && bounds.end == nil { return size.countedBytes }
        let indexes = unsafe self.indexes(bounds)
        var bytes = 0
        for i in indexes { bytes += unsafe records[i].countedBytes }
        if isLeaf { return bytes }
        for i in indexes.lowerBound...indexes.upperBound {
            bytes += unsafe children[i].sumBytes(within: childBounds(bounds, i, indexes))
        }
        return bytes
    }

    /// The indexes of this node's own records within the bounds.
    func indexes(_ bounds: Bounds) -> Range<Int> {
        let low = if let start = unsafe bounds.start { unsafe search(start).index } else { 0 }
        let high = if let end = unsafe bounds.end { unsafe search(end).index } else { count }
        return low..<max(low, high)
    }

    /// Only the first and the last visited child can have keys outside the bounds.
    func childBounds(_ bounds: Bounds, _ index: Int, _ indexes: Range<Int>) -> Bounds {
        unsafe Bounds(
            start: index == indexes.lowerBound ? bounds.start : nil,
            end: index == indexes.upperBound ? bounds.end : nil)
    }
}
