// Reads the small files of a data directory, and the headers of its log segments (rules 6, 9, 12).
internal import RaftCore
internal import RastWire

/// The files of a data directory, as recovery finds them. It does not contain the batches of the log.
struct DirectoryContents {
    /// Sorted by number. `head` is nil if the header is corrupted.
    private(set) var segments: [(number: UInt64, bytes: UInt64, head: SegmentHead?)] = []
    private(set) var spares: [UInt64] = []
    /// All snapshots, valid or not, and drafts.
    private(set) var snapshots: [File] = []
    private(set) var cluster: ClusterID?
    /// The highest format in `rast.json` and the segment headers.
    private(set) var format = FormatVersion.first
    /// The cluster's id is in segment headers, but the file `rast.json` is missing or corrupted.
    private(set) var mustStoreIdentity = false
    /// The highest incarnation in a segment header.
    private(set) var incarnation = Incarnation(0)
    /// The valid vote slot with the higher count.
    private(set) var slot: VoteSlot?
    /// The position of `slot` in the file: 0 or 1.
    private var slotIndex: UInt64 = 0
    private(set) var corruption: Corruption?
    /// Small files whose content is corrupted.
    private(set) var corrupted: [File] = []
    /// Corrupted bytes that are not needed: padding, and copies of other bytes.
    private(set) var unneededCorruption: [CorruptedBytes] = []
    /// The end of the log, if the node was stopped cleanly and has opened no segment since.
    private(set) var end: LogEnd?
    /// The file `stopped` exists, valid or not.
    private(set) var hasLogEnd = false
    /// The file `requires-tokens` exists.
    private(set) var hasRequirementFile = false

    private let allowsMisnamedSegments: Bool

    /// With `allowsMisnamedSegments`, a header may have another number than its file.
    init(_ storage: some Storage, node: NodeID, allowsMisnamedSegments: Bool = false) throws(RecoveryError) {
        self.allowsMisnamedSegments = allowsMisnamedSegments
        try readIdentity(storage, node: node)
        try readSegments(storage, node: node)
        snapshots = try RecoveryError.reading(storage.snapshotFiles()).map(\.file)
        snapshots.sort { $0.description < $1.description }
        try readVote(storage)
        try readLogEnd(storage)
        hasRequirementFile = try Self.read(storage, .tokenRequirement, count: 1) != nil
        if let bytes = try Self.read(storage, .corruption, count: pageBytes + 1) {
            let unreadable = Corruption(reason: .record, segment: 0, offset: 0, index: .zero)
            corruption = (try? Corruption(bytes.span)) ?? unreadable
        }
    }

    private static func read(
        _ storage: some Storage, _ file: File, count: Int
    ) throws(RecoveryError) -> [UInt8]? {
        try RecoveryError.reading(storage.read(file, offset: 0, count: count))
    }

    /// The page at `offset` with new padding after its line, because no reader needs the padding.
    private mutating func page(of bytes: [UInt8], at offset: Int = 0, in file: File) -> [UInt8] {
        let stored = bytes.dropFirst(offset).prefix(pageBytes)
        guard let newline = stored.firstIndex(of: 0x0A) else { return Array(stored) }
        var page = Array(stored[...newline])
        page.pad()
        if page[...] != stored { noteUnneeded(in: file, at: offset) }
        return page
    }

    private mutating func noteUnneeded(in file: File, at offset: Int = 0) {
        let bytes = CorruptedBytes(file: file, offset: UInt64(offset))
        if !unneededCorruption.contains(bytes) { unneededCorruption.append(bytes) }
    }

    private mutating func readLogEnd(_ storage: some Storage) throws(RecoveryError) {
        guard let bytes = try Self.read(storage, .logEnd, count: pageBytes) else { return }
        hasLogEnd = true
        let page = page(of: bytes, in: .logEnd)
        guard let found = try? LogEnd(page.span) else { return noteUnneeded(in: .logEnd) }
        if cluster != nil, found.segment >= segments.last?.number ?? 0 { end = found }
    }

    private mutating func readIdentity(_ storage: some Storage, node: NodeID) throws(RecoveryError) {
        guard let bytes = try Self.read(storage, .identity, count: pageBytes + 1) else { return }
        let page = page(of: bytes, in: .identity)
        let identity: Identity
        do throws(WireError) {
            identity = try Identity(page.span)
        } catch {
            if error.problem == .format { throw .newer(.identity) }
            // The segment headers contain the same ids.
            noteUnneeded(in: .identity)
            return corrupted.append(.identity)
        }
        guard identity.node == node else {
            throw .node(found: identity.node, expected: node, .identity)
        }
        cluster = identity.cluster
        format = identity.format
    }

