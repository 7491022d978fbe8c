// Merges buffers into the archive, and drops the versions that exceed its limits (rule 40).

/// A pure function from an archive, buffers and a budget to the next archive.
///
/// It keeps ten different values per key. If these exceed the budget, ``FolderShares`` divides the budget,
/// and the oldest versions within each share are dropped. A version's age counts from the write that replaced
/// it, so a value that was current for a year is new when it is overwritten.
///
/// **The result is a consensus rule, and is frozen for each released format.** Every member computes a logged
/// undo or revert from the versions that it has kept, also when it replays an old log. So any change to the
/// merge, its shares, its gaps or its charges must depend on a property of ``ReplayRules``, however small the
/// change is. `PinnedFormatTests` fails otherwise.
struct VersionMerge: Sendable {
    struct Result: Sendable {
        let archive: VersionArchive
        /// Whether versions were dropped to fit the budget.
        let hasDisplaced: Bool
    }

    private var archive: VersionArchive
    private var buffers: [VersionBuffer]
    private let omittedCount: Int
    private let budget: Int
    private let rules: ReplayRules

    /// `buffers` must be in order, oldest first. Their last `omittedCount` versions are not merged.
    init(
        _ archive: VersionArchive, _ buffers: [VersionBuffer], withoutLast omittedCount: Int = 0, budget: Int,
        rules: ReplayRules
    ) {
        (self.archive, self.buffers, self.omittedCount) = (archive, buffers, omittedCount)
        (self.budget, self.rules) = (budget, rules)
    }

    func result() -> Result {
        var recent: [KeptVersion] = []
        let recentCount = buffers.reduce(0) { $0 + $1.count } - omittedCount
        recent.reserveCapacity(recentCount)
        for buffer in buffers {
            buffer.append(first: min(buffer.count, recentCount - recent.count), to: &recent)
        }
        recent.sortByKey()
        var (versions, outline) = lists(with: recent)
        let count = versions.count
        var displaced = Self.fit(&versions, outline, into: budget)
        outline = FolderShares()
        // Release unused capacity, because the archive may be kept for a long time.
        if versions.count < versions.capacity / 2 { versions = versions.map(\.self) }
        var merged = VersionArchive(versions)
        merged.gaps = zip(GapCause.allCases, archive.gaps).map { [merged] cause, old in
            var gaps = old
            gaps.insert(recent.gaps(of: cause))
            if cause == .displaced { gaps.insert(exchange(&displaced, with: [])) }
            // Of the gaps that traffic causes, only displaced versions can prevent a revert.
            let spared = cause == .displaced ? merged : VersionArchive()
            gaps.fit(into: KeyGaps.bytesMax(beside: budget), sparing: spared)
            return gaps
        }
        recent.removeInBatches(from: 0)
        return Result(archive: merged, hasDisplaced: versions.count < count)
    }

    /// Frees the input with ``Swift/Array/removeInBatches(from:)``.
    mutating func releaseInput() {
        archive.removeVersions()
        while !buffers.isEmpty { buffers.removeLast().release() }
    }

    /// Returns the merged versions of all keys, and the sizes of their folders.
    ///
    /// It compares bare keys, because retaining their records would take most of its time.
    private func lists(with recent: [KeptVersion]) -> ([KeptVersion], FolderShares) {
        let older = archive.versions
        defer { withExtendedLifetime((older, recent)) {} }
        var all: [KeptVersion] = []
        var outline = FolderShares(dividingAtPunctuation: rules.dividesSharesAtPunctuation)
        all.reserveCapacity(older.count + recent.count)
        outline.reserveCapacity(older.count + recent.count)
        var (i, j) = (0, 0)
        var previous: KeyBytes? = nil
        while i < older.count || j < recent.count {
            let start = all.count
            let order =
                unsafe j == recent.count
                ? -1 : i == older.count ? 1 : older.key(at: i).compare(recent.key(at: j))
            let key = unsafe order <= 0 ? older.key(at: i) : recent.key(at: j)
            if order <= 0 {
                repeat {
                    older.prefetch(i + 16)
                    // A purge leaves adjacent marks, which count as one version.
                    if older[i].isMark {
                        all.extendList(at: start, with: older[i])
                    } else {
                        all.append(older[i])
                    }
                    i += 1
                } while unsafe i < older.count && older.key(at: i).compare(key) == 0
            }
            if order >= 0 {
                repeat {
                    recent.prefetch(j + 16)
                    all.extendList(at: start, with: recent[j])
                    j += 1
                } while unsafe j < recent.count && recent.key(at: j).compare(key) == 0
            }
            for index in start..<all.count {
                unsafe outline.append(key, after: previous, bytes: all[index].bytes)
                unsafe previous = key
            }
        }
        return (all, outline)
    }

