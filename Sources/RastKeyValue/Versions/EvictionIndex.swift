// Finds the list of versions that the budget evicts next, from format 6 on (rule 40).

/// The older lists in a crit-bit tree: a binary trie that branches only where keys differ.
///
/// Each folder is a subtree, and each branch has the totals of its subtree. An operation visits one path, of
/// at most 9 branches for each byte of a key. The shape depends only on the keys, so snapshots omit it.
struct EvictionIndex: Sendable {
    /// The number of a branch, or the complement of a list's slot.
    private typealias NodeNumber = Int32

    private struct ListAge {
        var lastChange = UInt64.max
        var slot: Int32 = 0

        func orOlder(_ other: ListAge) -> ListAge { other.lastChange < lastChange ? other : self }
    }

    /// A subtree as a part of one folder. Every tie goes to the first key.
    private struct SubtreeTotals {
        var bytes = 0
        /// The keys that are directly in the folder.
        var flatBytes = 0
        var oldestFlat = ListAge()
        var largestSubfolderBytes = 0
        /// The oldest list, except in subtrees that are far smaller than their siblings.
        var oldest = ListAge()
        var largestSubfolder: NodeNumber = 0

        @inline(__always)
        func followed(by next: SubtreeTotals) -> SubtreeTotals {
            let larger = next.largestSubfolderBytes > largestSubfolderBytes ? next : self
            let isSpared = bytes <= next.bytes / EvictionIndex.sparedRatio
            let isNextSpared = next.bytes <= bytes / EvictionIndex.sparedRatio
            return SubtreeTotals(
                bytes: bytes + next.bytes, flatBytes: flatBytes + next.flatBytes,
                oldestFlat: oldestFlat.orOlder(next.oldestFlat),
                largestSubfolderBytes: larger.largestSubfolderBytes,
                oldest: isSpared ? next.oldest : isNextSpared ? oldest : oldest.orOlder(next.oldest),
                largestSubfolder: larger.largestSubfolder)
        }
    }

    private struct TrieLeaf {
        var bytes = 0
        var lastChange: UInt64 = 0
        var parent = EvictionIndex.noNode
        /// The number of slashes in the key.
        var depth: Int16 = 0
    }

    private struct TrieBranch {
        var totals = SubtreeTotals()
        /// In an unused branch, the next unused one.
        var parent = EvictionIndex.noNode
        var children: (low: NodeNumber, high: NodeNumber) = (0, 0)
        var bit = KeyBit()
        /// The number of slashes before that bit.
        var depth: Int16 = 0
    }

    private static var noNode: NodeNumber { .max }
    private static var sparedRatio: Int { 8 }
    /// A folder is large if it has more than this fraction of all bytes.
    private static var largeFolderDivisor: Int { 16 }
    /// A larger list counts as a subfolder, so that it does not displace the small keys beside it.
    private static var flatListBytesMax: Int { 64 << 10 }

    private var leaves = ChunkedArray<TrieLeaf>()
    private var branches = ChunkedArray<TrieBranch>()
    private var root = noNode
    private var unused = noNode
    /// The memory of all its lists.
    private(set) var bytes = 0

    /// Descends into the largest subfolder while that is large, and returns the slot of the oldest list
    /// there. The keys directly in a folder count as one subfolder.
    var next: Int? {
        guard root != Self.noNode else { return nil }
        let smallBytesMax = bytes / Self.largeFolderDivisor
        var node = root
        while node >= 0 {
            let folder = branches[node].totals
            guard folder.largestSubfolderBytes > max(folder.flatBytes, smallBytesMax) else {
                return Int((folder.flatBytes > smallBytesMax ? folder.oldestFlat : folder.oldest).slot)
            }
            node = folder.largestSubfolder
        }
        return Int(~node)
    }

    /// The slot of a list whose key shares the most leading bits with this one.
    func nearest(to key: Span<UInt8>) -> Int? {
        guard root != Self.noNode else { return nil }
        var node = root
        while node >= 0 {
            let branch = branches[node]
            if branch.bit.offset > key.count { return Int(branch.totals.oldest.slot) }
            node = branch.bit.isSet(in: key) ? branch.children.high : branch.children.low
        }
        return Int(~node)
    }

