// Lists the last versions of one key (rule 40).

extension Store {
    /// The last versions of a key, newest first. Only the events have those of expiring keys.
    ///
    /// A write that has repeated a value is listed only while it is current, and does not count among the 10.
    public func lastVersions(of key: [UInt8]) -> [(kind: Event.Kind, record: Record)] {
        let known = knownVersions(of: key, countMax: VersionList.countMax)
        guard known.count > VersionList.countMax,
            versions.list(of: key).entries.hasExpiry(between: known[1].record, and: known[0].record)
        else { return known }
        return known.dropLast()
    }

    /// The same with another limit. Only the events have more than 10 versions.
    ///
    /// Before format 11, a value that is restored after a TTL counts as a repeat here. Logged reverts
    /// depend on that.
    public func knownVersions(of key: [UInt8], countMax: Int) -> [(kind: Event.Kind, record: Record)] {
        let kept = versions.list(of: key).entries
        var found = (kept + [record(key.span)].compactMap { $0 })
            .compactMap { record in record.eventKind.map { (kind: $0, record: record) } }
        // A frequently written key has many events, but only those after its last kept values can be listed.
        let start = found.dropLast(countMax).last?.record.revision ?? Revision(0)
        history.forEach(after: .end(of: start), in: KeyRange(key: key)) { event in
            if let previous = event.previous, previous.revision <= oldestReadable {
                found.append((.put, previous))
            }
            found.append((event.kind, event.record))
            return true
        }
        var all: [(kind: Event.Kind, record: Record)] = []
        for version in found.sorted(by: { $0.record.revision > $1.record.revision })
        where version.record.revision != all.last?.record.revision {
            all.append(version)
        }
        func isRepeat(_ index: Int) -> Bool {
            guard rules.keepsSortedRuns, index + 1 < all.count else { return false }
            let (record, earlier) = (all[index].record, all[index + 1].record)
            let removesExpiry = kept.hasExpiry(between: earlier, and: record)
            return record.repeats(earlier) && !(removesExpiry && rules.takesBackTTLs)
        }
        let different = all.indices.lazy.filter { !isRepeat($0) }.prefix(countMax)
        return (isRepeat(0) ? [all[0]] : []) + different.map { all[$0] }
    }
}

extension [Record] {
    /// Whether these kept versions have a mark for one with a TTL or lease between two records.
    fileprivate func hasExpiry(between earlier: Record, and later: Record) -> Bool {
        contains { $0.mark == .expiring && $0.revision > earlier.revision && $0.revision < later.revision }
    }
}

extension Record {
    /// The change that an entry among the versions stands for.
    var eventKind: Event.Kind? {
        switch mark {
        case nil: .put
        case .deleted: .delete
        case .expired: .expire
        case .lost, .expiring: nil
        }
    }
}
