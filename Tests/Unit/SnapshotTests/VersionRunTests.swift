// The archive and the buffers keep the promises of rule 40.
import RastKeyValue
import RastSnapshot
import TestSupport
import Testing

@Suite("archive and buffers of versions")
struct VersionRunTests {
    /// Overwrites keys of another folder until both buffers have been merged.
    private func flush(_ model: inout Modelled, budget: Int) {
        for number in 0..<budget / 1_000 {
            model.put("filler/\(number % 3)", String(repeating: "\(number % 10)", count: 1_000))
        }
    }

    @Test("repeated values use up no versions, before and after a merge")
    func repeats() throws {
        var model = Modelled(events: 1, budget: 100_000)
        model.put("limits", "good")
        let good = model.present
        for _ in 0..<30 { model.put("limits", "bad") }
        let repeated = PastPoint.revision(Revision(20))
        model.put("limits", "last")
        for _ in 0..<2 {
            #expect(model.values(of: "limits") == ["last", "bad", "good"])
            #expect(model.plan("limits", to: good) == [1, 0])
            let then = try model.store.rewound(to: repeated, for: PastKeys(Modelled.folder("limits")))
            #expect(then.record(Array("limits".utf8).span)?.revision == Revision(3))
            flush(&model, budget: 100_000)
            try model.reload()
        }
    }

    @Test("an undo ignores the keys whose value its revision has repeated", arguments: [1, 1_000])
    func undoOfRepeats(events: Int) {
        var model = Modelled(events: events, budget: 100_000)
        model.put("same", "2")
        model.put("changed", "1")
        model.put(["same", "changed"], "2")
        let push = model.store.revision
        model.put("same", "colleague")
        flush(&model, budget: 100_000)
        model.undo([push])
        #expect(["changed", "same"].map { model.values(of: $0).first } == ["1", "colleague"])
    }

    @Test("no number of multi-key writes in another folder ends an undo", .needsOptimisation)
    func busyQueue() throws {
        var model = Modelled(events: 10, budget: 1 << 20)
        let keys = (0..<200).map { "shop/config/\($0)" }
        for value in ["good", "bad"] { model.put(keys, value) }
        let push = model.store.revision
        for job in 0..<55_000 {
            model.put(["shop/queue/\(job)/body", "shop/queue/\(job)/claim"], "x")
            model.delete(prefix: "shop/queue/\(job)/")
        }
        try model.reload()
        model.undo([push])
        #expect(keys.allSatisfy { model.values(of: $0).first == "good" })
    }

    /// With a search of the whole buffer for each key, it would take hours.
    @Test("a view finds each key of a large buffer at once", .needsOptimisation, .timeLimit(.minutes(10)))
    func largeBuffer() {
        var model = Modelled(events: 1, budget: 1 << 30)
        let batches = (0..<300).map { batch in (0..<1_000).map { "\(batch)/\($0)" } }
        for value in ["1", "2"] { for keys in batches { model.put(keys, value) } }
        let view = model.store.versions.view(of: .all)
        for _ in 0..<10 {
            let found = batches.joined().count { view.list(of: Array($0.utf8).span).entries.count == 1 }
            #expect(found == 300_000)
        }
    }

    @Test("an undo is refused if a merge has dropped some keys of its revision")
    func partlyDropped() {
        var model = Modelled(events: 1, budget: 50_000)
        model.put(["busy/a", "quiet/a"], "1")
        model.apply {
            let steps: [Transaction.Step] = ["busy/a", "quiet/a"].map { .delete(key: Array($0.utf8)) }
            Command.append(Transaction(then: steps), at: $0, to: &$1)
        }
        let deletion = model.store.revision
        for number in 0..<1_000 { for value in ["1", "2"] { model.put("busy/\(number)", value) } }
        #expect(model.values(of: "busy/a").isEmpty && model.values(of: "quiet/a") == ["delete", "1"])
        #expect(model.undo([deletion]) == .undoRefused(.unknown(deletion)))
    }