    /// Adds a list with a new key. `nearest` is a record of the list that ``nearest(to:)`` names.
    mutating func insert(_ list: VersionList, at slot: Int, key: Span<UInt8>, nearest: Record?) {
        let leaf = ~NodeNumber(slot)
        while leaves.count <= slot { leaves.append(TrieLeaf()) }
        leaves[~leaf] = TrieLeaf(lastChange: list.lastChange.rawValue, depth: Self.depth(of: key))
        if let bit = nearest?.withKey({ KeyBit(firstDifferenceOf: key, $0) }) {
            var (parent, sibling) = (Self.noNode, root)
            while sibling >= 0, case let branch = branches[sibling], branch.bit.precedes(bit) {
                parent = sibling
                sibling = branch.bit.isSet(in: key) ? branch.children.high : branch.children.low
            }
            let added = takeUnusedBranch()
            branches[added] = TrieBranch(
                children: bit.isSet(in: key) ? (sibling, leaf) : (leaf, sibling), bit: bit,
                depth: Self.depth(of: key.extracting(first: bit.offset)))
            replace(sibling, by: added, in: parent)
            setParent(of: sibling, to: added)
            setParent(of: leaf, to: added)
        } else {
            root = leaf
        }
        add(list.storedBytes, to: slot)
    }

    /// Changes the size of a list.
    mutating func add(_ difference: Int, to slot: Int) {
        bytes += difference
        leaves[Int32(slot)].bytes += difference
        updateTotals(from: leaves[Int32(slot)].parent)
    }

    mutating func remove(_ slot: Int) {
        let leaf = leaves[Int32(slot)]
        bytes -= leaf.bytes
        guard leaf.parent != Self.noNode else {
            root = Self.noNode
            return
        }
        let branch = branches[leaf.parent]
        let sibling = branch.children.low == ~NodeNumber(slot) ? branch.children.high : branch.children.low
        replace(leaf.parent, by: sibling, in: branch.parent)
        branches[leaf.parent].parent = unused
        unused = leaf.parent
        updateTotals(from: branch.parent)
    }

    private static func depth(of prefix: Span<UInt8>) -> Int16 {
        var depth: Int16 = 0
        for index in prefix.indices where prefix[index] == UInt8(ascii: "/") { depth += 1 }
        return depth
    }

    private mutating func takeUnusedBranch() -> NodeNumber {
        guard unused != Self.noNode else {
            branches.append(TrieBranch())
            return NodeNumber(branches.count - 1)
        }
        defer { unused = branches[unused].parent }
        return unused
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
            let branch = branches[node]
            branches[node].totals = totals(of: branch.children.low, inFolderAt: branch.depth)
                .followed(by: totals(of: branch.children.high, inFolderAt: branch.depth))
            node = branch.parent
        }
    }

    /// A node that is deeper than the folder is one whole subfolder of it.
    @inline(__always)
    private func totals(of node: NodeNumber, inFolderAt depth: Int16) -> SubtreeTotals {
        let (bytes, age): (Int, ListAge)
        if node >= 0 {
            let branch = branches[node]
            if branch.depth == depth { return branch.totals }
            (bytes, age) = (branch.totals.bytes, branch.totals.oldest)
        } else {
            let leaf = leaves[~node]
            (bytes, age) = (leaf.bytes, ListAge(lastChange: leaf.lastChange, slot: ~node))
            if leaf.depth == depth, bytes <= Self.flatListBytesMax {
                return SubtreeTotals(bytes: bytes, flatBytes: bytes, oldestFlat: age, oldest: age)
            }
        }
        return SubtreeTotals(bytes: bytes, largestSubfolderBytes: bytes, oldest: age, largestSubfolder: node)
    }
}

/// The position of a bit in keys. Each byte has a ninth, highest bit, which is clear beyond the key's end.
private struct KeyBit {
    private var byte: UInt16 = 0
    private var mask: UInt16 = 0

    init() {}

    init(firstDifferenceOf one: Span<UInt8>, _ other: Span<UInt8>) {
        byte = UInt16(commonPrefixCount(one, other))
        mask = 0x8000 >> (bits(in: one) ^ bits(in: other)).leadingZeroBitCount
    }

    var offset: Int { Int(byte) }

    func isSet(in key: Span<UInt8>) -> Bool { bits(in: key) & mask != 0 }
    func precedes(_ other: KeyBit) -> Bool { byte == other.byte ? mask > other.mask : byte < other.byte }

    private func bits(in key: Span<UInt8>) -> UInt16 { offset < key.count ? 0x100 | UInt16(key[offset]) : 0 }
}