    /// Drops the oldest versions of each folder that exceeds its share. Returns the gaps that they leave.
    private static func fit(
        _ versions: inout [KeptVersion], _ outline: FolderShares, into budget: Int
    ) -> [KeyGap] {
        let shares = outline.exceededShares(of: budget, dividingFrom: budget / 1_024)
        if shares.isEmpty { return [] }
        var isDropped = [Bool](repeating: false, count: versions.count)
        var sums: [Int] = []
        for share in shares {
            var (last, excess) = lastRevisionToDrop(share, in: versions, reusing: &sums)
            for run in share.indexes {
                for index in run where versions[index].moment.revision <= last {
                    let isLast = versions[index].moment.revision == last
                    isDropped[index] = !isLast || excess > 0
                    if isLast { excess -= versions[index].bytes }
                }
            }
        }
        var gaps: [KeyGap] = []
        for index in versions.indices where isDropped[index] {
            // A key's later records reveal that it had earlier values, but not that it was once removed.
            if versions[index].end != .replaced || versions[index].isLost {
                versions.prefetch(index + 16)
                gaps.append(KeyGap(versions[index]))
            }
        }
        versions.remove(marked: isDropped)
        return gaps
    }

    /// Finds the revision by which the versions of a share add up to its excess, without sorting them.
    ///
    /// - Returns: that revision, and the part of the excess that its own versions must cover.
    private static func lastRevisionToDrop(
        _ share: FolderShares.Share, in versions: [KeptVersion], reusing sums: inout [Int]
    ) -> (Revision, excess: Int) {
        var (low, high, excess) = (UInt64.max, UInt64.min, share.excess)
        var count = 0
        for run in share.indexes {
            count += run.count
            for index in run {
                let revision = versions[index].moment.revision.rawValue
                (low, high) = (min(low, revision), max(high, revision))
            }
        }
        // A small share must not pay for many more sums than it has versions.
        let bitsPerPass = min(11, Int.bitWidth - count.leadingZeroBitCount + 1)
        while low < high {
            let shift = max(0, UInt64.bitWidth - (high - low).leadingZeroBitCount - bitsPerPass)
            sums.removeAll(keepingCapacity: true)
            sums += repeatElement(0, count: Int((high - low) >> shift) + 1)
            for run in share.indexes {
                for index in run {
                    let distance = versions[index].moment.revision.rawValue &- low
                    if distance <= high - low { sums[Int(distance &>> shift)] += versions[index].bytes }
                }
            }
            for sum in sums.prefix(sums.count - 1) {
                if sum >= excess { break }
                excess -= sum
                low += 1 << shift
            }
            high = min(high, low + (1 << shift - 1))
        }
        return (Revision(low), excess)
    }
}

extension [KeptVersion] {
    /// The gaps with this cause that the versions turn into.
    fileprivate func gaps(of cause: GapCause) -> [KeyGap] {
        var gaps: [KeyGap] = []
        for index in indices where self[index].leavesGap(cause) {
            prefetch(index + 16)
            gaps.append(KeyGap(self[index]))
        }
        return gaps
    }
}
