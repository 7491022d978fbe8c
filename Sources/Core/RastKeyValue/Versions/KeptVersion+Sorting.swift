// Sorts versions by their keys, eight bytes at a time (rule 40).

/// The position of a version, and the part of its key that is being compared.
struct SortItem {
    private var head: UInt64 = 0
    /// The number of key bytes from the start of `head`, or 9 if the key continues after `head`.
    private var length: UInt32 = 0
    let index: UInt32

    private init(index: Int) { self.index = UInt32(index) }

    /// The positions of `count` keys in byte order. The sort is stable, and faster for presorted runs.
    ///
    /// Comparing two records directly would cause two cache misses. This sort loads each key only once per
    /// eight bytes that it shares with another key.
    @inline(__always)
    static func sorted(count: Int, prefetch: (Int) -> Void = { _ in }, key: (Int) -> KeyBytes) -> [SortItem] {
        var items = (0..<count).map { SortItem(index: $0) }
        var unsorted = [(range: items.indices, offset: 0)]
        while let (range, offset) = unsorted.popLast() {
            for place in range {
                if place + 16 < range.upperBound { prefetch(Int(items[place + 16].index)) }
                let bytes = unsafe key(Int(items[place].index))
                items[place].head = unsafe bytes.head(at: offset)
                items[place].length = unsafe UInt32(min(bytes.count - offset, 9))
            }
            items[range].sort { $0.head == $1.head ? $0.length < $1.length : $0.head < $1.head }
            var start = range.lowerBound
            while start < range.upperBound {
                let first = items[start]
                let end = items[start..<range.upperBound].firstIndex {
                    $0.head != first.head || $0.length != first.length
                }
                let equal = start..<(end ?? range.upperBound)
                if equal.count > 1, first.length > 8 { unsorted.append((equal, offset + 8)) }
                start = equal.upperBound
            }
        }
        return items
    }
}

extension [KeptVersion] {
    /// Sorts the versions by key. The sort is stable.
    mutating func sortByKey() {
        let items = unsafe SortItem.sorted(
            count: count, prefetch: { prefetch($0) }, key: { unsafe key(at: $0) })
        // Moving the versions saves a retain and a release of each record.
        let unsorted = UnsafeMutablePointer<KeptVersion>.allocate(capacity: count)
        defer { unsafe unsorted.deallocate() }
        unsafe withUnsafeMutableBufferPointer { versions in
            guard let first = versions.baseAddress else { return }
            unsafe unsorted.moveInitialize(from: first, count: items.count)
            for (place, item) in items.enumerated() {
                unsafe (first + place).initialize(to: (unsorted + Int(item.index)).move())
            }
        }
    }
}
