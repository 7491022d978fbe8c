// Divides a budget fairly among the folders of sorted keys (rule 40).

/// Whether a byte ends the name of a folder.
@inline(__always)
func isFolderSeparator(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "/") || byte == UInt8(ascii: ":") }

/// Whether a byte is ASCII, but neither a letter nor a digit. That includes the separators of folders.
@inline(__always)
private func isPunctuation(_ byte: UInt8) -> Bool {
    (byte | 0x20) &- UInt8(ascii: "a") >= 26 && byte &- UInt8(ascii: "0") >= 10 && byte < 0x80
}

/// The number of punctuation bytes in a part of a key, and the number of separators among them.
private struct PunctuationCount {
    private(set) var all = 0
    private(set) var separators = 0

    @inline(__always)
    mutating func add(_ step: Int, forEachIn key: KeyBytes, from start: Int) {
        for index in unsafe start..<key.count {
            let byte = unsafe key.start.load(fromByteOffset: index, as: UInt8.self)
            guard isPunctuation(byte) else { continue }
            all &+= step
            if isFolderSeparator(byte) { separators &+= step }
        }
    }
}

/// The sizes and the folders of a sorted sequence of items, such as versions.
///
/// The *share* of the root is the budget. A folder that exceeds its share divides it equally among its
/// *parts*: each subfolder, and its own keys together. The large parts also get what the small ones do not
/// need, and are divided in turn.
///
/// For example, the budget is 64 MiB. `app/` has 1 MiB, `logs/` 70 MiB and `cart:` 40 MiB. Then `app/` keeps
/// everything, and the others get 31.5 MiB each.
///
/// Among thousands of subfolders, an equal share would be too small to be useful. The large subfolders with
/// similar names, such as `job-1/` to `job-99999/`, then form a *pool* with a single share. The few other
/// parts, such as `config/`, each keep at least the minimum share, and together up to half of what the small
/// parts leave.
///
/// If a folder's own keys exceed their share, it is divided in the same way at all other punctuation. So a
/// queue named `jobs.1` to `jobs.99999` does not displace `config.db.host`. Such names do not count as
/// folders from the start, because 5,000 host names at the top level would then reduce the share of
/// `config/`.
///
/// This division is frozen, like all of ``VersionMerge``: a better heuristic needs a new format.
struct FolderShares {
    /// Items that exceed their share.
    struct Share {
        var indexes: [Range<Int>] = []
        /// The bytes that they must lose.
        var excess = 0
    }

    /// The number of separators in an item's key, and in the prefix that it shares with the previous key.
    private typealias Depth = (own: UInt8, shared: UInt8)

    private var depths: [Depth] = []
    /// The depths if all punctuation counts as separators; empty if own keys are not divided.
    private var punctuationDepths: [Depth] = []
    private let dividesAtPunctuation: Bool
    /// For each item, the length of that prefix.
    private var sharedCounts: [UInt16] = []
    /// The total size of the items before each item, followed by the total size of all items.
    private var sums = [0]
    /// In the key of the last item.
    private var last = PunctuationCount()

    /// Deeper folders get no shares of their own, because each level needs another pass over its items.
    private static let depthMax: UInt8 = 32

    init(dividingAtPunctuation: Bool = false) { dividesAtPunctuation = dividingAtPunctuation }

    mutating func reserveCapacity(_ count: Int) {
        if dividesAtPunctuation { punctuationDepths.reserveCapacity(count) }
        depths.reserveCapacity(count)
        sharedCounts.reserveCapacity(count)
        sums.reserveCapacity(count + 1)
    }

