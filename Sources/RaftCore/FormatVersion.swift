// Versions of the forms of entries, messages and files (rule 29).

/// The version of everything that members store and exchange. A released version never changes.
///
/// A feature names the version that introduces it, as ``memberRecords`` does.
public struct FormatVersion: Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt64

    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    @inlinable public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(rawValue)" }

    /// The format of the first release.
    @inlinable public static var first: Self { Self(1) }
    /// The log holds the addresses of members, and the ids of removed ones.
    @inlinable public static var memberRecords: Self { Self(2) }
    /// The command that revokes a lease only if its keys have certain prefixes.
    @inlinable public static var restrictedRevoke: Self { Self(2) }
    /// Past revisions, previous values, counters, and the commands of etcd's API.
    @inlinable public static var pastRevisions: Self { Self(3) }
    /// The newest format that this program reads and writes.
    @inlinable public static var newest: Self { Self(3) }
}
