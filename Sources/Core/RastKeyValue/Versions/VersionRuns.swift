// The kept versions as an archive and two buffers (rule 40).

/// Stores versions at the cost of one append per write.
///
/// Keeping the versions sorted and within the budget at all times would make each write search and evict in
/// memory that is no longer in the CPU cache. This type does that work in batches instead, on another thread.
///
/// A write appends the record that it replaces to the **open** buffer. When the open buffer is full at the
/// end of an entry, it is **sealed**. A ``VersionMerge`` then computes a new **archive** from the sealed
/// buffer and the current archive; only a merge drops versions. The result takes effect when the next buffer
/// is sealed. The merge can therefore take as long as a buffer takes to fill, and all members switch at the
/// same entry, however fast they are. A node whose result is not ready by then waits for it, or computes it.
///
/// The open buffer is full at a third of the running merge's input, but at least at 1 MiB, and at most at a
/// quarter of the budget. The memory thus follows what is kept, and an unused budget costs nothing. The time
/// of a merge also follows its input, so its cost per write is never higher than with a full budget, and a
/// long merge gets a long time to finish.
///
/// The latest change is always in a buffer, so it can be undone whatever the share of its folder is. A change
/// that exceeds the budget is merged immediately, and so is everything when the budget is lowered.
///
/// The entries at which buffers are sealed are frozen for each released format, as the merge itself is.
///
/// **Example.** The budget is 64 MiB, and a version of a 100-byte value takes 224 bytes. If only a few keys
/// are written, every 4,700 overwrites seal a buffer. A full archive holds 300,000 versions, and every 75,000
/// overwrites then seal a buffer.
public struct VersionRuns: Sendable {
    /// The raw values are the names of the rows in snapshots.
    public enum Part: String, CaseIterable, Sendable {
        case archived, sealed, open
    }

    public internal(set) var archive = VersionArchive()
    public private(set) var sealed = VersionBuffer()
    public private(set) var open = VersionBuffer()
    private var budget = Versions.defaultBytesMax
    var rules = ReplayRules.first {
        didSet { pending = nil }
    }
    /// The revision of the last import; 0 without one.
    private(set) var lastImport = Revision(0)
    /// The bytes that the entry being applied has added.
    private var entryBytes = 0

    // The following properties are not part of the replicated state.
    var displacedCount = 0
    /// The number of versions that have left the buffers.
    private(set) var mergedCount = 0
    /// Created by ``takeMerge()``, and discarded if the merge's input changes.
    private var pending: PendingMerge?
    /// The input of the previous merge. The thread that runs the next merge frees it.
    private var retired: VersionMerge?

    /// A tiny budget must not cause a merge for each write.
    private static let sealedBytesMin = 2 << 10
    /// The size of a full buffer beside a small archive, unless that is more than a sixteenth of the budget.
    private static let smallBufferBytes = 1 << 20

    var bytes: Int { archive.bytes + sealed.bytes + open.bytes }
    var bufferedCount: Int { sealed.count + open.count }

    var hasLists: Bool {
        func isListed(_ version: KeptVersion) -> Bool { !version.hadExpiry && !version.endsPast }
        return archive.bytes > 0 || sealed.contains(where: isListed) || open.contains(where: isListed)
    }

    /// The ``Store/effort`` of searching the buffers for a range, besides that for the range's own versions.
    var searchEffort: Int { bufferedCount / 128 + open.count % VersionBuffer.blockVersions / 4 }

    /// The number of buffered versions of a range that were replaced after a revision. It is too high if a
    /// buffer has more than `scansMax` versions in unsorted blocks.
    func bufferedCount(in range: KeyRange, after revision: Revision? = nil, scansMax: Int = .max) -> Int {
        if range == .all, revision == nil { return bufferedCount }
        return [sealed, open].reduce(0) { $0 + $1.count(in: range, after: revision, scansMax: scansMax) }
    }

    /// A key up to which a range has at least `size` versions, and at most about five times as many besides
    /// those of that key. Nil if the whole range has no more than that.
    func key(in range: KeyRange, afterAbout size: Int) -> [UInt8]? {
        let archived = archive.indexes(in: range).dropFirst(size - 1).first.map {
            archive.versions[$0].record
        }
        let buffered = [sealed, open].map { $0.version(in: range, afterAbout: size) }
        return (buffered + [archived]).compactMap(\.self).min { $0.precedes($1) }?.key
    }

