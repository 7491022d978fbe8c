// Finds the lists of versions that the budget evicts next (rule 40).

/// The older lists in a crit-bit tree: a binary trie that branches only where keys differ.
///
/// Each folder is a subtree, and each branch has the totals of its subtree. An operation visits one path, of
/// at most 9 branches for each byte of a key.
///
/// A folder consists of *parts*: each subfolder is one, and its *flat* keys, those directly in it, are one
/// more. Eviction descends into the largest part while that has over 1/16 of all bytes, and there takes the
/// oldest revision of any part that is not spared. A part is *spared* if it has at most 1/8 of the mean size
/// of the parts. Among 100 folders of 80 KB, one of 5 KB loses nothing, however old its versions are.
///
/// **Queues.** A leaf for each list would make the paths long, and slow each write by cache misses. But a
/// folder loses its flat keys in the order of their age. So these share one leaf, which has their lists in a
/// queue, and the folder's name. With 75,000 lists in 1,000 folders, the trie has 1,000 leaves.
///
/// A list gets a leaf of its own, with the name of its key, if it counts as a subfolder or if its revision
/// has further lists. The search for a revision's lists depends on the positions of their keys, and returns
/// them in that order. Any other list may have its own leaf too, because the totals of all folders and
/// subfolders stay the same. So results depend only on the lists, and snapshots omit the index.
struct EvictionIndex: Sendable {
    /// The number of a branch, or the complement of the number of a leaf.
    private typealias NodeNumber = Int32

    /// A subfolder, and the revision that it loses next.
    private struct Candidate {
        var revision = UInt64.max
        var bytes = 0

        /// Itself, unless its size spares it.
        func unlessSpared(_ sparedBytesMax: Int) -> Candidate { bytes > sparedBytesMax ? self : Candidate() }

        func orOlder(_ other: Candidate) -> Candidate {
            (other.revision, bytes) < (revision, other.bytes) ? other : self
        }
    }

    /// A subtree as a part of one folder.
    private struct SubtreeTotals {
        var bytes = 0
        /// The keys that are directly in the folder.
        var flat = Candidate()
        /// Among subfolders of similar size, the oldest one. It has over 1/8 of their mean size.
        var oldestSubfolder = Candidate()
        var largestSubfolderBytes = 0
        /// A tie goes to the first key.
        var largestSubfolder: NodeNumber = 0
        var subfolderCount: Int32 = 0

        /// In a whole folder, parts up to this size are spared.
        var sparedBytesMax: Int {
            bytes / ((Int(subfolderCount) + flat.bytes.signum()) * EvictionIndex.sparedRatio)
        }

        /// The revision that a whole folder loses next.
        var oldest: UInt64 {
            let spared = sparedBytesMax
            return min(flat.unlessSpared(spared).revision, oldestSubfolder.unlessSpared(spared).revision)
        }

        @inline(__always)
        func followed(by next: SubtreeTotals) -> SubtreeTotals {
            var sum = next.largestSubfolderBytes > largestSubfolderBytes ? next : self
            sum.bytes = bytes + next.bytes
            sum.flat = Candidate(
                revision: min(flat.revision, next.flat.revision), bytes: flat.bytes + next.flat.bytes)
            sum.subfolderCount = subfolderCount + next.subfolderCount
            guard subfolderCount > 0, next.subfolderCount > 0 else { return sum }
            let spared = (sum.bytes - sum.flat.bytes) / (Int(sum.subfolderCount) * EvictionIndex.sparedRatio)
            sum.oldestSubfolder = oldestSubfolder.unlessSpared(spared)
                .orOlder(next.oldestSubfolder.unlessSpared(spared))
            return sum
        }
    }

    /// The parts of one folder that lose a revision.
    private struct FolderSelection {
        let depth: Int16
        let hasFlat: Bool
        let sparedBytesMax: Int
    }

