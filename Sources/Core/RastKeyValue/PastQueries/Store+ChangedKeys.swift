// Finds the keys of a range that have changed, with their versions (rule 40).

extension Store {
    /// The keys and the versions in a range: the most that a search of its past reads. Other ranges do not
    /// count, and it is fast enough for the event loop.
    public func keyAndListCount(in range: KeyRange) -> Int {
        range.isOneKey ? 2 : tree.count(in: range) + versions.listCountMax(in: range)
    }

    /// Calls `body` once for each key of a view that has a current record of this kind, or an entry in its
    /// list, from the revision `first` on. `body` returns the first revision that it still needs.
    ///
    /// A current record is newer than its list, so the store's tree finds the key. If the key is absent, has
    /// a TTL, or was just created, its list ends with a mark instead.
    func forEachChangedKey(
        in view: VersionView, kind: RecordKind, from first: Revision, effort: inout Int,
        _ body: (_ current: Record?, VersionList) -> Revision
    ) {
        var first = first
        effort += tree.forEachNewest(in: view.range, kind: kind, from: first) { current in
            first = body(current, current.withKey { view.list(of: $0) })
            return first
        }
        effort += view.forEachMarkedList(from: first) { list in
            let current = list.entries[0].withKey { tree.record($0) }
            if current.map(kind.includes) != true { first = body(current, list) }
            return first
        }
    }
}
