// Applies an import: keys keep the revisions of their source, and their past ends (rule 41).
internal import RastJSON

extension Store {
    /// Changes all keys or none.
    mutating func apply(_ keyImport: KeyImport, _ at: ClusterTime) -> Reply {
        guard revision.rawValue + 1 < Revision.largest.rawValue else { return malformed() }
        advance(to: at)
        guard keyImport.condition ?? revision == revision else {
            return finish(.conditionFailed, .conditionFailed(current: revision))
        }
        effort += keyImport.keys.count
        var changed = self
        // A watch may begin at the present revision, so no client may hold the one before it.
        changed.revision = max(revision.next, keyImport.after).next
        var deletedCount = 0
        for key in keyImport.keys {
            if let value = key.value {
                if let refusal = changed.put(key, value) { return finish(.refused, refusal) }
            } else if let old = changed.tree.remove(key.key.span) {
                changed.leases.updateIndexes(from: old, to: nil)
                changed.bytes -= old.keyCount + old.valueCount
                changed.stateHash.mix(key.key.span)
                deletedCount += 1
            }
        }
        self = changed
        endPast(of: keyImport.keys)
        stateHash.mix(revision.rawValue)
        return finish(.importKeys, .deleted(count: deletedCount, revision: revision))
    }

    /// Returns the reply if the key is refused.
    private mutating func put(_ key: KeyImport.CopiedKey, _ value: [UInt8]) -> Reply? {
        let old = tree.record(key.key.span)
        let expiry: KeyExpiry
        switch leases.expiry(key.lease == 0 ? .unbounded : .lease(key.lease), for: old, now: clusterTime) {
        case .success(let requested): expiry = requested
        case .failure(.leaseNotFound): return .leaseNotFound(at: nil)
        case .failure(.leaseFull): return .leaseFull(at: nil)
        }
        let numbers =
            key.numbers ?? KeyImport.SourceNumbers(createdRevision: revision, revision: revision, version: 1)
        // The time of the write in the source is not known.
        let record = Record(
            key: key.key.span, value: value.span, contentType: Span(), revision: numbers.revision,
            createdRevision: numbers.createdRevision, version: numbers.version, expiry: expiry)
        tree.put(record)
        leases.updateIndexes(from: old, to: record)
        bytes += value.count - (old?.valueCount ?? -key.key.count)
        stateHash.mix(record)
        return nil
    }

    /// Earlier revisions are the source's now. So this store's events say nothing about them, and neither do
    /// the versions of the imported keys. In format 4, all other keys lose their versions too.
    private mutating func endPast(of keys: [KeyImport.CopiedKey]) {
        let start = WriteMoment(revision, stamp(at: clusterTime))
        let (lastCompaction, kept) = (history.lastCompaction, versions)
        self = withoutHistory(at: revision)
        history.lastCompaction = lastCompaction
        guard var summary = kept.summary else { return }
        if kept.rules.keepsVersionsPerFolder {
            versions = kept
            for key in keys { versions.endPast(of: key.key.span, at: start) }
            // Only a gap records the import for watches.
            if keys.isEmpty, case let least = [UInt8(0)] { versions.noteImport(of: least.span, at: start) }
        } else {
            (summary.start, summary.floor) = (start, start)
            versions.summary = summary
        }
    }
}
