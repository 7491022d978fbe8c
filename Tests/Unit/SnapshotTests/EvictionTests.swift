// In formats 6 to 9, the work of an entry grows with its request, and not with the store.
import RastKeyValue
import RastSnapshot
import TestSupport
import Testing

@Suite("eviction of versions")
struct EvictionTests {
    @Test("small writes continue a large eviction in small steps, and alike in a copy from a snapshot")
    func smallSteps() throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: 9)
        // One revision, whose writes are not in the order of their keys.
        let keys = (0..<200).map { "jobs/\($0 * 77 % 200)/state" }
        for _ in 0..<2 { model.put(keys, "x") }
        model.hasUpkeep = false
        model.setClock(1_800_000_000_000, budget: 10_000)
        var writes = 0
        while model.isOverBudget, writes < 100 {
            let before = model.store.effort
            model.put(keys[writes], "y")
            #expect(model.store.effort - before < 25)
            if writes % 3 == 0 { try model.reload() }
            writes += 1
        }
        #expect((15..<30).contains(writes))
    }

    @Test("a write frees as much as it adds, and no more")
    func steadyWrites() {
        var model = Modelled(events: 1, budget: 100_000, format: 9)
        model.hasUpkeep = false
        for number in 0..<400 { for value in ["1", "2"] { model.put("jobs/\(number)/state", value) } }
        for _ in 0..<2 { model.put("large", String(repeating: "x", count: 30_000)) }
        #expect((99_500...100_000).contains(model.store.versions.bytes))
    }

    @Test("the leader's entries finish an eviction, 2,000 steps at a time")
    func upkeep() {
        var model = Modelled(events: 1, budget: 1 << 20, format: 9)
        for part in [0, 0, 1, 1, 2, 2] { model.put((0..<500).map { "\(part)/\($0)" }, "x") }
        let index = model.store.appliedIndex
        model.setClock(1_800_000_000_000, budget: 0)
        #expect(model.store.appliedIndex == index + 3)
    }

    @Test(
        "from format 8 on, a budget of 0 creates no list, once the earlier ones are gone", arguments: [7, 8])
    func noBudget(format: Int) throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: format)
        for value in ["1", "2"] { model.put("app/a", value) }
        model.setClock(1_800_000_000_000, budget: 0)
        try model.reload()
        let before = model.present
        let index = model.store.appliedIndex
        model.put("app/a", "3")
        model.delete(prefix: "app/a")
        #expect(model.store.appliedIndex - index == (format == 8 ? 2 : 4), "further entries evict lists")
        model.put("other", "1")
        #expect(model.plan("app/", to: before) == nil, "the deleted key must not seem absent")
    }

    @Test("a key with large values keeps its last ones, and displaces no small key beside it")
    func largeKey() {
        var model = Modelled(events: 1, budget: 300_000, format: 9)
        for value in ["1", "2"] { model.put("app/small", value) }
        for number in 0..<8 { model.put("app/large", String(repeating: "\(number)", count: 80_000)) }
        #expect(model.values(of: "app/large").map(\.first) == ["7", "6", "5", "4"])
        #expect(model.values(of: "app/small") == ["2", "1"])
    }

    @Test("a tiny folder is spared among many larger ones with similar names")
    func tinyFolder() {
        var model = Modelled(events: 1, budget: 400_000, format: 9)
        for value in ["1", "2"] { model.put("t/50a/key", value) }
        for number in 0..<300 {
            for _ in 0..<2 { model.put("t/\(number * 37 % 300)/key", String(repeating: "x", count: 4_000)) }
        }
        #expect(model.store.versions.displacedCount > 150)
        #expect(model.values(of: "t/50a/key") == ["2", "1"])
    }

    @Test("among folders of similar size, the versions go exactly in the order of their age")
    func oldestFirst() {
        var model = Modelled(events: 1, budget: 100_000, format: 9)
        let keys = (0..<500).map { "jobs/\($0 * 37 % 500)/state" }
        for (number, key) in keys.enumerated() {
            for _ in 0..<2 { model.put(key, String(repeating: "x", count: number * number % 400)) }
        }
        let counts = keys.map { model.values(of: $0).count }
        #expect(counts.first == 1)
        #expect(counts == counts.sorted())
    }

    @Test(
        "a copy from a snapshot continues the eviction of a change with the same keys", arguments: [150, 600])
    func condemnedLists(count: Int) throws {
        var model = Modelled(events: 1, budget: 100_000, format: 9)
        model.hasUpkeep = false
        let keys = (0..<count).map { "logs/\($0 * 77 % count)" }
        for value in ["1", "2"] { model.put(keys, value) }
        for number in 0..<400 {
            for value in ["1", "2"] { model.put("app/\(number)", value) }
            if number % 50 == 0 { model.put(keys[number / 50], "3") }
            if number % 20 == 0 { try model.reload() }
        }
        #expect(keys.dropFirst(8).allSatisfy { model.values(of: $0) == ["2"] })
    }

    @Test("a merge of gaps does not read all expiring keys between them", arguments: [5, 6])
    func expiringKeys(format: Int) {
        var model = Modelled(events: 1, budget: 1 << 20, format: format)
        for _ in 0..<2 { model.put(["s/a"], "x", .ttl(milliseconds: 1_000)) }
        model.put((0..<100).map { "s/m\($0)" }, "x", .ttl(milliseconds: 1_000))
        model.put("s/n", "without a TTL")
        for _ in 0..<2 { model.put((0..<300).map { "s/z\($0)" }, "x", .ttl(milliseconds: 1_000)) }
        let first = model.store.versions.lists?.gapRecords.first.map {
            String(decoding: $0.value, as: UTF8.self)
        }
        #expect(first == (format == 5 ? "s/a" : "s/z99"))
    }

    @Test("the search for a free lease id skips through a long run of chosen ones", arguments: [5, 6])
    func leaseID(format: Int) {
        var model = Modelled(events: 1, budget: 0, format: format)
        let first = model.store.appliedIndex + 101
        for id in first..<first + 100 {
            model.apply { Command.appendGrant(id, ttlMilliseconds: 5_000, at: $0, to: &$1) }
        }
        let reply = model.apply { Command.appendGrant(nil, ttlMilliseconds: 5_000, at: $0, to: &$1) }
        #expect(reply == .granted(lease: first + (format == 5 ? 100 : 128), ttlMilliseconds: 5_000))
    }

    @Test("entries of format 5 have the results of 0.4.0, and format 6 continues from them")
    func upgrade() throws {
        var model = Modelled(events: 1, budget: 60_000, format: 5)
        model.churn(0..<2_000)
        #expect(model.versionsDigest == 887_142_576_957_706_308)
        model.apply { $1 += "{\"at\":\($0.milliseconds),\"members\":{\"format\":6}}".utf8 }
        for start in [2_000, 2_200] {
            model.churn(start..<start + 200)
            try model.reload()
        }
        #expect(model.store.rules.evictsIncrementally)
    }

    @Test(
        "entries of format 7 have the results of 0.6.0, with keys and subfolders side by side",
        .needsOptimisation,
        arguments: [(1, 5_914_095_405_911_600_763), (2, 16_296_397_455_241_607_910)] as [(UInt64, UInt64)])
    func releasedResults(seed: UInt64, expected: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var model = Modelled(events: 1, budget: 150_000, format: 7)
        var digest: UInt64 = 0
        for step in 0..<4_000 {
            model.changeUnevenFolders(&random)
            if step % 50 == 0 { digest = digest &* 31 &+ model.versionsDigest }
            if step % 1_000 == 999 { try model.reload() }
        }
        #expect(digest == expected)
    }
}

