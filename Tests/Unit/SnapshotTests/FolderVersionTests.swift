// A folder keeps its versions despite other folders, compactions, imports and locks (rule 40).
import RastKeyValue
import RastSnapshot
import TestSupport
import Testing

@Suite("versions of folders")
struct FolderVersionTests {
    /// A store in which the folder has had `good` at the returned point, and has `bad` now.
    private func broken(
        _ folder: String, budget: Int = 1 << 20, format: Int = 10
    ) -> (Modelled, good: PastPoint) {
        var model = Modelled(events: 2, budget: budget, format: format)
        model.put(folder + "a", "good")
        let good = model.present
        model.put(folder + "a", "bad")
        model.put(folder + "new", "bad")
        return (model, good)
    }

    @Test(
        "deletes in another folder displace only its own versions, whatever their size and layout",
        .needsOptimisation,
        arguments: [("app/", "cache/", ""), ("app/", "cache/", "/x"), ("prod/app/", "prod/cache/", "")],
        [90, 400])
    func largeDelete(layout: (folder: String, cache: String, suffix: String), count: Int) throws {
        var (model, good) = broken(layout.folder, budget: 100_000)
        for round in 0..<5 {
            for number in 0..<count {
                model.put(
                    "\(layout.cache)\(round)-\(number)\(layout.suffix)", String(repeating: "x", count: 300))
            }
            let before = model.present
            let foretold = try? RevertPlan(
                Modelled.folder(layout.cache), to: before,
                in: model.store.afterDeleting(Modelled.folder(layout.cache)))
            model.delete(prefix: layout.cache)
            #expect(foretold?.restored.count == model.plan(layout.cache, to: before)?[0])
            for _ in 0..<3 { model.put("other", "x") }
            #expect(model.plan(layout.cache, to: before) == (count == 90 ? [count, 0] : nil))
            try model.reload()
        }
        #expect(model.twin.versions.displacedCount > 0)
        #expect(model.plan(layout.folder, to: good) == [1, 1])
    }

    @Test(
        "a busy folder displaces neither the keys nor the folders beside it, at any depth",
        arguments: [
            ("top", "cache/", "/x"), ("app/", "k", ""), ("prod/key", "prod/cache/", "/x"),
            ("a/b/c/d/app/", "a/b/c/d/cache/", "/x"), ("prod/app/", "prod/k", ""), ("config:", "cart:", ""),
        ])
    func busyNeighbour(folder: String, cache: String, suffix: String) throws {
        var (model, good) = broken(folder, budget: 100_000)
        for number in 0..<1_500 {
            for value in ["1", "2"] { model.put("\(cache)\(number)\(suffix)", value) }
            if number % 250 == 249 { try model.reload() }
        }
        #expect(model.values(of: "\(cache)0\(suffix)") == ["2"])
        #expect(model.plan(folder, to: good) == [1, 1])
    }

    @Test(
        "a large delete evicts nothing from a folder that has most of the budget",
        arguments: [("logs/", "", 500), ("logs/", "/x", 500), ("logs/", "", 130), ("logs/", "/x", 130)]
            + [("t", "/x", 500)], [5, 6])
    func largerNeighbour(deleted: (prefix: String, suffix: String, count: Int), format: Int) throws {
        var model = Modelled(events: 1, budget: 100_000, format: format)
        let (keys, value) = ((0..<120).map { "app/\($0)" }, String(repeating: "x", count: 300))
        for key in keys { model.put(key, value) }
        let good = model.present
        for key in keys { model.put(key, "bad") }
        model.put((0..<deleted.count).map { "\(deleted.prefix)\(100 + $0)\(deleted.suffix)" }, value)
        model.delete(prefix: deleted.prefix)
        try model.reload()
        for number in 0..<20 { for value in ["1", "2"] { model.put("other/\(number)", value) } }
        try model.reload()
        #expect(model.twin.versions.displacedCount > 0)
        #expect(model.plan("app/", to: good) == [120, 0])
    }

