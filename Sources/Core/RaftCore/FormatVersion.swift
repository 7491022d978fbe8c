// Versions of the forms of entries, messages and files (rule 29).

/// The version of everything that members store and exchange. A released version never changes.
///
/// The membership records the format in which a cluster writes. A member that reads only older formats
/// refuses it, so a cluster moves to a newer one only after its members were upgraded.
///
/// ```swift
/// let active = raft.membership.roster.format
/// if active < .newest { print("format", FormatVersion.newest.description, "is not active yet") }
/// let needsActivation = (FormatVersion.first.rawValue..<FormatVersion.oldestServed.rawValue).map {
///     FormatVersion($0)
/// }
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

    /// The format of a membership without a roster. It also stands for a format that is not known yet.
    @inlinable public static var first: Self { Self(1) }
    /// The newest format of the previous release. Older formats are only replayed.
    @inlinable public static var oldestServed: Self { Self(10) }
    /// The newest format that this program reads and writes.
    @inlinable public static var newest: Self { Self(11) }
}
