// Sorts versions by their keys, eight bytes at a time (rule 40).

/// The position of a version, and the part of its key that is being compared.
private struct SortItem {
    var head: UInt64 = 0
    /// The number of key bytes from the start of `head`, or 9 if the key continues after `head`.
    var length: UInt32 = 0
    let index: UInt32
}

extension [KeptVersion] {
    /// Sorts the versions by key. The sort is stable.
    ///
    /// Comparing two records directly would cause two cache misses. This sort loads each key only once per
    /// eight bytes that it shares with another key.
    mutating func sortByKey() {
        var items = indices.map { SortItem(index: UInt32($0)) }
        var unsorted = [(range: items.indices, offset: 0)]
        while let (range, offset) = unsorted.popLast() {
            for place in range {
                if place + 16 < range.upperBound { prefetch(Int(items[place + 16].index)) }
                let key = unsafe key(at: Int(items[place].index))
                items[place].head = unsafe key.head(at: offset)
                items[place].length = unsafe UInt32(Swift.min(key.count - offset, 9))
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
        self = items.indices.map { place in
            if place + 16 < items.count { prefetch(Int(items[place + 16].index)) }
            return self[Int(items[place].index)]
        }
    }
}
