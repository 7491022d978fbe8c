// Finds operations of a transaction that write the same key (http-api.md §2, `duplicate_key`).
internal import RastJSON

extension Transaction {
    /// The index of the first operation that conflicts with an earlier one; nil if there is none. O(n log n)
    /// comparisons of keys.
    ///
    /// A put conflicts with an earlier put or deletion of its key. A deletion conflicts with an earlier put
    /// of one of its keys.
    public static func conflict(in steps: [Step]) -> Int? {
        var puts: [(key: [UInt8], index: Int)] = []
        var deletions: [(range: KeyRange, index: Int)] = []
        puts.reserveCapacity(steps.count)
        steps.span.forEachInPlace { index, step in
            if let key = step.putKey {
                puts.append((key, index))
            } else if let range = step.deletedRange {
                deletions.append((range, index))
            }
        }
        if puts.isEmpty { return nil }
        puts.sort { one, other in
            let order = compareBytes(one.key.span, other.key.span)
            return order == 0 ? one.index < other.index : order < 0
        }
        var first: Int?
        func note(_ one: Int, _ other: Int) { first = min(first ?? .max, max(one, other)) }
        for at in puts.indices.dropFirst() where puts[at].key == puts[at - 1].key {
            note(puts[at].index, puts[at - 1].index)
        }
        if deletions.isEmpty { return first }
        let minima = SparseTable(puts.map(\.index))
        for (range, index) in deletions {
            let low = count(of: puts, before: range.start)
            let high = range.end.map { count(of: puts, before: $0) } ?? puts.count
            // A deletion may cover several puts. The first of them decides.
            if let put = minima.smallest(in: low..<max(low, high)) { note(index, put) }
        }
        return first
    }

    /// Whether two operations conflict that can both be performed, in any branch and at any depth. O(n log n)
    /// comparisons of keys.
    public var hasConflict: Bool {
        guard hasSeveralSteps else { return false }
        var writes = BranchedWrites()
        writes.add(self, below: [])
        let puts = writes.puts.sorted { compareBytes($0.key.span, $1.key.span) < 0 }
        // Equal keys stay in the order of the text. If two of them conflict, two neighbours do.
        for (one, other) in zip(puts, puts.dropFirst()) where one.key == other.key {
            if !writes.areExclusive(one.index, other.index) { return true }
        }
        return writes.deletes.contains { range, branch in
            let low = Self.count(of: puts, before: range.start)
            let high = range.end.map { Self.count(of: puts, before: $0) } ?? puts.count
            return puts[low..<max(low, high)].contains { !writes.areExclusive($0.index, branch) }
        }
    }

    private var hasSeveralSteps: Bool {
        if case .nested(let nested) = then.first, nested.hasSeveralSteps { return true }
        if case .nested(let nested) = otherwise.first, nested.hasSeveralSteps { return true }
        return then.count > 1 || otherwise.count > 1
    }

    /// How many of the sorted keys are less than `key`.
    private static func count(of puts: [(key: [UInt8], index: Int)], before key: [UInt8]) -> Int {
        var (low, high) = (0, puts.count)
        while low < high {
            let middle = (low + high) / 2
            let other = puts[middle].key
            if compareBytes(other.span, key.span) < 0 { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

/// The writes of nested transactions, each with the index of its branch.
private struct BranchedWrites {
    private(set) var puts: [(key: [UInt8], index: Int)] = []
    private(set) var deletes: [(range: KeyRange, index: Int)] = []
    /// For each branch, the branches from the outermost one to itself. A transaction has 2n and 2n + 1.
    private var paths: [[Int]] = []

    mutating func add(_ transaction: Transaction, below path: [Int]) {
        let first = paths.count
        paths += [path + [first], path + [first + 1]]
        for branch in first...first + 1 {
            for step in branch == first ? transaction.then : transaction.otherwise {
                if let key = step.putKey { puts.append((key, branch)) }
                if let range = step.deletedRange { deletes.append((range, branch)) }
                if case .nested(let nested) = step { add(nested, below: paths[branch]) }
            }
        }
    }

    /// Whether one branch is within a transaction's `then`, and the other within its `otherwise`.
    func areExclusive(_ one: Int, _ other: Int) -> Bool {
        zip(paths[one], paths[other]).contains { $0 ^ $1 == 1 }
    }
}

/// Finds the minimum of any range of numbers in constant time, with a sparse table.
private struct SparseTable {
    /// `levels[k][i]` is the minimum of the 2^k numbers from index `i` on.
    private var levels: [[Int]]

    init(_ numbers: [Int]) {
        levels = [numbers]
        var below = numbers
        var width = 1
        while 2 * width <= numbers.count {
            below = (0...numbers.count - 2 * width).map { min(below[$0], below[$0 + width]) }
            levels.append(below)
            width *= 2
        }
    }

    func smallest(in range: Range<Int>) -> Int? {
        if range.isEmpty { return nil }
        let level = Int.bitWidth - 1 - range.count.leadingZeroBitCount
        return min(levels[level][range.lowerBound], levels[level][range.upperBound - 1 << level])
    }
}
