// Keeps a change that exceeds the budget from evicting the versions of other keys (rule 40).

// The work is in proportion to the keys that the entry has changed.
extension VersionLists {
    /// The smallest folders of such a change may keep this fraction of the budget.
    private static let sparedFoldersDivisor = 4
    /// Deeper folders are not told apart, because each level takes a pass over the change.
    private static let sparedDepthMax: Int16 = 16

    /// Shortens the lists of the newest revision if they exceed the budget, and condemns them if they still
    /// do.
    mutating func limitOversizedChange() -> (effort: Int, isOversized: Bool) {
        let revision = order.newestSlot.map { self[$0].lastChange }
        let change: [Int] = order.newestFirst.prefix { self[$0].lastChange == revision }
        guard storedBytes(of: change) > bytesMax else { return (change.count / 16, false) }
        let large = withoutSmallestFolders(inKeyOrder(change.reversed()))
        let (share, before) = (large.count == 1 ? bytesMax : bytesMax / 2 / large.count, bytes)
        for slot in large { shorten(slot) { $0.storedBytes > share && $0.valueCount > 1 } }
        if bytes < before { displacedCount += 1 }
        if storedBytes(of: change) > bytesMax { for slot in large { condemn(slot) } }
        return (change.count / 4, true)
    }

    private func storedBytes(of slots: [Int]) -> Int { slots.reduce(0) { $0 + self[$1].storedBytes } }

    /// Leaves out the smallest folders of a sorted change, outer ones first. So `prod/app/` can be restored
    /// after a delete of `prod/` that is too large because of `prod/cache/`.
    private func withoutSmallestFolders(_ change: [Int]) -> [Int] {
        var lists = change.indices.map { index in
            ChangedList(self[change[index]], after: self[change[max(0, index - 1)]])
        }
        var spareBytes = bytesMax / Self.sparedFoldersDivisor
        for depth in 0...min(Self.sparedDepthMax, lists.lazy.map(\.depth).max() ?? 0) {
            let (parts, sizes) = ChangedList.parts(of: lists, inFoldersAt: depth)
            // Parts of equal size are spared together, so their order does not matter.
            var (sum, limit) = (0, Int.max)
            for size in sizes.filter({ $0 > 0 }).sorted() where limit == .max {
                sum += size
                if sum > spareBytes { limit = size }
            }
            for index in lists.indices where lists[index].isPending(at: depth) && sizes[parts[index]] < limit
            {
                lists[index].isSpared = true
                spareBytes -= lists[index].bytes
            }
        }
        return change.indices.filter { !lists[$0].isSpared }.map { change[$0] }
    }
}

/// A list of an oversized change, in the order of the keys.
private struct ChangedList {
    let bytes: Int
    /// The number of slashes in its key, and in the prefix that it shares with the previous key.
    let depth: Int16
    let sharedDepth: Int16
    var isSpared = false

    init(_ list: EvictableList, after previous: EvictableList) {
        bytes = list.storedBytes
        (depth, sharedDepth) = list.entries[0].withKey { key in
            let shared = previous.entries[0].withKey { commonPrefixCount(key, $0) }
            return (EvictionIndex.depth(of: key), EvictionIndex.depth(of: key.extracting(first: shared)))
        }
    }

    func isPending(at folderDepth: Int16) -> Bool { !isSpared && depth >= folderDepth }

    /// Divides the folders of one depth into parts: each subfolder, and the keys directly in each folder.
    ///
    /// - Returns: the number of each list's part, and the pending bytes of each part.
    static func parts(of lists: [ChangedList], inFoldersAt depth: Int16) -> (numbers: [Int], sizes: [Int]) {
        var (numbers, sizes) = ([Int](), [Int](repeating: 0, count: 2 * lists.count))
        var (folderStart, subfolderStart) = (0, 0)
        for (index, list) in lists.enumerated() {
            if list.sharedDepth < depth { folderStart = index }
            if list.sharedDepth <= depth { subfolderStart = index }
            numbers.append(list.depth > depth ? subfolderStart : lists.count + folderStart)
            if list.isPending(at: depth) { sizes[numbers[index]] += list.bytes }
        }
        return (numbers, sizes)
    }
}
