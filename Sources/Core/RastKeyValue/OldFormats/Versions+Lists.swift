// Maintains the lists of formats 4 to 9, and converts them when format 10 is activated.

extension Versions {
    /// Follows each entry. Returns its effort.
    @inline(never)
    mutating func trimLists(beside tree: Tree) -> Int {
        let effort = lists?.trim(beside: tree) ?? 0
        if let removal = lists?.lastLostRemoval.take(), removal.revision > summary?.floor.revision ?? .largest
        {
            summary?.floor = removal
        }
        return effort
    }

    /// After a compaction in format 4, earlier states can be neither read nor restored.
    mutating func hideStates(before moment: WriteMoment) {
        guard var summary, moment.revision > summary.start.revision else { return }
        summary.start = moment
        if moment.revision > summary.floor.revision { summary.floor = moment }
        self.summary = summary
    }

    /// Turns the lists into the first archive.
    mutating func convertLists(beside tree: Tree) {
        guard let old = lists else { return }
        var repeatCounts: [Revision: Int] = [:]
        old.forEachList(in: .all) { list in
            let current = list.entries[0].withKey { tree.record($0) }
            let next = list.entries.dropFirst() + [current].compactMap(\.self)
            for (old, new) in zip(list.entries, next) where new.repeats(old) {
                repeatCounts[new.revision, default: 0] += 1
            }
            for version in list.keptVersions(before: current) { runs.archive.append(version) }
            return true
        }
        lists = old.withoutLists
        lists?.sizes = old.sizes.subtracting(repeatCounts)
        _ = runs.mergeAll()
    }
}

extension EvictableList {
    /// Joins each record with the mark that ends it, or else with the moment of the next record.
    fileprivate func keptVersions(before current: Record?) -> [KeptVersion] {
        var versions: [KeptVersion] = []
        var open: Record?
        for entry in entries + [current].compactMap(\.self) {
            guard let end = KeptVersion.End(entry.mark) else {
                if let open {
                    versions.extendList(at: 0, with: KeptVersion(open, .replaced, at: entry.moment))
                }
                open = entry
                continue
            }
            // Only the removal of a key with a TTL or lease follows another mark.
            let record = open.take() ?? entry.marked(.expiring, at: entry.moment)
            versions.extendList(at: 0, with: KeptVersion(record, end, at: entry.moment))
        }
        return versions
    }
}

extension KeptVersion.End {
    fileprivate init?(_ mark: VersionMark?) {
        switch mark {
        case nil, .lost: return nil
        case .expiring: self = .expiring
        case .deleted: self = .deleted
        case .expired: self = .expired
        }
    }
}

extension Store {
    /// In format 4, a compaction also ends the past states that the kept versions have.
    mutating func hideStates(before first: Revision) {
        // If the revision's event is gone, a later time stands in for its own.
        var stamp = stamp(at: clusterTime)
        history.forEach(after: .end(of: Revision(first.rawValue - 1))) { event in
            stamp = event.record.stamp
            return false
        }
        versions.hideStates(before: WriteMoment(first, stamp))
    }
}