    @Test("a delete that exceeds the budget only with earlier versions can be undone", arguments: [5, 6, 10])
    func deepLists(format: Int) {
        var model = Modelled(events: 1, budget: 100_000, format: format)
        let keys = (0..<20).map { "app/\($0)" }
        for round in 0..<5 { model.put(keys, String(repeating: "\(round)", count: 1_000)) }
        let before = model.present
        model.delete(prefix: "app/")
        for _ in 0..<2 { model.put("other", "x") }
        // A lower budget makes format 10 merge its buffers.
        if format == 10 { model.setClock(1_800_000_000_000, budget: 99_000) }
        #expect(model.store.versions.displacedCount > 0)
        #expect(model.plan("app/", to: before) == [20, 0])
    }

    @Test(
        "a delete of many small folders that just exceeds the budget displaces no other folder",
        arguments: [300, 400, 600], [9, 10])
    func manySmallFolders(count: Int, format: Int) throws {
        var (model, good) = broken("app/", budget: 100_000, format: format)
        for number in 0..<count { model.put("t\(1_000 + number)/a", String(repeating: "x", count: 300)) }
        model.delete(prefix: "t")
        try model.reload()
        #expect(model.twin.versions.displacedCount > 0)
        #expect(model.plan("app/", to: good) == [1, 1])
    }

    @Test(
        "a small folder can be restored after a delete that is too large because of another one",
        arguments: [
            ("prod/app/", "prod/cache/", ""), ("prod/app/", "prod/cache/", "/x"), ("prod/app/", "prod/k", ""),
            ("prod/app/", "prod/k", "/x"), ("prod/a/b/app/", "prod/a/b/cache/", ""),
        ], [5, 6, 10])
    func deleteOfParent(layout: (String, String, String), format: Int) throws {
        let (folder, cache, suffix) = layout
        var (model, good) = broken(folder, budget: 100_000, format: format)
        for number in 0..<100 {
            model.put("\(cache)\(100 + number)\(suffix)", String(repeating: "x", count: 2_000))
        }
        let before = model.present
        model.delete(prefix: "prod/")
        for _ in 0..<3 { model.put("other", "x") }
        try model.reload()
        #expect(model.plan("prod/", to: before) == nil)
        #expect(model.plan(folder, to: before) == [2, 0])
        #expect(model.plan(folder, to: good) == [1, 0])
    }

    @Test(
        "deletes of many folders, of which none is large, spare a tiny one beside them",
        arguments: ["", "tenants/"])
    func manyFolders(parent: String) throws {
        var (model, good) = broken(parent + "app/")
        for folder in 0..<200 {
            for key in 0..<3 { model.put("\(parent)t\(folder)/\(key)", String(repeating: "x", count: 3_500)) }
            model.delete(prefix: "\(parent)t\(folder)/")
            if folder % 25 == 24 { try model.reload() }
        }
        #expect(model.values(of: "\(parent)t0/0").count < 2)
        #expect(model.plan(parent + "app/", to: good) == [1, 1])
    }

    @Test("a copy from a snapshot spares the same ones among many uneven folders", arguments: 0..<3)
    func unevenFolders(seed: Int) throws {
        var random = SplitMix64(seed: UInt64(seed))
        var model = Modelled(events: 1, budget: 200_000, format: [5, 6, 10][seed % 3])
        for step in 0..<1_000 {
            let (parent, folder) = (step % 500 < 250 ? "" : "t/", random.below(150))
            let key = "\(parent)\(folder)/\(random.below(folder % 4 == 0 ? 1 : 9))"
            for _ in 0..<2 { model.put(key, String(repeating: "x", count: folder % 4 == 0 ? 1 : 900)) }
            if random.below(40) == 0 { model.delete(prefix: "\(parent)\(folder / 10)") }
            if step % 100 == 99 { try model.reload() }
        }
        // Format 10 counts merges instead of versions.
        #expect(model.twin.versions.displacedCount > (model.store.format < 10 ? 100 : 10))
    }

