// Iterates over the current keys of a watch, which it begins with (http-api.md §3).
public import RastKeyValue

/// The current keys of a watch as events, and the position among them.
public struct CurrentKeys: Sendable {
    private var range: KeyRange
    /// Whether all keys were appended.
    public private(set) var isOver = false

    public init(_ keys: WatchedKeys) { range = keys.range }

    /// Appends events until `out` has about `bytesMax` bytes, and at least one if a key is left.
    public mutating func append(
        _ form: WatchFormat, from store: borrowing Store, now: ClusterTime, bytesMax: Int,
        to out: inout [UInt8]
    ) {
        var last: Record?
        var isStopped = false
        store.forEach(in: range) { record in
            isStopped = last != nil && out.count >= bytesMax
            if isStopped { return false }
            form.append(current: record, now: now, to: &out)
            last = record
            return true
        }
        isOver = !isStopped
        if let last { range = range.after(last.key) }
    }
}
