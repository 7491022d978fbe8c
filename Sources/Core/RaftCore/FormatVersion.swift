// Versions of the forms of entries, messages and files (rule 29).

/// The version of everything that members store and exchange. A released version never changes.
///
/// A feature names the version that introduces it, as ``memberRecords`` does.
///
/// ```swift
/// let active = raft.membership.roster.format
/// let features: [FormatVersion] = [
///     .memberRecords, .restrictedRevoke, .pastRevisions, .reusedSegments, .recordedLogEnd, .replyExpiry,
/// ]
/// for needed in features where active < needed { print("a feature waits for format", needed.description) }
/// let known = (FormatVersion.first.rawValue...FormatVersion.newest.rawValue).map { FormatVersion($0) }
/// ```
public struct FormatVersion: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The number, for storage and messages.
    public let rawValue: UInt64

    /// Wraps a number, without checking its range.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    /// Orders by the number.
    @inlinable public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    /// The text in logs and transcripts.
    public var description: String { "\(rawValue)" }

    /// The format of 0.1.0.
    @inlinable public static var first: Self { Self(1) }
    /// The log holds the addresses of members, and the ids of removed ones.
    @inlinable public static var memberRecords: Self { Self(2) }
    /// The command that revokes a lease only if its keys have certain prefixes.
    @inlinable public static var restrictedRevoke: Self { Self(2) }
    /// Past revisions, previous values, counters, and the commands of etcd's API.
    @inlinable public static var pastRevisions: Self { Self(3) }
    /// A log segment may contain batches from an earlier use of its file.
    @inlinable public static var reusedSegments: Self { Self(3) }
    /// A clean stop records where the log ends.
    @inlinable public static var recordedLogEnd: Self { Self(4) }
    /// The command that removes the expired responses of idempotency keys.
    @inlinable public static var replyExpiry: Self { Self(4) }
    /// The newest format of the previous release. Older formats are only replayed.
    @inlinable public static var oldestServed: Self { Self(9) }
    /// The newest format that this program reads and writes.
    @inlinable public static var newest: Self { Self(10) }
}
