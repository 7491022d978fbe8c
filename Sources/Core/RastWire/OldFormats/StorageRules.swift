// What the files of a data directory may contain in each format (docs/internals/older-formats.md).
package import RaftCore

/// The rules for the log's files in one format.
///
/// A node that is opening still follows them, so that the release which wrote the directory can read it.
package struct StorageRules {
    private let format: UInt64

    package init(_ format: FormatVersion) { self.format = format.rawValue }

    /// A log segment may contain batches from an earlier use of its file.
    package var reusesSegments: Bool { format >= 3 }
    /// A clean stop records where the log ends.
    package var recordsLogEnd: Bool { format >= 4 }
}
