// Divides a budget fairly among the folders of sorted keys (rule 40).

/// Whether a byte ends the name of a folder.
@inline(__always)
func isFolderSeparator(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "/") || byte == UInt8(ascii: ":") }

/// The sizes and the folders of a sorted sequence of items, such as versions.
///
/// The *share* of the root is the budget. A folder that exceeds its share divides it equally among its
/// *parts*: each subfolder, and its own keys together. The large parts also get what the small ones do not
/// need, and are divided in turn. If their shares would be too small to divide, they have one share together.
///
/// For example, the budget is 64 MiB. `app/` has 1 MiB, `logs/` 70 MiB and `cart:` 40 MiB. Then `app/` keeps
/// everything, and the others get 31.5 MiB each.
struct FolderShares {
    /// Items that exceed their share.
    struct Share {
        var indexes: [Range<Int>] = []
        /// The bytes that they must lose.
        var excess = 0
    }

    /// For each item, the number of separators in its key, and in the prefix that it shares with the
    /// previous key.
    private var depths: [(own: UInt8, shared: UInt8)] = []
    /// The bytes before each item, and then the total.
    private var sums = [0]

    /// Deeper folders are not told apart, because each level takes a pass over its items.
    private static let depthMax: UInt8 = 32

    mutating func reserveCapacity(_ count: Int) {
        depths.reserveCapacity(count)
        sums.reserveCapacity(count + 1)
    }

    /// Adds an item. `previous` is the key of the last one.
    @inline(__always)
    mutating func append(_ key: KeyBytes, after previous: KeyBytes?, bytes: Int) {
        let sharedCount = unsafe previous.map { unsafe key.commonPrefix($0, limit: .max) } ?? 0
        var (own, shared) = (0, 0)
        for index in unsafe 0..<key.count {
            guard unsafe isFolderSeparator(key.start.load(fromByteOffset: index, as: UInt8.self)) else {
                continue
            }
            own &+= 1
            if index < sharedCount { shared = own }
        }
        depths.append((UInt8(clamping: own), UInt8(clamping: shared)))
        sums.append(sums[sums.count - 1] &+ bytes)
    }

    /// The shares that are exceeded. One below `shareMin` is too small to divide.
    func exceededShares(of budget: Int, dividingFrom shareMin: Int) -> [Share] {
        var shares: [Share] = []
        var folders = [(items: depths.indices, depth: UInt8(0), share: budget)]
        while let (items, depth, share) = folders.popLast() {
            guard bytes(of: items) > share else { continue }
            let (subfolders, ownKeys) = parts(of: items, at: depth)
            let ownBytes = ownKeys.reduce(0) { $0 + bytes(of: $1) }
            let level = Self.level(of: subfolders.map(bytes(of:)) + [ownBytes], within: share)
            let large = subfolders.filter { bytes(of: $0) > level }
            guard level >= shareMin else {
                let pooled = ownBytes > level ? large + ownKeys : large
                let indexes = pooled.sorted { $0.lowerBound < $1.lowerBound }
                shares.append(Share(indexes: indexes, excess: bytes(of: items) - share))
                continue
            }
            if ownBytes > level { shares.append(Share(indexes: ownKeys, excess: ownBytes - level)) }
            folders += large.map { ($0, depth + 1, level) }
        }
        return shares
    }

    private func bytes(of items: Range<Int>) -> Int { sums[items.upperBound] - sums[items.lowerBound] }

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

    /// The share of each large part, when the parts together exceed `total`.
    private static func level(of sizes: [Int], within total: Int) -> Int {
        var level = 0
        while true {
            var (rest, largeCount) = (total, 0)
            for size in sizes { if size > level { largeCount += 1 } else { rest -= size } }
            guard rest / largeCount > level else { return level }
            level = rest / largeCount
        }
    }
}