    @Test("a folder is large whatever the size of its first keys")
    func unevenFolder() {
        var (model, good) = broken("app/", budget: 400_000)
        for number in 0..<40 { for value in ["1", "2"] { model.put("cache/a\(number)", value) } }
        for number in 0..<200 {
            for _ in 0..<2 { model.put("cache/z\(number)", String(repeating: "x", count: 2_500)) }
        }
        #expect(model.store.versions.displacedCount > 0)
        #expect(model.plan("app/", to: good) == [1, 1])
    }

    @Test("large values of another folder shorten no list of a small one", arguments: [5, 6, 10])
    func largeValues(format: Int) {
        var model = Modelled(events: 1, budget: 400_000, format: format)
        for number in 0..<10 { model.put("app/a", String(repeating: "\(number)", count: 8_000)) }
        for number in 0..<420 {
            model.put("cache/\(number % 60)", String(repeating: "\(number / 60)", count: 3_500))
        }
        #expect(model.values(of: "cache/0").count < 5)
        #expect(model.values(of: "app/a").count == 10)
    }

    @Test(
        "a copy from a snapshot drops the same versions, while folders grow and shrink", .needsOptimisation,
        arguments: 0..<6)
    func changingFolders(seed: Int) throws {
        var random = SplitMix64(seed: UInt64(seed))
        var model = Modelled(events: 1, budget: 40_000, format: [5, 6, 10][seed % 3])
        var busy = ""
        func path() -> String { (0..<random.below(4)).map { _ in "\(random.below(3))/" }.joined() }
        for step in 0..<1_200 {
            if step % 100 == 0 { busy = path() }
            let key = (random.below(3) == 0 ? "" : busy) + path() + "\(random.below(8))"
            for _ in 0..<2 { model.put(key, String(repeating: "x", count: random.below(200))) }
            if random.below(60) == 0 { model.delete(prefix: String(key.prefix(4))) }
            if step % 150 == 149 { try model.reload() }
        }
        // Format 10 counts merges instead of versions.
        #expect(model.twin.versions.displacedCount > (model.store.format < 10 ? 100 : 10))
    }

