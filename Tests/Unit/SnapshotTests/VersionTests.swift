// Kept versions, past states and reverts, against a model that keeps every state (rule 40).
import RastKeyValue
import RastSnapshot
import TestSupport
import Testing

@Suite("versions of keys")
struct VersionTests {
    @Test(
        "a past state is exact or refused, also in a copy from a snapshot", .needsOptimisation,
        arguments: 0..<12 as Range<UInt64>, [4, 5, 6, 8, 10, 11]
    )
    func model(seed: UInt64, format: Int) throws {
        var random = SplitMix64(seed: seed)
        let budget = [format >= 8 ? 0 : 1_500, 6_000, 1 << 20][Int(seed % 3)]
        var model = Modelled(events: 1 + random.below(8), budget: budget, format: format)
        var (times, fromVersions) = ([Revision: Int](), 0)
        for step in 0..<300 {
            model.now += UInt64(random.below(700))
            let key = "\(random.below(3))/\(random.below(4))"
            let range = [KeyRange(key: Array(key.utf8)), KeyRange(prefix: Array(key.utf8.prefix(2)))][
                step % 2]
            let past = Revision(
                max(
                    1,
                    model.store.revision.rawValue
                        - min(model.store.revision.rawValue, UInt64(random.below(30)))))
            switch random.below(20) {
            case 0..<10:
                model.put(key, String(repeating: "\(step % 3)", count: random.below(9) == 0 ? 400 : 1))
            case 10 where key.hasPrefix("0"): model.put(key, "t", .ttl(milliseconds: 1_000))
            case 11, 12:
                model.apply { Command.appendDelete(range: range, idempotencyKey: nil, at: $0, to: &$1) }
            case 13: model.apply { Command.appendExpire([], at: $0, to: &$1) }
            case 14 where step % 4 == 0: model.apply { Command.appendForget(range, at: $0, to: &$1) }
            case 15:
                let behind = UInt64(random.below(format == 4 ? 3_000 : 1_300))
                model.setClock(1_800_000_000_000 + model.now - behind, budget: budget)
            case 16, 17: try revert(range, to: past, &model)
            default: break
            }
            model.store.history.forEach(after: .end(of: Revision(0))) {
                times[$0.revision] = Int($0.record.time)
                return true
            }
            let time = times[past] ?? 0
            let byTime = times.filter { $0.value <= time }.keys.max() ?? .empty
            #expect(
                !model.store.versions.repeatedTimes.isEmpty
                    || times.allSatisfy { $0.key < past ? $0.value <= time : $0.value >= time })
            for (point, revision) in [(PastPoint.revision(past), past), (.time(seconds: time), byTime)] {
                guard let then = try? model.store.rewound(to: point, for: PastKeys(range)) else { continue }
                let expected = model.states[revision]?.filter { range.contains($0.key.span) }
                let found = Modelled.keys(of: then, in: range)
                #expect(found.mapValues(\.value) == expected?.mapValues(\.value), "step \(step), \(point)")
                for (key, record) in found where record != expected?[key] {
                    #expect(format >= 10, "only a repeated value has the revision that introduced it")
                    #expect(record.revision < revision && model.states[record.revision]?[key] == record)
                }
                let stated = model.states[then.revision]?.filter { range.contains($0.key.span) }
                #expect(stated?.mapValues(\.value) == expected?.mapValues(\.value))
                if format < 10 { #expect(stated == expected) }
                if revision < model.store.oldestReadable { fromVersions += 1 }
            }
            #expect(!model.isOverBudget)
            // A node answers this query only in a format that it serves.
            var served = model
            if format < 10 { served.activate(format: 10 + step % 2) }
            checkEarliestStates(of: range, in: served.store)
            if step % 25 == 24 { try model.reload() }
        }
        #expect(fromVersions > (budget > 6_000 ? 100 : 0))
    }

    private func checkEarliestStates(of range: KeyRange, in store: Store) {
        let (revert, read) = store.earliestStates(in: range)
        for later in [0, 1, 5] as [UInt64] {
            let points = [revert, read].map {
                PastPoint.revision(min(store.revision, Revision($0.moment.revision.rawValue + later)))
            }
            #expect(throws: Never.self) { try RevertPlan(range, to: points[0], in: store) }
            #expect(throws: Never.self) { try store.rewound(to: points[1], for: PastKeys(range)) }
        }
    }

    private func revert(_ range: KeyRange, to past: Revision, _ model: inout Modelled) throws {
        let (before, revision) = (Modelled.keys(of: model.store, in: .all), model.store.revision)
        let reply = model.apply { Command.appendRevert(range, to: .revision(past), at: $0, to: &$1) }
        let (after, then) = (Modelled.keys(of: model.store, in: .all), try #require(model.states[past]))
        guard case .reverted(let result) = reply else {
            return #expect(reply == .failed(.compacted, at: nil) && after == before)
        }
        #expect(result.revision == (after == before ? revision : revision.next))
        for key in Set(before.keys).union(then.keys).union(after.keys) {
            if !range.contains(key.span) || result.skippedKeys.contains(key) {
                #expect(after[key] == before[key])
            } else if let old = then[key], old.expiry != .none, model.store.format >= 10,
                let new = before[key], new.createdRevision > past, new.expiry == .none
            {
                #expect(after[key] == nil, "a new permanent key is not deleted")
            } else if then[key]?.expiry.end != nil {
                #expect(
                    after[key] == then[key] || before[key] == nil && after[key] == nil,
                    "a key that had a TTL is not named")
            } else {
                #expect(after[key]?.value == then[key]?.value)
            }
        }
        #expect(result.skippedKeys.allSatisfy { $0.first == UInt8(ascii: "0") })
    }

