// Refuses a revert before format 10 if a key that seems new may have had a TTL or a lease.

extension Store {
    func checkEndedKeys(
        among changed: [ChangedKey], in view: VersionView, since point: PastPoint
    ) throws(OperationFailure) {
        guard !rules.takesNamesakesForNew, let lists = versions.lists else { return }
        guard rules.keepsVersionsPerFolder else {
            guard isKnownKey(view.range, changed) || !lists.ended.hasAny(in: view.range, after: point) else {
                throw .compacted
            }
            return
        }
        // From format 5 on, that matters only for the keys that the revert would delete.
        let ended = view.gaps(.ended).filter { !point.includes($0.moment) }
        var deleted = Tree()
        for key in changed where key.past.isAbsent && !ended.isEmpty {
            if key.name.withKey({ tree.record($0) })?.expiry == KeyExpiry.none { deleted.put(key.name) }
        }
        guard deleted.count == 0 || ended.allSatisfy({ deleted.count(in: $0.keys) == 0 }) else {
            throw .compacted
        }
    }
}
