// Tells before a bulk change whether the versions would keep the values that it replaces (rule 40).

/// The values that a change would overwrite or delete, and whether they fit the shares of their folders.
///
/// The latest changes can always be undone for a moment, from the events or from a buffer. Only the next
/// merge decides whether their versions stay, so trying the undo proves nothing. This type predicts that
/// merge instead. The displaced values are the newest ones of their folders, so they stay if they fit the
/// shares. Later writes in other folders can still reduce a share.
///
/// Sums decide most cases. Only a change that competes with the existing versions needs a trial merge,
/// whose cost depends on the budget and not on the size of the store.
///
/// **Example.** The budget is 64 MiB, and `logs/` has filled it. A deletion of 30 MiB in `shop/` fits, but
/// one of 40 MiB does not, because each of the two folders would keep 32 MiB.
public struct Displacement: Equatable, Sendable {
    /// The ``VersionCharge`` of the values. Above the budget, it may include keys with a TTL or lease.
    public private(set) var bytes = 0
    /// The keys that an undo would skip: locks, and keys with a TTL or lease. It may be too low unless the
    /// values fit.
    public private(set) var skippedCount = 0
    /// 0 if no versions are kept.
    public let budget: Int
    /// False only if the budget would take some of the values. It is true if no versions are kept anyway.
    public private(set) var fits = true

    /// A change of up to this fraction of the budget needs no trial: ``FolderShares`` leaves a folder that
    /// much even among thousands of others.
    private static let smallChangeDivisor = 1_024

    /// Of a change to all keys in some ranges. With a token, only the keys that it may read or write count.
    ///
    /// A new or restored store gets its budget only with its first write, so `firstBudget` must predict it.
    ///
    /// An undo in several steps displaces new values while its last step still needs the old ones. These
    /// `undoBytes` are assumed to enter the same folders, and so take their proportion of each share.
    public init(
        of ranges: [KeyRange], in store: Store, by token: AccessToken? = nil, firstBudget: Int = 0,
        undoBytes: Int = 0
    ) {
        budget = store.versions.summary?.bytesMax ?? firstBudget
        var keys = KeyCoverage(ranges)
        if let token { keys = keys.intersection(KeyCoverage(token.readable.ranges + token.writable.ranges)) }
        var (values, expiringBytes) = ([Record](), 0)
        for range in keys.ranges where fits {
            store.forEach(in: range) { record in
                if store.isLock(record) { skippedCount += 1 }
                if record.expiry != .none {
                    expiringBytes += record.countedBytes
                } else {
                    bytes += record.charge + VersionCharge.version
                    if budget > 0 { values.append(record) }
                }
                fits = budget == 0 || bytes == 0 || bytes + undoBytes <= budget
                return fits
            }
        }
        if !fits {
            bytes = keys.ranges.reduce(-expiringBytes) { $0 + store.tree.countedBytes(in: $1) }
        } else if bytes > 0, Self.needsTrial(bytes + undoBytes, in: store) {
            let room = Int(Double(bytes) / Double(bytes + undoBytes) * Double(budget))
            fits = store.versions.runs.wouldKeep(values, at: WriteMoment(store.revision.next), within: room)
        }
    }

    /// Of a revert or an undo.
    public init(of plan: RevertPlan, in store: Store) {
        self.init(of: (plan.restored + plan.deleted).map { KeyRange(key: $0.key) }, in: store)
    }

    /// The most versions that the trial merge for a change within some ranges reads. O(log n) per range.
    public static func trialCount(for ranges: [KeyRange], in store: Store, undoBytes: Int = 0) -> Int {
        let bytes = ranges.reduce(undoBytes) { $0 + store.tree.countedBytes(in: $1) }
        return needsTrial(bytes, in: store) ? store.versions.runs.count : 0
    }

    private static func needsTrial(_ bytes: Int, in store: Store) -> Bool {
        let budget = store.versions.summary?.bytesMax ?? 0
        return budget > 0 && bytes > budget / smallChangeDivisor && store.versions.bytes + bytes > budget
    }
}

extension VersionRuns {
    /// Whether a merge of all buffers would keep these records, if they were removed at a new revision.
    fileprivate func wouldKeep(_ records: [Record], at moment: WriteMoment, within budget: Int) -> Bool {
        var removed = VersionBuffer()
        for record in records { removed.append(KeptVersion(record, .deleted, at: moment)) }
        let merge = VersionMerge(archive, [sealed, open, removed], budget: budget, rules: rules)
        return merge.result().archive.versions.count { $0.moment.revision == moment.revision }
            == records.count
    }
}
