// Lists the last versions of one key (rule 40).

extension Store {
    /// The last versions of a key, newest first. Only the events have those of expiring keys.
    ///
    /// A write that has repeated a value is listed only while it is current, and does not count among the 10.
    public func lastVersions(of key: [UInt8]) -> [(kind: Event.Kind, record: Record)] {
        knownVersions(of: key, countMax: VersionList.countMax)
    }

    /// The same with another limit. Only the events have more than 10 versions.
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
            // Only a mark may be left of a version with a TTL or lease between the two.
            let removesExpiry = kept.contains {
                $0.mark == .expiring && $0.revision > earlier.revision && $0.revision < record.revision
            }
            return record.repeats(earlier) && !(removesExpiry && rules.takesBackTTLs)
        }
        let different = all.indices.lazy.filter { !isRepeat($0) }.prefix(countMax)
        return (isRepeat(0) ? [all[0]] : []) + different.map { all[$0] }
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