    @Test(
        "the locks around an empty folder do not prevent the revert of its first keys",
        arguments: [("a/lock", "c/lock"), ("a-lock", "c-lock")])
    func emptyFolder(first: String, last: String) throws {
        var model = Modelled(events: 1, budget: 1 << 20)
        let empty = model.present
        for number in 0..<150 {
            for name in [first, last] { model.put("\(name)\(number)", "1", .ttl(milliseconds: 1_000)) }
        }
        model.now += 1_000
        model.apply { Command.appendExpire([], at: $0, to: &$1) }
        for key in ["b/1", "b/2"] { model.put(key, "new") }
        try model.reload()
        #expect(model.store.versions.runs.archive.gapRecords.count <= 4)
        #expect(model.plan("b/", to: empty) == [0, 2])
        #expect(throws: Never.self) {
            try model.store.rewound(to: empty, for: PastKeys(Modelled.folder("b/")))
        }
    }

    @Test("locks in many folders take nothing from the folders between them")
    func lockFolders() throws {
        var (model, good) = broken("s100/config/")
        for number in 0..<700 {
            for name in ["a-locks", "locks"] {
                model.put("s\(number)/\(name)/job", "1", .ttl(milliseconds: 1_000))
            }
            model.now += 1_000
            model.apply { Command.appendExpire([], at: $0, to: &$1) }
            if number % 300 == 0 { try model.reload() }
        }
        #expect(model.store.versions.runs.archive.gapRecords.count < 2_000)
        #expect(model.plan("s100/config/", to: good) == [1, 1])
        #expect(model.plan("s100/", to: good) == [1, 1])
        let read = { (folder: String) in
            try model.store.rewound(to: good, for: PastKeys(Modelled.folder(folder)))
        }
        #expect(try read("s100/config/").count(in: Modelled.folder("s100/")) == 1)
        #expect(throws: OperationFailure.compacted) { try read("s100/locks/") }
    }

    @Test("gaps beyond their memory are merged within the folder that has most of them")
    func manyGaps() throws {
        var (model, good) = broken("b/")
        model.put("a/lock", "1", .ttl(milliseconds: 1_000))
        for number in 0..<1_200 {
            model.put("c/\(number)/kept", "1")
            for _ in 0..<2 { model.put("c/\(number)/lock", "1", .ttl(milliseconds: 1_000)) }
            if number == 0 { model.put("a/lock", "2", .ttl(milliseconds: 1_000)) }
        }
        try model.reload()
        #expect(model.store.versions.runs.archive.gapRecords.count < 1_000)
        #expect(throws: Never.self) {
            try model.store.rewound(to: good, for: PastKeys(Modelled.folder("b/")))
        }
    }

    @Test("a compaction hides the kept versions only in format 4", arguments: [4, 5, 10])
    func compaction(format: Int) {
        var model = Modelled(events: 100, budget: 1 << 20, format: format)
        for value in ["good", "bad", "worse"] { model.put("app/a", value) }
        model.apply { Command.appendCompact(before: Revision(4), at: $0, to: &$1) }
        #expect(model.plan("app/", to: .revision(Revision(2))) == (format == 4 ? nil : [1, 0]))
        #expect(throws: OperationFailure.compacted) { try model.store.checkReadable(at: Revision(2)) }
    }

    @Test("an import ends the past of its own keys, and their listed versions can be restored")
    func imported() throws {
        var (model, good) = broken("app/")
        let numbers = KeyImport.SourceNumbers(
            createdRevision: Revision(2), revision: Revision(50), version: 3)
        let key = KeyImport.CopiedKey(Array("etcd/a".utf8), value: Array("old".utf8), numbers: numbers)
        model.apply { Command.append(KeyImport(after: Revision(99), keys: [key]), at: $0, to: &$1) }
        for value in ["1", "2", "3"] { model.put("etcd/a", value) }
        try model.reload()
        #expect(model.plan("app/", to: good) == [1, 1])
        #expect(model.plan("etcd/", to: .revision(Revision(50))) == nil)
        #expect(model.store.earliestStates(in: Modelled.folder("etcd/")).revert.cause == .imported)
        model.apply {
            Command.appendRevert(KeyRange(key: key.key), to: .revision(Revision(50)), at: $0, to: &$1)
        }
        #expect(model.values(of: "etcd/a").first == "old")
    }

    @Test("a revert leaves Terraform's locks alone, however often they have changed, but restores yarn.lock")
    func terraformLock() {
        var model = Modelled(events: 1, budget: 1 << 20)
        let lock = "A\n{\"Who\":{},\"ID\":\"A\"}"
        for (key, value) in [("tf/prod.lock", lock), ("tf/prod", "1"), ("tf/yarn.lock", "A\n{\"ID\":\"B\"}")]
        {
            model.put(key, value)
        }
        let locked = model.present
        model.put("tf/prod", "2")
        model.delete(prefix: "tf/yarn.lock")
        for _ in 0..<8 {
            model.delete(prefix: "tf/prod.lock")
            #expect(model.plan("tf/", to: locked) == [2, 0])
            let free = model.present
            model.put("tf/prod.lock", lock)
            #expect(model.plan("tf/", to: free) == [0, 0])
        }
    }

    @Test("times follow a clock that is set back, and only the repeated ones are refused")
    func clockGoesBack() throws {
        var model = Modelled(events: 1, budget: 1 << 20)
        let start = 1_800_000_000_000
        for (clock, value) in [(1_400, "first"), (60_000, "ahead"), (10_000, "right"), (70_600, "last")] {
            model.now += 500
            model.setClock(UInt64(start + clock), budget: 1 << 20)
            model.put("a", value)
            #expect(model.store.record(Array("a".utf8).span)?.stamp.milliseconds == UInt64(start + clock))
        }
        try model.reload()
        let values = [1_400, 9_999, 10_000, 59_999, 70_400, 70_600].map { time in
            (try? model.store.rewound(to: .time(milliseconds: start + time), for: PastKeys(.all)))?
                .record(Array("a".utf8).span).map { String(decoding: $0.value, as: UTF8.self) }
        }
        #expect(values == ["first", "first", nil, nil, "right", "last"])
    }

    @Test("the listed time of a version is refused as repeated, not as future, after a clock went back")
    func listedTimeAhead() {
        var model = Modelled(events: 1, budget: 1 << 20)
        for clock in [60_400, 10_000] as [UInt64] {
            model.setClock(1_800_000_000_000 + clock, budget: 1 << 20)
            model.put("a", "\(clock)")
        }
        let listed = PastPoint.time(seconds: 1_800_000_060)
        #expect(throws: OperationFailure.compacted) { try RevertPlan(.all, to: listed, in: model.store) }
        #expect(throws: OperationFailure.compacted) {
            try model.store.rewound(to: listed, for: PastKeys(.all))
        }
        #expect(throws: OperationFailure.futureRevision) {
            try RevertPlan(.all, to: .time(seconds: 1_800_000_061), in: model.store)
        }
    }

    @Test("times that 0.3.0 wrote name their states after the upgrade")
    func oldTimes() throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: 4)
        for value in ["good", "bad"] {
            model.put("a", value)
            model.now += 4_000
        }
        model.activate(format: 5)
        try model.reload()
        #expect(model.plan("a", to: .time(seconds: 1_800_000_002)) == [1, 0])
    }

    @Test("times of 0.3.0 are refused if its last write is still ahead of the clock at the upgrade")
    func lateTimes() throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: 4)
        let start: UInt64 = 1_800_000_000
        model.put("a", "old")
        // A new leader's first entry was a minute ahead.
        for second in [60, 1] as [UInt64] { model.setClock((start + second) * 1_000, budget: 1 << 20) }
        for value in ["good", "bad"] {
            model.put("a", value)
            model.now += 4_000
        }
        model.now += 1_000
        model.activate(format: 5)
        model.put("a", "new")
        try model.reload()
        #expect(model.plan("a", to: .time(seconds: Int(start) + 3)) == nil)
        #expect(model.plan("a", to: .revision(Revision(3))) == [1, 0])
        #expect(
            model.store.record(Array("a".utf8).span)?.stamp.milliseconds == (start + 10) * 1_000)
    }

    @Test("a snapshot has the name of each writer once")
    func writers() throws {
        var model = Modelled(events: 2, budget: 1 << 20)
        let names = ["deploy \"bot\"", "ci", nil, "ci"]
        for (number, name) in names.enumerated() {
            var author = Author(fingerprint: 7, isFromFile: true)
            author.name = name
            model.apply { at, out in
                out.append(commandBy: name == nil ? nil : author) {
                    let (key, value) = (Array("a".utf8), [UInt8(number)])
                    Command.appendPut(
                        key: key.span, value: value.span, contentType: Span(), precondition: .none, at: at,
                        to: &$0)
                }
            }
        }
        try model.reload()
        let found = model.store.lastVersions(of: Array("a".utf8)).map {
            model.store.writers.name(of: $0.record.stamp)
        }
        #expect(found.reversed() == names.map { $0.map { Array($0.utf8) } })
        #expect(offsets(of: Array("\"ci\"".utf8), in: encoded(model.store)).count == 1)
    }
}
