// The memory of the versions follows what is kept, and the work of a query follows its range (rule 40).
import RastKeyValue
import TestSupport
import Testing

@Suite("cost of versions")
struct VersionCostTests {
    private static func names(_ folder: String, _ numbers: Range<Int>) -> [String] {
        numbers.map { "\(folder)/\($0)" }
    }

    /// Fills more than two blocks of the buffers with the versions of folders on both sides of `quiet/`.
    private static let busy: Modelled = {
        var model = Modelled(events: 1, budget: 1 << 30)
        for key in names("large", 0..<8) { model.put(key, String(repeating: "x", count: 500_000)) }
        model.delete(prefix: "large/")
        for round in 0..<11 {
            model.put(names("a", 0..<500) + names("z", 0..<450), "\(round)")
            model.put("quiet/key", "\(round)")
        }
        return model
    }()

    @Test("a high budget takes no memory for versions that are not kept")
    func unusedBudget() throws {
        var model = Modelled(events: 1, budget: 1 << 30)
        var peakBytes = 0
        for number in 0..<2_000 {
            model.put("key/\(number % 20)", "\(number)" + String(repeating: "x", count: 3_000))
            peakBytes = max(peakBytes, model.store.versions.bytes)
        }
        #expect(peakBytes < 3 << 20)
        #expect(model.values(of: "key/0").count == 10)
        try model.reload()
    }

    @Test("a large merge has until a proportionally large buffer is full")
    func largeMerge() {
        var model = Modelled(events: 1, budget: 1 << 30)
        let value = String(repeating: "x", count: 500_000)
        for number in 0..<24 { model.put("large/\(number)", value) }
        model.delete(prefix: "large/")
        for number in 0..<8 { model.put("small", "\(number)" + value) }
        #expect(model.store.versions.runs.archive.bytes == 0)
        for number in 0..<2 { model.put("small", "\(number)" + value) }
        #expect(model.store.versions.runs.archive.bytes > 12_000_000)
    }

    @Test("a range counts only its own versions")
    func rangeCost() {
        let store = Self.busy.twin
        #expect(store.versions.runs.open.count > 8_192)
        #expect(store.keyAndListCount(in: Modelled.folder("quiet/")) == 1 + 10)
        #expect(store.keyAndListCount(in: Modelled.folder("a/")) == 500 + 5_000)
        #expect(store.keyAndListCount(in: Modelled.folder("none/")) == 0)
    }

    @Test(
        "sorted blocks give the same lists as a scan", arguments: ["quiet/", "a/1", "a/", "z/449", "b", ""])
    func sortedBlocks(prefix: String) {
        // Only the twin has run the sorting.
        let lists = [Self.busy.store, Self.busy.twin].map { store in
            var lists: [[Record]] = []
            store.versions.view(of: Modelled.folder(prefix)).forEachList { list in
                lists.append(list.entries)
                return true
            }
            return lists
        }
        #expect(lists[0] == lists[1])
        #expect(lists[0].isEmpty == (prefix == "b"))
    }

    @Test("a merge of sorted blocks has the same result as one of unsorted blocks")
    func mergeOfSortedBlocks() throws {
        var model = Self.busy
        model.setClock(1_800_000_000_000, budget: 1 << 29)
        try #require(model.store.versions.runs.open.count == 1)
        try model.reload()
    }

    @Test("the pages of a diff have each deleted or created key once", arguments: [1, 10_000], [7, 100])
    func diffPages(events: Int, limit: Int) throws {
        var model = Modelled(events: events, budget: 200_000 * limit)
        // Keys that come and go make no difference, so that a page needs more than its first keys.
        let (deleted, passing) = (Self.names("cart/b", 100..<700), Self.names("cart/a", 0..<300))
        model.put(deleted, "1")
        let before = model.present
        model.put(passing + ["cart/c"], "1")
        for prefix in ["cart/a", "cart/b/5", "cart/b/"] { model.delete(prefix: prefix) }
        model.put("other", "1")
        for store in [model.store, model.twin] {
            var (found, rest) = ([String](), Optional(Modelled.folder("cart/")))
            while let range = rest {
                let page = try store.differences(in: range, from: before, to: model.present, limit: limit)
                found += page.changed.map { String(decoding: ($0.old ?? $0.new)?.key ?? [], as: UTF8.self) }
                rest = page.lastKey.map(range.after)
                #expect(rest == nil || page.changed.count == limit)
            }
            #expect(found == deleted + ["cart/c"])
        }
    }

    /// If each page read all remaining keys, it would take an hour.
    @Test("a diff of deleted keys takes linear time", .needsOptimisation, .timeLimit(.minutes(20)))
    func longDiff() throws {
        var model = Modelled(events: 1, budget: 1 << 30)
        for batch in 0..<250 { model.put(Self.names("cart/\(batch % 25)/\(batch)", 0..<1_000), "1") }
        let before = model.present
        for part in 0..<25 { model.delete(prefix: "cart/\(part)/") }
        var (count, rest) = (0, Optional(Modelled.folder("cart/")))
        while let range = rest {
            let page = try model.twin.differences(in: range, from: before, to: model.present, limit: 20)
            count += page.changed.count
            rest = page.lastKey.map(range.after)
        }
        #expect(count == 250_000)
    }

    @Test("repeated values do not make a folder too large to revert", .needsOptimisation)
    func repeats() {
        var model = Modelled(events: 1, budget: 1 << 30)
        let keys = Self.names("app", 0..<1_000)
        model.put(keys, "good")
        model.put("app/limit", "good")
        let good = model.present
        model.put("app/limit", "bad")
        for _ in 0..<2_020 { model.put(keys, "good") }
        #expect(model.plan("app/", to: good) == [1, 0])
    }

    @Test("the check of an undo takes short steps, and finds a key that moves meanwhile", arguments: 0..<12)
    func undoCheck(stepsBeforeWrites: Int) {
        var model = Modelled(events: 1, budget: 100_000)
        for value in ["1", "2"] { model.put(Self.names("team", 0..<40), value) }
        model.put(["team/a", "users/a"], "1")
        let push = model.store.revision
        if stepsBeforeWrites % 2 == 0 { model.put("users/a", "2") }
        model.put("other", "1")
        let grant = Grant(prefix: Array("team/".utf8), mayRead: true, mayWrite: true)
        var check = UndoCheck(Undo([push], by: AccessToken(name: "t", hash: [], grants: [grant])))
        var stepCount = 0
        while !check.isComplete {
            #expect(check.advance(in: model.store, scansMax: 8) <= 2)
            stepCount += 1
            guard stepCount == stepsBeforeWrites else { continue }
            model.put("users/a", "3")
            for round in 0..<4 { model.put(Self.names("team", 0..<40), "\(round)") }
        }
        #expect(check.refusal == .forbidden)
        #expect(stepCount > 5)
    }

    @Test("the check of an undo reads the events of a large revision in steps")
    func undoCheckOfEvents() {
        var model = Modelled(events: 1_000, budget: 1 << 20)
        model.put(Self.names("team", 0..<500), "1")
        var check = UndoCheck(Undo([model.store.revision]))
        var efforts: [Int] = []
        while !check.isComplete { efforts.append(check.advance(in: model.store, scansMax: 800)) }
        #expect(efforts.filter { $0 > 0 } == [100, 100, 100, 100, 100])
        #expect(check.refusal == nil)
    }
}
