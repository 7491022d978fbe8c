// Evicts versions for entries of formats 4 and 5, which must replay with their released results (rule 40).

// The result depends only on the lists, and not on their slots, which differ after a snapshot. So the lists
// of one revision become older together, and are dropped together within a folder.
extension VersionLists {
    /// Each step frees a little more than necessary, so that few writes need one.
    private var slackBytes: Int { min(bytesMax / 16, 64 << 10) }

    /// Returns its effort, which has no bound.
    mutating func evictAtOnce(beside tree: Tree) -> Int {
        let count = slots.count
        var effort = 0
        if rules.keepsVersionsPerFolder {
            let isOver = bytes > bytesMax
            if isOver {
                evictNewestIfTooLarge(beside: tree)
                cutLargeLists()
            }
            if bytes - olderSizes.bytes > bytesMax / 2 { effort += limitNewerLists() }
            if isOver { effort += evictFromLargestFolders(beside: tree) }
        } else if bytes > bytesMax {
            cutLargeLists()
            evictNewestIfTooLarge(beside: tree)
            evictOldest(beside: tree)
        }
        return effort + count - slots.count
    }

    /// A delete that cannot be kept must not displace all other versions first.
    private mutating func evictNewestIfTooLarge(beside tree: Tree) {
        let revision = order.newestFirst.first { _ in true }.map { self[$0].lastChange }
        let newest: [Int] = order.newestFirst.prefix { self[$0].lastChange == revision }
        guard exceedsBudget(newest) else { return }
        var dropped = newest
        if rules.keepsVersionsPerFolder {
            dropped = withoutSmallFolders(newest)
            // A key with large values keeps its last ones, if they fit.
            let share = bytesMax / 2 / dropped.count
            for slot in dropped { shorten(slot) { $0.bytes > share && $0.valueCount > 1 } }
            displacedCount += 1
            guard exceedsBudget(newest) else { return }
        }
        for slot in dropped { evict(slot, beside: tree) }
    }

    /// Format 4 does not count the records that find the lists.
    private func exceedsBudget(_ change: [Int]) -> Bool {
        var sum = 0
        for slot in change { sum += rules.keepsVersionsPerFolder ? self[slot].storedBytes : self[slot].bytes }
        return sum > bytesMax - slackBytes
    }

    /// Leaves out the smallest folders of a change, outer ones first, up to a quarter of the budget. So
    /// `prod/app/` can be restored after a delete of `prod/` that is too large because of `prod/cache/`.
    private func withoutSmallFolders(_ change: [Int]) -> [Int] {
        var (rest, spareBytes) = (change, bytesMax / 4)
        var outer: [[UInt8]] = []
        for depth in 1...FolderSizes.depthMax where rest.count > 1 {
            let folders: [[UInt8]] = rest.map { folder(of: self[$0].entries[0].key, depthMax: depth) }
            var sizes: [[UInt8]: Int] = [:]
            for (slot, prefix) in zip(rest, folders) { sizes[prefix, default: 0] += self[slot].storedBytes }
            let lists = zip(rest, folders).map { (folder: sizes[$1, default: 0], own: self[$0].storedBytes) }
            // Folders of equal size are spared together, so their order does not matter.
            var (sum, limit) = (0, Int.max)
            for list in lists.sorted(by: { $0.folder < $1.folder }) where limit == .max {
                sum += list.own
                if sum > spareBytes { limit = list.folder }
            }
            for list in lists where list.folder < limit { spareBytes -= list.own }
            let large = rest.indices.filter { lists[$0].folder >= limit }
            rest = large.map { rest[$0] }
            if folders == outer { break }
            outer = large.map { folders[$0] }
        }
        return rest
    }

    /// Leaves half of the budget to the other keys, however large and busy some are. From format 5 on, it
    /// spares the folders whose large lists take at most a quarter.
    private mutating func cutLargeLists() {
        let share = bytesMax / 2
        func bytes(of slots: [Int]) -> Int { slots.reduce(0) { $0 + self[$1].bytes } }
        var cut = Array(large.newestFirst)
        if rules.keepsVersionsPerFolder, bytes(of: cut) > share {
            let folders = Dictionary(grouping: cut) { slashFolder(of: self[$0].entries[0].key) }.mapValues {
                bytes(of: $0)
            }
            cut = cut.filter { folders[slashFolder(of: self[$0].entries[0].key)] ?? 0 > bytesMax / 4 }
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

    /// Makes the lists that were changed longest ago older, until the others take half of the budget.
    private mutating func limitNewerLists() -> Int {
        var count = 0
        var last: Revision?
        while let slot = order.oldest,
            bytes - olderSizes.bytes > bytesMax / 2 - slackBytes || self[slot].lastChange == last
        {
            last = self[slot].lastChange
            makeOlder(slot)
            count += 1
        }
        return count / 4
    }

    /// Only older lists are dropped, and those of the largest folder first. So a large folder displaces its
    /// own versions, and the latest changes can be undone in every folder. Returns the effort of the search.
    private mutating func evictFromLargestFolders(beside tree: Tree) -> Int {
        var visits = 0
        while bytes > bytesMax - slackBytes, olderSizes.bytes > 0 {
            if olderSizes.isDivisionDue { visits += divideLargeFolders() }
            let oldest = oldestLists(in: olderSizes.largestGroup, visits: &visits)
            precondition(!oldest.isEmpty, "the largest folder has no older list")
            for slot in oldest { evict(slot, beside: tree) }
        }
        return visits / 8
    }

    /// The next lists that a group loses, in whole revisions. It spares its smallest subfolders.
    private mutating func oldestLists(in group: FolderSizes.Group, visits: inout Int) -> [Int] {
        let sparedBytesMax = olderSizes.sparedBytesMax(in: group)
        // Each search passes the spared lists again, so it takes more than one revision.
        var wanted =
            sparedBytesMax == nil ? 1 : min(bytes - (bytesMax - slackBytes), olderSizes.bytes / 16 + 1)
        var (found, last) = ([Int](), Revision?.none)
        var position = olderSizes[cursorOf: group]
        var isAtCursor = true
        while let slot = olderOrder.slot(after: position), wanted > 0 || self[slot].lastChange == last {
            position = slot
            visits += 1
            let name = self[slot].entries[0]
            guard name.withKey({ olderSizes.contains($0, in: group) }) else {
                if isAtCursor { olderSizes[cursorOf: group] = slot }
                continue
            }
            isAtCursor = false
            if let sparedBytesMax,
                name.withKey({ olderSizes.subfolderBytes(of: $0, in: group) }) <= sparedBytesMax
            {
                continue
            }
            found.append(slot)
            (wanted, last) = (wanted - self[slot].storedBytes, self[slot].lastChange)
        }
        return found
    }

    private mutating func divideLargeFolders() -> Int {
        // Not a copy: Swift 6.3 optimises that into a move, and the closure then retains freed memory.
        var sizes = FolderSizes()
        swap(&sizes, &olderSizes)
        let visits = sizes.divide { range, visit in
            forEachList(in: range) {
                visit($0)
                return true
            }
        }
        olderSizes = sizes
        return visits
    }

    private mutating func evictOldest(beside tree: Tree) {
        var last: Revision?
        while let slot = order.oldest, bytes > bytesMax - slackBytes || self[slot].lastChange == last {
            last = self[slot].lastChange
            evict(slot, beside: tree)
        }
    }
}
