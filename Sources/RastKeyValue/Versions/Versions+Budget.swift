// Chooses the versions that are dropped when they exceed their budget (rule 40).

// The result depends only on the lists, and not on their slots, which differ after a snapshot. So the lists
// of one revision are ranked together, and those of one rank are dropped together.
extension Versions {
    /// Whether each folder that was looked at is small.
    typealias FolderSizes = [[UInt8]: Bool]

    /// Deeper folders are not told apart.
    private static let folderDepthMax = 8
    /// The size of a folder is estimated from this many lists.
    private static let sampledLists = 32

    private var bytesMax: Int { summary?.bytesMax ?? .max }
    /// Each step frees a little more than necessary, so that few writes need one.
    private var slackBytes: Int { min(bytesMax / 16, 64 << 10) }

    @inline(__always)
    var mayNeedTrim: Bool { bytes > bytesMax &>> 1 || hasNewGaps }

    /// Follows each entry. Returns its effort.
    @inline(never)
    mutating func trim(beside tree: Tree) -> Int {
        let count = slots.count
        var effort = 0
        if isPerFolder {
            let isOver = bytes > bytesMax
            if isOver {
                evictNewestIfTooLarge(beside: tree)
                cutLargeLists()
            }
            if bytes - rankedBytes > bytesMax / 2 { effort += rankOlderHalf() }
            if isOver { evictOldest(beside: tree) }
        } else if bytes > bytesMax {
            cutLargeLists()
            evictNewestIfTooLarge(beside: tree)
            evictOldest(beside: tree)
        }
        if hasNewGaps { effort += mergeGaps(beside: tree) }
        return effort + count - slots.count
    }

    /// A delete that cannot be kept must not displace all other versions first.
    private mutating func evictNewestIfTooLarge(beside tree: Tree) {
        let revision = order.newestFirst.first { _ in true }.map { self[$0].lastChange }
        let newest: [Int] = order.newestFirst.prefix { self[$0].lastChange == revision }
        guard newest.reduce(0, { $0 + self[$1].bytes }) > bytesMax - slackBytes else { return }
        if isPerFolder {
            // A key with large values keeps its last ones, if they fit.
            let share = bytesMax / 2 / newest.count
            for slot in newest { shorten(slot) { $0.bytes > share && $0.valueCount > 1 } }
            displacedCount += 1
            guard newest.reduce(0, { $0 + self[$1].bytes }) > bytesMax - slackBytes else { return }
        }
        for slot in newest { evict(slot, beside: tree) }
    }

    /// Leaves half of the budget to the other keys, however large and busy some are. From format 5 on, keys
    /// in small folders are spared.
    private mutating func cutLargeLists() {
        let share = bytesMax / 2
        func bytes(of slots: [Int]) -> Int { slots.reduce(0) { $0 + self[$1].bytes } }
        var cut = Array(large.newestFirst)
        var sizes = FolderSizes()
        if isPerFolder, bytes(of: cut) > share {
            cut = cut.filter { rank(ofList: $0, &sizes) == Self.rankMax }
        }
        var limit = share
        while limit > 0, bytes(of: cut) > share {
            let listBytesMax = max(limit, largeBytes)
            for slot in cut { shorten(slot) { $0.bytes > listBytesMax } }
            cut = cut.filter { self[$0].bytes > largeBytes }
            displacedCount += 1
            limit /= 2
        }
    }

    /// Ranks the lists that were changed longest ago, until the others take half of the budget.
    private mutating func rankOlderHalf() -> Int {
        var (sizes, count) = (FolderSizes(), 0)
        var last: Revision?
        while let slot = order.oldest,
            bytes - rankedBytes > bytesMax / 2 - slackBytes || self[slot].lastChange == last
        {
            last = self[slot].lastChange
            setRank(rank(ofList: slot, &sizes), of: slot)
            count += 1
        }
        return count / 4 + sizes.count
    }

    /// Lists of a higher rank are dropped first, so that a large folder displaces only its own versions.
    ///
    /// A folder is small if its versions take at most a quarter of the budget. The rank is the depth of the
    /// key's outermost small folder, up to 3. So `app/` outlasts the many small folders in a large `cache/`.
    /// A key outside of folders has the rank 3, and one without a small folder 4.
    func rank(ofList slot: Int, _ sizes: inout FolderSizes) -> UInt8 {
        let key = self[slot].entries[0].key
        var depth = 0
        for end in key.indices.dropFirst() where key[end] == UInt8(ascii: "/") && depth < Self.folderDepthMax
        {
            depth += 1
            let folder = Array(key[...end])
            let isSmall = sizes[folder] ?? fitsIntoQuarter(KeyRange(prefix: folder))
            sizes[folder] = isSmall
            if isSmall { return min(UInt8(depth), Self.rankMax - 1) }
        }
        return depth == 0 && self[slot].bytes <= bytesMax / 4 ? Self.rankMax - 1 : Self.rankMax
    }

    private func fitsIntoQuarter(_ folder: KeyRange) -> Bool {
        var (sampled, bytes) = (0, 0)
        forEachList(in: folder) {
            (sampled, bytes) = (sampled + 1, bytes + $0.storedBytes)
            return sampled < Self.sampledLists
        }
        let count = sampled < Self.sampledLists ? sampled : slots.count(in: folder)
        return bytes * count <= bytesMax / 4 * sampled
    }

    private mutating func evictOldest(beside tree: Tree) {
        for rank in (0...ranked.count).reversed() {
            var last: Revision?
            while let slot = rank == 0 ? order.oldest : ranked[rank - 1].oldest,
                bytes > bytesMax - slackBytes || self[slot].lastChange == last
            {
                last = self[slot].lastChange
                evict(slot, beside: tree)
            }
        }
    }

    private mutating func evict(_ slot: Int, beside tree: Tree) {
        let name = self[slot].entries[0]
        if let removal = self[slot].lastRemoval(current: name.withKey { tree.record($0) }) {
            if isPerFolder {
                name.withKey { addGap(.displaced, of: $0, at: removal) }
            } else if removal.revision > summary?.floor.revision ?? .largest {
                summary?.floor = removal
            }
        }
        removeList(slot)
        displacedCount += 1
    }
}
