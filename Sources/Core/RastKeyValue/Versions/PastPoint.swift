// Points in the store's past, as users name them (rule 40).

/// The state after a revision, or after all writes up to a time since 1970.
public enum PastPoint: Hashable, Sendable {
    case revision(Revision)
    case time(milliseconds: Int)

    /// The end of a second.
    public static func time(seconds: Int) -> PastPoint { .time(milliseconds: seconds * 1_000 + 999) }

    /// The point that an entry of format 4 can name.
    public var withoutFraction: PastPoint {
        if case .time(let milliseconds) = self { .time(seconds: milliseconds / 1_000) } else { self }
    }

    func includes(_ moment: WriteMoment) -> Bool {
        switch self {
        case .revision(let revision): moment.revision <= revision
        case .time(let milliseconds): Int(moment.stamp.milliseconds) <= milliseconds
        }
    }
}

/// The revision of a write, and its stamp. An unknown time stands for any earlier one.
public struct WriteMoment: Hashable, Sendable {
    public let revision: Revision
    public let stamp: WriteStamp

    public init(_ revision: Revision, _ stamp: WriteStamp = .unknown) {
        (self.revision, self.stamp) = (revision, stamp)
    }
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
    public var moment: WriteMoment { WriteMoment(revision, stamp) }
    var mark: VersionMark? { version == 0 ? VersionMark(rawValue: createdRevision.rawValue) : nil }

    /// The earliest moment at which the key may have been created.
    var creation: WriteMoment { version > 1 ? WriteMoment(createdRevision) : moment }

    func precedes(_ other: Record) -> Bool { unsafe keyBytes.compare(other.keyBytes) < 0 }

    func hasKey(of other: Record) -> Bool { unsafe keyBytes.compare(other.keyBytes) == 0 }

    /// Whether it has replaced `previous` with the same content, and neither has a TTL or lease.
    func repeats(_ previous: Record) -> Bool {
        version > 0 && previous.version > 0 && createdRevision == previous.createdRevision
            && expiry == .none && previous.expiry == .none && hasContent(of: previous)
    }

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
}
