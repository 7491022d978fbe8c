// Array operations that prefetch records which are no longer in the CPU cache.

/// A value whose first stored property is a ``Record``.
///
/// The records of a range or of a merge are scattered over the heap. A retain or a release is atomic, so in a
/// plain loop each one waits for its own cache miss. Prefetching lets these waits overlap.
protocol RecordHolder {}

extension Record: RecordHolder {}

extension Array where Element: RecordHolder {
    /// Prefetches the record of an element, if the index exists.
    @inline(__always)
    func prefetch(_ index: Int) {
        guard index < count else { return }
        unsafe withUnsafeBufferPointer { elements in
            guard let first = elements.baseAddress else { return }
            unsafe prefetchObject(referencedAt: first + index, bytes: 128)
        }
    }

    /// Removes the elements from `start` on. The cache misses of a batch overlap.
    mutating func removeInBatches(from start: Int) {
        while count > start {
            let batch = Swift.max(start, count - 32)..<count
            for index in batch { prefetch(index) }
            removeLast(batch.count)
        }
    }

    /// Removes the marked elements. The others keep their order, and their records are not read.
    mutating func remove(marked isRemoved: [Bool]) {
        var keptCount = 0
        var moved = mutableSpan
        for index in moved.indices where !isRemoved[index] {
            if keptCount < index { moved.swapAt(keptCount, index) }
            keptCount += 1
        }
        removeInBatches(from: keptCount)
    }
}
