// The causes of gaps, and the form in which snapshots store a gap (rule 40).

/// Why keys have a past of which their versions show no trace. The raw values are in snapshots.
enum GapCause: UInt64, CaseIterable {
    /// The budget has evicted the versions of a key that was deleted, or that got a TTL or lease.
    case displaced
    /// An import has replaced the key.
    case imported
    /// A key with a TTL or a lease was overwritten or removed.
    case vanished
    /// A key with a TTL or a lease was removed. Only formats before 10 record this cause.
    case ended
}

/// A ``KeyGap`` as a record, so that it fits into a row of a snapshot.
///
/// Only this type knows the meaning of that record's fields:
///
/// | field | meaning |
/// | --- | --- |
/// | key | the first key |
/// | value | the last key; empty until the gap has been through a merge |
/// | revision, stamp | ``moment`` |
/// | created revision | the raw value of the cause |
/// | version | the sum of 1 for ``spansFolders``, and 2 for ``isConverted`` |
struct VersionGap: Sendable {
    let record: Record

    init(
        _ cause: GapCause, from first: Span<UInt8>, through last: Span<UInt8>, spansFolders: Bool,
        isConverted: Bool = false, at moment: WriteMoment
    ) {
        record = Record(
            key: first, value: last, contentType: Span(), revision: moment.revision,
            createdRevision: Revision(cause.rawValue),
            version: (spansFolders ? 1 : 0) + (isConverted ? 2 : 0),
            stamp: WriteStamp(milliseconds: moment.stamp.milliseconds))
    }

    /// The gap with this ``record``. If the record comes from a snapshot, check ``isValid``.
    init(stored record: Record) { self.record = record }

    /// Nil only in a gap that is not valid.
    var cause: GapCause? { GapCause(rawValue: record.createdRevision.rawValue) }
    var moment: WriteMoment { record.moment }
    var isMerged: Bool { record.valueCount > 0 }
    /// Whether it covers other folders than that of its first key. Otherwise it leaves out even subfolders.
    var spansFolders: Bool { record.version & 1 != 0 }
    var isConverted: Bool { record.version & 2 != 0 }
    var firstKey: [UInt8] { record.key }
    var lastKey: [UInt8] { isMerged ? record.value : record.key }

    var isValid: Bool {
        guard cause != nil, record.version <= 3, record.withKey(Command.isValidKey) else { return false }
        return !isMerged
            || record.withValue(Command.isValidKey) && !lastKey.lexicographicallyPrecedes(firstKey)
    }
}
