// The recent changes of a range equal those of a scan, and their cost follows the answer (rule 40).
import RastKeyValue
import RastSnapshot
import TestSupport
import Testing

@Suite("recent changes")
struct RecentChangeTests {
    /// A change as a client sees it.
    private struct ListedChange: Equatable {
        let moment: WriteMoment
        let counts: [Int]
        let keys: [[UInt8]]
    }

    private func listed(
        _ store: Store, _ prefix: String, limit: Int, includesExpiring: Bool = true
    ) -> (changes: [ListedChange], effort: Int) {
        let search = ChangeSearch(in: Modelled.folder(prefix), of: store, includesExpiring: includesExpiring)
        let rows = search.latest(limit: limit).changes.map {
            ListedChange(moment: $0.moment, counts: [$0.putCount, $0.deletedCount], keys: $0.keys)
        }
        return (rows, search.effort)
    }

    /// Reads all keys, versions and events.
    private func scanned(_ store: Store, _ prefix: String, limit: Int) -> [ListedChange] {
        var records = Array(Modelled.keys(of: store, in: Modelled.folder(prefix)).values)
        // The marks of a deletion and of an expiry, as in the storage format.
        let removals = [Revision(2), Revision(3)]
        store.versions.view(of: Modelled.folder(prefix)).forEachList { list in
            records += list.entries.filter { $0.version > 0 || removals.contains($0.createdRevision) }
            return true
        }
        records.removeAll { $0.revision > store.history.floor }
        store.history.forEach(after: .end(of: store.history.floor)) { event in
            if event.record.key.starts(with: prefix.utf8) { records.append(event.record) }
            return true
        }
        let changes = Dictionary(grouping: records, by: \.revision).sorted { $0.key > $1.key }
        return changes.prefix(limit).map { revision, records in
            ListedChange(
                moment: WriteMoment(revision, records[0].stamp),
                counts: [records.count { $0.version > 0 }, records.count { $0.version == 0 }],
                keys: Array(records.map(\.key).sorted { $0.lexicographicallyPrecedes($1) }.prefix(10)))
        }
    }

    @Test(
        "they equal those of a scan, also in a copy from a snapshot", .needsOptimisation,
        arguments: [0, 40_000, 1 << 20], [10, 11])
    func model(budget: Int, format: Int) throws {
        var random = SplitMix64(seed: UInt64(budget))
        var model = Modelled(events: 1, budget: budget, format: format)
        for step in 0..<1_200 {
            model.now += 10
            let key = "\(random.below(4))/\(random.below(100))"
            switch random.below(20) {
            case 0..<10: model.put(key, "\(step)")
            case 10, 11: model.put(key, "t", .ttl(milliseconds: 1_000))
            case 12, 13: model.put((0..<12).map { "\(key)/\($0)" }, "\(step)")
            case 14..<17: model.delete(prefix: key)
            case 17: model.apply { Command.appendForget(Modelled.folder(key), at: $0, to: &$1) }
            default: model.apply { Command.appendExpire([], at: $0, to: &$1) }
            }
            if step % 300 == 150 { try model.reload() }
            guard step % 10 == 0 else { continue }
            let prefix = String(key.prefix(random.below(4)))
            let limit = [1, 20, 500][random.below(3)]
            let expected = scanned(model.store, prefix, limit: limit)
            #expect(listed(model.store, prefix, limit: limit).changes == expected, "step \(step)")
        }
    }

    @Test("without expiring keys, they keep the writes of such a key up to the one that gave it a TTL")
    func expiring() {
        var model = Modelled(events: 1, budget: 1 << 20)
        for key in ["config", "deleted", "expired", "alive"] { model.put(key, "1") }
        for key in ["deleted", "expired", "session"] { model.put(key, "2", .ttl(milliseconds: 1_000)) }
        model.put("alive", "2", .ttl(milliseconds: 60_000))
        model.delete(prefix: "deleted")
        model.delete(prefix: "config")
        model.now += 2_000
        model.apply { Command.appendExpire([], at: $0, to: &$1) }
        func revisions(includesExpiring: Bool) -> [UInt64] {
            listed(model.store, "", limit: 100, includesExpiring: includesExpiring).changes
                .map(\.moment.revision.rawValue)
        }
        #expect(revisions(includesExpiring: true) == [12, 11, 10, 9, 5, 4, 3, 2])
        #expect(revisions(includesExpiring: false) == [11, 9, 7, 6, 5, 4, 3, 2])
    }

    /// 30,000 keys that were written one by one in no order, and then 3,000 that expire. It has one event.
    private func largeStore() -> Modelled {
        var model = Modelled(events: 1, budget: 1 << 20)
        for number in 0..<5 { model.put("quiet/\(number)", "1") }
        for number in 0..<30_000 { model.put("busy/\(number * 7_919 % 30_000)", "1") }
        for number in 0..<3_000 { model.put("busy/\(number * 10)-alive", "1", .ttl(milliseconds: 60_000)) }
        model.delete(prefix: "busy/29999")
        return model
    }

    @Test(
        "the last changes of any folder take a few leaves of the tree, also after a restart",
        .needsOptimisation)
    func cost() throws {
        let store = largeStore().store
        for store in [store, try decoded(encoded(store)).store] {
            for prefix in ["", "busy/", "busy/1", "quiet/"] {
                for includesExpiring in [true, false] {
                    let (changes, effort) = listed(
                        store, prefix, limit: 3, includesExpiring: includesExpiring)
                    #expect(changes.count == 3)
                    #expect(effort < 1_500, "\(prefix), \(includesExpiring)")
                }
            }
            var effort = 0
            #expect(store.earliestStates(in: .all, effort: &effort).revert.cause == .start)
            #expect(effort < 100, "keys in their first version have lost nothing")
        }
    }

    @Test("the search for the earliest state reads no keys that changed before it")
    func earliest() {
        var model = Modelled(events: 1, budget: 16 << 20)
        for value in ["1", "2"] {
            for part in 0..<10 { model.put((0..<500).map { "\(part)/\($0)" }, value) }
        }
        for number in 0..<12 { model.put("5/busy", "\(number)") }
        var effort = 0
        let revert = model.store.earliestStates(in: .all, effort: &effort).revert
        #expect(revert.moment.revision.rawValue == model.store.revision.rawValue - 10)
        #expect(revert.key == Array("5/busy".utf8))
        #expect(effort < 500)
    }
}
