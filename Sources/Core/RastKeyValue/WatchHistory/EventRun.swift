// An index by key of consecutive events, for reads at past revisions (rule 24).

/// The keys that some full chunks of the history change, in byte order.
///
/// It holds positions and no records, so it keeps no value in memory. Only reads at a revision before all of
/// its events use it.
struct EventRun: Sendable {
    /// The numbers of its chunks; see ``EventHistory/releasedChunks``.
    let chunks: Range<Int>
    /// For each key, its first event: the chunk in the high byte, and the index in the low one.
    private var positions: [UInt16] = []
    /// For each key, the revision of the record that this event replaces; the largest for a new key.
    private var replacedRevisions: [Revision] = []
    /// For each key, the keys created minus the keys removed by the events of all smaller keys. The last
    /// element is the total.
    private var growths: [Int16] = [0]
    /// The least of `replacedRevisions`.
    private var oldestReplaced = Revision.largest

    /// The usual number of chunks. Sorting their 8,192 events takes about a millisecond.
    static let chunkCount = 32

    init(_ events: ArraySlice<[Event]>, first: Int) {
        precondition(events.count * EventHistory.chunkEvents <= Int16.max)
        chunks = first..<first + events.count
        var keys: [KeyBytes] = unsafe []
        var changes: [(position: UInt16, growth: Int16, replaced: Revision)] = []
        unsafe keys.reserveCapacity(events.count * EventHistory.chunkEvents)
        changes.reserveCapacity(events.count * EventHistory.chunkEvents)
        for (number, chunk) in events.enumerated() {
            for index in chunk.indices {
                chunk.prefetch(index + 8)
                unsafe keys.append(chunk[index].record.keyBytes)
                let replaced = chunk[index].previous?.revision ?? .largest
                changes.append((UInt16(number << 8 | index), Int16(chunk[index].keyGrowth), replaced))
            }
        }
        var last: Int?
        for word in unsafe Self.sorted(keys) {
            let number = Int(word & 0xFFFF)
            if last.map({ unsafe keys[$0].compare(keys[number]) != 0 }) ?? true {
                positions.append(changes[number].position)
                replacedRevisions.append(changes[number].replaced)
                growths.append(growths[growths.count - 1])
                oldestReplaced = min(oldestReplaced, changes[number].replaced)
            }
            growths[growths.count - 1] += changes[number].growth
            last = number
        }
        withExtendedLifetime(events) {}
    }

    /// The numbers of the keys in byte order, in the low 16 bits of each word. Equal keys keep their order.
    ///
    /// The high bits are the six bytes after the common prefix, so most comparisons read no key.
    private static func sorted(_ keys: [KeyBytes]) -> [UInt64] {
        var prefix = unsafe keys[0].count
        for i in unsafe keys.indices { prefix = unsafe keys[0].commonPrefix(keys[i], limit: prefix) }
        var words = unsafe keys.indices.map { unsafe keys[$0].head(at: prefix) & ~0xFFFF | UInt64($0) }
        words.sort()
        var start = 0
        for end in 1...words.count where end == words.count || (words[end] ^ words[start]) > 0xFFFF {
            if end - start > 1 {
                words[start..<end].sort {
                    unsafe keys[Int($0 & 0xFFFF)].compare(keys[Int($1 & 0xFFFF)], skipping: prefix) < 0
                }
            }
            start = end
        }
        return words
    }

    /// The keys created minus the keys removed in a range.
    func keyGrowth(in range: KeyRange, of history: borrowing EventHistory) -> Int {
        let keys = keys(in: range, of: history)
        return Int(growths[keys.upperBound]) - Int(growths[keys.lowerBound])
    }

    func hasKeys(in range: KeyRange, of history: borrowing EventHistory) -> Bool {
        !keys(in: range, of: history).isEmpty
    }

    /// The first `limit` records of a range that existed at a revision, and that these events replace.
    func replacedRecords(
        at past: Revision, in range: KeyRange, reversed: Bool, limit: Int, of history: borrowing EventHistory
    ) -> [Record] {
        guard oldestReplaced <= past else { return [] }
        let keys = keys(in: range, of: history)
        var records: [Record] = []
        for step in 0..<keys.count {
            let key = reversed ? keys.upperBound - 1 - step : keys.lowerBound + step
            guard replacedRevisions[key] <= past, let record = event(key, of: history).previous else {
                continue
            }
            records.append(record)
            if records.count == limit { break }
        }
        return records
    }

    private func keys(in range: KeyRange, of history: borrowing EventHistory) -> Range<Int> {
        let start = firstKey(from: range.start, after: 0, of: history)
        guard let end = range.end else { return start..<positions.count }
        return start..<firstKey(from: end, after: start, of: history)
    }

    /// The first key that is not less than `bound`. The first `skipped` keys are left out.
    private func firstKey(from bound: [UInt8], after skipped: Int, of history: borrowing EventHistory) -> Int
    {
        var (low, high) = (skipped, positions.count)
        // Short ranges often end at their first key.
        var middle = low
        while low < high {
            let isLess = event(middle, of: history).record.withKey { compareBytes($0, bound.span) < 0 }
            if isLess { low = middle + 1 } else { high = middle }
            middle = (low + high) / 2
        }
        return low
    }

    private func event(_ key: Int, of history: borrowing EventHistory) -> Event {
        let position = Int(positions[key])
        return history.chunk(chunks.lowerBound - history.releasedChunks + position >> 8)[position & 0xFF]
    }
}

extension Event {
    /// 1 if it creates a key, −1 if it removes one, and otherwise 0. The event must have its previous record.
    var keyGrowth: Int { (kind == .put ? 1 : 0) - (previous == nil ? 0 : 1) }
}