    private mutating func readSegments(_ storage: some Storage, node: NodeID) throws(RecoveryError) {
        var found: [(number: UInt64, bytes: UInt64)] = []
        for (file, bytes) in try RecoveryError.reading(storage.logFiles()) {
            if case .segment(let number) = file { found.append((number, bytes)) }
            if case .spare(let number) = file { spares.append(number) }
        }
        spares.sort()
        found.sort { $0.number < $1.number }
        let stored = cluster
        for file in found {
            let head = try readHead(storage, file.number, node: node)
            segments.append((file.number, file.bytes, head))
        }
        mustStoreIdentity = cluster != nil && (stored == nil || unneededCorruption.first?.file == .identity)
    }

    /// A node with a term had a log. If there is none now, all of it is missing.
    var hadLog: Bool { slot.map { $0.term > .zero && !$0.hasLostData } ?? false }

    /// Refuses a start that finds no log, or not the snapshot that the log continues.
    ///
    /// The volume of a folder may not be mounted yet. So the start must not write to another one in its
    /// place, and must not record that data are lost.
    ///
    /// A start goes on with a corrupted snapshot, and once `damaged` has recorded a loss: other members may
    /// have the data.
    ///
    /// - Parameters:
    ///   - needed: the entry up to which the log needs a snapshot.
    ///   - isSnapshotLost: whether a snapshot is corrupted.
    /// - Throws: `RecoveryError` if the node must not start.
    func checkFolders(needed: EntryID?, isSnapshotLost: Bool) throws(RecoveryError) {
        guard corruption == nil else { return }
        if segments.isEmpty, hadLog { throw .missingLog }
        if let needed, !isSnapshotLost { throw .missingSnapshot(through: needed.index) }
    }

    /// The first segment with which the log can begin: a snapshot up to `index` covers everything before it.
    func firstUsableSegment(coveredTo index: LogIndex) -> Int? {
        segments.firstIndex { $0.head.map { $0.base.index <= index } ?? false }
    }

    /// The last valid batch in the segment at `position`, as declared by later headers; nil without one.
    func lastValidBatch(at position: Int) -> UInt64? {
        segments[(position + 1)...].compactMap(\.head?.after).min()
    }

    private mutating func readHead(
        _ storage: some Storage, _ number: UInt64, node: NodeID
    ) throws(RecoveryError) -> SegmentHead? {
        let file = File.segment(number)
        let page = page(of: try Self.read(storage, file, count: pageBytes) ?? [], in: file)
        let head: SegmentHead
        do throws(WireError) {
            head = try SegmentHead(page.span, at: 0)
        } catch {
            if error.problem == .format { throw .newer(file) }
            return nil
        }
        guard head.node == node else {
            throw .node(found: head.node, expected: node, file)
        }
        if let cluster, cluster != head.cluster {
            throw .cluster(found: head.cluster, expected: cluster, file)
        }
        guard head.segment == number || allowsMisnamedSegments else {
            // `rast log` may have opened the file just before the running node renamed and reused it.
            if try Self.read(storage, file, count: pageBytes) == nil { return nil }
            throw .misnamed(segment: number, content: head.segment)
        }
        cluster = head.cluster
        format = max(format, head.format)
        incarnation = max(incarnation, head.incarnation)
        return head
    }

    private mutating func readVote(_ storage: some Storage) throws(RecoveryError) {
        let bytes = try Self.read(storage, .vote, count: 2 * pageBytes) ?? []
        // Without other files, an interrupted first start has left invalid slots.
        let hasOthers = cluster != nil || !segments.isEmpty
        for index in 0..<2 {
            let page = page(of: bytes, at: index * pageBytes, in: .vote)
            guard let found = try? VoteSlot(page.span, at: 0) else {
                if hasOthers { noteUnneeded(in: .vote, at: index * pageBytes) }
                continue
            }
            if let slot, slot.count >= found.count { continue }
            slot = found
            slotIndex = UInt64(index)
        }
        if slot == nil, hasOthers, !bytes.isEmpty { corrupted.append(.vote) }
    }

    /// Term and vote, and whether the node has lost an earlier vote.
    ///
    /// Incarnations and terms are stored in the vote slots before a segment header or a batch contains them.
    /// If both slots are older than the log, a newer slot was durable and is lost.
    ///
    /// - Parameters:
    ///   - logged: the highest term in a batch header.
    ///   - last: the term of the last entry.
    /// - Returns: the content of the file `vote`.
    func vote(loggedIn logged: Term, last: Term) -> Journal.Vote {
        let term = max(logged, last)
        guard let slot else {
            let hasLostData = cluster != nil || !segments.isEmpty
            return Journal.Vote(
                held: HardState(term: term, vote: nil, count: 0), count: 0, slot: 0, isNew: true,
                hasLostData: hasLostData)
        }
        let isStale = slot.incarnation < incarnation || slot.term < term
        let held =
            isStale
            ? HardState(term: max(slot.term, term), vote: nil, count: slot.count)
            : HardState(term: slot.term, vote: slot.vote, count: slot.count)
        return Journal.Vote(
            held: held, count: slot.count, slot: 1 - slotIndex, isNew: false,
            hasLostData: slot.hasLostData || isStale)
    }
}
