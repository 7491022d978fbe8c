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
    /// Heartbeats report a commit that stalls, and state hashes cover the history and the stored responses.
    package static var healthReports: Self { Self(4) }
    /// The cluster's tokens, the authors of commands, and the protection of members.
    package static var tokens: Self { Self(4) }
    /// Writes have times, and keys keep their last versions.
    package static var versions: Self { Self(4) }
    /// Keys of more than 1,024 bytes.
    package static var longKeys: Self { Self(4) }
    /// Versions name their writers, outlast compactions, and are kept for each folder on its own.
    package static var folderVersions: Self { Self(5) }
    /// A leader that reads this format announces each commit at once, whichever format is active.
    package static var announcedCommits: Self { Self(5) }
    /// An acknowledgement of entries tells whether the follower has watchers or local reads.
    package static var reportedReaders: Self { Self(5) }
    /// A node's report has its priority as leader, and its limit for the store.
    package static var leaderPriorities: Self { Self(6) }
    /// A node that reads this format takes several chunks at a time, whichever format is active.
    package static var pipelinedChunks: Self { Self(6) }
    /// Forwarded requests have numbers, and their entries name them.
    package static var writeOrigins: Self { Self(6) }
    /// The command that takes back single revisions.
    package static var undo: Self { Self(6) }
    /// The newest format that this program reads and writes.
    @inlinable public static var newest: Self { Self(6) }
}
