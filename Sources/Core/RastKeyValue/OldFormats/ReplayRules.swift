// The rules by which the entries of each format are applied (docs/internals/older-formats.md).

/// How the store applies entries while a format is active.
///
/// Members replay the log from different snapshots, and must reach the same state. An entry must therefore
/// keep the result that it had when it was written, even if that result was a mistake. For example, a logged
/// revert succeeds only if the eviction before it kept the versions that it needs.
///
/// Each property names a rule, and is true from the format that introduced the rule. No code outside this
/// folder knows the number of a format that the node no longer serves.
public struct ReplayRules: Hashable, Sendable {
    /// The number of the format.
    public let format: UInt64

    /// The rules of a format.
    public init(format: UInt64) { self.format = format }

    /// The rules of an empty log.
    static var first: Self { Self(format: 1) }

    /// Events keep the records that they replace.
    var recordsPreviousValues: Bool { format >= 3 }

    /// The hashes that members compare also cover the extent of the history and the stored replies.
    public var comparesExtents: Bool { format >= 4 }

    /// Gaps and eviction stay within folders, compactions hide no states, and writes have their writers and
    /// exact times.
    public var keepsVersionsPerFolder: Bool { format >= 5 }

    /// A revert leaves Terraform's locks alone.
    var skipsTerraformLocks: Bool { format >= 5 }

    /// An entry does a bounded part of the eviction.
    public var evictsIncrementally: Bool { format >= 6 }

    /// A lease has a ``Lease/creator``.
    var recordsLeaseCreators: Bool { format >= 6 }

    /// The search for a free lease id takes growing steps within a long run of used ids.
    var skipsRunsOfLeaseIDs: Bool { format >= 6 }

    /// An undo checks grants and size first, and ignores changes without a kept version.
    var hasBoundedUndo: Bool { format >= 7 }

    /// With a budget of 0, a write creates no list of versions.
    var skipsListsWithoutBudget: Bool { format >= 8 }

    /// Versions are kept in ``VersionRuns``, a record tells the size of its revision, and an undo ignores
    /// the writes that repeat a value.
    public var keepsSortedRuns: Bool { format >= 10 }

    /// A revert deletes a permanent key as new, even if an expiring key had its name before.
    var takesNamesakesForNew: Bool { format >= 10 }
    /// It does so too in a revert of one key to a version that its history lists.
    var takesListedNamesakesForNew: Bool { format >= 11 }

    /// The most keys and lists of versions among which an undo searches for an old revision.
    var undoScansMax: Int { keepsSortedRuns ? .max : 2_000_000 }

    /// An addition gives its TTL or lease to an existing counter that has neither.
    var expiresPermanentCounters: Bool { format >= 10 }

    /// A write with an idempotency key is applied even if its results are too large to store.
    var dropsLargeResults: Bool { format >= 10 }

    /// Expired leases are removed before the keys whose TTL is over.
    var expiresLeasesFirst: Bool { format >= 10 }

    /// The store has no ``VersionLists``: their gaps and sizes are part of the archive and of the records.
    var hasConvertedLists: Bool { format >= 11 }

    /// A buffer of versions is sealed in proportion to the archive, and not always at a quarter of the
    /// budget.
    public var sealsByArchiveSize: Bool { format >= 11 }

    /// The share of a folder's own keys is divided at their punctuation, as in `jobs.1` and `config.db.host`.
    public var dividesSharesAtPunctuation: Bool { format >= 11 }

    /// Buffered versions do not count towards the size of the largest folder that can be reverted.
    var revertsIgnoreBufferSize: Bool { format >= 11 }

    /// Results that are too large to store are kept in ``LargeReplies``, or else their write is refused.
    public var keepsLargeReplies: Bool { format >= 11 }

    /// An undo or a revert restores a permanent value, even if its key has since been given a TTL.
    public var takesBackTTLs: Bool { format >= 11 }
}

extension ReplayRules {
    /// The name of the snapshot row that begins the versions. It identifies their eviction algorithm.
    public enum VersionsRow: String, Sendable {
        case versions, past, kept, runs, retained

        /// Whether its times are in milliseconds and not in seconds, and repeated periods follow them.
        public var hasExactTimes: Bool { self != .versions }
    }

    /// The row with which a snapshot of this format begins its versions.
    public var versionsRow: VersionsRow {
        if keepsSortedRuns { return hasConvertedLists ? .retained : .runs }
        return evictsIncrementally ? .kept : keepsVersionsPerFolder ? .past : .versions
    }

    /// The rules for versions that begin with this row. They differ if a salvage has lost the header.
    func matching(_ row: VersionsRow) -> Self {
        guard row != versionsRow else { return self }
        switch row {
        case .versions: return Self(format: 4)
        case .past: return Self(format: 5)
        case .kept: return Self(format: 6)
        case .runs: return Self(format: 10)
        case .retained: return Self(format: 11)
        }
    }
}
