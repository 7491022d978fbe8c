// Finds the versions of a key range in a buffer, without reading the others (rule 40).

extension VersionBuffer {
    /// A block, or its end, that may have versions of a range.
    private struct Block {
        let positions: Range<Int>
        /// The offsets of the range's versions in the block, in key order; nil if the block is not sorted.
        let offsets: ArraySlice<UInt16>?

        func position(_ offset: UInt16) -> Int {
            positions.lowerBound - positions.lowerBound % VersionBuffer.blockVersions + Int(offset)
        }
    }

    /// Calls `body` with the versions of a range that were replaced after a revision, and with their tags, in
    /// the order of their writes.
    func forEach(in range: KeyRange, after revision: Revision?, _ body: (KeptVersion, VersionTag) -> Void) {
        for block in blocks(with: range, after: revision) {
            // If the range has much of a block, scanning it is faster than restoring the order of the writes.
            guard let offsets = block.offsets, offsets.count <= Self.blockVersions / 4 else {
                scan(block.positions, for: range, body)
                continue
            }
            let positions = offsets.sorted().map(block.position)
            for (index, position) in positions.enumerated() {
                if index + 8 < positions.count { prefetch(positions[index + 8]) }
                body(self[position], tag(at: position))
            }
        }
    }

    /// The number of versions of a range that were replaced after a revision. It scans at most `scansMax`
    /// versions of unsorted blocks, and assumes that the others are all in the range.
    func count(in range: KeyRange, after revision: Revision?, scansMax: Int) -> Int {
        var (total, scansLeft) = (0, scansMax)
        for block in blocks(with: range, after: revision) {
            if block.offsets == nil, block.positions.count <= scansLeft {
                scansLeft -= block.positions.count
                scan(block.positions, for: range) { _, _ in total += 1 }
            } else {
                total += block.offsets?.count ?? block.positions.count
            }
        }
        return total
    }

    /// A version of a range up to whose key the range has between `size` and about twice as many versions.
    /// Nil if the whole range has no more than that.
    ///
    /// Each sample stands for the same number of versions, so the result is found among the lowest samples.
    func version(in range: KeyRange, afterAbout size: Int) -> Record? {
        let blocks = blocks(with: range, after: nil)
        let step = max(1, size / max(blocks.count, 16))
        var samples = LowestKeys(count: (size + step - 1) / step)
        var matchCount = 0
        for block in blocks {
            guard let offsets = block.offsets else {
                scan(block.positions, for: range) { version, _ in
                    matchCount += 1
                    if matchCount % step == 0 { samples.add(version.record) }
                }
                continue
            }
            for index in stride(from: offsets.startIndex + step - 1, to: offsets.endIndex, by: step) {
                guard samples.add(self[block.position(offsets[index])].record) else { break }
            }
        }
        return samples.highest()
    }

    private func blocks(with range: KeyRange, after revision: Revision?) -> [Block] {
        var found: [Block] = []
        var first = revision.map { last in (0..<count).firstWhere { self[$0].moment.revision > last } } ?? 0
        while first < count {
            let number = first / Self.blockVersions
            let start = number * Self.blockVersions
            var offsets = sortedOffsets(ofBlock: number).map { narrow($0[...], from: start, to: range) }
            if first > start { offsets = offsets?.filter { start + Int($0) >= first }[...] }
            let positions = first..<min(start + Self.blockVersions, count)
            if offsets?.isEmpty != true { found.append(Block(positions: positions, offsets: offsets)) }
            first = positions.upperBound
        }
        return found
    }

    /// Those sorted offsets of the block at `start` whose keys are in a range.
    private func narrow(
        _ offsets: ArraySlice<UInt16>, from start: Int, to range: KeyRange
    ) -> ArraySlice<UInt16> {
        func reaches(_ bound: [UInt8], at index: Int) -> Bool {
            compareKey(at: start + Int(offsets[index]), with: bound.span) >= 0
        }
        let rest = offsets[offsets.indices.firstWhere { reaches(range.start, at: $0) }...]
        guard let end = range.end, !rest.isEmpty else { return rest }
        // Most blocks have no key of a small range.
        if reaches(end, at: rest.startIndex) { return [] }
        return rest[..<rest.indices.firstWhere { reaches(end, at: $0) }]
    }
}

/// The lowest of many keys, in memory that depends only on their number. Equal keys count separately.
private struct LowestKeys {
    private let count: Int
    private var records: [Record] = []
    /// At least `count` of the records do not follow this one.
    private var bound: Record?

    init(count: Int) { self.count = count }

    /// Returns false if the record's key and all higher keys are not needed.
    @discardableResult
    mutating func add(_ record: Record) -> Bool {
        if let bound, !record.precedes(bound) { return false }
        records.append(record)
        if records.count == 2 * count { bound = highest() }
        return true
    }

    /// The last of the lowest keys; nil if there are too few.
    mutating func highest() -> Record? {
        guard records.count >= count else { return nil }
        records.sort { $0.precedes($1) }
        records.removeLast(records.count - count)
        return records.last
    }
}

extension Range<Int> {
    /// The first number that satisfies a condition which all later ones satisfy too, or else the upper bound.
    @inline(__always)
    fileprivate func firstWhere(_ isReached: (Int) -> Bool) -> Int {
        var (low, high) = (lowerBound, upperBound)
        while low < high {
            let middle = (low + high) / 2
            if isReached(middle) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
