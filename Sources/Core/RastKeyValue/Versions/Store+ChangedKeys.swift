// Finds the keys of a range that have changed, with their versions (rule 40).

extension Store {
    /// The keys and the lists of versions in a range: the most that a search of its past reads. O(log n).
    public func keyAndListCount(in range: KeyRange) -> Int {
        tree.count(in: range) + versions.slots.count(in: range)
    }

    /// Calls `body` once for each key that has a current record of this kind, or an entry in its list, from
    /// the revision `first` on. `body` returns the first revision that it still needs.
    ///
    /// A current record is newer than its list, so the store's tree finds the key. If the key is absent, has
    /// a TTL, or was just created, its list ends with a mark instead. ``Versions/slots`` finds those lists.
    func forEachChangedKey(
        in range: KeyRange, kind: RecordKind, from first: Revision, effort: inout Int,
        _ body: (_ current: Record?, VersionList) -> Revision
    ) {
        var first = first
        effort += tree.forEachNewest(in: range, kind: kind, from: first) { current in
            first = body(current, current.withKey { versions.list(of: $0) })
            return first
        }
        effort += versions.slots.forEachNewest(in: range, kind: .all, from: first) { slot in
            let current = slot.withKey { tree.record($0) }
            if current.map(kind.includes) != true { first = body(current, versions[Int(slot.version)]) }
            return first
        }
    }
}
