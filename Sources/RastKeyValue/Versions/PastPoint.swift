// Points in the store's past, as users name them (rule 40).

/// The state after a revision, or after all writes of a second.
public enum PastPoint: Hashable, Sendable {
    case revision(Revision)
    case time(seconds: Int)

    func includes(_ moment: WriteMoment) -> Bool {
        switch self {
        case .revision(let revision): moment.revision <= revision
        case .time(let seconds): Int(moment.time) <= seconds
        }
    }
}

/// The revision of a write, and its time in seconds since 1970. The time 0 stands for any earlier one.
public struct WriteMoment: Hashable, Sendable {
    public let revision: Revision
    public let time: UInt32

    public init(_ revision: Revision, time: UInt32) { (self.revision, self.time) = (revision, time) }
}

/// An entry among a key's versions that has no value. It is a record with the version 0.
enum VersionMark: UInt64 {
    /// The versions from here to the next entry are not kept.
    case lost
    /// The key got a TTL or a lease.
    case expiring
    case deleted, expired
}

extension Record {
    var moment: WriteMoment { WriteMoment(revision, time: time) }
    var mark: VersionMark? { version == 0 ? VersionMark(rawValue: createdRevision.rawValue) : nil }

    /// The earliest moment at which the key may have been created.
    var creation: WriteMoment { version > 1 ? WriteMoment(createdRevision, time: 0) : moment }

    /// A mark for the same key.
    func marked(_ mark: VersionMark, at moment: WriteMoment) -> Record {
        withKey {
            Record(
                key: $0, value: Span(), contentType: Span(), revision: moment.revision,
                createdRevision: Revision(mark.rawValue), version: 0, time: moment.time)
        }
    }
}
