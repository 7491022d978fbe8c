// Finds the lists of versions that the budget evicts next, from format 6 on (rule 40).

/// The older lists in a crit-bit tree: a binary trie that branches only where keys differ.
///
/// Each folder is a subtree, and each branch has the totals of its subtree. An operation visits one path, of
/// at most 9 branches for each byte of a key. The shape depends only on the keys, so snapshots omit it.
///
/// A folder consists of *parts*: each subfolder is one, and its *flat* keys, those directly in it, are one
/// more. A part is *spared* if it has at most 1/8 of the mean size of the parts. Among 100 folders of 80 KB,
/// one of 5 KB loses nothing, however old its versions are.
struct EvictionIndex: Sendable {
    /// The number of a branch, or the complement of a list's slot.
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
        /// The slot of its first key.
        var firstSlot: Int32 = 0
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
        return [Int(~node)]
    }

    private func unsparedParts(of folder: NodeNumber) -> FolderSelection {
        let (totals, depth) = (branches[folder].totals, branches[folder].depth)
        let spared = totals.sparedBytesMax
        return FolderSelection(depth: depth, hasFlat: totals.flat.bytes > spared, sparedBytesMax: spared)
    }

    /// It visits only the paths to its results, of which there is at least one.
    private func slots(of revision: UInt64, below top: NodeNumber, in selection: FolderSelection) -> [Int] {
        var (found, pending) = ([Int](), [(top, selection)])
        while let (node, outer) = pending.popLast() {
            let part = totals(of: node, inFolderAt: outer.depth)
            guard
                outer.hasFlat && part.flat.revision == revision
                    || part.oldestSubfolder.unlessSpared(outer.sparedBytesMax).revision == revision
            else { continue }
            guard node >= 0 else {
                found.append(Int(~node))
                continue
            }
            let inner = branches[node].depth == outer.depth ? outer : unsparedParts(of: node)
            pending.append((branches[node].children.high, inner))
            pending.append((branches[node].children.low, inner))
        }
        return found
    }

    /// The slot of a list whose key shares the most leading bits with this one.
    func nearest(to key: Span<UInt8>) -> Int? {
        guard root != Self.noNode else { return nil }
        var node = root
        while node >= 0 {
            let branch = branches[node]
            if branch.bit.offset > key.count { return Int(branch.firstSlot) }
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

    /// The number of slashes.
    static func depth(of prefix: Span<UInt8>) -> Int16 {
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
            let low = branch.children.low
            branches[node].firstSlot = low < 0 ? ~low : branches[low].firstSlot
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
            part = Candidate(revision: leaf.lastChange, bytes: leaf.bytes)
            if leaf.depth == depth, part.bytes <= Self.flatListBytesMax {
                return SubtreeTotals(bytes: part.bytes, flat: part)
            }
        }
        return SubtreeTotals(
            bytes: part.bytes, oldestSubfolder: part, largestSubfolderBytes: part.bytes,
            largestSubfolder: node, subfolderCount: 1)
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