    /// Appends an item. `previous` is the key of the preceding item.
    @inline(__always)
    mutating func append(_ key: KeyBytes, after previous: KeyBytes?, bytes: Int) {
        let sharedCount = unsafe previous.map { unsafe key.commonPrefix($0, limit: .max) } ?? 0
        // Sorted keys differ only near their ends, so the common prefix is not scanned again.
        var shared = last
        if let previous = unsafe previous { unsafe shared.add(-1, forEachIn: previous, from: sharedCount) }
        last = shared
        unsafe last.add(1, forEachIn: key, from: sharedCount)
        depths.append((UInt8(clamping: last.separators), UInt8(clamping: shared.separators)))
        if dividesAtPunctuation {
            punctuationDepths.append((UInt8(clamping: last.all), UInt8(clamping: shared.all)))
        }
        sharedCounts.append(UInt16(clamping: sharedCount))
        sums.append(sums[sums.count - 1] &+ bytes)
    }

    /// The shares that are exceeded. Shares below `shareMin` are pooled.
    func exceededShares(of budget: Int, dividingFrom shareMin: Int) -> [Share] {
        var shares: [Share] = []
        var folders = [(items: depths.indices, depth: UInt8(0), share: budget)]
        while let (items, depth, share) = folders.popLast() {
            guard bytes(of: items) > share else { continue }
            let (subfolders, ownKeys) = parts(of: items, at: depth)
            let ownBytes = bytes(of: ownKeys)
            let sizes = subfolders.map(bytes(of:)) + [ownBytes]
            var (separate, level) = (subfolders, Self.level(of: sizes, within: share))
            if level < shareMin {
                let (similar, others) = splitByName(subfolders, othersMax: max(0, share / 2 / shareMin - 1))
                let otherSizes = others.map(bytes(of:)) + [ownBytes]
                let rest = sizes.reduce(share) { $1 > level ? $0 : $0 - $1 }
                let generous = Self.level(of: otherSizes.filter { $0 > level }, within: rest / 2)
                (separate, level) = (others, max(level, generous, min(shareMin, share / 2)))
                let poolShare = otherSizes.reduce(share) { $0 - min($1, level) }
                if let pool = exceededShare(of: similar, within: poolShare) { shares.append(pool) }
            }
            if ownBytes > level {
                let divided = exceededShares(ofOwnKeys: ownKeys, within: level, dividingFrom: shareMin)
                shares += divided ?? [Share(indexes: ownKeys, excess: ownBytes - level)]
            }
            folders += separate.filter { bytes(of: $0) > level }.map { ($0, depth + 1, level) }
        }
        return shares
    }

    /// Divides the share of a folder's own keys at their punctuation. Nil if they remain a single part.
    private func exceededShares(
        ofOwnKeys runs: [Range<Int>], within share: Int, dividingFrom shareMin: Int
    ) -> [Share]? {
        guard dividesAtPunctuation, let first = runs.first?.lowerBound, let end = runs.last?.upperBound else {
            return nil
        }
        // Punctuation within the common prefix of all these keys divides nothing.
        let base = punctuationDepths[first + 1..<end].reduce(punctuationDepths[first].own) {
            min($0, $1.shared)
        }
        guard runs.joined().contains(where: { punctuationDepths[$0].own > base }) else { return nil }
        let items = Array(runs.joined())
        var names = FolderShares()
        names.reserveCapacity(items.count)
        var start = first
        for item in items {
            // Two keys share the shortest prefix that is shared by any neighbours between them.
            var (shared, sharedCount) = (UInt8.max, UInt16.max)
            for index in start...item {
                shared = min(shared, punctuationDepths[index].shared)
                sharedCount = min(sharedCount, sharedCounts[index])
            }
            names.depths.append((punctuationDepths[item].own - base, max(shared, base) - base))
            names.sharedCounts.append(sharedCount)
            names.sums.append(names.sums[names.sums.count - 1] + bytes(of: item..<item + 1))
            start = item + 1
        }
        return names.exceededShares(of: share, dividingFrom: shareMin).map { exceeded in
            Share(
                indexes: Self.runs(of: exceeded.indexes.joined().lazy.map { items[$0] }),
                excess: exceeded.excess)
        }
    }