    /// Calls `body` with the buffered versions of a range that were replaced after a revision, and with their
    /// tags, in the order of their writes. For the whole past of a single key, it visits only the
    /// ``DecisiveVersions``.
    func forEachBuffered(
        in range: KeyRange, after revision: Revision?, _ body: (KeptVersion, VersionTag) -> Void
    ) {
        guard range.isOneKey, revision == nil else {
            sealed.forEach(in: range, after: revision, body)
            return open.forEach(in: range, after: revision, body)
        }
        let (key, sealedCount) = (range.start, sealed.count)
        let hash = VersionTag.hash(of: key.span)
        var selection = DecisiveVersions()
        sealed.addCandidates(with: hash, from: 0, to: &selection)
        open.addCandidates(with: hash, from: sealedCount, to: &selection)
        let versions = selection.select { position in
            let version = position < sealedCount ? sealed[position] : open[position - sealedCount]
            return version.record.withKey { compareBytes($0, key.span) == 0 } ? version : nil
        }
        for version in versions { body(version, VersionTag(version)) }
    }

    @inline(__always)
    mutating func keep(_ old: Record, _ end: KeptVersion.End, at moment: WriteMoment, revisionSize: Int) {
        if old.expiry != .none {
            append(
                KeptVersion(old.marked(.expiring, at: moment), end, at: moment, revisionSize: revisionSize))
        } else if budget > 0 {
            append(KeptVersion(old, end, at: moment, revisionSize: revisionSize))
        } else {
            displacedCount += 1
            if end != .replaced { append(KeptVersion(old.lost, .displaced, at: moment)) }
        }
    }

    @inline(__always)
    mutating func append(_ version: KeptVersion) {
        if version.end == .imported { lastImport = version.moment.revision }
        open.append(version)
        entryBytes &+= version.bytes
    }

    /// Must be called after each entry. Returns the work done, for ``Store/effort``.
    @inline(__always)
    mutating func endEntry() -> Int {
        let added = exchange(&entryBytes, with: 0)
        guard added > 0, open.bytes >= fullBufferBytes(besideGaps: 0) else { return 0 }
        return seal(after: added)
    }

    /// The size at which the open buffer is sealed. A gap takes much longer to merge than a version.
    @inline(__always)
    private func fullBufferBytes(besideGaps gapBytes: Int) -> Int {
        let bytesMax = Versions.bufferBytes(beside: budget) / 2
        guard rules.sealsByArchiveSize else { return bytesMax }
        let proportional = (archive.bytes &+ sealed.bytes) / 3 &+ 2 &* gapBytes
        return min(bytesMax, max(proportional, min(Self.smallBufferBytes, budget / 16)))
    }

    @inline(never)
    private mutating func seal(after addedBytes: Int) -> Int {
        // Each merge reads all gaps. With a small budget they can be larger than a buffer, so merge less
        // often then.
        let gapBytes = archive.gapBytes
        guard open.bytes >= max(fullBufferBytes(besideGaps: gapBytes), Self.sealedBytesMin, gapBytes / 4)
        else {
            return 0
        }
        guard addedBytes <= budget else { return mergeAll() }
        let merge = VersionMerge(archive, [sealed], budget: budget, rules: rules)
        if sealed.count > 0 { adopt(pending.take()?.result() ?? merge.result()) }
        mergedCount += sealed.count
        sealed = exchange(&open, with: VersionBuffer())
        retired = merge
        return 0
    }

    /// Merges both buffers now, except the latest change if that fits the budget. Returns its effort.
    mutating func mergeAll() -> Int {
        let effort = count / 8
        let latest = (open.count > 0 ? open : sealed).lastChange(bytesMax: budget)
        let merge = VersionMerge(
            archive, [sealed, open], withoutLast: latest.count, budget: budget, rules: rules)
        adopt(merge.result())
        mergedCount += bufferedCount - latest.count
        (sealed, open, pending, retired) = (VersionBuffer(), latest, nil, nil)
        return effort
    }

    private mutating func adopt(_ result: VersionMerge.Result) {
        archive = result.archive
        if result.hasDisplaced { displacedCount += 1 }
    }

    @inline(__always)
    mutating func takeMerge() -> MergeWork? {
        let isDue = pending == nil && sealed.bytes > 0
        return isDue || open.hasNewBlock ? takeWork(beginningMerge: isDue) : nil
    }

