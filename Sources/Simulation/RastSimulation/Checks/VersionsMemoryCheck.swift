// Checks that no sequence of writes takes the versions far beyond their budget, or beyond what is kept
// (rule 40).
internal import RastKeyValue

/// Follows the committed log, so it covers leaders, followers and replays alike.
struct VersionsMemoryCheck {
    /// The most that one entry has added.
    private var largestGrowth = 0
    /// The least size of a full buffer. It grows with the gaps.
    private var bufferBytesMin = 2 << 10

    mutating func problem(from before: Store, to store: Store) -> String? {
        guard let budget = store.versions.summary?.bytesMax else { return nil }
        let bytes = store.versions.bytes
        let growth = max(bytes - before.versions.bytes, Self.replacedBytes(from: before, to: store))
        largestGrowth = max(largestGrowth, growth)
        bufferBytesMin = max(bufferBytesMin, store.versions.runs.archive.gapBytes / 4)
        let bytesMax = budget + max(budget / 2, 2 * bufferBytesMin) + 2 * min(largestGrowth, budget)
        guard bytes > bytesMax else { return Self.bufferProblem(from: before, to: store, budget: budget) }
        return "memory: the versions take \(bytes) bytes, with a budget of \(budget)"
    }

    /// A buffer that is still growing must be small, or in proportion to the older versions and gaps.
    private static func bufferProblem(from before: Store, to store: Store, budget: Int) -> String? {
        let (runs, oldCount) = (store.versions.runs, before.versions.runs.open.count)
        guard store.rules.sealsByArchiveSize, oldCount > 0, runs.open.count > oldCount,
            runs.open[0].moment.revision <= before.revision
        else { return nil }
        let olderBytes = runs.archive.bytes + runs.sealed.bytes
        let smallBytes = max(2 << 10, min(1 << 20, budget / 16))
        guard runs.open.bytes > max(smallBytes, olderBytes / 2 + 2 * runs.archive.gapBytes) else {
            return nil
        }
        return "memory: a buffer takes \(runs.open.bytes) bytes beside \(olderBytes) bytes of older versions"
    }

    /// The entry's own versions, which a merge at its end may hide in the total.
    private static func replacedBytes(from before: Store, to store: Store) -> Int {
        let runs = store.versions.runs
        guard store.revision > before.revision, runs.open.count == 0 else { return 0 }
        let sealed = (0..<runs.sealed.count).lazy.map { runs.sealed[$0] }
        return sealed.filter { $0.moment.revision > before.revision }.reduce(0) { $0 + $1.bytes }
    }
}
