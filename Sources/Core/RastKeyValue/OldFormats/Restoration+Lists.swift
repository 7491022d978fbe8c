// Restores the lists, gaps and sizes of formats 4 to 9 from the rows of a snapshot.

extension Restoration {
    public mutating func add(gap record: Record) -> Bool {
        guard store.rules.keepsVersionsPerFolder, let (gap, cause) = validGap(record) else { return false }
        return store.versions.lists?.gaps[Int(cause.rawValue)].restore(gap) ?? false
    }

    /// Adds the next sizes, which follow the revision `after`. Returns false if the row is invalid here.
    public mutating func add(sizes: [RevisionSizes.Size], after: Revision) -> Bool {
        guard store.versions.summary != nil, store.rules.evictsIncrementally, after <= store.revision,
            sizes.allSatisfy({ [last = store.revision] in $0.revision <= last })
        else { return false }
        return store.versions.lists?.sizes.restore(sizes, after: after) ?? false
    }

    /// The versions that were added last have left the newer half of the budget.
    public mutating func markOlder() -> Bool {
        guard store.rules.keepsVersionsPerFolder, lastVersion != nil else { return false }
        isLastListOlder = true
        return true
    }

    /// No more versions of the last key follow. An older list must not change until the index is built.
    mutating func endLastList() {
        guard isLastListOlder, let slot = lastVersion?.withKey({ store.versions.lists?.slots.record($0) })
        else {
            return
        }
        store.versions.lists?.makeOlderWithoutIndex(Int(slot.version))
    }

    /// The versions that were added last are evicted before all others.
    public mutating func markCondemned() -> Bool {
        guard store.rules.evictsIncrementally, let lastVersion else { return false }
        if let slot = lastVersion.withKey({ store.versions.lists?.slots.record($0) }) {
            store.versions.lists?.condemn(Int(slot.version))
        }
        return true
    }

    public mutating func add(vanished mark: Record) -> Bool {
        guard store.versions.summary != nil, store.versions.lists != nil, mark.revision <= store.revision
        else { return false }
        if mark.mark == .expired {
            store.versions.lists?.ended.add(mark.key, at: mark.moment)
        } else {
            store.versions.lists?.vanished.add(mark.key, at: mark.moment)
        }
        return true
    }

    /// Adds the next entry, in the order of keys, and then of revisions.
    public mutating func add(version entry: Record) -> Bool {
        let order = lastVersion.map { unsafe $0.keyBytes.compare(entry.keyBytes) } ?? -1
        guard store.versions.summary != nil, !store.rules.keepsSortedRuns, entry.withKey(Command.isValidKey),
            entry.expiry == .none,
            entry.revision <= store.revision, entry.version > 0 || entry.mark != nil,
            order < 0
                || order == 0 && entry.mark != .lost && lastVersion?.revision ?? .empty <= entry.revision
        else { return false }
        if order < 0 { endLastList() }
        isLastListOlder = false
        lastVersion = entry
        endRecords()
        let current = entry.mark ?? .lost == .lost ? entry.withKey { store.record($0) } : nil
        if keepsRecords { store.versions.lists?.append(entry, at: (current ?? entry).revision) }
        return true
    }
}
