// Checks that a search lists only true changes, and lists or names all of them (rule 40).
internal import RastKeyValue

/// One search among the keys of the ``VersionModel``.
struct SearchCheck {
    /// The result, from the store or from the API.
    struct Page {
        let changes: [(revision: Revision, keys: [String], count: Int, missingCount: Int)]
        let hasMore: Bool
        /// A key is a range of one.
        let unseen: [(first: [UInt8], last: [UInt8])]
        let unseenThrough: Revision?

        init(_ found: FoundChanges) {
            changes = found.changes.map { change in
                let keys = change.keys.map { String(decoding: $0, as: UTF8.self) }
                return (
                    change.moment.revision, keys, change.putCount + change.deletedCount, change.missingCount
                )
            }
            hasMore = found.hasMore
            unseen = found.unseen.keys.map { (first: $0, last: $0) } + found.unseen.gaps
            unseenThrough = found.unseen.through
        }

        init(_ body: JSONMembers) {
            changes = body["changes"].elements.map { change in
                let count = Int(change.number("put") ?? 0) + Int(change.number("deleted") ?? 0)
                return (change.revision(), change["keys"].texts, count, Int(change.number("missing") ?? 0))
            }
            hasMore = body.isTrue("more")
            let keys = body["unknown"].texts.map { (first: Array($0.utf8), last: Array($0.utf8)) }
            let gaps = body["gaps"].elements.map {
                (first: $0.bytes("first") ?? [], last: $0.bytes("last") ?? [])
            }
            unseen = keys + gaps
            unseenThrough = body.number("unknownThrough").map { Revision($0) }
        }

        func names(_ key: String, at revision: Revision) -> Bool {
            revision <= unseenThrough ?? .empty
                || unseen.contains {
                    !key.utf8.lexicographicallyPrecedes($0.first)
                        && !$0.last.lexicographicallyPrecedes(key.utf8)
                }
        }
    }

    let prefix: String
    let filter: ChangeFilter
    let includesExpiring: Bool
    let model: VersionModel
    /// The revision of the searched store.
    let revision: Revision
    /// That store had all events after this revision.
    let eventsFloor: Revision
    /// The events after this revision had their previous records.
    var previousFloor = Revision.largest

    private var keys: [String] { VersionModel.keys(in: prefix) }

    func problem(of page: Page) -> String? {
        guard let text = falseChange(in: page) ?? omission(in: page) ?? needlessDoubt(in: page) else {
            return nil
        }
        let found = page.changes.map(\.revision)
        return "search: at revision \(revision), \(filter) finds \(found) in \(prefix), but \(text)"
    }

    private func falseChange(in page: Page) -> String? {
        for listed in page.changes {
            guard listed.count == Set(listed.keys).count else { return "miscounts \(listed.revision)" }
            for key in listed.keys {
                let change = model.changes(of: key).last { $0.revision == listed.revision }
                guard let change, keys.contains(key), matches(change) else {
                    return "\(key) has no such change at \(listed.revision)"
                }
            }
        }
        return nil
    }

    /// A change may be omitted only if the events and the key no longer have it. Its key must then be named,
    /// and it must count towards the size of its revision.
    private func omission(in page: Page) -> String? {
        let oldest = page.hasMore ? page.changes.last?.revision ?? .empty : .empty
        var missingCounts = page.changes.map(\.missingCount)
        for key in keys {
            let current = model.changes(of: key).last { $0.revision <= revision && $0.record != nil }
            let isPresent = model.record(of: key, at: revision) != nil
            let due = model.differentChanges(of: key) + (isPresent ? [current].compactMap(\.self) : [])
            for change in due
            where change.revision >= oldest && change.revision <= revision && matches(change) {
                let place = page.changes.firstIndex { $0.revision == change.revision }
                if let place, page.changes[place].keys.contains(key) { continue }
                let previous = model.record(of: key, at: Revision(change.revision.rawValue - 1))
                let endsPermanence = previous?.hasExpiry == false && change.revision > previousFloor
                guard includesExpiring || endsPermanence || (change.record ?? previous)?.hasExpiry != true
                else { continue }
                if change.revision > eventsFloor || isPresent && change.revision == current?.revision {
                    return "omits the known change of \(key) at \(change.revision)"
                }
                guard page.names(key, at: change.revision) else {
                    return "does not name \(key), whose change at \(change.revision) it omits"
                }
                guard let place, change.revision > page.unseenThrough ?? .empty,
                    change.record?.hasExpiry != true, previous?.hasExpiry != true
                else { continue }
                missingCounts[place] -= 1
                if missingCounts[place] < 0 { return "shows \(change.revision) as smaller than it was" }
            }
        }
        return nil
    }

    /// Nothing is unknown about a period within the events.
    private func needlessDoubt(in page: Page) -> String? {
        var isWithinEvents = page.hasMore && page.changes.allSatisfy { $0.revision > eventsFloor }
        if case .revision(let from) = filter.from, from >= eventsFloor { isWithinEvents = true }
        let hasDoubt = !page.unseen.isEmpty || page.changes.contains { $0.missingCount > 0 }
        return isWithinEvents && hasDoubt ? "calls changes unknown that the events have" : nil
    }

    private func matches(_ change: VersionModel.Change) -> Bool {
        func isReached(by point: PastPoint) -> Bool {
            switch point {
            case .revision(let revision): change.revision <= revision
            case .time(let time): model.times.seconds(of: change.revision) <= time / 1_000
            }
        }
        return filter.from.map(isReached) != true && filter.to.map(isReached) != false
            && (filter.writer == nil || filter.writer == change.writer.map { Array($0.utf8) })
    }
}