    /// A list in the queue of its leaf.
    private struct QueuedList {
        var lastChange: UInt64 = 0
        var leaf = EvictionIndex.noNode
        /// The slots of its neighbours.
        var older = EvictionIndex.noSlot
        var newer = EvictionIndex.noSlot
    }

    private struct TrieLeaf {
        /// The bytes of its lists, and the last change of the oldest one.
        var part = Candidate()
        /// In an unused leaf, the next unused one.
        var parent = EvictionIndex.noNode
        var oldestSlot = EvictionIndex.noSlot
        var newestSlot = EvictionIndex.noSlot
        /// The number of slashes in its name.
        var depth: Int16 = 0
        /// Whether it has the name of a folder, and not that of a key.
        var isShared = false
    }

    private struct TrieBranch {
        var totals = SubtreeTotals()
        /// In an unused branch, the next unused one.
        var parent = EvictionIndex.noNode
        var children: (low: NodeNumber, high: NodeNumber) = (0, 0)
        var firstLeaf: NodeNumber = 0
        var bit = KeyBit()
        /// The number of slashes before that bit.
        var depth: Int16 = 0
    }

    private static var noNode: NodeNumber { .max }
    private static var noSlot: Int32 { -1 }
    private static var sparedRatio: Int { 8 }
    /// A folder is large if it has more than this fraction of all bytes.
    private static var largeFolderDivisor: Int { 16 }
    /// A larger list counts as a subfolder, so that it does not displace the small keys beside it.
    private static var flatListBytesMax: Int { 64 << 10 }

    /// By slot.
    private var queued = ChunkedArray<QueuedList>()
    private var leaves = ChunkedArray<TrieLeaf>()
    /// By leaf: a record whose key is the name of a shared leaf, once a second list has joined it. Reading
    /// the name from one of its lists instead costs three cache misses.
    private var folderNames = ChunkedArray<Record?>()
    private var branches = ChunkedArray<TrieBranch>()
    private var root = noNode
    private var unusedLeaf = noNode
    private var unusedBranch = noNode
    /// The latest change of any list that was inserted.
    private var latestChange: UInt64 = 0
    /// The memory of all its lists.
    private(set) var bytes = 0

    /// Descends into the largest subfolder while that is large, and returns the slots of the oldest revision
    /// there, in the order of their keys. The keys directly in a folder count as one subfolder.
    var next: [Int] {
        guard root != Self.noNode else { return [] }
        let smallBytesMax = bytes / Self.largeFolderDivisor
        var node = root
        while node >= 0 {
            let (folder, depth) = (branches[node].totals, branches[node].depth)
            if folder.largestSubfolderBytes > max(folder.flat.bytes, smallBytesMax) {
                node = folder.largestSubfolder
            } else if folder.flat.bytes > smallBytesMax {
                let flat = FolderSelection(depth: depth, hasFlat: true, sparedBytesMax: .max)
                return slots(of: folder.flat.revision, below: node, in: flat)
            } else {
                return slots(of: folder.oldest, below: node, in: unsparedParts(of: node))
            }
        }
        return [Int(leaves[~node].oldestSlot)]
    }

    private func unsparedParts(of folder: NodeNumber) -> FolderSelection {
        let (totals, depth) = (branches[folder].totals, branches[folder].depth)
        let spared = totals.sparedBytesMax
        return FolderSelection(depth: depth, hasFlat: totals.flat.bytes > spared, sparedBytesMax: spared)
    }

    /// It visits only the paths to its results, of which there is at least one.
    private func slots(of revision: UInt64, below top: NodeNumber, in selection: FolderSelection) -> [Int] {
        var found: [Int] = []
        var pending: [(NodeNumber, FolderSelection)] = []
        var next = Optional((top, selection))
        while let (node, outer) = next.take() ?? pending.popLast() {
            guard node >= 0 else {
                found.append(Int(leaves[~node].oldestSlot))
                continue
            }
            let inner = branches[node].depth == outer.depth ? outer : unsparedParts(of: node)
            let (low, high) = branches[node].children
            guard loses(revision, below: low, in: inner) else {
                next = (high, inner)
                continue
            }
            next = (low, inner)
            if loses(revision, below: high, in: inner) { pending.append((high, inner)) }
        }
        return found
    }

