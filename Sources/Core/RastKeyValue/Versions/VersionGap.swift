// A range of keys whose past is not known before some moment (rule 40).

/// Why keys have a past of which their versions show no trace. The raw values are in snapshots.
enum GapCause: UInt64, CaseIterable {
    /// The budget has evicted the versions of a key that was deleted, or that got a TTL or lease.
    case displaced
    /// An import has replaced the key.
    case imported
    /// A key with a TTL or a lease was overwritten or removed.
    case vanished
    /// A key with a TTL or a lease was removed. Format 10 does not record this cause.
    case ended
}

/// A range of keys in which the states before ``moment`` are unknown for at least one key.
///
/// A gap is stored as a record, so that it fits into a ``Tree`` and into a row of a snapshot. Only this type
/// knows the meaning of that record's fields:
///
/// | field | meaning |
/// | --- | --- |
/// | key | the first key |
/// | value | the last key; empty until the gap has been through a merge |
/// | revision, stamp | ``moment`` |
/// | created revision | the raw value of the cause |
/// | version | 1 for ``spansFolders``, and otherwise 0 |
struct VersionGap: Sendable {
    let record: Record

    /// The gap of one key, before any merge.
    init(_ cause: GapCause, of key: Span<UInt8>, at moment: WriteMoment) {
        self.init(cause, from: key, through: Span(), spansFolders: false, at: moment)
    }

    init(
        _ cause: GapCause, from first: Span<UInt8>, through last: Span<UInt8>, spansFolders: Bool,
        at moment: WriteMoment
    ) {
        record = Record(
            key: first, value: last, contentType: Span(), revision: moment.revision,
            createdRevision: Revision(cause.rawValue), version: spansFolders ? 1 : 0,
            stamp: WriteStamp(milliseconds: moment.stamp.milliseconds))
    }

    /// The gap with this ``record``. If the record comes from a snapshot, check ``isValid``.
    init(stored record: Record) { self.record = record }

    /// Nil only in a gap that is not valid.
    var cause: GapCause? { GapCause(rawValue: record.createdRevision.rawValue) }
    var moment: WriteMoment { record.moment }
    var isMerged: Bool { record.valueCount > 0 }
    /// Whether it covers other folders than that of its first key. Otherwise it leaves out even subfolders.
    var spansFolders: Bool { record.version > 0 }
    var firstKey: [UInt8] { record.key }
    var lastKey: [UInt8] { isMerged ? record.value : record.key }
    var extent: GapExtent { GapExtent(keys: KeyRange(start: firstKey, end: lastKey + [0]), last: moment) }

    var isValid: Bool {
        guard cause != nil, record.version <= 1, record.withKey(Command.isValidKey) else { return false }
        return !isMerged
            || record.withValue(Command.isValidKey) && !lastKey.lexicographicallyPrecedes(firstKey)
    }

    func begins(before other: VersionGap) -> Bool { record.precedes(other.record) }

    func begins(before key: [UInt8]) -> Bool { record.withKey { compareBytes($0, key.span) < 0 } }

    func ends(before key: [UInt8]) -> Bool {
        isMerged ? record.withValue { compareBytes($0, key.span) < 0 } : begins(before: key)
    }
}

/// The part of a gap that a read needs, in any format: some of ``keys`` had unknown states before `last`.
struct GapExtent {
    /// A read may meet 100,000 gaps, and need only their moments. So it does not copy their keys.
    private enum Bounds {
        case range(KeyRange)
        case names(first: Record, last: Record)
    }

    private let bounds: Bounds
    let last: WriteMoment

    init(keys: KeyRange, last: WriteMoment) { (bounds, self.last) = (.range(keys), last) }
    init(_ gap: KeyGap) { (bounds, last) = (.names(first: gap.first, last: gap.last), gap.moment) }

    var keys: KeyRange {
        switch bounds {
        case .range(let range): range
        case .names(let first, let last): KeyRange(start: first.key, end: last.key + [0])
        }
    }
}