    @inline(never)
    private mutating func takeWork(beginningMerge: Bool) -> MergeWork {
        // The merge's copy of the sealed buffer must have the orders of its blocks.
        let blocks = sealed.takeUnsortedBlocks(isSealed: true) + open.takeUnsortedBlocks(isSealed: false)
        guard beginningMerge else { return MergeWork(blocks: blocks, merge: nil) }
        let merge = VersionMerge(archive, [sealed], budget: budget, rules: rules)
        pending = PendingMerge(merge, freeing: retired.take())
        return MergeWork(blocks: blocks, merge: pending)
    }

    mutating func setBudget(_ new: Int) {
        let isLower = new < budget
        (budget, pending) = (new, nil)
        if isLower { _ = mergeAll() }
    }

    /// Adds gaps that an older format has recorded.
    mutating func add(converted gaps: [KeyGap], of cause: GapCause) {
        if cause == .imported { lastImport = gaps.reduce(lastImport) { max($0, $1.moment.revision) } }
        archive.gaps[Int(cause.rawValue)].insert(converted: gaps)
        pending = nil
    }

    /// Replaces the values of a range by marks, and returns their number.
    mutating func forget(_ range: KeyRange) -> Int {
        var count = 0
        func purged(_ version: KeptVersion) -> KeptVersion? {
            guard version.record.mark == nil, version.record.withKey({ range.contains($0) }) else {
                return nil
            }
            count += 1
            return version.with(version.record.lost)
        }
        archive.replace(at: archive.indexes(in: range), purged)
        for chunk in 0..<sealed.chunkCount { sealed.replace(inChunk: chunk, purged) }
        if count > 0 { pending = nil }
        for chunk in 0..<open.chunkCount { open.replace(inChunk: chunk, purged) }
        retired = nil
        return count
    }

    /// Replaces those versions in one chunk of each part for which `replacement` returns a result with the
    /// same key. Returns false if no part has such a chunk.
    mutating func replace(inChunk chunk: Int, _ replacement: (KeptVersion) -> KeptVersion?) -> Bool {
        (pending, retired) = (nil, nil)
        let size = VersionBuffer.chunkVersions
        let archived = (chunk * size..<(chunk + 1) * size).clamped(to: archive.versions.indices)
        archive.replace(at: archived, replacement)
        if chunk < sealed.chunkCount { sealed.replace(inChunk: chunk, replacement) }
        if chunk < open.chunkCount { open.replace(inChunk: chunk, replacement) }
        return !archived.isEmpty || chunk < max(sealed.chunkCount, open.chunkCount)
    }
}

// MARK: - Snapshots

extension VersionRuns {
    /// The number of versions in all parts.
    public var count: Int { archive.versions.count + bufferedCount }

    /// The versions of all parts, one part after the other.
    public subscript(index: Int) -> (part: Part, version: KeptVersion) {
        let buffered = index - archive.versions.count
        guard buffered >= 0 else {
            archive.versions.prefetch(index + 16)
            return (.archived, archive.versions[index])
        }
        return buffered < sealed.count ? (.sealed, sealed[buffered]) : (.open, open[buffered - sealed.count])
    }

    /// Appends a version from a snapshot. Returns false if the version is out of order.
    mutating func restore(_ version: KeptVersion, to part: Part) -> Bool {
        let last = count > 0 ? self[count - 1] : nil
        let isLater = last?.version.moment.revision ?? .empty <= version.moment.revision
        switch part {
        case .archived:
            let follows = last?.version.record.precedes(version.record) ?? true
            guard bufferedCount == 0, !version.endsPast,
                follows || isLater && last?.version.record.hasKey(of: version.record) == true
            else { return false }
            archive.append(version)
        case .sealed:
            guard open.count == 0, isLater || sealed.count == 0 else { return false }
            sealed.append(version)
        case .open:
            guard isLater || bufferedCount == 0 else { return false }
            open.append(version)
        }
        if version.end == .imported { lastImport = max(lastImport, version.moment.revision) }
        return true
    }

    mutating func restore(_ gap: VersionGap, of cause: GapCause) -> Bool {
        if cause == .imported { lastImport = max(lastImport, gap.moment.revision) }
        return cause != .ended && archive.gaps[Int(cause.rawValue)].restore(KeyGap(stored: gap))
    }
}
