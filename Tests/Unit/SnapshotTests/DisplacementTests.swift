// The verdict before a bulk change, compared with what the following merges keep.
import RastKeyValue
import TestSupport
import Testing

@Suite("Displacement")
struct DisplacementTests {
    private static let budget = 64 << 10
    /// With a key of up to 13 bytes, a version of this value is charged 1,024 bytes.
    private static let value = String(repeating: "v", count: 912)

    private func keys(_ prefix: String, _ count: Int) -> [String] { (0..<count).map { "\(prefix)\($0)" } }

    private func verdict(_ prefix: String, in model: Modelled) -> Displacement {
        Displacement(of: [Modelled.folder(prefix)], in: model.store)
    }

    /// Deletes a folder, lets writes that take no share fill the buffers, and returns whether an undo works.
    private func isUndoneAfterMerges(deleting prefix: String, in model: Modelled) -> Bool {
        var model = model
        model.delete(prefix: prefix)
        let deletion = model.store.revision
        for _ in 0..<Self.budget / 1_000 {
            model.put(String(repeating: "~", count: 1_000), "", .ttl(milliseconds: 60_000))
        }
        if case .reverted = model.undo([deletion]) { return true }
        return false
    }

    @Test(
        "a deletion fits exactly if its undo still works after the merges",
        arguments: [
            (0, 64, true), (0, 65, false), (20, 44, true), (20, 45, false), (60, 32, true), (60, 33, false),
        ],
        [10, 11])
    func shares(sizes: (others: Int, deleted: Int, fits: Bool), format: Int) {
        var model = Modelled(events: 1, budget: Self.budget, format: format)
        model.put(keys("logs/", sizes.others), Self.value)
        model.delete(prefix: "logs/")
        model.put(keys("shop/", sizes.deleted), Self.value)
        #expect(verdict("shop/", in: model).bytes == sizes.deleted << 10)
        #expect(verdict("shop/", in: model).fits == sizes.fits)
        #expect(isUndoneAfterMerges(deleting: "shop/", in: model) == sizes.fits)
    }

    @Test("the verdict follows the shares of subfolders and of dotted names", arguments: [10, 11])
    func randomFolders(format: Int) {
        let prefixes = ["a/", "a/x/", "a/y:", "b/", "b/jobs.", "b/conf.", "c_"]
        var random = SplitMix64(seed: UInt64(format))
        var verdicts: Set<Bool> = []
        for _ in 0..<20 {
            var model = Modelled(events: 1, budget: Self.budget, format: format)
            for prefix in prefixes {
                let names = keys(prefix, 1 + random.below(30))
                model.put(names, Self.value)
                if random.below(2) == 0 { model.put(names, "w" + Self.value.dropFirst()) }
            }
            let prefix = prefixes[random.below(prefixes.count)]
            let fits = verdict(prefix, in: model).fits
            verdicts.insert(fits)
            #expect(!fits || isUndoneAfterMerges(deleting: prefix, in: model), "\(prefix)")
        }
        #expect(verdicts.count == 2)
    }

    @Test(
        "the values that the earlier steps of an undo displace count too",
        arguments: [(0, 44, true), (0, 45, false), (60, 10, true), (60, 14, false)])
    func steps(others: Int, undoKibibytes: Int, fits: Bool) {
        var model = Modelled(events: 1, budget: Self.budget)
        model.put(keys("logs/", others), Self.value)
        model.delete(prefix: "logs/")
        model.put(keys("shop/", 20), Self.value)
        let folder = Modelled.folder("shop/")
        #expect(Displacement(of: [folder], in: model.store, undoBytes: undoKibibytes << 10).fits == fits)
    }

    @Test("older versions of the same folder make room")
    func ownVersions() {
        var model = Modelled(events: 1, budget: Self.budget)
        for letter in ["x", "y", "z"] { model.put(keys("shop/", 60), letter + Self.value.dropFirst()) }
        #expect(verdict("shop/", in: model).fits)
        #expect(isUndoneAfterMerges(deleting: "shop/", in: model))
    }

    @Test("keys without a history always fit, and are counted as skipped")
    func expiringKeys() {
        var model = Modelled(events: 1, budget: Self.budget)
        model.put(keys("shop/s", 200), Self.value, .ttl(milliseconds: 60_000))
        model.put("shop/z", Self.value)
        let displaced = verdict("shop/", in: model)
        #expect(displaced.fits)
        #expect([displaced.bytes, displaced.skippedCount] == [1_024, 200])
    }

    @Test("everything fits if no versions are kept")
    func disabled() {
        var model = Modelled(events: 1, budget: 0)
        model.put(keys("shop/", 10), Self.value)
        #expect(verdict("shop/", in: model).fits)
    }
}
