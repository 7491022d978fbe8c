// The kept versions show which keys have had none of the events that the history has dropped (rule 24).
import RastKeyValue
import TestSupport
import Testing

@Suite("Quiet keys")
struct QuietKeysTests {
    /// The revision after which a watcher of a folder continues.
    private func skipped(_ prefix: String, after revision: Revision, in model: Modelled) -> Revision? {
        var effort = 0
        return model.store.skipQuietRevisions(
            of: Modelled.folder(prefix), after: .end(of: revision), effort: &effort)?.revision
    }

    @Test(
        "a watcher skips no event of its range", .needsOptimisation, arguments: [4, 5, 10, 11],
        [0, 3_000, 1 << 20])
    func neverWrong(format: Int, budget: Int) throws {
        var random = SplitMix64(seed: UInt64(format + budget))
        var model = Modelled(events: 6, budget: budget, format: format)
        var (events, quietCount) = ([(key: [UInt8], revision: Revision)](), 0)
        for step in 0..<1_500 {
            let (key, before) = ("\(random.below(6))/\(random.below(4))", model.store.revision)
            switch random.below(12) {
            case 0: model.put(key, "v", .ttl(milliseconds: 1_000))
            case 1, 2: model.delete(prefix: random.below(4) == 0 ? String(key.prefix(2)) : key)
            case 3: model.apply { Command.appendForget(Modelled.folder(key), at: $0, to: &$1) }
            case 4:
                model.now += 600
                model.apply { Command.appendExpire([], at: $0, to: &$1) }
            default: model.put(random.below(3) == 0 ? "0/0" : key, "v")
            }
            model.store.history.forEach(after: .end(of: before)) {
                events.append(($0.record.key, $0.revision))
                return true
            }
            if step % 500 == 499 { try model.reload() }
            let floor = model.store.history.floor
            for prefix in [key, String(key.prefix(2)), "\(random.below(6))/\(random.below(4))"] {
                let cursor = Revision(floor.rawValue - min(floor.rawValue, UInt64(1 + random.below(30))))
                guard let end = skipped(prefix, after: cursor, in: model) else { continue }
                #expect(end >= floor)
                quietCount += 1
                let passed = events.reversed().prefix { $0.revision > cursor }.filter {
                    $0.revision <= end
                }
                #expect(!passed.contains { $0.key.starts(with: prefix.utf8) }, "step \(step): \(prefix)")
            }
        }
        #expect(quietCount > 100)
    }

    @Test("keys are quiet beside a purge and expiring keys, also if they change within the history")
    func besideOthers() {
        var model = Modelled(events: 100, budget: 1 << 20)
        for key in ["app/changed", "app/deleted", "app/same"] { model.put(key, "1") }
        model.put("app/leased", "1", .ttl(milliseconds: 60_000))
        let cursor = model.store.revision
        for value in ["1", "2"] { model.put("locks/a", value, .ttl(milliseconds: 1_000)) }
        for value in ["1", "2"] { model.put("secret", value) }
        model.apply { Command.appendForget(Modelled.folder("secret"), at: $0, to: &$1) }
        let purged = model.store.revision
        for key in ["app/changed", "app/new"] { model.put(key, "2") }
        model.delete(prefix: "app/deleted")
        #expect(model.store.history.floor > cursor)
        #expect(skipped("app/", after: cursor, in: model) == purged)
        #expect(skipped("app/same", after: cursor, in: model) == model.store.revision)
        #expect(skipped("locks/", after: cursor, in: model) == nil)
        #expect(skipped("secret", after: cursor, in: model) == nil)
    }

    @Test("a range with over 10,000 keys is refused without a look at them")
    func tooManyKeys() {
        var model = Modelled(events: 1, budget: 1 << 20)
        for number in 0..<10_000 { model.put("app/\(number)", "1") }
        let before = model.store.revision
        for value in ["1", "2", "3"] { model.put("other", value) }
        #expect(skipped("app/", after: before, in: model) == model.store.revision)
        model.put("app/last", "1")
        let cursor = EventID.end(of: model.store.revision)
        for value in ["1", "2", "3"] { model.put("other", value) }
        var effort = 0
        let found = model.store.skipQuietRevisions(
            of: Modelled.folder("app/"), after: cursor, effort: &effort)
        #expect(found == nil)
        #expect(effort == 0)
    }

    @Test("buffered versions from before the cursor neither prevent the proof nor add to its work")
    func oldBufferedVersions() {
        var model = Modelled(events: 1, budget: 1 << 30)
        let keys = (0..<500).map { "app/\($0)" }
        for round in 0..<11 { model.put(keys, "\(round)") }
        let before = model.store.revision
        for value in ["1", "2", "3"] { model.put("other", value) }
        var effort = 0
        let found = model.store.skipQuietRevisions(
            of: Modelled.folder("app/"), after: .end(of: before), effort: &effort)
        #expect(found?.revision == model.store.revision)
        #expect(effort < 2_000)
        #expect(skipped("app/", after: Revision(before.rawValue - 1), in: model) == nil)
    }

    @Test("no key is quiet across an import, also in a copy from a snapshot", arguments: [0, 1])
    func acrossImport(keyCount: Int) throws {
        var model = Modelled(events: 1, budget: 1 << 20)
        model.put("a", "1")
        let before = model.store.revision
        let keys = Array(repeating: KeyImport.CopiedKey(Array("b".utf8), value: []), count: keyCount)
        model.apply { Command.append(KeyImport(after: Revision(100), keys: keys), at: $0, to: &$1) }
        let after = model.store.revision
        for value in ["1", "2", "3"] { model.put("c", value) }
        try model.reload()
        #expect(skipped("a", after: before, in: model) == nil)
        #expect(skipped("a", after: after, in: model) == model.store.revision)
    }
}
