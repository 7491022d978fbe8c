// Checks that no sequence of writes takes the versions far beyond their budget (rules 40 and 50).
internal import RastKeyValue

/// Follows the committed log, so it covers leaders, followers and replays alike.
struct VersionsMemoryCheck {
    /// The budget, or the versions that remain from a higher one.
    private var allowedBytes = 0
    /// The most that one entry has added.
    private var largestGrowth = 0
    /// The least size of a full buffer. It grows with the gaps.
    private var bufferBytesMin = 2 << 10

    /// For the leader's slack, and for the small writes that continue during an eviction.
    private static let marginBytes = 48 << 10

    mutating func problem(from before: Store, to store: Store) -> String? {
        guard let budget = store.versions.summary?.bytesMax else { return nil }
        let bytes = store.versions.bytes
        allowedBytes = max(budget, min(allowedBytes, before.versions.bytes))
        largestGrowth = max(largestGrowth, bytes - before.versions.bytes)
        var bytesMax = allowedBytes + largestGrowth + Self.marginBytes
        if store.rules.keepsSortedRuns {
            largestGrowth = max(largestGrowth, Self.replacedBytes(from: before, to: store))
            bufferBytesMin = max(bufferBytesMin, store.versions.runs.archive.gapBytes / 4)
            bytesMax = budget + max(budget / 2, 2 * bufferBytesMin) + 2 * min(largestGrowth, budget)
        }
        guard bytes > bytesMax else { return nil }
        return "memory: the versions take \(bytes) bytes, with a budget of \(budget)"
    }

    /// The entry's own versions, which a merge at its end may hide in the total.
    private static func replacedBytes(from before: Store, to store: Store) -> Int {
        let runs = store.versions.runs
        guard store.revision > before.revision, runs.open.count == 0 else { return 0 }
        let sealed = (0..<runs.sealed.count).lazy.map { runs.sealed[$0] }
        return sealed.filter { $0.moment.revision > before.revision }.reduce(0) { $0 + $1.bytes }
    }
}