    /// Joins consecutive indexes.
    private static func runs(of indexes: some Sequence<Int>) -> [Range<Int>] {
        var runs: [Range<Int>] = []
        for index in indexes {
            let first = runs.last?.upperBound == index ? runs.removeLast().lowerBound : index
            runs.append(first..<index + 1)
        }
        return runs
    }

    /// The share of a pool, if it is exceeded. Members that are within an equal share lose nothing.
    private func exceededShare(of pool: [Range<Int>], within share: Int) -> Share? {
        let (level, excess) = (Self.level(of: pool.map(bytes(of:)), within: share), bytes(of: pool) - share)
        return excess > 0 ? Share(indexes: pool.filter { bytes(of: $0) > level }, excess: excess) : nil
    }

    /// Separates the many subfolders with similar names from the others.
    ///
    /// The *similarity* of adjacent subfolders is the length of their common prefix. The subfolders are cut
    /// into groups at the lowest similarities. Numbered or random names give large groups of similar size, so
    /// the others are the groups that are much smaller than the average.
    private func splitByName(
        _ subfolders: [Range<Int>], othersMax: Int
    ) -> (similar: [Range<Int>], others: [Range<Int>]) {
        let similarities = zip(subfolders, subfolders.dropFirst()).map { one, next in
            Int(sharedCounts[one.upperBound...next.lowerBound].min() ?? 0)
        }
        var counts = [Int](repeating: 0, count: (similarities.max() ?? 0) + 1)
        for similarity in similarities { counts[similarity] += 1 }
        let cutsMax = min(othersMax, subfolders.count / 16)
        var (threshold, cutCount) = (0, 0)
        while threshold < counts.count, cutCount + counts[threshold] <= cutsMax {
            cutCount += counts[threshold]
            threshold += 1
        }
        let cuts = similarities.indices.filter { similarities[$0] < threshold }.map { $0 + 1 }
        let groups = zip([0] + cuts, cuts + [subfolders.count]).map { $0..<$1 }
        let smallCountMax = subfolders.count / groups.count / 4
        var (isOther, room) = ([Bool](repeating: false, count: groups.count), othersMax)
        for index in groups.indices.sorted(by: { groups[$0].count < groups[$1].count }) {
            room -= groups[index].count
            isOther[index] = room >= 0 && groups[index].count <= smallCountMax
        }
        let similar = zip(groups, isOther).flatMap { $1 ? [] : subfolders[$0] }
        return (similar, zip(groups, isOther).flatMap { $1 ? subfolders[$0] : [] })
    }

    private func bytes(of items: Range<Int>) -> Int { sums[items.upperBound] - sums[items.lowerBound] }

    private func bytes(of parts: [Range<Int>]) -> Int { parts.reduce(0) { $0 + bytes(of: $1) } }

    /// The subfolders of a folder with `depth` separators, and the runs of its own keys between them.
    private func parts(of items: Range<Int>, at depth: UInt8) -> ([Range<Int>], ownKeys: [Range<Int>]) {
        guard depth < Self.depthMax else { return ([], [items]) }
        var (subfolders, ownKeys) = ([Range<Int>](), [Range<Int>]())
        var start = items.lowerBound
        while start < items.upperBound {
            var end = start + 1
            if depths[start].own > depth {
                while end < items.upperBound, depths[end].shared > depth { end += 1 }
                subfolders.append(start..<end)
            } else {
                while end < items.upperBound, depths[end].own == depth { end += 1 }
                ownKeys.append(start..<end)
            }
            start = end
        }
        return (subfolders, ownKeys)
    }

    /// The share of each large part. If all parts fit into `total`, none of them exceeds the result.
    private static func level(of sizes: [Int], within total: Int) -> Int {
        var level = 0
        while true {
            var (rest, largeCount) = (total, 0)
            for size in sizes { if size > level { largeCount += 1 } else { rest -= size } }
            guard largeCount > 0, rest / largeCount > level else { return level }
            level = rest / largeCount
        }
    }
}