extension Modelled {
    /// Evicts versions, and leaves more gaps than fit into their memory.
    fileprivate mutating func churn(_ numbers: Range<Int>) {
        for number in numbers {
            let folder = "\(number % 7 / 3)/\(number * 7_919 % 1_501)/"
            put(folder + "state", String(repeating: "x", count: number * number % 500))
            if number % 5 > 0 { delete(prefix: number % 101 == 0 ? String(folder.prefix(3)) : folder) }
        }
    }

    /// Changes one key or several, in folders of very different sizes. Some keys have a folder's name.
    fileprivate mutating func changeUnevenFolders(_ random: inout SplitMix64) {
        let parent = ["", "t/", "t/u/"][random.below(3)]
        let keys = (0..<(random.below(5) == 0 ? 6 : 1)).map { _ in
            let number = random.below(60)
            return parent + "\(number)" + ["", "/", "/a", "/b"][random.below(4)]
        }
        let isSmall = keys[0].dropFirst(parent.count).hasPrefix("1")
        let bytes = random.below(400) == 0 ? 70_000 : isSmall ? 0 : random.below(3_000)
        if random.below(100) == 0 { return delete(prefix: keys[0]) }
        put(Set(keys).sorted(), String(repeating: "x", count: bytes / keys.count))
    }

    fileprivate var versionsDigest: UInt64 {
        var records = store.versions.lists?.gapRecords ?? []
        store.versions.lists?.forEachList(in: .all) {
            records += $0.entries
            return true
        }
        return records.reduce(0) { digest, record in
            (record.key + record.value).reduce(digest ^ record.revision.rawValue) { $0 &* 31 &+ UInt64($1) }
        }
    }
}
