// Finds the first keys of a range at a past revision, by the history's index (rule 24).

/// The keys that a read at a past revision needs.
public struct PastKeys: Sendable {
    public var range: KeyRange
    /// Whether ``limit`` counts from the end of the range.
    public var isReversed = false
    public var limit = Int.max
    /// Returns a prefix of the record's key if only the first key with that prefix is needed.
    public var fold: (@Sendable (Record) -> [UInt8]?)?

    public init(_ range: KeyRange) { self.range = range }
}

/// A range of a store at a past revision.
///
/// A record of that time is either still in the tree, or is the previous record of exactly one later event.
struct PastView {
    private let tree: Tree
    private let history: EventHistory
    private let past: Revision
    private let keys: PastKeys
    /// The part of the range that can have needed keys.
    private var needed: KeyRange
    /// The indexed events after the revision.
    private let runs: ArraySlice<EventRun>
    /// The records of that time that the other events replace.
    private var replaced = Tree()
    /// The keys that those events create, minus those that they remove.
    private var keyGrowth = 0

    /// A search in a run counts as this many visits of a record.
    private static let searchVisits = 4
    private static let batchRecords = 16_384

    /// - Precondition: the revision is readable.
    init(
        _ store: borrowing Store, at past: Revision, for keys: PastKeys, _ budget: inout ScanBudget
    ) throws(OperationFailure) {
        (tree, history) = (store.tree, store.history)
        self.past = past
        self.keys = keys
        needed = keys.range
        let released = history.releasedChunks
        var next = history.firstChunk(after: .end(of: past))
        runs = history.runs.drop { $0.chunks.lowerBound - released <= next }
        if keys.fold == nil, keys.limit <= Self.batchRecords {
            var left = max(keys.limit, 1)
            var last: Record?
            tree.forEach(in: keys.range, reversed: keys.isReversed, createdBy: past) { record in
                left -= 1
                if left == 0 { last = record }
                return left > 0
            }
            if let last { needed.narrow(through: last.key, reversed: keys.isReversed) }
        }
        for run in runs {
            try scan(next..<run.chunks.lowerBound - released, &budget)
            next = run.chunks.upperBound - released
        }
        try scan(next..<history.lastChunk + 1, &budget)
    }

    private mutating func scan(_ chunks: Range<Int>, _ budget: inout ScanBudget) throws(OperationFailure) {
        try budget.spend(chunks.count * EventHistory.chunkEvents / 8)
        for number in chunks {
            for event in history.chunk(number)
            where event.revision > past && event.record.withKey({ keys.range.contains($0) }) {
                keyGrowth += event.keyGrowth
                guard event.record.withKey({ needed.contains($0) }) else { continue }
                guard let previous = event.previous, previous.revision <= past else { continue }
                try budget.spend(1)
                replaced.put(previous)
            }
        }
    }

    /// The number of keys in the range.
    func count(_ budget: inout ScanBudget) throws(OperationFailure) -> Int {
        try budget.spend(Self.searchVisits * runs.count)
        return try runs.reduce(tree.count(in: keys.range, &budget) - keyGrowth) {
            $0 - $1.keyGrowth(in: keys.range, of: history)
        }
    }

    /// A tree of the needed records.
    func neededTree(_ budget: inout ScanBudget) throws(OperationFailure) -> Tree {
        var found: [Record] = []
        var rest = needed
        while found.count < keys.limit {
            // Most records after a folded one are not needed.
            let limit = min(keys.limit - found.count, keys.fold == nil ? Self.batchRecords : 32)
            let batch = try records(in: rest, reversed: keys.isReversed, limit: limit, &budget)
            for record in batch where record.withKey({ rest.contains($0) }) {
                found.append(record)
                let done = keys.fold?(record).map { KeyRange(prefix: $0) } ?? KeyRange(key: record.key)
                rest.narrow(beyond: done, reversed: keys.isReversed)
            }
            if batch.count < limit { break }
        }
        if keys.isReversed { found.reverse() }
        var builder = TreeBuilder()
        for record in found { _ = builder.append(record) }
        return builder.finish()
    }

    /// The first `limit` records of a part of the range, in order.
    private func records(
        in part: KeyRange, reversed: Bool, limit: Int, _ budget: inout ScanBudget
    ) throws(OperationFailure) -> [Record] {
        var part = part
        var found: [Record] = []
        var count = 0
        var last: Record?
        // A key that was created by then existed then, so the later keys are not needed.
        tree.forEach(in: part, reversed: reversed, createdBy: past) { record in
            if record.revision <= past { found.append(record) }
            count += 1
            if count == limit { last = record }
            return last == nil
        }
        if let last { part.narrow(through: last.key, reversed: reversed) }
        replaced.forEach(in: part, reversed: reversed, limit: limit) {
            found.append($0)
            return true
        }
        try budget.spend(count + Self.searchVisits * runs.count)
        for run in reversed ? runs.reversed() : Array(runs) {
            let more = run.replacedRecords(at: past, in: part, reversed: reversed, limit: limit, of: history)
            try budget.spend(more.count)
            found += more
            guard found.count - limit >= limit else { continue }
            Self.keep(first: limit, of: &found, reversed: reversed)
            part.narrow(through: found[limit - 1].key, reversed: reversed)
        }
        Self.keep(first: limit, of: &found, reversed: reversed)
        return found
    }

    private static func keep(first limit: Int, of records: inout [Record], reversed: Bool) {
        records.sort { unsafe $0.keyBytes.compare($1.keyBytes) * (reversed ? -1 : 1) < 0 }
        records.removeLast(max(0, records.count - limit))
    }
}

extension KeyRange {
    /// Leaves out the keys that follow `key`, which is in the range.
    fileprivate mutating func narrow(through key: [UInt8], reversed: Bool) {
        if reversed { start = key } else { end = key + [0] }
    }

    /// Keeps only the keys that follow `done`, which overlaps the range.
    fileprivate mutating func narrow(beyond done: KeyRange, reversed: Bool) {
        if reversed {
            end = done.start
        } else if let next = done.end {
            start = next
        } else {
            end = start
        }
    }
}
