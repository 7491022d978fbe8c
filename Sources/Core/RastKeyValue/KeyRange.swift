// Ranges of keys in byte order, for lists and range deletes (http-api.md §2).

/// The keys from `start` (inclusive) to `end` (exclusive). Without an `end`, there is no upper bound.
public struct KeyRange: Hashable, Sendable {
    public var start: [UInt8]
    public var end: [UInt8]?

    public init(start: [UInt8] = [], end: [UInt8]? = nil) {
        self.start = start
        self.end = end
    }

    /// Every key.
    public static var all: KeyRange { KeyRange() }

    /// One key.
    public init(key: [UInt8]) { self.init(start: key, end: key + [0]) }

    /// The keys with this prefix.
    public init(prefix: [UInt8]) {
        var end = prefix
        while end.last == 0xFF { end.removeLast() }
        if let last = end.popLast() {
            end.append(last + 1)
            self.init(start: prefix, end: end)
        } else {
            self.init(start: prefix, end: nil)
        }
    }

    /// Whether it is the range of one key.
    var isOneKey: Bool { end?.last == 0 && end?.dropLast().elementsEqual(start) == true }

    /// Whether the key is in this range.
    public func contains(_ key: Span<UInt8>) -> Bool {
        if compareBytes(key, start.span) < 0 { return false }
        guard let end else { return true }
        return compareBytes(key, end.span) < 0
    }

    /// The part of this range after a key, to continue a list.
    public func after(_ key: [UInt8]) -> KeyRange {
        var next = key
        next.append(0)
        return KeyRange(start: start.lexicographicallyPrecedes(next) ? next : start, end: end)
    }
}

extension KeyRange {
    /// The prefix of the innermost folder that has the whole range. `folder` returns that of a key.
    func enclosingFolder(by folder: (ArraySlice<UInt8>) -> [UInt8]) -> [UInt8] {
        guard let end else { return [] }
        let shared = zip(start, end).prefix { $0 == $1 }.count
        let wider = folder(start.prefix(shared + 1))
        return KeyRange(prefix: wider).end == end ? wider : folder(start.prefix(shared))
    }
}
