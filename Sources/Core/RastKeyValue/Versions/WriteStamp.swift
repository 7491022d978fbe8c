// The time and the writer of a change (rule 40).

/// When a key was changed, and by which token, in 8 bytes.
public struct WriteStamp: Hashable, Sendable {
    private let rawValue: UInt64

    private static var writerBits: UInt64 { 22 }
    static var writerMax: Int { 1 << writerBits - 1 }
    /// In the year 2106.
    private static var millisecondsMax: UInt64 { UInt64(UInt32.max) * 1_000 }

    /// A change from before format 4, or from another store.
    public static var unknown: WriteStamp { WriteStamp(milliseconds: 0) }

    /// A writer beyond the limit is unknown.
    @inline(__always)
    public init(milliseconds: UInt64, writer: UInt64 = 0) {
        rawValue =
            min(milliseconds, Self.millisecondsMax) &<< Self.writerBits
            | (writer <= Self.writerMax ? writer : 0)
    }

    /// The leader's time since 1970; 0 if it is not known. Before format 5, it is a whole second.
    public var milliseconds: UInt64 { rawValue &>> Self.writerBits }
    public var seconds: UInt32 { UInt32(truncatingIfNeeded: milliseconds / 1_000) }
    /// A number of the store's ``WriterNames``; 0 for a change without a token.
    public var writer: UInt64 { rawValue & UInt64(Self.writerMax) }
}

/// The revision of a write, and its stamp. An unknown time stands for any earlier one.
public struct WriteMoment: Hashable, Sendable {
    public let revision: Revision
    public let stamp: WriteStamp

    public init(_ revision: Revision, _ stamp: WriteStamp = .unknown) {
        (self.revision, self.stamp) = (revision, stamp)
    }
}

extension Record {
    public var moment: WriteMoment { WriteMoment(revision, stamp) }

    /// The earliest moment at which the key may have been created.
    var creation: WriteMoment { version > 1 ? WriteMoment(createdRevision) : moment }
}
