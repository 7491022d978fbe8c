// Checks that an undo changes only the keys of its revisions, and refuses only with a cause (rule 40).
internal import RastKeyValue
internal import RastLocalNode

extension VersionModel {
    /// The last revisions that have changed these keys, oldest first. They change no others.
    func undoableRevisions(through latest: Revision) -> [Revision] {
        let revisions = Self.keys.flatMap { key in
            // An expiry can end the keys of other workloads too.
            changes(of: key).suffix(Self.versionsMax + 2).filter {
                key != Self.expiringKey || $0.record != nil
            }
        }
        return Set(revisions.map(\.revision)).filter { $0 <= latest }.sorted()
    }

    /// The revisions at which the key had a value without a TTL, before or after its change.
    private func versionedChanges(of key: String) -> [Revision] {
        differentChanges(of: key).map(\.revision).filter { revision in
            [Revision(revision.rawValue - 1), revision].contains {
                record(of: key, at: $0)?.hasExpiry == false
            }
        }
    }

    /// The key's state before the revisions, and the first of them. Nil if an undo leaves the key alone.
    private func past(
        of key: String, before revisions: [Revision], current: Record?, takesBackTTLs: Bool
    ) -> (record: Record?, first: Revision)? {
        let own = versionedChanges(of: key).filter(revisions.contains)
        guard let first = own.first, let last = own.last else { return nil }
        let old = record(of: key, at: Revision(first.rawValue - 1))
        let undone = current.flatMap { $0.hasExpiry && revisions.contains($0.revision) ? $0 : nil }
        let isSkipped = Self.skips(
            undone ?? record(of: key, at: last), withPast: old, takesBackTTLs: takesBackTTLs)
        return isSkipped ? nil : (old, first)
    }

    func check(
        undo body: JSONMembers, of revisions: [Revision], isChange: Bool, isDryRun: Bool
    ) throws(Violation) {
        let before = Revision(body.revision().rawValue - (isChange ? 1 : 0))
        try withTTLRule(after: before) { takesBackTTLs throws(Violation) in
            try check(
                undo: body, of: revisions, from: before, isDryRun: isDryRun, takesBackTTLs: takesBackTTLs)
        }
    }

    private func check(
        undo body: JSONMembers, of revisions: [Revision], from before: Revision, isDryRun: Bool,
        takesBackTTLs: Bool
    ) throws(Violation) {
        for key in Self.keys {
            func wrong(_ text: String) -> Violation {
                Violation("undo: \(revisions) are taken back after revision \(before), and \(key) \(text)")
            }
            let (current, new) = (record(of: key, at: before), record(of: key, at: body.revision()))
            let due = past(of: key, before: revisions, current: current, takesBackTTLs: takesBackTTLs)
            // Once its permanent value is dropped, a key cannot be told from one that always had a TTL.
            let isForgotten =
                key == Self.expiringKey && body["skippedKeys"].texts.contains(key)
                && due?.first ?? .empty <= keptSince(of: key)
            guard let (old, first) = due, !isForgotten else {
                if new?.revision != current?.revision { throw wrong("changes without cause") }
                continue
            }
            let later = (versionedChanges(of: key) + [current?.revision ?? first]).filter {
                $0 > first && $0 <= before && !revisions.contains($0)
            }
            guard later.isEmpty else { throw wrong("had changed at \(later)") }
            let isNamed = (body["restoredKeys"].texts + body["deletedKeys"].texts).contains(key)
            func isOld(_ record: Record?) -> Bool { record?.value == old?.value && record?.hasExpiry != true }
            guard isDryRun ? isNamed != isOld(current) : isOld(new) else {
                throw wrong("does not get its earlier value")
            }
        }
    }

    /// Each named write has happened, to a key of the revisions, after them and by the named token.
    func check(conflicts: [JSONMembers], of revisions: [Revision]) throws(Violation) {
        let areTrue = conflicts.allSatisfy { conflict in
            let (all, later) = (changes(of: conflict.text("key") ?? ""), conflict.revision())
            return all.contains { revisions.contains($0.revision) && $0.revision < later }
                && all.contains { $0.revision == later && $0.writer == conflict.text("by") }
                && !revisions.contains(later)
        }
        guard areTrue, !conflicts.isEmpty else {
            throw Violation("undo: \(revisions) are refused for a write that is no conflict")
        }
    }

    /// Only losses of the revisions' own keys excuse a refusal.
    func checkRefusal(ofUndo revisions: [Revision]) throws(Violation) {
        let isKept = Self.keys.allSatisfy { key in
            let all = changes(of: key)
            guard let first = all.firstIndex(where: { revisions.contains($0.revision) }) else { return true }
            // A write that has repeated a value leaves no version.
            let different = differentChanges(of: key).map(\.revision)
            let hasRepeat = all.contains {
                revisions.contains($0.revision) && !different.contains($0.revision)
            }
            return key != Self.expiringKey && !hasRepeat
                && placeCount(of: key, after: all[first].revision) + 1 < Self.versionsMax
                && all[first].revision > max(keptSince(of: key), importedAt)
        }
        if isKept { throw Violation("undo: the changes of \(revisions) are missing") }
    }
}