    @Test("the latest change can be undone if it fits the budget, whatever its folder's share is")
    func latestChange() {
        var model = Modelled(events: 1, budget: 100_000)
        let keys = (0..<200).map { "large/\($0)" }
        model.put(keys, String(repeating: "x", count: 300))
        for number in 0..<900 { for value in ["1", "2"] { model.put("\(number % 9)/\(number)", value) } }
        model.delete(prefix: "large/")
        model.undo([model.store.revision])
        #expect(model.store.count(in: Modelled.folder("large/")) == 200)
    }

    @Test("deletes of any size leave an equal share to the folder beside them", arguments: [130, 500])
    func equalShare(count: Int) {
        var model = Modelled(events: 1, budget: 100_000)
        let (keys, value) = ((0..<100).map { "app/\($0)" }, String(repeating: "x", count: 300))
        model.put(keys, value)
        let good = model.present
        model.put(keys, "bad")
        for round in 0..<5 {
            model.put((0..<count).map { "logs/\(round)-\($0)/x" }, value)
            model.delete(prefix: "logs/")
        }
        #expect(model.store.versions.displacedCount > 0)
        #expect(model.plan("app/", to: good) == [100, 0])
    }

    @Test("a store is emptied within the planned memory", arguments: [1, 40, 1_000])
    func memory(keysPerDelete: Int) {
        let budget = 100_000
        var model = Modelled(events: 1, budget: budget)
        for folder in 0..<3_000 / keysPerDelete {
            model.put((0..<keysPerDelete).map { "\(folder)/\($0)" }, String(repeating: "x", count: 100))
        }
        let entryBytes = min(budget, keysPerDelete * 224)
        for folder in 0..<3_000 / keysPerDelete {
            model.delete(prefix: "\(folder)/")
            #expect(
                model.store.versions.bytes <= budget + Versions.bufferBytes(beside: budget) + 2 * entryBytes)
        }
        #expect(model.store.versions.displacedCount > 0)
    }

    @Test("a purge removes a value from every part, also while its merge is under way", arguments: 0..<8)
    func purge(after writes: Int) throws {
        var model = Modelled(events: 1, budget: 100_000)
        for value in ["secret", "other"] { model.put("password", value) }
        flush(&model, budget: writes * 10_000)
        model.store.takeMerge()?.run()
        model.apply { Command.appendForget(KeyRange(key: Array("password".utf8)), at: $0, to: &$1) }
        for _ in 0..<3 {
            #expect(offsets(of: Array("secret".utf8), in: encoded(model.store)).isEmpty)
            flush(&model, budget: 25_000)
        }
        try model.reload()
    }

    @Test("the activation keeps every version of a full budget", arguments: [1, 3, 12], [1, 100, 3_000])
    func activation(depth: Int, valueBytes: Int) throws {
        var model = Modelled(events: 1, budget: 100_000, format: 9)
        let keys = (0..<min(1_000, 100_000 / valueBytes)).map { "\($0 % 7)/\($0)" }
        for (number, key) in keys.enumerated() {
            for round in 0...depth { model.put(key, String(repeating: "\(round % 10)", count: valueBytes)) }
            if number % 5 == 0 { model.put(key, "t", .ttl(milliseconds: 60_000)) }
            if number % 3 == 0 { model.delete(prefix: key) }
        }
        try #require(model.store.versions.displacedCount > 0)
        let listed = { keys.map { model.store.lastVersions(of: Array($0.utf8)).map(\.record) } }
        let (before, old) = (listed(), model.store)
        model.activate(format: 11)
        try model.reload()
        #expect(listed() == before)
        let earliest = model.store.earliestStates(in: .all).read.moment.revision
        let previous = PastPoint.revision(Revision(earliest.rawValue - 1))
        #expect((try? old.rewound(to: previous, for: PastKeys(.all))) == nil, "no known state is lost")
    }

    @Test("revisions of format 9 that have repeated some values can still be undone")
    func repeatsBeforeActivation() throws {
        var model = Modelled(events: 1, budget: 100_000, format: 9)
        for value in ["1", "2", "3"] {
            let steps: [Transaction.Step] = [("a", value), ("b", "1")].map {
                .put(key: Array($0.utf8), value: Array($1.utf8), contentType: [], lifetime: .unbounded)
            }
            model.apply { Command.append(Transaction(then: steps), at: $0, to: &$1) }
        }
        for value in ["1", "2"] { model.put("other", value) }
        model.activate(format: 11)
        try model.reload()
        model.undo([Revision(3), Revision(4)])
        #expect(model.values(of: "a") == ["1", "3", "2", "1"])
    }

    @Test(
        "thousands of numbered folders displace nothing from the other folders beside them",
        .needsOptimisation, arguments: ["", "shop/"], ["config/", "job-settings/", "production-eu/", "key"])
    func numberedSiblings(parent: String, quiet: String) throws {
        var model = Modelled(events: 1, budget: 400_000)
        // Two versions fit into 1/1,024 of the budget.
        let keys = [quiet, "production-us/"].flatMap { name in (0..<2).map { "\(parent)\(name)\($0)" } }
        model.put(keys, "good")
        let good = model.present
        model.put(keys, "bad")
        var recent = model.present
        for number in 0..<20_000 {
            model.put("\(parent)job-\(number)/body", "x")
            if number == 18_500 { recent = model.present }
            model.delete(prefix: "\(parent)job-\(number)/")
        }
        try model.reload()
        #expect(model.values(of: "\(parent)job-5000/body").isEmpty)
        #expect(model.plan(parent + quiet, to: good) == [2, 0])
        // The numbered folders lose their oldest versions first, and use the rest of the budget.
        #expect(model.plan("\(parent)job-18500/", to: recent) == [1, 0])
    }

    @Test("among thousands of random names, a folder keeps an equal share", .needsOptimisation)
    func randomSiblings() throws {
        var model = Modelled(events: 1, budget: 1_000_000)
        model.put("config/a", "good")
        let good = model.present
        model.put("config/a", "bad")
        let folders = (1...2_000 as ClosedRange<UInt64>).map {
            String($0 &* 0x9E37_79B9_7F4A_7C15, radix: 16)
        }
        for folder in folders {
            model.put("\(folder)/body", String(repeating: "x", count: 2_000))
            model.delete(prefix: "\(folder)/")
        }
        #expect(model.values(of: "\(folders[0])/body").isEmpty)
        #expect(model.plan("config/", to: good) == [1, 0])
    }

    @Test("a busy folder takes nothing from thousands of siblings within their shares", .needsOptimisation)
    func smallSiblings() throws {
        var model = Modelled(events: 1, budget: 2_000_000)
        let keys = (1_000..<3_000).map { "tenant-\($0)/config" }
        for key in keys { model.put(key, String(repeating: "x", count: 700)) }
        let good = model.present
        for key in keys { model.put(key, "bad") }
        for number in 0..<600 {
            model.put("logs/\(number)", String(repeating: "x", count: 10_000))
            model.delete(prefix: "logs/")
        }
        #expect(model.values(of: "logs/0").isEmpty)
        #expect(model.plan("tenant-", to: good) == [2_000, 0])
    }

    @Test("the gaps of thousands of siblings are not joined across a quiet one", .needsOptimisation)
    func quietSiblings() throws {
        var model = Modelled(events: 1, budget: 1 << 20)
        let quiet = stride(from: 1_055, to: 6_000, by: 100)
        model.put(quiet.map { "tenants/\($0)/config/a" }, "good")
        let good = model.present
        model.put(quiet.map { "tenants/\($0)/config/a" }, "bad")
        for round in 0..<2 {
            for number in 1_000..<6_000 where number % 100 != 55 {
                model.put(
                    ["a", "b"].map { "tenants/\(number)/\(round)\($0)" }, String(repeating: "x", count: 400))
                model.delete(prefix: "tenants/\(number)/")
            }
            try model.reload()
        }
        #expect(model.plan("tenants/1000/", to: good) == nil)
        #expect(quiet.filter { model.plan("tenants/\($0)/", to: good) != [1, 0] } == [])
    }

    @Test(
        "expiring keys in thousands of other folders prevent neither a revert nor a diff", .needsOptimisation)
    func expiriesOfSiblings() throws {
        var model = Modelled(events: 1, budget: 1 << 20)
        let before = model.present
        model.put("tenants/1500/config/new", "bad")
        for number in 1_000..<6_000 {
            model.put("tenants/\(number)/lock", "1", .ttl(milliseconds: 1_000))
            model.delete(prefix: "tenants/\(number)/lock")
        }
        try model.reload()
        for folder in ["tenants/1500/config/", "tenants/1500/"] {
            #expect(model.plan(folder, to: before) == [0, 1])
            let page = try model.store.differences(
                in: Modelled.folder(folder), from: before, to: model.present, limit: 10)
            #expect(page.changed.count == 1)
            #expect(page.unknown.isEmpty)
        }
    }

    @Test(
        "a permanent key is new, although an expiring one had its name before", arguments: [1, 1_000],
        [false, true])
    func nameOfExpiredKey(events: Int, wasPermanent: Bool) throws {
        var model = Modelled(events: events, budget: 100_000)
        if wasPermanent { model.put("app/a", "first") }
        model.put(["app/a", "app/persisted"], "held", .ttl(milliseconds: 1_000))
        let held = model.present
        model.delete(prefix: "app/a")
        model.put(["app/a", "app/persisted"], "new")
        model.put("other", "1")
        let (range, now) = (Modelled.folder("app/a"), model.present)
        #expect(model.plan("app/a", to: held) == [0, 1])
        #expect(model.plan("app/persisted", to: held) == (events == 1 ? nil : [0, 0]))
        // A diff must not claim that the key was absent.
        for (old, new) in [(held, now), (now, held)] {
            let page = try model.store.differences(in: range, from: old, to: new, limit: 10)
            #expect([page.changed.count, page.skipped.count] == [0, 1])
        }
        // A read is exact or refused.
        let read = try? model.store.rewound(to: held, for: PastKeys(range))
        #expect(read?.count(in: range) == (events == 1 ? nil : 1))
    }

    @Test("a diff names no key outside its range, although a joined gap reaches beyond it")
    func gapNames() throws {
        var model = Modelled(events: 1, budget: 100_000)
        model.put("t/1500x/a", "1")
        let before = model.present
        for number in 1_000..<4_000 {
            model.put("t/\(number)/secret", "1")
            model.delete(prefix: "t/\(number)/")
        }
        let range = Modelled.folder("t/1500x/")
        let gaps = try model.store.differences(in: range, from: before, to: model.present, limit: 10).gaps
        #expect(gaps.map { String(decoding: $0.first + $0.last, as: UTF8.self) } == ["t/1500x/t/1500x0"])
    }

    @Test("a budget holds at least as many versions as in format 9", arguments: [1, 10], [1, 100, 5_000])
    func capacity(depth: Int, valueBytes: Int) {
        let counts = [9, 10].map { format in
            var model = Modelled(events: 1, budget: 200_000, format: format)
            let keys = (0..<600_000 / (valueBytes + 100) / depth).map { "app/\($0)" }
            for key in keys {
                for round in 0...depth {
                    model.put(key, String(repeating: "\(round % 10)", count: valueBytes))
                }
            }
            return keys.reduce(0) { $0 + model.values(of: $1).count - 1 }
        }
        #expect(counts[1] >= counts[0])
    }
}