    @inline(__always)
    private func loses(_ revision: UInt64, below node: NodeNumber, in selection: FolderSelection) -> Bool {
        let part = totals(of: node, inFolderAt: selection.depth)
        return selection.hasFlat && part.flat.revision == revision
            || part.oldestSubfolder.unlessSpared(selection.sparedBytesMax).revision == revision
    }

    /// The leaf whose name shares the most leading bits with this one.
    private func nearestLeaf(to name: LeafName) -> NodeNumber? {
        guard root != Self.noNode else { return nil }
        var node = root
        while node >= 0 {
            let branch = branches[node]
            if branch.bit.offset > name.count { return branch.firstLeaf }
            node = branch.bit.isSet(in: name) ? branch.children.high : branch.children.low
        }
        return node
    }

    /// Adds a list with a new key.
    ///
    /// - Parameters:
    ///   - list: the list.
    ///   - slot: its slot.
    ///   - endsRevision: whether it is known that no further list of its revision follows.
    ///   - entry: returns an entry of the list in a slot.
    mutating func insert(_ list: EvictableList, at slot: Int, endsRevision: Bool, entry: (Int) -> Record) {
        let (lastChange, bytes) = (list.lastChange.rawValue, list.storedBytes)
        let isShared = endsRevision && lastChange > latestChange && bytes <= Self.flatListBytesMax
        latestChange = max(latestChange, lastChange)
        let leaf = findOrAddLeaf(LeafName(of: list.entries[0], isShared: isShared), entry: entry)
        let newest = leaves[~leaf].newestSlot
        while queued.count <= slot { queued.append(QueuedList()) }
        queued[Int32(slot)] = QueuedList(lastChange: lastChange, leaf: leaf)
        link(newest, to: Int32(slot), in: leaf)
        link(Int32(slot), to: Self.noSlot, in: leaf)
        add(bytes, to: slot)
    }

    private mutating func findOrAddLeaf(_ name: LeafName, entry: (Int) -> Record) -> NodeNumber {
        guard let nearest = nearestLeaf(to: name) else {
            root = addLeaf(name)
            return root
        }
        let known = folderNames[~nearest]
        let other = LeafName(
            of: known ?? entry(Int(leaves[~nearest].newestSlot)), isShared: leaves[~nearest].isShared)
        guard let bit = KeyBit(firstDifferenceOf: name, other) else {
            if known == nil { folderNames[~nearest] = name.asKey }
            return nearest
        }
        var (parent, sibling) = (Self.noNode, root)
        while sibling >= 0, case let branch = branches[sibling], branch.bit.precedes(bit) {
            parent = sibling
            sibling = branch.bit.isSet(in: name) ? branch.children.high : branch.children.low
        }
        let (leaf, added) = (addLeaf(name), takeUnusedBranch())
        branches[added] = TrieBranch(
            children: bit.isSet(in: name) ? (sibling, leaf) : (leaf, sibling), bit: bit,
            depth: name.depth(before: bit.offset))
        replace(sibling, by: added, in: parent)
        setParent(of: sibling, to: added)
        setParent(of: leaf, to: added)
        return leaf
    }

    /// Makes two lists neighbours in the queue of a leaf. `noSlot` stands for an end of the queue.
    private mutating func link(_ older: Int32, to newer: Int32, in leaf: NodeNumber) {
        if newer == Self.noSlot { leaves[~leaf].newestSlot = older } else { queued[newer].older = older }
        if older == Self.noSlot {
            leaves[~leaf].oldestSlot = newer
            leaves[~leaf].part.revision = queued[newer].lastChange
        } else {
            queued[older].newer = newer
        }
    }

    /// Changes the size of a list.
    mutating func add(_ difference: Int, to slot: Int) {
        let leaf = queued[Int32(slot)].leaf
        bytes += difference
        leaves[~leaf].part.bytes += difference
        updateTotals(from: leaves[~leaf].parent)
    }

