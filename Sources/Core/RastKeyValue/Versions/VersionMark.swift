// The entries among a key's versions that have no value (rule 40).

/// Says what happened to a key where its versions have no value.
///
/// A mark is a record with the version 0, and with the raw value as its created revision. Snapshots store it
/// in that form. The record of a watch event for a removal has the version 0 too, but it is not a mark.
enum VersionMark: UInt64 {
    /// The versions from here to the next entry are not kept.
    case lost
    /// The key got a TTL or a lease.
    case expiring
    case deleted, expired
}

extension Record {
    /// - Precondition: the record is a current one or belongs to the versions, and not to an event.
    var mark: VersionMark? { version == 0 ? VersionMark(rawValue: createdRevision.rawValue) : nil }

    /// The mark that stands for it once its value is gone.
    var lost: Record { mark == .lost ? self : marked(.lost, at: creation) }

    /// A mark for the same key.
    func marked(_ mark: VersionMark, at moment: WriteMoment, revisionSize: Int = 0) -> Record {
        withKey {
            Record(
                key: $0, value: Span(), contentType: Span(), revision: moment.revision,
                createdRevision: Revision(mark.rawValue), version: 0, stamp: moment.stamp,
                revisionSize: revisionSize)
        }
    }

    /// Creates a record that contains only a key.
    init(name key: Span<UInt8>) {
        self.init(
            key: key, value: Span(), contentType: Span(), revision: .empty,
            createdRevision: Revision(VersionMark.lost.rawValue), version: 0)
    }
}
