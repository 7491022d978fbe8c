// The journal's part of a scrub: the content that its files must have, and their replacement (rule 33).
internal import RaftCore
internal import RastWire

extension Journal {
    /// Whether the journal has a log, and still writes it.
    public var isOpen: Bool { isStarted && failure == nil && shutdown == .none && files.active != nil }

    /// Whether the journal can write new files now.
    var canReplaceFiles: Bool { isOpen && space.failure == nil && !space.isWaiting }

    var spares: [Spare] { files.pool.spares + [files.spare].compactMap { $0 } }

    /// Whether this operation and all before it are complete.
    func hasCompleted(_ operation: UInt64) -> Bool {
        queue.operations.first.map { $0.id > operation } ?? true
    }

    public var isCleanupComplete: Bool { cleanup.steps.isEmpty && !cleanup.isInFlight }

    /// A number that changes when existing bytes of the file are written again; nil if it is not in use.
    func version(of file: File, _ scrubbed: ScrubbedSnapshot?) -> UInt64? {
        if case .snapshot(let id) = file {
            // An installation removes the old snapshot before the replica learns of the new one.
            return scrubbed?.id == id && id.index >= snapshot?.index ?? .zero ? scrubbed?.version : nil
        }
        if case .spare(let number) = file {
            return spares.contains { $0.number == number && $0.prepared > 0 } ? 0 : nil
        }
        if file == .vote { return vote.count }
        if file == .identity { return format.rawValue }
        return files.segments.contains { file == .segment($0.number) } ? 0 : nil
    }

    /// The content of a file once all operations in flight are complete.
    func expectedContent(of file: File, _ snapshot: ScrubbedSnapshot?) -> ScrubRead.ExpectedContent? {
        if case .snapshot = file { return snapshot.map { .snapshot($0, sumBefore: 0) } }
        if file == .vote { return .vote(count: vote.count) }
        if file == .identity {
            return cluster.map { .identity(Identity(cluster: $0, node: node, format: format)) }
        }
        return files.segments.first { file == .segment($0.number) }
            .map { .segment($0.number, end: max($0.bytes, UInt64(pageBytes))) }
    }

    /// Writes `vote` or `rast.json` again.
    mutating func rewrite(_ finding: ScrubFinding, into operations: inout [DiskOperation]) {
        if finding.file == .vote {
            // The bad slot comes first, so that the other one stays valid meanwhile.
            if case .corrupted(let offset?) = finding.problem { vote.slot = offset / UInt64(pageBytes) }
            // The file may be missing, so its name is synced too.
            vote.isNew = true
            writeVote(.intermediate, into: &operations)
        } else if let cluster {
            writeIdentity(cluster, .intermediate, into: &operations)
        }
    }

    /// Writes no further batch to a bad segment. The next compaction that can removes it, with all before it.
    mutating func abandonSegment(_ number: UInt64, into operations: inout [DiskOperation]) {
        guard let position = files.segments.firstIndex(where: { $0.number == number }) else { return }
        files.segments[position].isAbandoned = true
        files.segments[position].reusableBytes = nil
        guard number == files.active?.number else { return }
        // The next header makes all entries after `end` invalid.
        for index in files.segments.indices {
            files.segments[index].highest = min(files.segments[index].highest, end.index)
        }
        chooseSpare()
        openSegment(into: &operations)
    }

    /// The entry that a snapshot must cover to remove all abandoned segments; nil if there are none.
    var abandonedEnd: LogIndex? {
        guard let position = files.segments.lastIndex(where: \.isAbandoned) else { return nil }
        // The log cannot begin with a segment whose header the start could not read.
        let next = files.segments[(position + 1)...].first { $0.base != LogIndex(maxSafeInteger) }
        return files.segments[...position].reduce(next?.base ?? .zero) { max($0, $1.highest) }
    }

    /// Abandons the active segment too if a new leader has shortened the log. An idle cluster would never
    /// reach the former end. Returns whether it has done so.
    mutating func lowerAbandonedEnd(into operations: inout [DiskOperation]) -> Bool {
        guard abandonedEnd ?? .zero > end.index, let active = files.active else { return false }
        abandonSegment(active.number, into: &operations)
        return true
    }

    /// Removes the spares. The next segment is a new file of zeros.
    mutating func replaceSpares(into operations: inout [DiskOperation]) {
        for spare in spares {
            enqueue(.remove(.spare(spare.number)), reaching: .removed(.spare(spare.number)), to: &operations)
        }
        files.pool.spares = []
        files.spare = files.spare.map { Spare(number: $0.number) }
    }
}