    mutating func remove(_ slot: Int, storedBytes: Int) {
        let list = queued[Int32(slot)]
        if list.older == Self.noSlot, list.newer == Self.noSlot { return removeLeaf(list.leaf) }
        link(list.older, to: list.newer, in: list.leaf)
        add(-storedBytes, to: slot)
    }

    private mutating func removeLeaf(_ node: NodeNumber) {
        let leaf = leaves[~node]
        bytes -= leaf.part.bytes
        folderNames[~node] = nil
        leaves[~node].parent = unusedLeaf
        unusedLeaf = node
        guard leaf.parent != Self.noNode else {
            root = Self.noNode
            return
        }
        let branch = branches[leaf.parent]
        let sibling = branch.children.low == node ? branch.children.high : branch.children.low
        replace(leaf.parent, by: sibling, in: branch.parent)
        branches[leaf.parent].parent = unusedBranch
        unusedBranch = leaf.parent
        updateTotals(from: branch.parent)
    }

    /// The number of slashes.
    static func depth(of prefix: Span<UInt8>) -> Int16 {
        var depth: Int16 = 0
        for index in prefix.indices where prefix[index] == UInt8(ascii: "/") { depth += 1 }
        return depth
    }

    /// Returns a leaf without lists, which is not yet in the trie.
    private mutating func addLeaf(_ name: LeafName) -> NodeNumber {
        let leaf = TrieLeaf(depth: name.depth(before: name.count), isShared: name.isShared)
        guard unusedLeaf != Self.noNode else {
            leaves.append(leaf)
            folderNames.append(nil)
            return ~NodeNumber(leaves.count - 1)
        }
        let node = unusedLeaf
        unusedLeaf = leaves[~node].parent
        leaves[~node] = leaf
        return node
    }

    private mutating func takeUnusedBranch() -> NodeNumber {
        guard unusedBranch != Self.noNode else {
            branches.append(TrieBranch())
            return NodeNumber(branches.count - 1)
        }
        defer { unusedBranch = branches[unusedBranch].parent }
        return unusedBranch
    }

    private mutating func setParent(of node: NodeNumber, to parent: NodeNumber) {
        if node < 0 { leaves[~node].parent = parent } else { branches[node].parent = parent }
    }

    private mutating func replace(_ old: NodeNumber, by new: NodeNumber, in parent: NodeNumber) {
        setParent(of: new, to: parent)
        if parent == Self.noNode {
            root = new
        } else if branches[parent].children.low == old {
            branches[parent].children.low = new
        } else {
            branches[parent].children.high = new
        }
    }

    private mutating func updateTotals(from lowest: NodeNumber) {
        var node = lowest
        while node != Self.noNode {
            var branch = branches[node]
            let (low, high) = branch.children
            branch.totals = totals(of: low, inFolderAt: branch.depth)
                .followed(by: totals(of: high, inFolderAt: branch.depth))
            branch.firstLeaf = low < 0 ? low : branches[low].firstLeaf
            branches[node] = branch
            node = branch.parent
        }
    }

    /// A node that is deeper than the folder is one whole subfolder of it.
    @inline(__always)
    private func totals(of node: NodeNumber, inFolderAt depth: Int16) -> SubtreeTotals {
        let part: Candidate
        if node >= 0 {
            let branch = branches[node]
            if branch.depth == depth { return branch.totals }
            part = Candidate(revision: branch.totals.oldest, bytes: branch.totals.bytes)
        } else {
            let leaf = leaves[~node]
            part = leaf.part
            if leaf.depth == depth, leaf.isShared || part.bytes <= Self.flatListBytesMax {
                return SubtreeTotals(bytes: part.bytes, flat: part)
            }
        }
        return SubtreeTotals(
            bytes: part.bytes, oldestSubfolder: part, largestSubfolderBytes: part.bytes,
            largestSubfolder: node, subfolderCount: 1)
    }
}