    @Test(
        "expiring keys and a few large, busy ones displace no versions", .needsOptimisation,
        arguments: [4, 5, 6, 10, 11])
    func neighbours(format: Int) {
        var model = Modelled(events: 10, budget: 200_000, format: format)
        for number in 1...12 { model.put("config", "\(number)") }
        model.apply { Command.appendDelete(range: .all, idempotencyKey: nil, at: $0, to: &$1) }
        for number in 0..<1_000 {
            model.put("busy/\(number % 5)", String(repeating: "x", count: 9_000))
            model.put("session/\(number % 300)", "x", .ttl(milliseconds: 60_000))
        }
        #expect(model.values(of: "config") == ["delete"] + (4...12).reversed().map { "\($0)" })
    }

    @Test(
        "beyond the events, only formats before 10 refuse to delete a key that once had a TTL",
        arguments: [4, 5, 6, 10, 11]
    )
    func endedKey(format: Int) throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: format)
        for key in ["ended/t", "renewed/t"] { model.put(key, "1", .ttl(milliseconds: 60_000)) }
        for key in ["ended/u", "ended/t2"] { model.put(key, "1") }
        let past = PastPoint.revision(model.store.revision)
        model.apply {
            Command.appendDelete(
                range: KeyRange(key: Array("ended/t".utf8)), idempotencyKey: nil, at: $0, to: &$1)
        }
        for key in ["ended/t", "ended/t2", "ended/u"] { model.put(key, "2") }
        model.put("renewed/t", "2", .ttl(milliseconds: 60_000))
        for store in [model.store, try decoded(encoded(model.store)).store] {
            func plan(_ range: KeyRange) -> RevertReply? { try? RevertPlan(range, to: past, in: store).reply }
            #expect(plan(KeyRange(prefix: Array("ended/".utf8)))?.deletedCount == (format < 10 ? nil : 1))
            #expect(plan(KeyRange(key: Array("ended/t".utf8)))?.deletedCount == (format < 10 ? nil : 1))
            #expect(plan(KeyRange(key: Array("ended/t2".utf8)))?.restoredCount == 1)
            #expect(plan(KeyRange(prefix: Array("ended/u".utf8)))?.restoredCount == 1)
            #expect(plan(KeyRange(prefix: Array("renewed/".utf8)))?.skippedKeys == [Array("renewed/t".utf8)])
        }
    }

    @Test(
        "a write drops the versions of only a few keys, and of those that were changed longest ago",
        .needsOptimisation,
        arguments: [4, 5, 6])
    func boundedTrim(format: Int) {
        var model = Modelled(events: 1, budget: 2 << 20, format: format)
        var effort = 0
        for number in 0..<8_000 {
            let before = model.store.effort
            for key in ["k\(number)", "k\(number)"] + (number % 1_000 == 0 ? ["busy"] : []) {
                model.put(key, "\(number)")
            }
            effort = max(effort, model.store.effort - before)
        }
        #expect((1...400).contains(effort))
        #expect(["k0", "k7999", "busy"].map { model.values(of: $0).count } == [1, 2, 8])
    }

    @Test(
        "the latest changes of a range have all their keys counted, and the first ones named",
        arguments: [1, 3, 100])
    func changes(limit: Int) {
        var model = Modelled(events: 1, budget: 1 << 20)
        let keys = (0..<30).map { "k\(10 + $0 * 7 % 30)" }
        for key in keys { model.put(key, "1") }
        model.apply { Command.appendDelete(range: .all, idempotencyKey: nil, at: $0, to: &$1) }
        model.put("k15", "2")
        let changes = ChangeSearch(in: .all, of: model.store, includesExpiring: true).latest(limit: limit)
            .changes
        let named = [["k15"], Array(keys.sorted().prefix(10))] + keys.reversed().map { [$0] }
        #expect(changes.map(\.keys) == named.prefix(limit).map { $0.map { Array($0.utf8) } })
        let counts = [[1, 0], [0, 30]] + keys.map { _ in [1, 0] }
        #expect(changes.map { [$0.putCount, $0.deletedCount] } == Array(counts.prefix(limit)))
    }

    @Test("a purged value is in no snapshot")
    func purge() {
        var model = Modelled(events: 100, budget: 1 << 20)
        for value in ["secret", "other"] { model.put("password", value) }
        #expect(offsets(of: Array("secret".utf8), in: encoded(model.store)).count == 2)
        model.apply { Command.appendForget(KeyRange(key: Array("password".utf8)), at: $0, to: &$1) }
        #expect(offsets(of: Array("secret".utf8), in: encoded(model.store)).isEmpty)
        #expect(model.values(of: "password") == ["other"])
    }

    @Test("the versions of one key can fill several chunks")
    func chunks() throws {
        var model = Modelled(events: 1, budget: 64 << 20)
        for number in 0..<8 { model.put("k\(number % 2)", String(repeating: "\(number)", count: 600_000)) }
        let file = encoded(model.store)
        #expect(try encoded(decoded(file).store) == file)
    }
}
