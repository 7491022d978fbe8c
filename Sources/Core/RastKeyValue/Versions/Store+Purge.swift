// Purges the past values of keys from the versions and the watch history (rules 33 and 40).

extension Store {
    /// Drops the kept values of a range, and all events before its last change up to a point.
    mutating func forget(_ range: KeyRange, through point: PastPoint, _ at: ClusterTime) -> Reply {
        advance(to: at)
        let end = firstRevision(after: point)
        var last: Revision?
        let visits = history.forEach(after: .end(of: Revision(0)), in: range) { event in
            guard event.revision < end else { return false }
            last = event.revision
            return true
        }
        effort += visits / 8
        if let last, history.previousFloor != nil { history.compact(before: last) }
        let count = versions.forget(range)
        effort += count
        stateHash.mix(UInt64(count))
        return finish(.forget, .deleted(count: count, revision: revision))
    }

    private mutating func firstRevision(after point: PastPoint) -> Revision {
        if case .revision(let last) = point { return min(last, revision).next }
        // Times can go back, so a binary search could miss it.
        var (first, visits) = (revision.next, 0)
        history.forEach(after: .end(of: Revision(0))) { event in
            visits += 1
            if !point.includes(event.record.moment) { first = event.revision }
            return first != event.revision
        }
        effort += visits / 8
        return first
    }
}
