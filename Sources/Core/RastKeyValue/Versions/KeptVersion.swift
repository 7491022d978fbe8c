// A record that is no longer current, with the write that replaced or removed it (rule 40).

/// An element of the archive or of a buffer. It uses 32 bytes in addition to its record.
public struct KeptVersion: Sendable, RecordHolder {
    /// Why the record is no longer current. The raw values are stored in snapshots.
    public enum End: UInt8, Sendable {
        case replaced
        /// It was replaced by a record with a TTL or lease.
        case expiring
        case deleted, expired
        /// The key's earlier versions are discarded and leave only a gap, because the key was imported or the
        /// budget is 0.
        case imported, displaced
    }

    /// The record, or a mark: `lost` if its value is gone, and `expiring` if it had a TTL or lease.
    public private(set) var record: Record
    /// The write that replaced or removed the record.
    public private(set) var moment: WriteMoment
    private var recordCharge: UInt32
    /// ``end``, some flags and ``revisionSize``. They let a search skip a version without loading its record.
    private var details: UInt32

    private static var endMask: UInt32 { 0x0F }
    private static var hadExpiryFlag: UInt32 { 0x10 }
    private static var hasRepeatsFlag: UInt32 { 0x20 }
    private static var isMarkFlag: UInt32 { 0x40 }
    private static var isLostFlag: UInt32 { 0x80 }
    private static var sizeShift: UInt32 { 8 }

    /// - Precondition: `revisionSize` is at most ``Transaction/rangeChangesMax``.
    @inline(__always)
    public init(
        _ record: Record, _ end: End, at moment: WriteMoment, revisionSize: Int = 0, hasRepeats: Bool = false
    ) {
        (self.record, self.moment, recordCharge) = (record, moment, UInt32(clamping: record.charge))
        details = UInt32(end.rawValue) | UInt32(revisionSize) &<< Self.sizeShift
        if let mark = record.mark {
            details |= Self.isMarkFlag
            if mark == .expiring { details |= Self.hadExpiryFlag }
            if mark == .lost { details |= Self.isLostFlag }
        }
        if hasRepeats { details |= Self.hasRepeatsFlag }
    }

    public var end: End { End(rawValue: UInt8(truncatingIfNeeded: details & Self.endMask)) ?? .replaced }
    /// The ``Record/revisionSize`` of the write at ``moment``.
    public var revisionSize: Int { Int(details &>> Self.sizeShift) }
    /// Whether later writes of the same value were folded into it.
    public var hasRepeats: Bool { details & Self.hasRepeatsFlag != 0 }
    var hadExpiry: Bool { details & Self.hadExpiryFlag != 0 }
    var isMark: Bool { details & Self.isMarkFlag != 0 }
    var isLost: Bool { details & Self.isLostFlag != 0 }
    var endsPast: Bool { end == .imported || end == .displaced }
    /// The ``VersionCharge`` that it adds to ``Versions/bytes``.
    public var bytes: Int { Int(recordCharge) &+ VersionCharge.version }

    /// Whether the merge turns this version into a gap with the given cause.
    func leavesGap(_ cause: GapCause) -> Bool {
        switch cause {
        case .displaced: end == .displaced
        case .imported: end == .imported
        case .vanished: hadExpiry
        case .ended: false
        }
    }

    /// Whether the next version of its key has the same value, or both values are lost.
    @inline(__always)
    func isContinued(by next: KeptVersion) -> Bool {
        end == .replaced && (next.record.repeats(record) || next.isLost && isLost)
    }

    /// Returns a copy with a different record.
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
            // Expiring records are not listed. However, if a permanent key was given a TTL, its list must
            // show when the key was removed.
            guard next.end != .replaced, count > start, self[count - 1].end == .expiring else { return }
        } else if count > start, self[count - 1].isContinued(by: next) {
            self[count - 1] = next.with(self[count - 1].record, hasRepeats: true)
            return
        }
        append(next)
        if count - start > VersionList.countMax { dropOldest(at: start) }
    }

    /// Turns the oldest version into a mark that represents all lost versions. The mark does not count among
    /// the ten values.
    private mutating func dropOldest(at start: Int) {
        let mark = self[start].record.lost
        if count - start > VersionList.countMax + 1 { remove(at: start) }
        self[start] = self[start].with(mark)
    }

    /// The result is valid only while the array contains that version.
    @inline(__always)
    func key(at index: Int) -> KeyBytes { unsafe self[index].record.keyBytes }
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
