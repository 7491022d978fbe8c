// A record that is no longer current, with the write that ended it (rule 40).

/// One element of the archive or of a buffer. It takes 32 bytes beside its record.
public struct KeptVersion: Sendable {
    /// What became of the record. The raw values are in snapshots.
    public enum End: UInt8, Sendable {
        case replaced
        /// It was replaced by a record with a TTL or lease.
        case expiring
        case deleted, expired
        /// The key's past ends, and leaves only a gap: it was imported, or the budget is 0.
        case imported, displaced
    }

    /// The record, or a mark: `lost` if its value is gone, and `expiring` if it had a TTL or lease.
    public private(set) var record: Record
    /// The write that ended it.
    public private(set) var moment: WriteMoment
    private var recordBytes: UInt32
    /// ``end``, the two flags and ``revisionSize``. They let a search pass it without loading the record.
    private var details: UInt32

    private static var endMask: UInt32 { 0x0F }
    private static var hadExpiryFlag: UInt32 { 0x10 }
    private static var hasRepeatsFlag: UInt32 { 0x20 }
    private static var sizeShift: UInt32 { 8 }

    /// - Precondition: `revisionSize` is at most ``Transaction/rangeChangesMax``.
    @inline(__always)
    public init(
        _ record: Record, _ end: End, at moment: WriteMoment, revisionSize: Int = 0, hasRepeats: Bool = false
    ) {
        (self.record, self.moment, recordBytes) = (record, moment, UInt32(clamping: record.memoryBytes))
        details = UInt32(end.rawValue) | UInt32(revisionSize) &<< Self.sizeShift
        if record.mark == .expiring { details |= Self.hadExpiryFlag }
        if hasRepeats { details |= Self.hasRepeatsFlag }
    }

    public var end: End { End(rawValue: UInt8(truncatingIfNeeded: details & Self.endMask)) ?? .replaced }
    /// The ``Record/revisionSize`` of the write that ended it.
    public var revisionSize: Int { Int(details &>> Self.sizeShift) }
    /// Whether later writes of the same value were folded into it.
    public var hasRepeats: Bool { details & Self.hasRepeatsFlag != 0 }
    var hadExpiry: Bool { details & Self.hadExpiryFlag != 0 }
    var endsPast: Bool { end == .imported || end == .displaced }
    /// Its part of ``Versions/bytes``.
    public var bytes: Int { Int(recordBytes) &+ MemoryUse.keptVersionBytes }

    /// Whether it stands for a gap of this cause.
    func leavesGap(_ cause: GapCause) -> Bool {
        switch cause {
        case .displaced: end == .displaced
        case .imported: end == .imported
        case .vanished: hadExpiry
        case .ended: hadExpiry && end != .replaced
        }
    }

    /// The same end with another record.
    func with(_ record: Record, hasRepeats: Bool = false) -> KeptVersion {
        KeptVersion(
            record, end, at: moment, revisionSize: revisionSize, hasRepeats: hasRepeats || self.hasRepeats)
    }

    /// The mark that follows the record in a ``VersionList``.
    fileprivate var endMark: VersionMark? {
        switch end {
        case .replaced, .imported, .displaced: nil
        case .expiring: .expiring
        case .deleted: .deleted
        case .expired: .expired
        }
    }
}

extension [KeptVersion] {
    /// Adds the next version of the key whose versions begin at `start`, and keeps its last ten values.
    ///
    /// Merges and readers both use it, so a key has the same list before and after a merge.
    @inline(__always)
    mutating func extendList(at start: Int, with next: KeptVersion) {
        if next.endsPast { return removeSubrange(start...) }
        if next.hadExpiry {
            // A key that has got its TTL later needs a mark where that has ended.
            guard next.end != .replaced, count > start, self[count - 1].end == .expiring else { return }
        } else if count > start, self[count - 1].end == .replaced, foldIntoLast(next) {
            return
        }
        append(next)
        if count - start > VersionList.countMax { dropOldest(at: start) }
    }

    /// Returns false unless the last version has the same value, or both values are lost.
    private mutating func foldIntoLast(_ next: KeptVersion) -> Bool {
        let last = self[count - 1].record
        guard next.record.repeats(last) || next.record.mark == .lost && last.mark == .lost else {
            return false
        }
        self[count - 1] = next.with(last, hasRepeats: true)
        return true
    }

    /// The first version becomes a mark for all lost ones, which does not count among the ten.
    private mutating func dropOldest(at start: Int) {
        let mark = self[start].record.lost
        if count - start > VersionList.countMax + 1 { remove(at: start) }
        self[start] = self[start].with(mark)
    }

    /// It is valid while the array has that version.
    @inline(__always)
    func key(at index: Int) -> KeyBytes { unsafe self[index].record.keyBytes }

    /// Starts to load a record, which has usually left the processor's cache.
    @inline(__always)
    func prefetch(_ index: Int) {
        guard index < count else { return }
        unsafe withUnsafeBufferPointer { versions in
            guard let first = versions.baseAddress else { return }
            unsafe prefetchObject(referencedAt: first + index, bytes: 128)
        }
    }
}

extension VersionList {
    /// The list of a key's versions that ``Swift/Array/extendList(at:with:)`` has collected.
    init(_ versions: [KeptVersion]) {
        var entries: [Record] = []
        for version in versions {
            if !version.hadExpiry { entries.append(version.record) }
            guard let mark = version.endMark else { continue }
            entries.append(
                version.record.marked(mark, at: version.moment, revisionSize: version.revisionSize))
        }
        self.init(entries: entries, repeatsEnd: versions.last(where: \.hasRepeats)?.moment.revision ?? .empty)
    }
}

extension Record {
    /// A record that has only a key.
    init(name key: Span<UInt8>) {
        self.init(
            key: key, value: Span(), contentType: Span(), revision: .empty,
            createdRevision: Revision(VersionMark.lost.rawValue), version: 0)
    }
}
