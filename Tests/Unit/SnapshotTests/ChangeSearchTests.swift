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
        arguments: [10, 11], [1, 300])
    func periods(format: Int, events: Int) throws {
        let (model, times) = history(format: format, events: events, budget: 40_000)
        var random = SplitMix64(seed: 1)
        func changes(_ filter: ChangeFilter, limit: Int) -> [[UInt64]] {
            let search = ChangeSearch(in: .all, of: model.store, includesExpiring: true, matching: filter)
            return search.latest(limit: limit).changes.map {
                [$0.moment.revision.rawValue, UInt64($0.putCount), UInt64($0.deletedCount)]
            }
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
        "a search lists each change, or names its key and counts it towards its revision",
        arguments: [10, 11], [(1, 0), (1, 6_000), (1, 1 << 20), (300, 6_000), (10_000, 0)])
    func completeness(format: Int, limits: (events: Int, budget: Int)) throws {
        let (model, times) = history(format: format, events: limits.events, budget: limits.budget)
        var random = SplitMix64(seed: 3)
        let revisions = times.keys.sorted()
        for round in 0..<40 {
            let start = random.below(revisions.count - 1)
            let period = revisions[start...].prefix(2 + random.below(30))
            let bounds = [period[start], period[period.endIndex - 1]]
            let points = try bounds.map { round % 2 == 0 ? .revision($0) : try #require(times[$0]) }
            let includesExpiring = round % 4 < 2
            let found = ChangeSearch(
                in: .all, of: model.store, includesExpiring: includesExpiring,
                matching: ChangeFilter(from: points[0], to: points[1])
            ).latest(limit: 100)
            if limits.events == 10_000 { #expect(found.unseen.keys.isEmpty && found.unseen.gaps.isEmpty) }
            for (before, revision) in zip(period, period.dropFirst()) {
                let (old, new) = (try #require(model.states[before]), try #require(model.states[revision]))
                let change = found.changes.first { $0.moment.revision == revision }
                let omitted = Set(old.keys).union(new.keys).filter {
                    old[$0]?.value != new[$0]?.value && change?.keys.contains($0) != true
                }
                let permanent = omitted.filter {
                    ![old[$0]?.value, new[$0]?.value].contains(Array("t".utf8))
                }
                for key in includesExpiring ? omitted : permanent {
                    let isInGap = found.unseen.gaps.contains {
                        !key.lexicographicallyPrecedes($0.first) && !$0.last.lexicographicallyPrecedes(key)
                    }
                    let isCounted = change?.keys.count == 10
                    #expect(found.unseen.keys.contains(key) || isInGap || isCounted, "\(key) at \(revision)")
                }
                guard let change else { continue }
                let unnamedCount = change.putCount + change.deletedCount - change.keys.count
                #expect(unnamedCount + change.missingCount >= permanent.count, "at \(revision)")
            }
        }
    }

    /// Revision 3 writes both keys, and one of them is then written twelve times.
    private func repairedPool(events: Int) -> Modelled {
        var model = Modelled(events: events, budget: 1 << 20)
        model.put("shop/pool", "good")
        model.put(["shop/color", "shop/pool"], "bad")
        for number in 0..<12 { model.put("shop/pool", "\(number)") }
        return model
    }

    private func search(_ model: Modelled, from: UInt64, to: UInt64) -> FoundChanges {
        let filter = ChangeFilter(from: .revision(Revision(from)), to: .revision(Revision(to)))
        return ChangeSearch(in: .all, of: model.store, includesExpiring: true, matching: filter).latest(
            limit: 9)
    }

    @Test("the events show a write whose version is gone")
    func fromEvents() {
        let found = search(repairedPool(events: 100), from: 2, to: 3)
        #expect(found.changes.map(\.putCount) == [2])
        #expect(found.unseen.keys.isEmpty)
    }

    @Test("beyond the events, a key is named only for the period of its lost versions")
    func lostVersions() {
        let model = repairedPool(events: 1)
        let found = search(model, from: 2, to: 3)
        #expect(found.changes.map { [$0.putCount, $0.missingCount] } == [[1, 1]])
        #expect(found.unseen.keys == [Array("shop/pool".utf8)])
        #expect(search(model, from: 4, to: 9).unseen.keys.isEmpty)
    }

    @Test("the deletion of a lost version with a TTL does not hide another key's lost deletion")
    func lostDeletions() {
        var model = Modelled(events: 1, budget: 1 << 20)
        model.put(["shop/offer", "shop/pool"], "good")
        model.put("shop/offer", "t", .ttl(milliseconds: 60_000))
        model.delete(prefix: "shop/")
        let deletion = model.store.revision.rawValue
        // The offer keeps the mark of its deletion, and the pool loses it.
        for number in 0..<11 { model.put("shop/offer", "\(number)") }
        for number in 0..<14 { model.put("shop/pool", "\(number)") }
        let found = search(model, from: deletion - 1, to: deletion)
        #expect(found.changes.map { [$0.deletedCount, $0.missingCount] } == [[1, 1]])
    }

    @Test("a search without expiring keys lists the write that ends a key's permanence", arguments: [1, 100])
    func endedPermanence(events: Int) {
        var model = Modelled(events: events, budget: 1 << 20)
        model.put("flag", "off")
        model.put(["flag", "session"], "on", .ttl(milliseconds: 60_000))
        model.put("flag", "longer", .ttl(milliseconds: 60_000))
        model.put("other", "1")
        let found = ChangeSearch(in: .all, of: model.store, includesExpiring: false).latest(limit: 9).changes
        #expect(found.map(\.moment.revision.rawValue) == [5, 3, 2])
        #expect(found.allSatisfy { $0.putCount == 1 && $0.deletedCount == 0 })
    }

    @Test("many counters become a range, and do not displace the name of another key")
    func manyLostKeys() {
        var model = Modelled(events: 1, budget: 1 << 24)
        for number in 0..<13 { model.put((100..<300).map { "count/\($0)" } + ["shop/pool"], "\(number)") }
        let unseen = search(model, from: 1, to: 3).unseen
        #expect(unseen.keys == [Array("shop/pool".utf8)])
        #expect(
            unseen.gaps.map { [$0.first, $0.last] } == [[Array("count/100".utf8), Array("count/299".utf8)]])
    }

    @Test("a search skips the indexed events of other folders, and finds its own among them")
    func indexedEvents() {
        var model = Modelled(events: 10_000, budget: 0)
        for round in 0..<30 {
            model.put((0..<200).map { "busy/\($0)" }, "\(round)")
            if round % 12 == 5 { model.put("quiet/a", "\(round)") }
        }
        while model.store.indexHistory(chunks: 2) {}
        let search = ChangeSearch(in: Modelled.folder("quiet/"), of: model.store, includesExpiring: true)
        #expect(search.latest(limit: 10).changes.map(\.moment.revision.rawValue) == [34, 21, 8])
        #expect(search.effort < 5_000)
    }

    @Test("a cancelled search stops reading", arguments: [1, 10_000])
    func cancellation(events: Int) {
        var model = Modelled(events: events, budget: 1 << 24)
        for number in 0..<3 { model.put((0..<1_000).map { "k/\($0)" }, "\(number)") }
        model.put("other", "1")
        var checksLeft = 10
        let search = ChangeSearch(in: .all, of: model.store, includesExpiring: true) {
            checksLeft -= 1
            return checksLeft < 0
        }
        _ = search.latest(limit: 10)
        #expect(search.effort < 500)
    }

    @Test("a key's history lists the write that removed a TTL, also if it restored the value")
    func removedTTL() {
        var model = Modelled(events: 1, budget: 1 << 20)
        model.put("flag", "off")
        model.put("flag", "on", .ttl(milliseconds: 60_000))
        for value in ["off", "later", "last"] { model.put("flag", value) }
        #expect(model.values(of: "flag") == ["last", "later", "off", "off"])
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
                let isRestorable = format >= 11 && old[key] != nil && new[key] != nil
                #expect(!isExpiring || isRestorable || !shown.contains(key))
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
