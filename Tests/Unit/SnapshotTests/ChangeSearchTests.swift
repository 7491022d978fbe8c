// Searches by period, and comparisons of two states, agree with a model of all states (rule 40).
import RastKeyValue
import TestSupport
import Testing

@Suite("searches and comparisons")
struct ChangeSearchTests {
    /// Up to 48 keys, and one state for each revision with the time that selects it.
    private func history(
        format: Int, events: Int, budget: Int
    ) -> (model: Modelled, times: [Revision: PastPoint]) {
        var random = SplitMix64(seed: UInt64(budget + events))
        var (model, times) = (
            Modelled(events: events, budget: budget, format: format), [Revision: PastPoint]()
        )
        for _ in 0..<1_000 {
            model.now += 10
            let key = "\(random.below(4))/\(random.below(1 + random.below(12)))"
            switch random.below(20) {
            case 0..<12: model.put(key, "\(random.below(5))")
            case 12: model.put(key, "t", .ttl(milliseconds: 100))
            case 13: model.put((0..<4).map { "\($0)/\(random.below(12))" }, "all")
            case 14..<17: model.delete(prefix: key)
            default: model.apply { Command.appendExpire([], at: $0, to: &$1) }
            }
            times[model.store.revision] = .time(milliseconds: 1_800_000_000_000 + Int(model.now) - 1_000)
        }
        return (model, times)
    }

    @Test(
        "a period has the changes of the whole list, whether it is given by revisions or times",
        arguments: [10, 11])
    func periods(format: Int) throws {
        let (model, times) = history(format: format, events: 1, budget: 40_000)
        var (random, effort) = (SplitMix64(seed: 1), 0)
        func changes(_ filter: ChangeFilter, limit: Int) -> [[UInt64]] {
            model.store.lastChanges(
                in: .all, limit: limit, includesExpiring: true, matching: filter, effort: &effort
            ).map { [$0.moment.revision.rawValue, UInt64($0.putCount), UInt64($0.deletedCount)] }
        }
        let (all, revisions) = (changes(ChangeFilter(), limit: 10_000), times.keys.sorted())
        try #require(all.count > 100)
        for _ in 0..<50 {
            let bounds = (0..<2).map { _ in revisions[random.below(revisions.count)] }.sorted()
            let limit = 1 + random.below(60)
            let expected = all.filter { $0[0] > bounds[0].rawValue && $0[0] <= bounds[1].rawValue }.prefix(
                limit)
            let byRevision = ChangeFilter(from: .revision(bounds[0]), to: .revision(bounds[1]))
            #expect(changes(byRevision, limit: limit) == Array(expected))
            let byTime = ChangeFilter(from: times[bounds[0]], to: times[bounds[1]])
            #expect(changes(byTime, limit: limit) == Array(expected))
        }
    }

    @Test(
        "a comparison is right about each key that it shows, and names each difference that it leaves out",
        arguments: [10, 11], [(1, 0), (1, 6_000), (1, 1 << 20), (300, 6_000), (10_000, 0)])
    func comparisons(format: Int, limits: (events: Int, budget: Int)) throws {
        let (model, times) = history(format: format, events: limits.events, budget: limits.budget)
        var (random, shownCount) = (SplitMix64(seed: 2), 0)
        let revisions = times.keys.sorted()
        for round in 0..<100 {
            let bounds = (0..<2).map { _ in revisions[revisions.count - 1 - random.below(1 + 5 * round)] }
            let points = try bounds.map { round % 2 == 0 ? .revision($0) : try #require(times[$0]) }
            let (old, new) = (try #require(model.states[bounds[0]]), try #require(model.states[bounds[1]]))
            let pages = try pages(
                of: model.store, from: points[0], to: points[1], limit: 1 + random.below(30))
            let changed = pages.flatMap(\.changed)
            let shown = changed.compactMap { ($0.old ?? $0.new)?.key }
            for (key, change) in zip(shown, changed) {
                #expect([change.old?.value, change.new?.value] == [old[key]?.value, new[key]?.value])
                #expect(old[key]?.value != new[key]?.value)
            }
            let named = shown + pages.flatMap { $0.skipped + $0.unknown }.map(\.key)
            #expect(Set(named).count == named.count, "no key is on two pages")
            let gaps = pages.flatMap(\.gaps)
            for key in Set(old.keys).union(new.keys) where old[key]?.value != new[key]?.value {
                let isExpiring = [old[key], new[key]].contains { $0?.value == Array("t".utf8) }
                let isInGap = gaps.contains {
                    !key.lexicographicallyPrecedes($0.first) && !$0.last.lexicographicallyPrecedes(key)
                }
                #expect(named.contains(key) || isExpiring || isInGap, "\(key) in round \(round)")
                #expect(!isExpiring || !shown.contains(key))
            }
            if limits.events == 10_000 { #expect(gaps.isEmpty && pages.allSatisfy(\.unknown.isEmpty)) }
            shownCount += shown.count
        }
        if limits != (1, 0) { #expect(shownCount > 100) }
    }

    private func pages(
        of store: Store, from old: PastPoint, to new: PastPoint, limit: Int
    ) throws -> [Differences] {
        var pages = [try store.differences(in: .all, from: old, to: new, limit: limit)]
        while let key = pages.last?.lastKey {
            pages.append(try store.differences(in: KeyRange.all.after(key), from: old, to: new, limit: limit))
        }
        return pages
    }

    @Test("a page of a comparison ends with the value that exceeds its size")
    func pageBytes() throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: 10)
        for key in ["a", "b", "c"] { model.put(key, String(repeating: "x", count: 1_000)) }
        let page = try model.store.differences(
            in: .all, from: .revision(.empty), to: model.present, limit: 10, bytesMax: 1_500)
        #expect(page.changed.count == 2)
        #expect(page.lastKey == Array("b".utf8))
    }
}
